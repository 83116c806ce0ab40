package raftlog

// This file reads the state in a backup without restoring it.

import (
	"errors"
	"fmt"
	"os"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"gongji/consensus"
	"gongji/consensus/raftlog/internal/fault"
	"gongji/consensus/raftlog/internal/kv"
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
	if fault.IsNotExist(err) {
		return kv.ViewCheckpoint(fs, fs.PathJoin(from, dbName), show)
	}
	if err != nil {
		return fmt.Errorf("open a snapshot: %w", err)
	}
	dir, err := os.MkdirTemp("", "gongji-snapshot-")
	if err != nil {
		return errors.Join(err, packed.Close())
	}
	if err = errors.Join(untar(fs, dir, packed), packed.Close()); err == nil {
		err = kv.ViewCheckpoint(fs, dir, show)
	}
	return errors.Join(err, os.RemoveAll(dir))
}
