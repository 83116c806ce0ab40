package raftlog

// This file reads the state in a backup or a snapshot without restoring it.

import (
	"errors"
	"fmt"
	"log/slog"
	"os"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"gongji/consensus"
	"gongji/consensus/raftlog/internal/fault"
	"gongji/consensus/raftlog/internal/kv"
)

// TemporaryPrefix begins the names of the caller's temporary folders inside a node's folder. A restore ignores them.
const TemporaryPrefix = "gongji-tmp-"

// Scratch calls use with a new folder that has room for size bytes, and then removes the folder.
type Scratch func(size int64, use func(dir string) error) error

func useSystemFolder(_ int64, use func(dir string) error) error {
	dir, err := os.MkdirTemp("", "gongji-snapshot-")
	if err != nil {
		return err
	}
	return errors.Join(use(dir), os.RemoveAll(dir))
}

// ViewBackup checks a backup on the system's disk as ReadBackup does, and calls view with its state, the index of its
// last entry and the stamp of its last command. It writes nothing into the backup; a snapshot that came from another
// node is unpacked in the system's temporary folder. Errors: those of ReadBackup and of view.
func ViewBackup(from string, view func(r consensus.Reader, index uint64, stamp time.Time) error) error {
	return Scratch(useSystemFolder).ViewBackup(from, view)
}

// ViewBackup is like the function ViewBackup, but unpacks a snapshot in a folder from s.
func (s Scratch) ViewBackup(from string, view func(r consensus.Reader, index uint64, stamp time.Time) error) error {
	saved, err := ReadBackup(vfs.Default, from)
	if err != nil {
		return err
	}
	return s.viewSnapshot(from, saved.Bytes, func(c consensus.Snapshot) error { return view(c.State, c.Index, c.Stamp) })
}

// ViewNewest calls view with the newest snapshot in the folder of a node, which may be running. It verifies only the
// blocks that view reads. Errors: ErrNoBackup, ErrSnapshot (also if the node removes it meanwhile), and those of view.
func (s Scratch) ViewNewest(dir string, view func(consensus.Snapshot) error) error {
	fs := vfs.Default
	checkpoints := newSnapshotStore(fs, newDirs(fs, dir).checkpoints, slog.New(slog.DiscardHandler))
	newest, err := checkpoints.newestMeta()
	if err != nil {
		return err
	}
	if newest.ID == "" {
		return fmt.Errorf("%w in %s", ErrNoBackup, checkpoints.dir)
	}
	return s.viewSnapshot(fs.PathJoin(checkpoints.dir, newest.ID), newest.Size, view)
}

func (s Scratch) viewSnapshot(from string, size int64, show func(consensus.Snapshot) error) error {
	fs := vfs.Default
	packed, err := fs.Open(fs.PathJoin(from, tarName))
	if fault.IsNotExist(err) {
		return kv.ViewCheckpoint(fs, fs.PathJoin(from, dbName), show)
	}
	if err != nil {
		return fmt.Errorf("open a snapshot: %w", err)
	}
	err = s(size, func(dir string) error {
		if failed := untar(fs, dir, packed); failed != nil {
			return failed
		}
		return kv.ViewCheckpoint(fs, dir, show)
	})
	return errors.Join(err, packed.Close())
}
