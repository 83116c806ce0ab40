package raftlog_test

import (
	"errors"
	"path"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/cockroachdb/pebble/v2/vfs"

	"gongji/consensus"
	"gongji/consensus/consensustest"
	"gongji/consensus/raftlog"
)

// rottenFS corrupts what is read from one file.
type rottenFS struct {
	vfs.FS

	name *atomic.Value
}

type rottenFile struct{ vfs.File }

func (fs rottenFS) Open(name string, options ...vfs.OpenOption) (vfs.File, error) {
	f, err := fs.FS.Open(name, options...)
	if err == nil && fs.name.Load() == path.Base(name) {
		f = rottenFile{f}
	}
	return f, err
}

func (f rottenFile) ReadAt(p []byte, offset int64) (int, error) {
	n, err := f.File.ReadAt(p, offset)
	if offset == 0 && n > 0 {
		p[0]++
	}
	return n, err
}

// TestSnapshotViewChecksOnlyOpenedTables: a backup does not read the tables that it already has, and cannot
// upload a corrupted one.
func TestSnapshotViewChecksOnlyOpenedTables(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var rotten atomic.Value
		g := newMemGroup(t, 1)
		g.with = func(_ int, c *raftlog.Config) { c.FS = rottenFS{c.FS, &rotten} }
		r := consensustest.Start(t, g.cluster())
		n := nodeOf(t, r, r.Leader())
		for want := range 2 {
			r.Do(0, "add n 1")
			rejected := 0
			err := errors.Join(n.Snapshot(), n.ViewSnapshot(t.Context(), func(s consensus.Snapshot) error {
				for _, f := range s.Files {
					if in, failed := f.Open(); errors.Is(failed, raftlog.ErrSnapshot) {
						rejected++
					} else if failed != nil || in.Close() != nil {
						t.Errorf("%s: %v", f.Name, failed)
					}
					if path.Ext(f.Name) == ".sst" {
						rotten.CompareAndSwap(nil, path.Base(f.Name))
					}
				}
				return nil
			}))
			if err != nil || rejected != want {
				t.Errorf("%d tables were rejected, want %d: %v", rejected, want, err)
			}
		}
	})
}
