package raftlog_test

import (
	"context"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/hashicorp/raft"

	"gongji/consensus/consensustest"
	"gongji/consensus/raftlog"
)

// storageFS hangs in every file that is written, also in that of term and vote.
type storageFS struct{ *hangFS }

func (s storageFS) Create(name string, c vfs.DiskWriteCategory) (vfs.File, error) {
	f, err := s.FS.Create(name, c)
	if err != nil {
		return nil, err
	}
	return &hangFile{File: f, fs: s.hangFS}, nil
}

// tuneForLongWaits makes an idle minute cheap.
func tuneForLongWaits(t *raftlog.Tuning) {
	t.Heartbeat, t.CommitInterval = time.Second, 500*time.Millisecond
}

// awaitAllWell waits until three nodes have the same state, and each of them would lead.
func awaitAllWell(t *testing.T, r *consensustest.Running) {
	t.Helper()
	r.Same()
	for i := range 3 {
		if r.Stopped(i) {
			t.Fatalf("node %d ended: %v", i, r.Ended(i))
		}
		r.Until("it may lead", func() bool { return r.Log(i).Status().Refused == "" })
	}
}

// TestSharedStorageStall: the storage behind all nodes stands still, as in the failover of a SAN. Afterwards all go on.
func TestSharedStorageStall(t *testing.T) {
	for _, stall := range []time.Duration{30 * time.Second, 5 * time.Minute} {
		synctest.Test(t, func(t *testing.T) {
			g, disks := hangGroup(t)
			g.tune = tuneForLongWaits
			for i, d := range disks {
				g.setDisk(i, storageFS{d})
			}
			r := consensustest.Start(t, g.cluster())
			leader := r.Leader()
			r.Do(leader, "add n 1")
			for _, d := range disks {
				d.setHang(true)
			}
			if _, err := r.Log(leader).Propose(t.Context(), []byte("once a n 1")); err == nil {
				t.Error("a command is done without a disk")
			}
			<-time.After(stall)
			for _, d := range disks {
				d.setHang(false)
			}
			if got := r.Do(leader, "once a n 1"); got != "2" {
				t.Errorf("after %v the repeat found %s", stall, got)
			}
			awaitAllWell(t, r)
		})
	}
}

// lateFS delays the syncs of the next new segment of the log. The removal of the log's end begins one, so that is the
// append which follows.
type lateFS struct {
	vfs.FS
	delay atomic.Int64
}

func (f *lateFS) OpenReadWrite(name string, c vfs.DiskWriteCategory, o ...vfs.OpenOption) (vfs.File, error) {
	file, err := f.FS.OpenReadWrite(name, c, o...)
	if err != nil || !strings.Contains(name, "/wal/") || f.delay.Load() == 0 {
		return file, err
	}
	disk := &hangFS{}
	disk.setHang(true)
	time.AfterFunc(time.Duration(f.delay.Swap(0)), func() { disk.setHang(false) })
	return &hangFile{File: file, fs: disk}, nil
}

// strandLeader cuts the leader off with so many entries that only it has. It returns that node and the next leader.
func strandLeader(g *group, r *consensustest.Running, entries int) (int, int) {
	first := r.Leader()
	r.Do(first, "add n 1")
	g.net.isolate(g.addrs[first], true)
	var proposals sync.WaitGroup
	for range entries {
		proposals.Go(func() { _, _ = r.Log(first).Propose(context.Background(), []byte("add n 100")) })
		<-time.After(5 * time.Millisecond)
	}
	proposals.Wait()
	r.Until("another leads", func() bool { return r.Leader() != first })
	return first, r.Leader()
}

// TestLateAppendAfterTruncation: the conflicting end of a follower's log is removed, and the append that follows is
// late: a little, or for longer than a restart takes. The node restarts itself and follows again.
func TestLateAppendAfterTruncation(t *testing.T) {
	for _, delay := range []time.Duration{6 * time.Second, time.Minute} {
		synctest.Test(t, func(t *testing.T) {
			g := newMemGroup(t, 3)
			g.tune = tuneForLongWaits
			disks := make([]*lateFS, 3)
			for i := range disks {
				disks[i] = &lateFS{FS: g.disks[i]}
				g.setDisk(i, disks[i])
			}
			r := consensustest.Start(t, g.cluster())
			first, second := strandLeader(g, r, 8)
			r.Do(second, "add n 1")
			disks[first].delay.Store(int64(delay))
			g.net.isolate(g.addrs[first], false)
			r.Until("the append is late", func() bool { return r.Log(first).Status().Refused == raftlog.RefusedDiskSlow })
			<-time.After(delay)
			awaitAllWell(t, r)
			if got := r.Get(first, "n"); got != "2" {
				t.Errorf("n is %s", got)
			}
		})
	}
}

// TestSnapshotOverLongerLog: a snapshot replaces a log that reaches as far or farther, and raft remembers its end.
func TestSnapshotOverLongerLog(t *testing.T) {
	for _, beyond := range []uint64{0, 5} {
		synctest.Test(t, func(t *testing.T) {
			g := newMemGroup(t, 3)
			g.tune = func(t *raftlog.Tuning) {
				tuneForLongWaits(t)
				t.EntriesInFlight, t.TrailingLogs, t.SegmentSize = 16, 1, 64<<10
			}
			r := consensustest.Start(t, g.cluster())
			first, second := strandLeader(g, r, 12)
			for r.Log(second).Status().LastIndex+beyond < r.Log(first).Status().LastIndex {
				r.Do(second, "set k "+strings.Repeat("x", 20_000)) // removed entries stay readable in the last segment
			}
			if err := nodeOf(t, r, second).Snapshot(); err != nil {
				t.Fatal(err)
			}
			r.Do(second, "add n 1")
			<-time.After(10 * time.Second) // a call that waits for its connection still has the entries
			g.net.isolate(g.addrs[first], false)
			r.Until("it has the snapshot", func() bool { return r.Log(first).Status().Snapshot > 0 })
			awaitAllWell(t, r)
		})
	}
}

// TestLateRemovalOfEnd: raft starts again if it was not told that the log's end is gone. The disk has not failed.
func TestLateRemovalOfEnd(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		disk, failures := &hangFS{FS: vfs.NewMem()}, make(chan error, 4)
		log, closeLog, err := raftlog.OpenWatchedLog(storageFS{disk}, "wal", 64<<10, func(err error) { failures <- err })
		if err != nil {
			t.Fatal(err)
		}
		if err = log.StoreLogs([]*raft.Log{{Index: 1, Term: 1}, {Index: 2, Term: 1}}); err != nil {
			t.Error(err)
		}
		disk.setHang(true)
		if log.DeleteRange(2, 2) == nil {
			t.Error("the removal was not late")
		}
		disk.setHang(false)
		closeLog()
		if len(failures) != 1 || !strings.Contains((<-failures).Error(), "differs from raft's view") {
			t.Error("the node does not restart")
		}
	})
}
