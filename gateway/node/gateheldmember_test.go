//go:build integration && !race

package node_test

import (
	"context"
	"net"
	"testing"
	"time"

	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/node"
)

// TestRestartBesideAHeldMember: with upgrade.hold, release 0.6.0 announces the format of its own state. That is
// the first one until it has replayed its log, which needs a leader. The region has the newest format nevertheless, so
// a node of this release must keep running, because the election needs its vote.
func TestRestartBesideAHeldMember(t *testing.T) {
	t.Parallel()
	nodes := newHomeNodes(t)
	for _, p := range nodes {
		p.deps.Tuning.SnapshotThreshold = 1 << 20 // The state on disk will lack the upgrade.
	}
	startAll(t, nodes...)
	stopAll(nodes...)
	nodes[1].runOlderProgram(ledger.FormatFirst)
	p := nodes[0]
	p.deps.Listen = net.Listen
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
	defer cancel()
	if err := must(node.New(p.cfg, p.deps)).Run(ctx); err != nil {
		t.Fatal(err)
	}
}
