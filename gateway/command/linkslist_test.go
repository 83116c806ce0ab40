//go:build !race

package command_test

import (
	"encoding/json"
	"fmt"
	"regexp"
	"strings"
	"testing"
	"time"

	"gongji/consensus"
	"gongji/gateway/client/admin"
	"gongji/gateway/command"
)

// makeLinks returns 399 idle links in 19 provinces. The last one is unreachable.
func makeLinks() []admin.Link {
	var links []admin.Link
	for i := range 399 {
		links = append(links, admin.Link{
			Region: fmt.Sprintf("%d%02d00", 31+i/21, i%21+1), Name: fmt.Sprint("City ", i), Route: admin.RouteInbox,
			Reachable: i < 398,
		})
	}
	return links
}

// runAgainst runs a command against a node that responds with one document, and returns both outputs.
func runAgainst(t *testing.T, document any, line string) (string, string) {
	t.Helper()
	data, err := json.Marshal(document)
	if err != nil {
		t.Fatal(err)
	}
	var stdout, stderr strings.Builder
	p := command.Program{Stdout: &stdout, Stderr: &stderr}
	args := append(strings.Fields(line), "--session", writeFile(t, "session", ""), "--admin", serveJSON(t, string(data)))
	if err = p.Run(t.Context(), args); command.Status(err) == command.StatusUsage {
		t.Fatal(err)
	}
	return stdout.String(), stderr.String()
}

// TestLinksListWithManyPeers: problems come first, and standard output keeps one line for each link.
func TestLinksListWithManyPeers(t *testing.T) {
	t.Parallel()
	all := admin.Links{Links: makeLinks(), FromLeader: true}
	for flags, want := range map[string]string{
		"":                   `^492100  无法连通 unreachable .*\n(\d+  active .*; route inbox; City \d+\n){398}$`,
		"--problems":         `^492100 .*\n$`,
		"fujian":             `^(35.*\n){21}$`,
		"福建省":                `^(35.*\n){21}$`,
		"3501":               `^350100 .*\n$`,
		"nowhere":            `^$`,
		"--problems -o json": `^\{"links":\[\{"region":"492100"[^{]*\}\].*\n$`,
	} {
		if got, _ := runAgainst(t, all, "links list "+flags); !regexp.MustCompile(want).MatchString(got) {
			t.Errorf("%q: got %.400s, want %s", flags, got, want)
		}
	}
	if _, notes := runAgainst(t, all, "links list"); !strings.Contains(notes, "\n福建 / Fujian\n") ||
		!strings.Contains(notes, "Links: 399, shown: 399, with problems (--problems): 1.") {
		t.Errorf("headings and summary: %s", notes)
	}
	few := admin.Links{Links: []admin.Link{{Region: "310000", Reachable: true, Heard: time.Now()}, {Region: "350100"}}}
	const released = "310000  active  out epoch 0, 0 waiting; in epoch 0, 0 applied\n" +
		"350100  是否连通未知 reachability unknown  out epoch 0, 0 waiting; in epoch 0, 0 applied\n"
	if got, notes := runAgainst(t, few, "links list"); got != released || notes != "" {
		t.Errorf("with few peers: %q, %q", got, notes)
	}
	few.Links[0].Reachable = false
	if got, notes := runAgainst(t, few, "links list"); !strings.Contains(notes, "Beijing time") {
		t.Errorf("a time without its zone: %q, %q", got, notes)
	}
}

// TestStatusAndWatchWithManyPeers: neither prints a line for each peer.
func TestStatusAndWatchWithManyPeers(t *testing.T) {
	t.Parallel()
	status := admin.Status{Log: consensus.Status{ID: "a", State: "leader"}, Peers: makeLinks(), Health: new(admin.Health)}
	var o admin.Overview
	for _, l := range status.Peers {
		status.Expiries = append(status.Expiries, admin.Expiry{Kind: "key", Member: l.Region, NotAfter: time.Unix(1, 0)})
		o.Neighbours = append(o.Neighbours, admin.Neighbour{Region: l.Region, Pay: admin.Judgement{Level: admin.LevelGood}})
	}
	status.Expiries = append(status.Expiries, admin.Expiry{Kind: "key", Member: "110000", NotAfter: time.Unix(2, 0)})
	o.Neighbours[0].Pay.Level = admin.LevelDown
	got, _ := runAgainst(t, status, "status")
	for _, want := range []string{"unreachable: 492100, 0 waiting", "reachable: 310100, 310200", "(398)", "110000 key"} {
		if !strings.Contains(got, want) || strings.Count(got, "\n") > 60 {
			t.Errorf("status does not show %q on one screen: %s", want, got)
		}
	}
	got, _ = runAgainst(t, o, "watch --once")
	if !strings.Contains(got, "FAIL  310100") || !strings.Contains(got, "398 healthy") || strings.Count(got, "\n") > 10 {
		t.Errorf("watch: %s", got)
	}
}
