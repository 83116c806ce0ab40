package raftlog_test

import (
	"errors"
	"os"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"gongji/consensus/consensustest"
	"gongji/consensus/raftlog"
)

// tightFS is a disk of which so many percent are used. At 100 it takes nothing; if it flickers, every second call only.
type tightFS struct {
	vfs.FS
	size        uint64
	flickers    bool
	used, calls atomic.Uint64
}

func (f *tightFS) GetDiskUsage(string) (vfs.DiskUsage, error) {
	used := f.size / 100 * f.used.Load()
	return vfs.DiskUsage{TotalBytes: f.size, UsedBytes: used, AvailBytes: f.size - used}, nil
}

func (f *tightFS) isFull() bool { return f.used.Load() == 100 || f.flickers && f.calls.Add(1)%2 == 1 }

func (f *tightFS) MkdirAll(dir string, perm os.FileMode) error {
	if f.isFull() {
		return syscall.ENOSPC
	}
	return f.FS.MkdirAll(dir, perm)
}

func (f *tightFS) Rename(from, to string) error {
	if f.isFull() {
		return syscall.EDQUOT
	}
	return f.FS.Rename(from, to)
}

func (f *tightFS) Create(name string, c vfs.DiskWriteCategory) (vfs.File, error) {
	if f.isFull() {
		return nil, syscall.ENOSPC
	}
	file, err := f.FS.Create(name, c)
	return tightFile{file, f}, err
}

func (f *tightFS) OpenReadWrite(name string, c vfs.DiskWriteCategory, o ...vfs.OpenOption) (vfs.File, error) {
	file, err := f.FS.OpenReadWrite(name, c, o...)
	return tightFile{file, f}, err
}

type tightFile struct {
	vfs.File
	fs *tightFS
}

func (f tightFile) Write(p []byte) (int, error) {
	if f.fs.isFull() {
		n, err := f.File.Write(p[:len(p)/2])
		return n, errors.Join(err, syscall.ENOSPC)
	}
	return f.File.Write(p)
}

func (f tightFile) WriteAt(p []byte, at int64) (int, error) {
	if f.fs.isFull() {
		return 0, syscall.ENOSPC
	}
	return f.File.WriteAt(p, at)
}

func newTightGroup(t *testing.T, nodes int, size uint64) (*group, []*tightFS) {
	t.Helper()
	g := newMemGroup(t, nodes)
	g.tune = tuneForLongWaits
	disks := make([]*tightFS, nodes)
	for i := range disks {
		disks[i] = &tightFS{FS: g.disks[i], size: size}
		g.setDisk(i, disks[i])
	}
	return g, disks
}

// fillDisks sets the usage of disks, and lets virtual time pass until all nodes have acted on it.
func fillDisks(percent uint64, disks ...*tightFS) {
	for _, d := range disks {
		d.used.Store(percent)
	}
	<-time.After(10 * time.Second)
}

// TestRoomLevels: low from 80 %, full from 95 % until below 94 %; a large disk only when little is left.
func TestRoomLevels(t *testing.T) {
	for size, steps := range map[uint64][]struct {
		used      uint64
		low, full bool
	}{
		1e10: {
			{79, false, false}, {80, true, false}, {94, true, false}, {95, true, true}, {94, true, true}, {93, true, false},
		},
		1e11: {{96, true, false}, {98, true, true}, {97, true, false}},
	} {
		synctest.Test(t, func(t *testing.T) {
			g, disks := newTightGroup(t, 1, size)
			n := nodeOf(t, consensustest.Start(t, g.cluster()), 0)
			for _, s := range steps {
				fillDisks(s.used, disks...)
				if got := n.Room(); got.Low != s.low || got.Full != s.full || n.GroupLacksRoom() != s.full {
					t.Errorf("%d %% of %d: %+v", s.used, size, got)
				}
			}
		})
	}
}

// TestFullLeaderHandsOver: the member with room leads. When none has any, the leader stays and says so.
func TestFullLeaderHandsOver(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g, disks := newTightGroup(t, 3, 1e10)
		r := consensustest.Start(t, g.cluster())
		first := r.Leader()
		heir := (first + 2) % 3
		fillDisks(95, disks[first], disks[(first+1)%3])
		if r.Leader() != heir || nodeOf(t, r, first).GroupLacksRoom() {
			t.Fatalf("node %d leads, node %d has room", r.Leader(), heir)
		}
		term := r.Log(heir).Status().Term
		fillDisks(95, disks[heir])
		r.Do(first, "add n 1")
		if r.Log(heir).Status().Term != term || !nodeOf(t, r, heir).GroupLacksRoom() {
			t.Errorf("all are full: %+v", r.Log(heir).Status())
		}
		fillDisks(50, disks[first])
		if r.Leader() != first || nodeOf(t, r, first).GroupLacksRoom() {
			t.Errorf("node %d leads, node %d has room again", r.Leader(), first)
		}
	})
}

// TestNoRoomAtAll: nodes that start on full disks, or run into their end, wait and go on when room is made.
func TestNoRoomAtAll(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g, disks := newTightGroup(t, 3, 1e10)
		fillDisks(100, disks...)
		r := consensustest.Start(t, g.cluster())
		r.Until("it says why it waits", func() bool { return nodeOf(t, r, 0).Room().Exhausted })
		if err := r.Stop(0); !errors.Is(err, raftlog.ErrDisk) || !strings.Contains(err.Error(), "free disk space") {
			t.Errorf("stopped while it waits: %v", err)
		}
		fillDisks(50, disks...)
		r.Run(0)
		leader := r.Leader()
		r.Do(leader, "add n 1")
		fillDisks(100, disks...)
		if _, err := r.Log(r.Leader()).Propose(t.Context(), []byte("once a n 1")); err == nil {
			t.Error("a command is done without room")
		}
		<-time.After(time.Minute)
		fillDisks(50, disks...)
		if got := r.Do(leader, "once a n 1"); got != "2" {
			t.Errorf("the repeat found %s", got)
		}
		awaitAllWell(t, r)
	})
}
