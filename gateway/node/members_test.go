//go:build integration && !race

package node_test

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"gongji/consensus/raftlog"
	"gongji/gateway/client"
	"gongji/gateway/client/admin"
	"gongji/gateway/command"
	"gongji/gateway/node"
	"gongji/internal/freeport"
)

// runMembers runs gateway members at a node until it ends as wanted and prints a text: on a busy machine the region
// may have no leader for a moment.
func (p *testNode) runMembers(want error, text string, args ...string) {
	t := p.f.t
	t.Helper()
	server := httptest.NewServer(p.node.Admin())
	defer server.Close()
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	args = slices.Concat([]string{"members"}, args, []string{"--admin", server.URL, "--session", p.f.dir + "/none"})
	last := ""
	until(t, fmt.Sprint(args, " says ", text), func() bool {
		var out strings.Builder
		err := (&command.Program{Stdout: &out, Stderr: &out}).Run(ctx, args)
		if out.String() != last {
			last = out.String()
			t.Logf("%s: %v\n%s", args[1], err, last)
		}
		if want == nil && strings.Contains(last, "is no member") { // an attempt whose answer was lost has removed it
			args = append([]string{"members", "list", "--wait"}, args[len(args)-4:]...)
		}
		return errors.Is(err, want) && strings.Contains(last, text)
	})
}

// payMeanwhile places holds until the function that it returns is called, which returns their ids.
func (m *household) payMeanwhile(t *testing.T) func() []string {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	var ids []string
	var wg sync.WaitGroup
	wg.Go(func() {
		for i, ticks := 0, time.Tick(100*time.Millisecond); ctx.Err() == nil; i++ {
			bill := m.newBill(fmt.Sprint("visit-", i))
			bill.Amount = "1.00"
			if p, err := m.sh.CreatePayment(ctx, bill); err == nil && p.Status == client.PaymentHeld {
				ids = append(ids, p.PaymentID)
			}
			<-ticks
		}
	})
	return func() []string {
		cancel()
		wg.Wait()
		return ids
	}
}

// TestMembersChange: while payments go on, a dead node is replaced and a living one moves; then the leader is removed
// through its own listener, and all move at once. No payment is lost.
func TestMembersChange(t *testing.T) {
	t.Parallel()
	f := newTestbed(t, shanghai)
	payer, child := newInsured(shanghai, 1, "郑一", "5000.00"), newInsured(shanghai, 2, "郑二", "0.00")
	child.Scheme = "390"
	all := f.newNodes(shanghai, 4, payer, child)
	a, b, dead, fresh := all[0], all[1], all[2], all[3]
	for _, p := range all[:3] {
		p.cfg.Peers = slices.Clone(p.cfg.Peers[:3])
	}
	fresh.cfg.Listen.Admin = "0.0.0.0:18001" // only told: these nodes open no such listener
	startAll(t, a, b, dead)
	m := household{payer: personOf(shanghai, payer), child: personOf(shanghai, child), sh: dial(t, a)}
	m.createGrant(t, m.sh, m.payer)
	endLoad := m.payMeanwhile(t)
	lines := a.want(nil, http.MethodGet, "/admin/v1/audit/log", "", http.StatusOK)
	old := filepath.Join("audit", "audit-0000000000000001.jsonl") // stands for a file that no state can write
	if err := os.WriteFile(filepath.Join(b.cfg.DataDir, old), lines, 0o600); err != nil {
		t.Fatal(err)
	}

	dead.stop()
	a.runMembers(command.ErrRefused, "no quorum", "remove", b.cfg.NodeID)
	a.runMembers(command.ErrRefused, "host:port", "add", "x", "--peer", "no port")
	fresh.start()
	a.runMembers(command.ErrRefused, "Correct the address or the id", "add", "x", "--peer", fresh.cfg.Listen.Peer)
	b.runMembers(nil, ": done", "replace", dead.cfg.NodeID, fresh.cfg.NodeID, "--peer", fresh.cfg.Listen.Peer)
	if got, err := os.ReadFile(filepath.Join(fresh.cfg.DataDir, old)); err != nil || !bytes.Equal(got, lines) {
		t.Errorf("the new member lacks an archive: %v", err)
	}
	want := admin.Member{
		ID: fresh.cfg.NodeID, Peer: fresh.cfg.Listen.Peer, API: "http://" + fresh.cfg.NodeID, Voter: true,
		Admin: "http://127.0.0.1:18001",
	}
	until(t, "the status has the new member", func() bool {
		var s admin.Status
		err := json.Unmarshal(a.want(nil, http.MethodGet, "/admin/v1/status", "", http.StatusOK), &s)
		return err == nil && len(s.Members) == 3 && s.Members[2] == want
	})

	b.stop()
	b.cfg.Listen.Peer = freeport.Addr(t)
	b.cfg.Peers[1].Addr = b.cfg.Listen.Peer
	b.start()
	until(t, "the node tells that its address is not the log's", func() bool {
		cure := []byte("gateway members move " + b.cfg.NodeID + " --peer " + b.cfg.Listen.Peer)
		return bytes.Contains(b.askAPI("/readyz"), []byte("list different members")) && bytes.Contains(f.log.bytes(), cure)
	})
	if bytes.Contains(b.askAPI("/readyz"), []byte(b.cfg.Listen.Peer)) {
		t.Error("platforms can read an address between the nodes")
	}
	fresh.runMembers(nil, ": done", "move", b.cfg.NodeID, "--peer", b.cfg.Listen.Peer)
	paid := endLoad()

	until(t, "the first node leads", func() bool {
		b.node.Log().HandOver(t.Context())
		fresh.node.Log().HandOver(t.Context())
		lead, _ := a.node.Log().Leadership()
		return lead.Leader
	})
	a.runMembers(nil, ": done", "remove", a.cfg.NodeID)
	a.stop()
	until(t, "a node names a leader that its configuration does not have", func() bool {
		b.node.Log().HandOver(t.Context())
		w := httptest.NewRecorder()
		b.node.Handler().ServeHTTP(w, httptest.NewRequest(http.MethodGet, "/v1/commitment", http.NoBody))
		return w.Header().Get("Gongji-Leader") == want.API
	})

	moveAll(t, b, fresh)
	for _, id := range paid {
		if _, err := dial(t, fresh).Payment(t.Context(), id); err != nil {
			t.Errorf("%s: %v", id, err)
		}
	}
	if len(paid) == 0 {
		t.Error("there was no load")
	}
}

