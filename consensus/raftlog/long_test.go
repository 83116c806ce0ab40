//go:build integration

package raftlog_test

// This file has the tests that repeat a fault at every place, or that wait for real disks.

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"gongji/consensus"
	"gongji/consensus/consensustest"
	"gongji/consensus/raftlog"
)

// TestContractOnDisk runs on files with fsync, over TLS.
func TestContractOnDisk(t *testing.T) {
	consensustest.RunLogContract(t, func(t *testing.T, machine func(int) consensus.StateMachine,
		h consensus.Handler,
	) consensustest.Cluster {
		t.Helper()
		t.Parallel()
		g := newDiskGroup(t, 3)
		g.machine, g.handler = machine, h
		g.tune = func(t *raftlog.Tuning) { t.Heartbeat = time.Second }
		return g.cluster()
	})
}

// TestEveryFileOfANode: whichever file of a node is damaged, and wherever, the node comes back with the state
// that the others have, and its files are repaired.
func TestEveryFileOfANode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g, r := stateGroup(t)
		victim := (r.Leader() + 1) % 3
		if err := r.Stop(victim); err != nil {
			t.Fatal(err)
		}
		whole := g.disk(victim)
		files := filesBelow(t, whole, g.dirs[victim])
		if len(files) < 10 {
			t.Fatalf("files %v", files)
		}
		for i, path := range files {
			end := fileSize(t, whole, path)
			for _, at := range []int64{0, 9, end / 3, end / 2, end - 9, end - 1} {
				if at < 0 || at >= end {
					continue
				}
				disk := whole.PowerCut(0, nil)
				flipBits(t, disk, path, at, 1<<((int64(i)+at)%8))
				g.setDisk(victim, disk)
				r.Run(victim)
				r.Until("it is back", func() bool { return r.Stopped(victim) || r.Log(victim).Status().State != "stopped" })
				if r.Stopped(victim) {
					t.Fatalf("%s byte %d: node ended: %v", path, at, r.Ended(victim))
				}
				r.Do(victim, "add n 1")
				<-time.After(15 * time.Second)
				r.Same()
				if got := r.Get(victim, "paid") + " " + r.Get(victim, "later"); got != "512.34 7.01" {
					t.Errorf("%s byte %d: read %q", path, at, got)
				}
				if err := r.Stop(victim); err != nil {
					t.Fatalf("%s byte %d: %v", path, at, err)
				}
				if err := checkNodeState(t, g, victim); err != nil {
					t.Errorf("%s byte %d: still damaged: %v", path, at, err)
				}
			}
		}
		r.Run(victim)
	})
}

// TestCrashInRestore cuts the power of a follower at every step of being sent a snapshot
// over a log and a state of its own: it opens the old state or the new one, and catches up.
func TestCrashInRestore(t *testing.T) {
	synctest.Test(t, runCrashInRestore)
}

func runCrashInRestore(t *testing.T) {
	g := newMemGroup(t, 3)
	g.tune = func(t *raftlog.Tuning) {
		t.Heartbeat, t.TrailingLogs, t.SegmentSize = time.Second, 4, 64<<10
		t.SnapshotInterval, t.SnapshotThreshold = time.Hour, 1<<30
	}
	rng := rand.New(rand.NewPCG(4, 4))
	r := consensustest.Start(t, g.cluster())
	restores := 0
	for step := 10; step < 64; step++ {
		victim := (r.Leader() + 1) % 3
		other := (victim + 1) % 3
		r.Do(other, fmt.Sprintf("set seen %d", step))
		r.Same()
		if err := r.Stop(victim); err != nil {
			t.Fatal(err)
		}
		for i := range 12 {
			r.Do(other, fmt.Sprintf("set k%d %d", i, step))
			// raft-wal goes on reading what was cut off in the segment it writes to.
			r.Do(other, fmt.Sprintf("set b%d %s", i, strings.Repeat("x", 10_000)))
		}
		for i := range 3 {
			if i != victim {
				if err := nodeOf(t, r, i).Snapshot(); err != nil {
					t.Fatal(err)
				}
			}
		}
		fs := newPowerCutFS(g.disk(victim), rng.Uint64())
		fs.left, fs.percent = step, step%2*40
		g.setDisk(victim, fs)
		log := r.Run(victim)
		r.Until("the power was cut, or it came so far", func() bool {
			return fs.diskAfterCut() != nil || log.Status().AppliedIndex >= r.Log(other).Status().AppliedIndex
		})
		g.net.isolate(g.addrs[victim], true)
		disk := fs.diskAfterCut()
		if disk == nil {
			disk = fs.PowerCut(0, nil)
		}
		restores += int(log.Status().Snapshots)
		if err := r.Stop(victim); err != nil {
			t.Fatalf("step %d: %v", step, err)
		}
		g.setDisk(victim, disk)
		g.net.isolate(g.addrs[victim], false)
		r.Run(victim)
		r.Same()
		if r.Stopped(victim) {
			t.Fatalf("step %d: %v", step, r.Ended(victim))
		}
		if got := r.Get(victim, "k11"); got != fmt.Sprint(step) {
			t.Fatalf("step %d: read %q", step, got)
		}
	}
	if restores == 0 {
		t.Error("no snapshot was ever sent")
	}
}
