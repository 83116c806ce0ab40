package raftlog_test

import (
	"errors"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"

	"github.com/cockroachdb/pebble/v2/vfs"

	"gongji/consensus/consensustest"
	"gongji/consensus/raftlog"
)

// TestForgetWithDefaultMemtable: only a memtable of ordinary size is cut into several tables. No key and no
// result of SeriesEnd may make that fail.
func TestForgetWithDefaultMemtable(t *testing.T) {
	for name, seriesEnd := range map[string]func([]byte) []byte{
		"next letter": func(key []byte) []byte { return []byte{key[0] + 1} },
		"same key":    func(key []byte) []byte { return key },
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				g := newMemGroup(t, 1)
				g.with = func(_ int, c *raftlog.Config) { c.Tuning.MemTableSize, c.SeriesEnd = 0, seriesEnd }
				r := consensustest.Start(t, g.cluster())
				r.Do(r.Leader(), "add n 1")
				if err := nodeOf(t, r, 0).Forget(t.Context()); err != nil {
					t.Fatal(err)
				}
				r.Do(0, "add n 1")
			})
		})
	}
}

// tableFailingFS rejects new table files while failing is set.
type tableFailingFS struct {
	vfs.FS

	failing atomic.Bool
}

func (f *tableFailingFS) Create(name string, c vfs.DiskWriteCategory) (vfs.File, error) {
	if f.failing.Load() && strings.HasSuffix(name, ".sst") {
		return nil, syscall.EIO
	}
	return f.FS.Create(name, c)
}

// TestFailedFlushStopsTheNode: a node stops with the cause, whichever call waits for the flush. Pebble retries
// without a pause, so the test runs in real time.
func TestFailedFlushStopsTheNode(t *testing.T) {
	for name, call := range map[string]func(*raftlog.Node) error{
		"forget":   func(n *raftlog.Node) error { return n.Forget(t.Context()) },
		"snapshot": (*raftlog.Node).Snapshot,
	} {
		t.Run(name, func(t *testing.T) {
			g, disk := newMemGroup(t, 1), &tableFailingFS{FS: vfs.NewMem()}
			g.with = func(_ int, c *raftlog.Config) { c.FS = disk }
			r := consensustest.Start(t, g.cluster())
			r.Do(r.Leader(), "add n 1")
			disk.failing.Store(true)
			if err := call(nodeOf(t, r, 0)); err == nil {
				t.Error("the call succeeded")
			}
			if err := r.Ended(0); !errors.Is(err, raftlog.ErrDisk) || !errors.Is(err, syscall.EIO) {
				t.Errorf("the node ended with %v", err)
			}
			disk.failing.Store(false)
		})
	}
}
