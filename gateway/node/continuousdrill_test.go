//go:build integration && !race

package node_test

// This file has the drills of continuous backup that lose and restore a whole cluster.

import (
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"gongji/consensus/raftlog"
	"gongji/gateway/internal/cluster/backup"
	"gongji/gateway/node"
)

// TestShippedLogSurvivesLeaderChangeAndLossOfAllNodes: no payment is in a snapshot, so all come from the log.
func TestShippedLogSurvivesLeaderChangeAndLossOfAllNodes(t *testing.T) {
	t.Parallel()
	r := newShippingRegion(t, 3, (*backupDrill).useFolder)
	r.pay(r.nodes)
	first := awaitShipped(t, r.nodes)
	r.restoreNode(first, raftlog.ErrInUse)
	r.pay(r.nodes)
	first.stop()
	r.restoreNode(first, raftlog.ErrOccupied)
	rest := slices.DeleteFunc(slices.Clone(r.nodes), func(p *testNode) bool { return p == first })
	r.pay(rest)
	r.wantText(string(awaitShipped(t, rest).askAPI("/metrics")), "gongji_backup_gaps_total 0")
	r.loseAll()
	for _, p := range r.nodes { // a supervisor starts them with empty folders
		p.start()
	}
	for _, p := range r.nodes {
		until(t, "an empty node is held back", func() bool {
			_, err := os.Stat(filepath.Join(p.cfg.DataDir, raftlog.AwaitsRestoreName))
			return err == nil
		})
	}
	for _, p := range r.nodes {
		p.stop()
	}
	r.checkRestore()
	until(t, "the status says why nothing is shipped", func() bool {
		_, status := readShipping(r.nodes)
		return status != nil && status.Problem == backup.ErrRestored.Error()
	})
}

// TestNodeRestoredToAnotherIndexDoesNotStart: raft alone would take it for a replica of the others.
func TestNodeRestoredToAnotherIndexDoesNotStart(t *testing.T) {
	t.Parallel()
	r := newShippingRegion(t, 3, (*backupDrill).useBucket)
	r.pay(r.nodes)
	earlier := awaitShipped(t, r.nodes).node.Log().Status().AppliedIndex
	r.pay(r.nodes)
	awaitShipped(t, r.nodes)
	r.loseAll()
	odd := r.nodes[2]
	r.restoreNode(odd, nil, "--index", fmt.Sprint(earlier))
	r.nodes = r.nodes[:2]
	r.checkRestore()
	odd.deps.Listen = net.Listen
	n, err := node.New(odd.cfg, odd.deps)
	r.must(err)
	if err = n.Run(t.Context()); !errors.Is(err, raftlog.ErrRestoreDiffers) {
		t.Errorf("the node ended with %v", err)
	}
}
