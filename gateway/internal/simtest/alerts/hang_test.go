//go:build integration && linux

package alerts_test

import (
	"context"
	"encoding/json"
	"flag"
	"net/http"
	"regexp"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"gongji/adapters"
	"gongji/adapters/adaptertest"
	"gongji/federation"
	"gongji/gateway/client"
	"gongji/gateway/client/admin"
	"gongji/gateway/command"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/simtest/regiontest"
	"gongji/internal/midnight"
)

var mayMount = flag.Bool("mount", false, "also test a mount that hangs, which needs root and FUSE")

// hang is something that a node reads from or writes to, and that can stop responding without an error.
type hang struct {
	name    string
	install func(*hungNode) // before the node starts
	status  string          // what gateway status says; NODE stands for the node
	stops   bool            // payments may fail until another node leads
	moves   bool            // another node leads
	real    bool            // It needs a real file or socket, which would stop virtual time.
}

func listHangs() []hang {
	const core, kafka = `core .*the core system is unavailable.*NODE`, `kafka .*Kafka has a problem.*NODE`
	hangs := []hang{
		{name: "standard output", install: hangOutput, moves: true, status: `output .*standard output.*NODE`},
		{name: "database", install: hangDatabase, stops: true, moves: true, status: core},
		{name: "HTTP core system", install: hangHTTPCore, stops: true, moves: true, status: core},
		{name: "connection file", install: hangConnectionFile, stops: true, moves: true, status: `core .*hangs.*NODE`},
		{name: "Kafka", install: hangBrokers, stops: true, moves: true, status: kafka},
		{name: "name resolution", install: hangResolver, stops: true, moves: true, status: kafka},
		{name: "key device", install: hangKeys, stops: true, moves: true, status: `NODE.*keys are unavailable`},
		{name: "data disk", install: hangDisk, stops: true, moves: true, status: `NODE.*disk_slow`},
		{name: "other nodes", install: hangNetwork, stops: true, moves: true, status: `cannot be reached.*→ NODE`},
		{name: "webhook", install: hangWebhook, status: `notices .*NODE`},
		{name: "readers of the API", install: hangReaders(false, "/v1/commitment", "/readyz", "/metrics")},
		{name: "readers of the admin API", install: hangReaders(true, "/admin/v1/status", "/metrics")},
		{name: "audit export", install: hangReaders(true, "/admin/v1/audit/log", "/admin/v1/audit")},
		{name: "trace collector", install: hangCollector, real: true, status: `traces .*collector.*NODE`},
		{name: "backup target", install: hangBackup, real: true, moves: true, status: `backup .*(hangs|used).*NODE`},
		{name: "secret file", install: hangSecret, real: true, status: `files .*hangs.*NODE: tls`},
	}
	if *mayMount {
		const backup = `backup .*(hangs|not responding).*NODE`
		hangs = append(hangs, hang{name: "backup mount", install: hangMount, real: true, moves: true, status: backup})
	}
	return hangs
}

// TestNothingThatHangsStopsTheRegion: whatever hangs on the leader alone, payments continue, or another
// node leads within 30 seconds. The status names the node and the cause.
func TestNothingThatHangsStopsTheRegion(t *testing.T) {
	t.Parallel()
	for _, h := range listHangs() {
		t.Run(h.name, func(t *testing.T) {
			t.Parallel()
			if h.real {
				midnight.Avoid(time.Now)
				h.play(t)
				return
			}
			inVirtualTime(t, h.play)
		})
	}
}

// TestSharedHangMovesNoLeader: a handover would not help, and would delay the next one.
func TestSharedHangMovesNoLeader(t *testing.T) {
	t.Parallel()
	for _, install := range []func(*hungNode){hangHTTPCore, hangResolver} {
		inVirtualTime(t, func(t *testing.T) {
			n := startHungNode(t, func(n *hungNode) {
				for _, m := range n.w.machines[:3] {
					install(&hungNode{machine: m, hung: n.hung, released: n.released})
				}
			})
			time.Sleep(10 * time.Second) // All checks have passed.
			n.begin()
			time.Sleep(90 * time.Second)
			if m := n.w.findNode(true); m != n.machine {
				t.Errorf("%s leads", m.cfg.NodeID)
			}
		})
	}
}

func inVirtualTime(t *testing.T, play func(*testing.T)) {
	synctest.Test(t, func(t *testing.T) {
		time.Sleep(time.Until(time.Date(2026, time.June, 1, 2, 0, 0, 0, time.UTC)))
		t.Cleanup(func() { time.Sleep(time.Minute) }) // for what Raft leaves waiting
		play(t)
	})
}

