//go:build integration && !race

package node_test

import (
	"strings"
	"testing"

	"gongji/federation"
	"gongji/gateway/internal/fsm/leader"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
	"gongji/gateway/internal/simtest/regiontest"
)

// storePairTopics returns stopped nodes of Beijing whose data has a format, and a directory without inboxes.
func storePairTopics(t *testing.T, count, format int, more ...state.Command) []*testNode {
	t.Helper()
	f := newTestbedWith(t, regiontest.Config{
		Absent: []federation.Region{beijing, shanghai}, ListsPairs: true, Directory: regiontest.RemoveInboxes,
	})
	nodes := f.newNodes(beijing, count, newInsured(beijing, 1, "张一", "4084.00"), newInsured(beijing, 2, "张二", "0.00"))
	var commands [][]byte
	for _, c := range append([]state.Command{
		&ledger.Upgrade{Format: format}, &ledger.SetDirectory{Signed: f.keys.Directory.Signed()},
	}, more...) {
		commands = append(commands, ledger.EncodeCommand(c))
	}
	runOlderRegion(t, nodes, format, commands...)
	stopAll(nodes...)
	return nodes
}

// TestPairTopicsStopTheUpgrade: the node keeps the format of the previous release, and names the fix. It
// starts once its directory file has the inboxes.
func TestPairTopicsStopTheUpgrade(t *testing.T) {
	t.Parallel()
	p := storePairTopics(t, 1, ledger.FormatServed)[0]
	p.deps.WatchCommand = func(format int, _ []byte) {
		if format > ledger.FormatServed {
			t.Error("the previous release cannot run any more")
		}
	}
	p.wantStop("none: [110000 310000]. Start this node with 0.6.0 again")
	p.deps.WatchCommand = nil
	for i := range p.f.keys.Data.Members {
		p.f.keys.Data.Members[i].Protocol = federation.ProtocolInbox
	}
	p.f.require(p.f.keys.SignNextDirectory())
	p.deps.Directory = p.f.keys.Directory.Signed()
	startAll(t, p)
	p.awaitUpgrade()
}

// TestOlderDataWaitsForInboxes: it opens, also after a restart at the format of the previous release. The
// status says what the messages wait for.
func TestOlderDataWaitsForInboxes(t *testing.T) {
	t.Parallel()
	nodes := storePairTopics(t, 3, ledger.FormatServed-1)
	p, other, older := nodes[0], nodes[1], nodes[2]
	for range 2 {
		p.start()
		other.start()
		until(t, "a node leads", func() bool { return leader.CatchUp(t.Context(), p.node.Log()) == nil })
		older.runOlderProgram(ledger.FormatServed)
		wantHeldBy(t, older.cfg.NodeID, p, other)
		if _, status := p.askAdmin("GET", "/admin/v1/status?core=ask"); !strings.Contains(string(status), "need inboxes") {
			t.Errorf("%s", status)
		}
		stopAll(nodes...)
	}
}

// TestRestoredDataWaitsForInboxes: a backup of the previous release opens without inboxes.
func TestRestoredDataWaitsForInboxes(t *testing.T) {
	t.Parallel()
	p := storePairTopics(t, 1, ledger.FormatServed, &ledger.Restored{})[0]
	p.start()
	p.awaitUpgrade()
}
