//go:build integration

package node_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"gongji/crypto/sm/emm"
	"gongji/gateway/client"
	"gongji/gateway/command"
	"gongji/gateway/config"
	"gongji/internal/freeport"
)

// strictBalancer sends each request once, to the next node that is ready. A refusal or a broken connection fails the
// test, whatever the client does about it.
type strictBalancer struct {
	t        *testing.T
	addrs    []string
	turn     atomic.Int64
	stopping atomic.Bool // a node has said so
	web      http.Transport
}

func (b *strictBalancer) isReady(addr string) bool {
	answer, err := (&http.Client{Transport: &b.web}).Get("http://" + addr + "/readyz")
	if err != nil {
		return false
	}
	defer func() { _ = answer.Body.Close() }()
	body, _ := io.ReadAll(answer.Body)
	if answer.StatusCode == http.StatusServiceUnavailable && bytes.Contains(body, []byte("is stopping")) {
		b.stopping.Store(true)
	}
	return answer.StatusCode == http.StatusOK
}

func (b *strictBalancer) RoundTrip(r *http.Request) (*http.Response, error) {
	for r.Context().Err() == nil {
		q := r.Clone(r.Context())
		if q.URL.Host = b.addrs[int(b.turn.Add(1))%len(b.addrs)]; !b.isReady(q.URL.Host) {
			continue
		}
		if r.GetBody != nil {
			q.Body, _ = r.GetBody()
		}
		answer, err := b.web.RoundTrip(q)
		if op, ok := errors.AsType[*net.OpError](err); ok && op.Op == "dial" {
			continue
		}
		if err != nil {
			b.t.Errorf("%s %s: %v", q.Method, q.URL, err)
		} else if answer.StatusCode >= http.StatusBadRequest {
			body, _ := io.ReadAll(answer.Body)
			b.t.Errorf("%s %s: %s", q.Method, q.URL, body)
		}
		return answer, err
	}
	return nil, r.Context().Err()
}

// payAndRead makes a payment, reads it until it is held, and confirms it.
func (m *household) payAndRead(ctx context.Context, visit string) error {
	bill := m.newBill(visit)
	bill.Amount = "0.01"
	p, err := m.sh.CreatePayment(ctx, bill)
	for read := false; err == nil && (!read || p.Status == client.PaymentRequested); read = true {
		p, err = m.sh.Payment(ctx, p.PaymentID)
	}
	if err == nil {
		_, err = m.sh.Confirm(ctx, p.PaymentID, client.Confirmation{RequestID: client.NewRequestID()}, 5*time.Second)
	}
	return err
}

// runNodeAct runs a command at a node, once.
func (p *testNode) runNodeAct(want error, text string, args ...string) {
	t := p.f.t
	t.Helper()
	var out strings.Builder
	args = append(args, "--admin", "http://"+p.cfg.Listen.Admin, "--session", p.f.dir+"/none", "--reason", "例行 维护")
	err := (&command.Program{Stdout: &out, Stderr: &out}).Run(t.Context(), args)
	if !errors.Is(err, want) || !strings.Contains(out.String(), text) {
		t.Fatalf("%s: %v, want %q\n%s", args, err, text, &out)
	}
}