func (h hang) play(t *testing.T) {
	n := startHungNode(t, h.install)
	w, other := n.w, n.w.findNode(false)
	w.bj = other
	n.await("a bill is paid", w.payToday)
	began := time.Now()
	n.begin()
	var cashier sync.WaitGroup
	paying, stop := context.WithCancel(t.Context())
	defer cashier.Wait()
	defer stop()
	cashier.Go(func() {
		for ; paying.Err() == nil; time.Sleep(time.Second) {
			if !w.payToday() && !h.stops {
				t.Errorf("a bill was not paid after %s", time.Since(began))
			}
		}
	})
	if h.moves {
		n.await("another node leads", func() bool {
			lead, _ := other.node.Log().Leadership()
			return lead.LeaderID != "" && lead.LeaderID != n.cfg.NodeID
		})
		if took := time.Since(began); !h.real && took > 30*time.Second {
			t.Errorf("another node leads only after %s", took)
		}
	} else if !h.real {
		time.Sleep(30 * time.Second)
	}
	var status string
	defer func() { t.Log(status) }()
	want := regexp.MustCompile(strings.ReplaceAll(h.status, "NODE", n.cfg.NodeID))
	blamesOthers := regexp.MustCompile(`FAIL +ready|(not ready|leader): 110000-[23] `)
	n.await("the status says "+want.String(), func() bool {
		status = other.printStatus()
		return want.MatchString(status) && !blamesOthers.MatchString(status)
	})
	if !w.payToday() {
		t.Error("payments have not resumed")
	}
}

// hungNode is the leader of Beijing.
type hungNode struct {
	*machine

	hung, released chan struct{}
	onLead, onHang func()
}

// startHungNode starts the nodes with the real timing of elections and heartbeats.
func startHungNode(t *testing.T, install func(*hungNode)) *hungNode {
	w := &world{t: t, core: adaptertest.NewCore(1, time.Now, adaptertest.Faults{})}
	w.fed = must(regiontest.New(regiontest.Config{ListsPairs: true, Absent: []federation.Region{beijing, shanghai}}))
	w.bj, w.sh = w.addRegion(beijing, 3), w.addRegion(shanghai, 1)
	for _, m := range w.machines {
		m.deps.Core, m.cfg.Adapter.PeopleFile = w.core, ""
		m.deps.ChecksHealth, m.deps.SelfTested, m.deps.Tuning.Heartbeat = true, true, 0
	}
	own := adaptertest.NewCore(2, time.Now, adaptertest.Faults{})
	for _, m := range w.machines[:3] {
		m.deps.Core = own
	}
	addPerson(own, makePerson(beijing), 0)
	addPerson(w.core, makePerson(shanghai), 400000)
	n := &hungNode{machine: w.bj, hung: make(chan struct{}), released: make(chan struct{})}
	n.onLead, n.onHang = func() {}, func() {}
	install(n)
	t.Cleanup(func() {
		close(n.released)
		w.stop()
		w.core.Close()
		own.Close()
		check(w.fed.Bus.Close())
	})
	w.grant = "made below"
	w.start()
	text := must(w.sh.newClient().Commitment(t.Context()))
	grant := client.GrantRequest{
		RequestID: client.NewRequestID(), Payer: makePerson(shanghai), Beneficiary: makePerson(beijing),
		Relation: "child", Channel: "portal", Proofs: []client.Proof{}, ValidFrom: date.Of(time.Now()).String(),
		Consent: client.Consent{Version: text.Version, Digest: text.Digest, Signature: "c2lnbmF0dXJl"},
	}
	must(w.sh.newClient().CreateGrant(t.Context(), grant))
	n.onLead()
	n.await("the node leads", func() bool {
		for _, m := range w.machines[1:3] {
			_ = m.node.HandOver(t.Context(), n.cfg.NodeID) // Only a leader can.
		}
		lead, _ := n.node.Log().Leadership()
		return lead.Leader
	})
	return n
}

func addPerson(core *adaptertest.SimCore, p client.Person, balance int64) {
	core.AddPerson(adapters.Person{IDType: p.IDType, Number: p.IDNumber, Name: p.Name}, adapters.Account{
		Scheme: adapters.SchemeEmployee, Status: adapters.StatusNormal, Balance: balance, Opening: balance,
		Year: time.Now().UTC().Add(8 * time.Hour).Year(),
	})
}

func (n *hungNode) begin() {
	close(n.hung)
	n.onHang()
}

func (n *hungNode) hangs() bool {
	select {
	case <-n.hung:
		return true
	default:
		return false
	}
}

// block returns immediately before the hang begins. After that, it waits until ctx or the test ends.
func (n *hungNode) block(ctx context.Context) error {
	if n.hangs() {
		select {
		case <-ctx.Done():
		case <-n.released:
		}
	}
	return ctx.Err()
}

func (n *hungNode) await(what string, holds func() bool) {
	n.w.t.Helper()
	for began := time.Now(); !holds(); time.Sleep(500 * time.Millisecond) {
		if time.Since(began) > 2*time.Minute {
			n.w.t.Fatal("waited in vain until", what)
		}
	}
}

// payToday pays a bill that needs both regions, their core systems, their keys and the bus.
func (w *world) payToday() bool {
	bill := makeBill(client.ConfirmAuto)
	bill.VisitDate = date.Of(time.Now()).String()
	p, err := w.bj.newClient().CreatePayment(w.t.Context(), bill)
	if err != nil || p.Status != client.PaymentCaptured {
		w.t.Logf("a bill is not paid: %s %v", p.Status, err)
		return false
	}
	return true
}

func (m *machine) printStatus() string {
	var s admin.Status
	check(json.Unmarshal([]byte(m.askAdmin(http.MethodGet, "/admin/v1/status?core=ask&nodes=all", "")), &s))
	var out strings.Builder
	_ = (&command.Program{Stdout: &out}).ReportStatus(s, s.Health.Others...) // The text has the failures.
	return out.String()
}
