package raftlog

// This file reads the state in a backup without restoring it.

import (
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"time"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"

	"gongji/consensus"
)

// ViewBackup checks a backup on the system's disk as ReadBackup does, and calls view with its state, the index of its
// last entry and the stamp of its last command. It writes nothing into the backup; a snapshot that came from another
// node is unpacked in the system's temporary folder. Errors: those of ReadBackup and of view.
func ViewBackup(from string, view func(r consensus.Reader, index uint64, stamp time.Time) error) error {
	fs := vfs.Default
	if _, err := ReadBackup(fs, from); err != nil {
		return err
	}
	show := func(s consensus.Snapshot) error { return view(s.State, s.Index, s.Stamp) }
	packed, err := fs.Open(fs.PathJoin(from, tarName))
	if isNotExist(err) {
		return viewCheckpoint(fs, fs.PathJoin(from, dbName), show)
	}
	if err != nil {
		return fmt.Errorf("open a snapshot: %w", err)
	}
	dir, err := os.MkdirTemp("", "gongji-snapshot-")
	if err != nil {
		return errors.Join(err, packed.Close())
	}
	if err = errors.Join(untar(fs, dir, packed), packed.Close()); err == nil {
		err = viewCheckpoint(fs, dir, show)
	}
	return errors.Join(err, os.RemoveAll(dir))
}

func viewCheckpoint(fs vfs.FS, dir string, view func(consensus.Snapshot) error) (err error) {
	defer recoverAs(&err, "%w", ErrSnapshot) // Pebble and stateReader, on files that make no sense
	db, err := pebble.Open(dir, &pebble.Options{
		FS: locklessFS{fs}, ReadOnly: true, Logger: pebbleLogger{slog.New(slog.DiscardHandler)},
		EventListener: &pebble.EventListener{DataCorruption: func(pebble.DataCorruptionInfo) {}}, // the reader is told
	})
	if err != nil {
		return fmt.Errorf("%w: %w", ErrSnapshot, err)
	}
	defer func() { err = errors.Join(err, db.Close()) }()
	m, err := readMark(db)
	if err != nil {
		return fmt.Errorf("%w: %w", ErrSnapshot, err)
	}
	d := new(store).newDatabase(db, m) // without memory of its own
	state := &stateReader{source: source{d, d.top, 0, db}}
	return view(consensus.Snapshot{State: state, Index: m.index, Stamp: m.stampTime()})
}

// locklessFS keeps Pebble from making its lock file, as it does even to read: the file would change the snapshot's
// size, and a backup may stand on a medium that cannot be written.
type locklessFS struct{ vfs.FS }

func (locklessFS) Lock(string) (io.Closer, error) { return io.NopCloser(nil), nil }
