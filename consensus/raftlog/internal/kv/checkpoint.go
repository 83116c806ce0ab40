package kv

// This file writes checkpoints of the state, and reads them.

import (
	"errors"
	"fmt"
	"io"
	"log/slog"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"

	"gongji/consensus"
	"gongji/consensus/raftlog/internal/fault"
)

// StartCheckpoint has a copy of the state as it is now made in dir, by hard links, durably.
func (s *Store) StartCheckpoint(dir string) *Job {
	db := s.liveDB()
	return db.startStore(func() error {
		// With Pebble's own log switched off a checkpoint has only what was flushed.
		if err := db.flushStored(); err != nil {
			return fmt.Errorf("flush the state: %w", err)
		}
		if err := db.Checkpoint(dir); err != nil {
			return fmt.Errorf("checkpoint the state: %w", err)
		}
		return nil
	})
}

// ViewCheckpoint calls view with the state in dir, and writes nothing there. Errors: ErrSnapshot and those of view.
func ViewCheckpoint(fs vfs.FS, dir string, view func(consensus.Snapshot) error) (err error) {
	defer fault.RecoverAs(&err, "%w", fault.ErrSnapshot) // Pebble and stateReader, on files that make no sense
	db, err := pebble.Open(dir, &pebble.Options{
		FS: locklessFS{fs}, ReadOnly: true, Logger: pebbleLogger{slog.New(slog.DiscardHandler)},
		EventListener: &pebble.EventListener{DataCorruption: func(pebble.DataCorruptionInfo) {}}, // the read fails
	})
	if err != nil {
		return fmt.Errorf("%w: %w", fault.ErrSnapshot, err)
	}
	defer func() { err = errors.Join(err, db.Close()) }()
	m, err := readMark(db)
	if err != nil {
		return fmt.Errorf("%w: %w", fault.ErrSnapshot, err)
	}
	d := new(Store).newDatabase(db, m) // without memory of its own
	state := &stateReader{source: source{d, d.top, 0, db}}
	return view(consensus.Snapshot{State: state, Index: m.Index, Stamp: m.StampTime()})
}

// locklessFS keeps Pebble from making its lock file, as it does even to read: the file would change the snapshot's
// size, and a backup may stand on a medium that cannot be written.
type locklessFS struct{ vfs.FS }

func (locklessFS) Lock(string) (io.Closer, error) { return io.NopCloser(nil), nil }
