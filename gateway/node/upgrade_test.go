//go:build integration && !race

package node_test

import (
	"bytes"
	"context"
	"net"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"gongji/gateway/client"
	"gongji/gateway/internal/fsm/leader"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/node"
)

func newHomeNodes(t *testing.T) []*testNode {
	t.Helper()
	return newTestbed(t, beijing).newNodes(beijing, 3,
		newInsured(beijing, 1, "张一", "4084.00"), newInsured(beijing, 2, "张二", "0.00"))
}

// wantStop runs a node, which must end with an error that has these words.
func (p *testNode) wantStop(words string) {
	p.f.t.Helper()
	p.deps.Listen = net.Listen
	ctx, cancel := context.WithTimeout(p.f.t.Context(), patience)
	defer cancel()
	if err := must(node.New(p.cfg, p.deps)).Run(ctx); err == nil || !strings.Contains(err.Error(), words) {
		p.f.t.Fatalf("%s ended with %v, want %q", p.cfg.NodeID, err, words)
	}
}

func stopAll(nodes ...*testNode) {
	for _, p := range nodes {
		p.stop()
	}
}

// TestNewRegionWaitsForItsMembers: a member that has stopped may come back with any program. The first command
// is the upgrade, and the logs do not mention it.
func TestNewRegionWaitsForItsMembers(t *testing.T) {
	t.Parallel()
	nodes := newHomeNodes(t)
	var first []byte
	nodes[0].deps.WatchCommand = func(_ int, command []byte) {
		if first == nil {
			first = slices.Clone(command)
		}
	}
	last := nodes[2]
	last.f.require(last.listener.Close())
	last.listener, last.cfg.Upgrade.Hold = nil, true
	nodes[0].start()
	nodes[1].start()
	last.wantStop("upgrade.hold works only")
	nodes[0].awaitReason("start " + last.cfg.NodeID + " with this release")
	last.cfg.Upgrade.Hold = false
	startAll(t, last)
	for _, p := range nodes {
		until(t, "the node is ready", func() bool { return p.readReadiness().Ready })
	}
	payAtHome(t, nodes...)
	stopAll(nodes...)
	if !bytes.Equal(first, ledger.EncodeCommand(&ledger.Upgrade{Format: ledger.FormatNewest})) {
		t.Errorf("the first command is %x", first)
	}
	about := regexp.MustCompile(`(?i)"msg":"[^"]*(upgrad|effects version|conver[ts]|data format).*`)
	if line := about.Find(nodes[0].f.log.bytes()); line != nil {
		t.Errorf("a new region has logged %s", line)
	}
}

// TestUpgradeOfAnOlderRegion: a node does not run beside an older release, which can take its folder back. The
// region then serves nothing until every member has responded or is declared lost, and keeps its open hold.
func TestUpgradeOfAnOlderRegion(t *testing.T) {
	t.Parallel()
	const format = ledger.FormatServed - 1
	nodes := newHomeNodes(t)
	var held client.Payment
	writeOlderData(t, nodes, format, func() {
		startAll(t, nodes...)
		held = payAtHome(t, nodes...)
	})
	p, lost := nodes[0], nodes[2].cfg.NodeID
	p.stop()
	p.wantStop(lost + ". Such a region cannot upgrade node by node")
	back := p.runOlderProgram(format)
	until(t, "the older release runs again", func() bool { return leader.IsKnown(back) })
	stopAll(nodes...)

	p.start()
	nodes[1].start()
	p.awaitReason("start " + lost + " with this release")
	until(t, "a node leads", func() bool { return leader.IsKnown(p.node.Log()) })
	const address = `{"platform":"a","url":"https://a.example/"}`
	status, body := p.callAs(nil, http.MethodPost, "/admin/v1/notices/withdraw", address)
	if status != http.StatusServiceUnavailable {
		t.Errorf("a change at the older format: %d %s", status, body)
	}
	if status, body = p.askAdmin(http.MethodGet, "/admin/v1/platforms"); status != http.StatusServiceUnavailable {
		t.Errorf("an operator's query at the older format: %d %s", status, body)
	}
	brief, cancel := context.WithTimeout(t.Context(), time.Second) // The request waits for a leader that serves.
	defer cancel()
	if found, err := dial(t, p).Payment(brief, held.PaymentID); err == nil {
		t.Errorf("a platform's request at the older format: %+v", found)
	}
	if version := p.node.Generations().Ledger.InForce().Format; version != format {
		t.Fatalf("the format is %d", version)
	}

	stopAll(nodes[:2]...)
	p.cfg.Upgrade.Without, nodes[1].cfg.Upgrade.Without = []string{lost}, []string{lost}
	startAll(t, nodes[:2]...)
	if now := must(dial(t, p).Payment(t.Context(), held.PaymentID)); now.Status != client.PaymentHeld {
		t.Errorf("the payment is %s", now.Status)
	}
	if paid := payAgain(t, p); paid.Status != client.PaymentCaptured {
		t.Errorf("a new payment is %s", paid.Status)
	}
	if !bytes.Contains(p.f.log.bytes(), []byte("the effects version increased")) {
		t.Error("the upgrade is not logged")
	}
}

// TestHoldNeedsAServedFormat: the setting promises a way back, so it stops its node before the version rises. An
// empty node may have it in a region that serves.
func TestHoldNeedsAServedFormat(t *testing.T) {
	t.Parallel()
	const format = ledger.FormatServed - 1
	nodes := newHomeNodes(t)
	writeOlderData(t, nodes, format, func() { startAll(t, nodes...) })
	stopAll(nodes...)
	last := nodes[2]
	nodes[0].start()
	nodes[1].start()
	last.cfg.Upgrade.Hold = true
	last.wantStop("upgrade.hold works only")
	if version := nodes[0].node.Generations().Ledger.InForce().Format; version > format {
		t.Fatalf("the format has risen to %d", version)
	}
	last.cfg.Upgrade.Hold = false
	startAll(t, last)
	last.loseFolder()
	last.cfg.Upgrade.Hold = true
	startAll(t, last)
}

// TestOperatorConfirmsTheClockBeforeAnUpgrade: the leader of a region that was stopped for days proposes nothing
// until an operator has logged in and confirmed the clock, so that must work at the older format.
func TestOperatorConfirmsTheClockBeforeAnUpgrade(t *testing.T) {
	t.Parallel()
	f := newTestbed(t, shanghai)
	var clock movableClock
	nodes := f.newNodes(shanghai, 1)
	p := nodes[0]
	p.deps.Clock = clock.now
	var li *member
	writeOlderData(t, nodes, ledger.FormatServed-1, func() { li = f.startWithStaff(nodes, "li")["li"] })
	p.stop()
	clock.by.Store(int64(4 * 24 * time.Hour))
	p.start()
	p.awaitReason("the clock is not confirmed")
	p.logIn(li)
	p.awaitStatus(li, 1, "not ready")
	p.want(li, http.MethodPost, "/admin/v1/clock/acknowledge", "", http.StatusNoContent)
	until(t, "the region is ready", func() bool { return p.readReadiness().Ready })
}
