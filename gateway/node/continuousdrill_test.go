//go:build integration && !race

package node_test

// This file has the drills of continuous backup that lose and restore a whole cluster.

import (
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"testing"
	"time"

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

// A key rotation under wrong clocks can leave a gap in the part of the log that the repair discards.
func TestRestoreBeforeATimeIgnoresOnlyALaterGap(t *testing.T) {
	t.Parallel()
	r := newShippingRegion(t, 1, (*backupDrill).useFolder)
	payAndShip := func() (uint64, []string) {
		r.pay(r.nodes)
		applied := r.nodes[0].node.Log().Status().AppliedIndex
		awaitShipped(t, r.nodes)
		var segments []string
		r.must(filepath.WalkDir(r.dir, func(path string, _ fs.DirEntry, _ error) error {
			if regexp.MustCompile(`\d{20}-\d{20}-[0-9a-f]{16}$`).MatchString(path) {
				segments = append(segments, path)
			}
			return nil
		}))
		return applied, segments
	}
	wanted, _ := payAndShip()
	limit := time.Now().Format(time.RFC3339Nano)
	unwanted, kept := payAndShip()
	_, lost := payAndShip()
	payAndShip()
	r.loseAll()
	for _, path := range lost {
		if !slices.Contains(kept, path) {
			r.must(os.Remove(path))
		}
	}
	r.restoreNode(r.nodes[0], backup.ErrGap, "--before", "now")
	said := r.restoreNode(r.nodes[0], nil, "--before", limit)
	reached, err := strconv.ParseUint(regexp.MustCompile(`--index (\d+)`).FindStringSubmatch(said)[1], 10, 64)
	if err != nil || reached < wanted || reached >= unwanted {
		t.Errorf("want an entry from %d and before %d: %s", wanted, unwanted, said)
	}
}
