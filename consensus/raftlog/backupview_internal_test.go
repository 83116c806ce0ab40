package raftlog

import (
	"errors"
	"io"
	"log/slog"
	"path/filepath"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/hashicorp/raft"

	"gongji/consensus"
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
	state, snapshots, logger := t.TempDir(), t.TempDir(), slog.New(slog.DiscardHandler)
	db, err := pebble.Open(state, &pebble.Options{
		DisableWAL: true, FormatMajorVersion: stateFormat, Logger: pebbleLogger{logger},
	})
	must(err)
	must(db.Set(markKey(), mark{index: 7, stamp: 9}.encode(), pebble.NoSync),
		db.Set(dataKey([]byte("k")), []byte("v"), pebble.NoSync), db.Flush(), db.Close())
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
	if !seen {
		t.Error("the view has not shown the state")
	}
}
