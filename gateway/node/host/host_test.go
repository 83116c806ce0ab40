//go:build integration || race

package host_test

import (
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"strings"
	"testing"

	"gongji/gateway/client"
)

const (
	fuzhou = "350100"
	xiamen = "350200"
	putian = "350300"
)

// TestProvince is one story, since its nine nodes cost more than any of its steps.
func TestProvince(t *testing.T) {
	t.Parallel()
	p := newProvince(t, []string{fuzhou, xiamen, putian}, 1, "--with all")
	p.moveIn(fuzhou)
	p.moveIn(xiamen)
	p.startHost(0)
	p.startHost(1)
	stopLast := p.startHost(2)
	p.awaitSpread(2, machines)
	home := p.dialRegion(fuzhou, fuzhou)
	child := p.createGrant(home, fuzhou, fuzhou, 0)
	payAt := func(c *client.Client) {
		t.Helper()
		p.until("a payment", func() (string, bool) { // one may be declined while a leader changes
			err := payBill(t.Context(), c, child)
			return fmt.Sprint(err), err == nil
		})
	}

	t.Log("a region is added")
	p.moveIn(putian)
	checkPlatforms(p, home, child)
	checkSessions(p)
	checkCertificates(p)
	p.awaitSpread(3, machines)
	payAt(p.dialRegion(putian, putian))
	checkMetrics(p)

	t.Log("a host fails, and gets a region back")
	stopLast()
	p.awaitSpread(3, machines-1)
	p.startHost(2)
	p.awaitSpread(3, machines)

	t.Log("a node whose data are taken away stops, and waits while another is tried again and again")
	p.check(os.Remove(p.path("m0/" + putian + "/data/region-" + putian)))
	p.awaitState(putian, "failed", "was removed while")

	t.Log("one node stops, is misconfigured, and is mended")
	const file = "m0/" + fuzhou + "/gateway.yaml"
	right := p.read(file)
	p.write("m0/"+fuzhou+"/stop", "")
	p.awaitState(fuzhou, "stopped", "")
	p.write(file, strings.ReplaceAll(right, " node.", " ../"+xiamen+"/node."))
	p.check(os.Remove(p.path("m0/" + fuzhou + "/stop")))
	p.awaitState(fuzhou, "failed", "the certificate is for")
	p.write(file, strings.Replace(right, "dir: keys", "dir: ../"+xiamen+"/keys", 1))
	p.awaitState(fuzhou, "failed", "belongs to region "+xiamen)
	payAt(p.dialRegion(fuzhou, fuzhou)) // a new client begins with the node that is away
	p.write(file, right)
	p.awaitState(fuzhou, "running", "")
	p.awaitState(putian, "failed", "was removed while")
	p.write("m0/"+putian+"/stop", "")
	p.awaitState(putian, "stopped", "")
	if starts := strings.Count(p.read("log"), `"region":"`+xiamen+`","state":"running"`); starts != machines+1 {
		t.Errorf("nodes of a region beside all this have started %d times", starts)
	}
}

func checkPlatforms(p *province, home *client.Client, child client.Person) {
	err := payBill(p.t.Context(), p.dialRegion(fuzhou, xiamen), child)
	if refused, ok := errors.AsType[*client.ProblemError](err); !ok || refused.Problem.Status != http.StatusUnauthorized {
		p.t.Errorf("a payment with another region's key: %v", err)
	}
	p.until("Gongji-Leader", func() (string, bool) {
		a, err := home.Do(p.t.Context(), client.Request{Method: http.MethodGet, Path: "/v1/commitment"})
		return fmt.Sprint(a.Leader, err), strings.HasPrefix(a.Leader, "https://"+fuzhou+".gw.test:")
	})
}

// checkSessions logs in somebody who is an officer of both regions.
func checkSessions(p *province) {
	at := func(code string) string {
		return " --ca @province/authority/ca.crt --session @session --admin " + p.urlOf(code, 0, adminPort)
	}
	p.awaitAnswer("login "+nameFactors("lin")+at(fuzhou), "<nil>")
	p.awaitAnswer("members list"+at(fuzhou), "m2")
	p.awaitAnswer("status"+at(fuzhou), ": m2")
	p.awaitAnswer("members list"+at(xiamen), "unauthenticated")
}

