package raftlog

import (
	"errors"
	"io"
	"log/slog"
	"path/filepath"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/hashicorp/raft"

	"gongji/consensus"
	"gongji/consensus/raftlog/internal/kv"
)

// TestViewReceivedSnapshot: the state is read also from a snapshot that came from another node, as a tar.
func TestViewReceivedSnapshot(t *testing.T) {
	t.Parallel()
	must := func(all ...error) {
		t.Helper()
		if err := errors.Join(all...); err != nil {
			t.Fatal(err)
		}
	}
	state, node, logger := filepath.Join(t.TempDir(), "cut"), t.TempDir(), slog.New(slog.DiscardHandler)
	snapshots := newDirs(vfs.Default, node).checkpoints
	must(makeDir(vfs.Default, snapshots))
	s := kv.New(kv.Config{FS: vfs.Default, Dir: t.TempDir(), MemTableSize: 256 << 10, Logger: logger})
	must(s.OpenLive())
	entry := s.NewTxn(s.CurrentMark().Digest, 7, 9)
	entry.Set([]byte("k"), []byte("v"))
	_, err := entry.Commit(7, 9)
	must(err, s.StartCheckpoint(state).AwaitEnd(), s.Close())
	stream, _, err := newTarStream(vfs.Default, state)
	must(err)
	sink, err := newSnapshotStore(vfs.Default, snapshots, logger).
		Create(raft.SnapshotVersionMax, 7, 1, raft.Configuration{}, 1, nil)
	must(err)
	_, err = io.Copy(sink, stream)
	must(err, sink.Close())
	seen := false
	must(ViewBackup(filepath.Join(snapshots, sink.ID()), func(r consensus.Reader, index uint64, stamp time.Time) error {
		value, _ := r.Get([]byte("k"))
		seen = string(value) == "v" && index == 7 && stamp.UnixMicro() == 9
		return nil
	}))
	must(Scratch(useSystemFolder).ViewNewest(node, func(c consensus.Snapshot) error {
		value, _ := c.State.Get([]byte("k"))
		seen = seen && string(value) == "v"
		return nil
	}))
	if !seen {
		t.Error("the view has not shown the state")
	}
}
