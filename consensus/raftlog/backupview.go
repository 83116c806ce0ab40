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
	fs := vfs.Default
	saved, err := ReadBackup(fs, from)
	if err != nil {
		return err
	}
	show := func(c consensus.Snapshot) error { return view(c.State, c.Index, c.Stamp) }
	packed, err := fs.Open(fs.PathJoin(from, tarName))
	if fault.IsNotExist(err) {
		return kv.ViewCheckpoint(fs, fs.PathJoin(from, dbName), show)
	}
	if err != nil {
		return fmt.Errorf("open a snapshot: %w", err)
	}
	err = s(saved.Bytes, func(dir string) error {
		if failed := untar(fs, dir, packed); failed != nil {
			return failed
		}
		return kv.ViewCheckpoint(fs, dir, show)
	})
	return errors.Join(err, packed.Close())
}