func checkCertificates(p *province) {
	p.must("region cert @province m0 --host %s.gw.test,%s.gw.test --out @both", fuzhou, xiamen)
	p.must("region cert @province m0 --host 127.0.0.1 --out @nameless")
	for _, c := range []struct {
		port       int
		pair, want string
	}{
		{peerPort, "m1/" + fuzhou + "/node", "<nil>"},
		{peerPort, "m1/" + xiamen + "/node", "bad certificate"},
		{peerPort, "both/node", "bad certificate"},
		{peerPort, "nameless/node", "bad certificate"},
		{peerPort, fuzhou + "/hospital/client", "unknown certificate authority"},
		{apiPort, fuzhou + "/hospital/client", "<nil>"},
		{apiPort, xiamen + "/hospital/client", "unknown certificate authority"},
	} {
		secured := p.loadTLS(c.pair)
		secured.ServerName = fuzhou + ".gw.test"
		p.until(fmt.Sprint(c), func() (string, bool) {
			conn, err := tls.Dial("tcp", p.socketOf(0, c.port), secured)
			if err == nil {
				_ = conn.CloseWrite() // in TLS 1.3 only a read tells that the certificate was refused
				_, err = io.ReadAll(conn)
				_ = conn.Close()
			}
			return fmt.Sprint(err), strings.Contains(fmt.Sprint(err), c.want)
		})
	}
}

func checkMetrics(p *province) {
	p.askMonitor(0, "/metrics") // one scrape must not change the next
	text := p.askMonitor(0, "/metrics")
	for _, want := range []string{
		`consensus_leader{region="350100"} `, `consensus_leader{region="350300"} `, "go_goroutines",
		`gongji_host_region{region="350200",state="running"} 1`,
	} {
		if n := strings.Count(text, "\n"+want); n != 1 {
			p.t.Errorf("%s stands %d times in the metrics", want, n)
		}
	}
	if !strings.Contains(text, `left_seconds{kind="key",member="350200"`) || strings.Contains(p.read("log"), "gathering") {
		p.t.Error("the metrics of a node's certificates are lost")
	}
}

// TestRefusals: each wrong region is told why, and the host goes on.
func TestRefusals(t *testing.T) {
	t.Parallel()
	p := newFolder(t)
	p.initRegion(fuzhou, 1)
	right := p.read(fuzhou+"/m0/gateway.yaml") + "directory: {file: d, roots: [{id: a, public: BA" +
		strings.Repeat("A", 85) + "=}]}\n"
	p.write("taken/region-"+xiamen, "")
	cases := [][3]string{
		{"node_id:", "node:", "unknown key / 未知配置项: node"},
		{`region: "` + fuzhou, `region: "` + xiamen, "must have that name"},
		{`admin: ":`, `admin: "127.0.0.1:`, "listen.admin: the port is shared"},
		{"api_tls:", "listen_anywhere: true #", "listen.api: the port is shared"},
		{"ca.crt, shared_ca: true", "../../province/authority/ca.crt", "may also serve other regions"},
		{", shared_ca: true", "", "put the region's CA certificate in this file"},
		{`addr: "` + fuzhou, `addr: "other`, "correct addr and api"},
		{"https://" + fuzhou, "https://" + xiamen, "correct addr and api"},
		{`data_dir: "data"`, "data_dir: ../../taken", "belongs to region " + xiamen},
	}
	for i, c := range cases {
		code := fmt.Sprint(360100 + i)
		p.write("m0/"+code+"/gateway.yaml", strings.ReplaceAll(strings.Replace(right, c[0], c[1], 1), fuzhou, code))
	}
	p.startHost(0)
	for i, c := range cases {
		p.awaitState(fmt.Sprint(360100+i), "failed", c[2])
	}
	p.check(os.RemoveAll(p.path("m0/360100")))
	p.until("a region to leave", func() (string, bool) { return "", len(p.listRegions(0)) == len(cases)-1 })

	silent, err := net.Dial("tcp", p.socketOf(0, apiPort))
	p.check(err)
	defer func() { p.check(silent.Close()) }()
	for _, name := range []string{"360101.gw.test", "gw.test", "127.0.0.1"} {
		_, err = tls.Dial("tcp", p.socketOf(0, apiPort), &tls.Config{ServerName: name})
		if !strings.Contains(fmt.Sprint(err), "unrecognized name") {
			t.Errorf("%s: %v", name, err)
		}
	}

	for line, want := range map[string]string{
		p.hostLine(0):                                          "free the port",
		p.hostLine(1) + " --dir @none":                         "check --dir",
		p.hostLine(1) + " --interval 0s":                       "--interval: must be",
		p.hostLine(1) + " --monitor " + p.socketOf(1, apiPort): "a different port",
	} {
		if _, err = p.typeLine(t.Context(), line); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s: %v", line, err)
		}
	}
}