// TestRollingRestart: leaders and followers are restarted, drained and made to hand over under signed payments
// with another region. No request is refused, and no read works twice.
func TestRollingRestart(t *testing.T) {
	t.Parallel()
	f, key := newTestbed(t, beijing, shanghai), newCaller(t, "k-restart")
	// Each worker pays for its own patient, because simultaneous payments on one grant have their own limit.
	people := []config.Person{newInsured(beijing, 1, "郑一", "5000.00")}
	for n := range 4 {
		child := newInsured(beijing, 2+n, "郑二", "0.00")
		child.Scheme = "390"
		people = append(people, child)
	}
	home, nodes := f.newNodes(beijing, 1, people...)[0], f.newNodes(shanghai, 3)
	balancer := &strictBalancer{t: t, web: http.Transport{DisableKeepAlives: true}}
	for _, p := range nodes {
		p.graceful, p.deps.Silent = true, false
		p.cfg.Listen.API, p.cfg.Listen.Admin = freeport.Addr(t), freeport.Addr(t)
		p.cfg.Platforms = []config.Platform{{KeyID: key.id, Platform: "hospital", Public: key.public(), Role: "platform"}}
		// A busy machine must cause no election and no timeout.
		tuning := &p.deps.Tuning
		tuning.Heartbeat, tuning.Election, tuning.LeaderLease = 3*time.Second, 3*time.Second, 3*time.Second
		tuning.SnapshotThreshold, p.cfg.Timing.Election, p.cfg.Timing.Shutdown = 1<<20, 5*time.Second, patience
		p.deps.Settle.Query = patience
		balancer.addrs = append(balancer.addrs, p.cfg.Listen.API)
	}
	startAll(t, append(nodes[:3:3], home)...)
	signed, err := client.New(client.Options{
		Nodes: []string{"http://balancer"}, HTTP: &http.Client{Transport: balancer}, AllowPlaintext: true,
		Hash: func(data []byte) [32]byte { return emm.New().Sum(data) },
		Sign: func(message []byte) (string, []byte, error) {
			sig, failed := key.key.Sign(message)
			return key.id, sig, failed
		},
	})
	if err != nil {
		t.Fatal(err)
	}
	var paid atomic.Int64
	var load sync.WaitGroup
	loading, endLoad := context.WithCancel(t.Context())
	defer load.Wait()
	defer endLoad()
	for worker, child := range people[1:] {
		m := household{payer: personOf(beijing, people[0]), child: personOf(beijing, child), sh: signed}
		m.createGrant(t, dial(t, home), m.payer)
		load.Go(func() {
			for i, ticks := 0, time.Tick(time.Duration(70+worker*40)*time.Millisecond); loading.Err() == nil; i++ {
				//nolint:contextcheck // the last payment is finished after the load has ended
				if err := m.payAndRead(t.Context(), fmt.Sprint("visit-", worker, "-", i)); err != nil {
					t.Error(err)
				}
				paid.Add(1)
				<-ticks
			}
		})
	}
	// findRoles lets payments pass, and returns the leader and the two others.
	findRoles := func() (*testNode, *testNode, *testNode) {
		at, enough := -1, paid.Load()+6
		until(t, "payments pass", func() bool {
			at = slices.IndexFunc(nodes, func(p *testNode) bool { return p.node.Log().Status().State == "leader" })
			return at >= 0 && paid.Load() >= enough
		})
		return nodes[at], nodes[(at+1)%3], nodes[(at+2)%3]
	}
	readRules := func(p *testNode, h http.Header, want int) {
		t.Helper()
		r, w := httptest.NewRequest(http.MethodGet, "/v1/rules", http.NoBody), httptest.NewRecorder()
		r.Header = h
		if p.node.Handler().ServeHTTP(w, r); w.Code != want {
			t.Errorf("want %d: %s", want, w.Body)
		}
	}

	a, b, c := findRoles()
	used, unused := key.signedHeaders(http.MethodGet, "/v1/rules", ""), key.signedHeaders(http.MethodGet, "/v1/rules", "")
	readRules(b, used, http.StatusOK)
	for _, p := range []*testNode{b, a, c} {
		p.stop()
		startAll(t, p)
		a, b, c = findRoles()
	}
	b.runNodeAct(command.ErrRefused, a.cfg.NodeID, "leadership", "hand-over")
	a.runNodeAct(command.ErrRefused, "No other node", "leadership", "hand-over", "--to", "nobody")
	a.runNodeAct(nil, "主节点: "+b.cfg.NodeID, "leadership", "hand-over", "--to", b.cfg.NodeID)
	a.runNodeAct(nil, "已排空", "drain")
	b.runNodeAct(nil, `"leader":"`+c.cfg.NodeID+`","draining":true`, "drain", "--output", "json")
	c.runNodeAct(command.ErrRefused, "No other node", "drain")
	if balancer.isReady(a.cfg.Listen.API) || !balancer.stopping.Load() {
		t.Error("a node that is drained or stopping was ready")
	}
	readRules(a, used, http.StatusUnauthorized)
	readRules(a, unused, http.StatusOK)
	a.runNodeAct(nil, "未排空", "drain", "--undo")
	until(t, "the node is back", func() bool { return balancer.isReady(a.cfg.Listen.API) })
	until(t, "the reason is audited", func() bool {
		_, lines := c.askAdmin(http.MethodGet, "/admin/v1/audit/log")
		return bytes.Contains(lines, []byte("例行 维护"))
	})
	for line := range bytes.Lines(f.log.bytes()) {
		if bytes.Contains(line, []byte(`"level":"ERROR"`)) {
			t.Errorf("%s", line)
		}
	}
}