// moveAll stops nodes and starts them at other addresses.
func moveAll(t *testing.T, all ...*testNode) {
	t.Helper()
	if err := node.MoveOffline(all[0].cfg); !errors.Is(err, raftlog.ErrInUse) {
		t.Errorf("a node that runs: %v", err)
	}
	peers := all[0].cfg.Peers[:0:0]
	for _, p := range all {
		p.stop()
		self, _ := p.cfg.Peer(p.cfg.NodeID)
		self.Addr = freeport.Addr(t)
		peers, p.cfg.Listen.Peer = append(peers, self), self.Addr
	}
	for _, p := range all {
		p.cfg.Peers = peers
		if err := node.MoveOffline(p.cfg); err != nil {
			t.Fatal(err)
		}
	}
	startAll(t, all...)
}

// TestMembersNeedTwoOfficers: a new member gets all data, so nobody else adds one, and the audit log has it.
func TestMembersNeedTwoOfficers(t *testing.T) {
	t.Parallel()
	f := newTestbed(t, shanghai)
	all := f.newNodes(shanghai, 2)
	p, fresh := all[0], all[1]
	p.cfg.Peers = p.cfg.Peers[:1]
	people := f.startWithStaff([]*testNode{p}, "li", "audrey", "olga")
	fresh.start()
	const path = "/admin/v1/members"
	body := fmt.Sprintf(`{"id":%q,"peer":%q}`, fresh.cfg.NodeID, fresh.cfg.Listen.Peer)
	for _, call := range []string{"", "/x/replace", "/x/move", "/x/remove", "/cancel"} {
		for _, name := range []string{"li", "audrey", "olga"} {
			p.want(people[name], http.MethodPost, path+call, body, http.StatusForbidden)
		}
	}
	until(t, "the new node runs", func() bool { return fresh.node.Log().Status().State == "follower" })
	id, digest := p.propose(people["officer.one"], path, body)
	if list := p.want(people["olga"], http.MethodGet, path, "", http.StatusOK); bytes.Contains(list, []byte("change")) {
		t.Errorf("one officer has ordered it: %s", list)
	}
	p.approve(people["officer.two"], id, digest)
	until(t, "the new node is a member", func() bool { return len(p.node.Log().Members()) == 2 })
	p.callAs(people["officer.one"], http.MethodPost, path+"/cancel", "") // unless it is done already
	until(t, "order and end are in the audit log", func() bool {
		log := string(p.want(people["audrey"], http.MethodGet, "/admin/v1/audit/log", "", http.StatusOK))
		return strings.Contains(log, "members_ordered") && strings.Contains(log, "members_ended") &&
			strings.Contains(log, "add "+fresh.cfg.NodeID+" at "+fresh.cfg.Listen.Peer)
	})
}
