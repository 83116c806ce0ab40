package overview_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"gongji/crypto/sm/emm"
	"gongji/federation"
	"gongji/federation/root"
	"gongji/gateway/client/admin"
	"gongji/gateway/internal/ops/overview"
	"gongji/gateway/internal/simtest/regiontest"
	"gongji/gateway/trust"
)

// TestManyPeers: peers are healthy only once they have responded, and the same trouble of many peers is
// reported once.
func TestManyPeers(t *testing.T) {
	t.Parallel()
	codes := []federation.Region{"110000"}
	for i := range 40 {
		codes = append(codes, federation.Region(fmt.Sprintf("44%02d00", i+1)))
	}
	keys, err := regiontest.New(regiontest.Config{Absent: codes})
	if err != nil {
		t.Fatal(err)
	}
	var f *overview.Facts
	var links []admin.Link
	silence := func(n int) {
		for i := range n {
			links[i].Reachable, links[i].Heard = false, f.Now.Add(-time.Minute)
		}
	}
	for want, cause := range map[string]func(){
		"unknown/": func() {},
		"good/": func() {
			for i := range links {
				links[i].Obstacle = admin.ObstacleNone
			}
		},
		"down/unclear 440100 is not responding":     func() { silence(1) },
		"down/them 30 peers are not responding":     func() { silence(30); links[39].Heard = f.Now },
		"down/unclear No peer region is responding": func() { silence(40) },
		"down/unclear The links with 40 peers have stopped": func() {
			for i := range links {
				links[i].Stopped = "forked"
			}
		},
	} {
		f, links = makeFacts(keys.Directory), nil
		f.Counts.Traffic = map[string]admin.Traffic{}
		leader := f.Members[0].Report
		for _, code := range codes[1:] {
			links = append(links, admin.Link{Region: string(code), Reachable: true, Route: admin.RouteInbox})
			f.Counts.Traffic[string(code)] = admin.Traffic{Points: []admin.Point{{}}}
			for range 10 {
				leader.Expiries = append(leader.Expiries,
					trust.Expiry{Kind: trust.KindKey, Region: code, At: f.Now.Add(61 * 24 * time.Hour)})
			}
		}
		leader.Expiries = append(leader.Expiries, trust.Expiry{Kind: trust.KindNode, Name: "own", At: f.Now.AddDate(9, 0, 0)})
		links[38].Heard, leader.Links = f.Now.Add(-10*time.Minute), links
		cause()
		o := overview.Judge(f)
		n := o.Neighbours[0]
		words := []string{fmt.Sprintf("%s/%s", n.Pay.Level, n.Fault)}
		for _, trouble := range o.Troubles {
			words = append(words, strings.Replace(trouble.Title.EN, n.Name, n.Region, 1))
		}
		if got := strings.Join(words, " "); got != want {
			t.Errorf("%s, want %s", got, want)
		}
		if n.Province.EN != "Guangdong" || n.Route != admin.RouteInbox || o.Neighbours[39].Traffic.Points != nil {
			t.Errorf("%s: the first and the last neighbour are %+v and %+v", want, n, o.Neighbours[39])
		}
		if last := o.Ends[len(o.Ends)-1]; last.Name != "own" {
			t.Errorf("the keys of peers have displaced this region's certificate: the last item is %+v", last)
		}
	}
}

// TestProblemsShowDutyContacts: a problem has the contacts of the peers to call, up to five.
func TestProblemsShowDutyContacts(t *testing.T) {
	t.Parallel()
	codes := []federation.Region{"110000"}
	for i := range 40 {
		codes = append(codes, federation.Region(fmt.Sprintf("44%02d00", i+1)))
	}
	keys, err := regiontest.New(regiontest.Config{Absent: codes})
	if err != nil {
		t.Fatal(err)
	}
	data := root.Next(keys.Directory, keys.Directory.Issued(), keys.Directory.Expires())
	for _, code := range codes[2:] {
		if err = root.SetContact(&data, code, "desk "+string(code)); err != nil {
			t.Fatal(err)
		}
	}
	signed, err := federation.SignDirectory(data)
	if err != nil {
		t.Fatal(err)
	}
	directory, err := federation.LoadDirectory(emm.New().Sum, signed)
	if err != nil {
		t.Fatal(err)
	}
	const five = "440200 440300 440400 440500 440600"
	for silent, want := range map[int]string{1: "", 2: "440200", 30: five, 40: five} {
		f := makeFacts(directory)
		f.Members[0].Report.Links = nil
		for i, code := range codes[1:] {
			link := admin.Link{Region: string(code), Reachable: i >= silent, Heard: f.Now}
			f.Members[0].Report.Links = append(f.Members[0].Report.Links, link)
		}
		var got []string
		for _, trouble := range overview.Judge(f).Troubles {
			for _, contact := range trouble.ListContacts() {
				got = append(got, strings.TrimPrefix(contact.Text, "desk "))
			}
		}
		if strings.Join(got, " ") != want {
			t.Errorf("%d silent peers: the contacts are %q, want %s", silent, got, want)
		}
	}
}
