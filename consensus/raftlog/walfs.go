package raftlog

// This file lets raft-wal work on a vfs.FS, so that a test can cut the power.

import (
	"errors"
	"fmt"
	"os"
	"slices"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/hashicorp/raft-wal/types"
)

// walFS lets raft-wal work on a vfs.FS.
type walFS struct{ fs vfs.FS }

var _ types.VFS = walFS{}

// ListDir returns the names of the files in dir.
func (w walFS) ListDir(dir string) ([]string, error) {
	names, err := listDir(w.fs, dir)
	if err != nil {
		return nil, err
	}
	return slices.DeleteFunc(names, func(name string) bool {
		info, err := w.fs.Stat(w.fs.PathJoin(dir, name))
		return err == nil && info.IsDir()
	}), nil
}

// Create makes a new file, preallocated where there is a real disk, so that appending
// does not have to change the file's length with each sync.
func (w walFS) Create(dir, name string, size uint64) (types.WritableFile, error) {
	path := w.fs.PathJoin(dir, name)
	there, err := pathExists(w.fs, path)
	if err != nil {
		return nil, err
	}
	if there {
		return nil, fmt.Errorf("create %s: %w", path, os.ErrExist)
	}
	f, err := w.fs.OpenReadWrite(path, writeCategory)
	if err != nil {
		return nil, fmt.Errorf("create %s: %w", path, err)
	}
	file := &walFile{File: f, fs: w.fs, dir: dir}
	if f.Fd() != vfs.InvalidFd && size > 0 {
		// Best effort, as the interface says: not every file system can.
		if err := f.Preallocate(0, int64(size)); err == nil {
			if _, err := f.WriteAt([]byte{0}, int64(size)-1); err != nil {
				return nil, errors.Join(err, f.Close())
			}
			file.allocated = int64(size)
		}
	}
	return file, nil
}

// Delete removes a file, durably.
func (w walFS) Delete(dir, name string) error {
	if err := w.fs.Remove(w.fs.PathJoin(dir, name)); err != nil {
		return fmt.Errorf("remove %s: %w", name, err)
	}
	return syncDir(w.fs, dir)
}

// OpenReader opens an existing file for reading.
func (w walFS) OpenReader(dir, name string) (types.ReadableFile, error) {
	return w.fs.Open(w.fs.PathJoin(dir, name))
}

// OpenWriter opens an existing file for reading and writing.
func (w walFS) OpenWriter(dir, name string) (types.WritableFile, error) {
	path := w.fs.PathJoin(dir, name)
	there, err := pathExists(w.fs, path)
	if err != nil {
		return nil, err
	}
	if !there {
		return nil, fmt.Errorf("open %s: %w", path, os.ErrNotExist)
	}
	f, err := w.fs.OpenReadWrite(path, writeCategory)
	if err != nil {
		return nil, fmt.Errorf("open %s: %w", path, err)
	}
	return &walFile{File: f, fs: w.fs, dir: dir}, nil
}

// writeZeros overwrites a part of a file with zeros, durably.
func (w walFS) writeZeros(dir, name string, from int64, size int) error {
	f, err := w.OpenWriter(dir, name)
	if err != nil {
		return fmt.Errorf("%w: %w", ErrDisk, err)
	}
	_, err = f.WriteAt(make([]byte, size), from)
	if err == nil {
		err = f.Sync()
	}
	if err = errors.Join(err, f.Close()); err != nil {
		return fmt.Errorf("%w: %w", ErrDisk, err)
	}
	return nil
}

// walFile syncs its folder with its first sync, also for a file that existed before: the
// process that created it may have been killed before it synced the folder.
type walFile struct {
	vfs.File
	fs     vfs.FS
	dir    string
	synced bool

	allocated int64 // bytes, if this process has made the file and allocated them; else 0
	written   int64 // where the last write has ended, of entries or of zeros
}

// The first write to a block that is only allocated changes the file system's own records, and its sync has to wait for
// those. So short entries go to blocks that were written before with zeros, many at a time. A long entry has many
// commands, which share the cost.
const (
	zerosAhead    = 256 << 10
	shortWriteMax = 16 << 10
)

//nolint:gochecknoglobals // nothing writes to it
var zeroBytes [zerosAhead]byte

// WriteAt writes entries, which raft-wal only appends, and zeros behind them if they are short.
func (f *walFile) WriteAt(p []byte, at int64) (int, error) {
	end := at + int64(len(p))
	if end > f.written && end < f.allocated && len(p) <= shortWriteMax {
		zeros := zeroBytes[:min(zerosAhead, f.allocated-end)]
		if _, err := f.File.WriteAt(zeros, end); err != nil {
			return 0, err
		}
		end += int64(len(zeros))
	}
	f.written = max(f.written, end)
	return f.File.WriteAt(p, at)
}

// Sync makes the content durable, and the first time the name too. raft-wal calls it
// from one goroutine at a time.
func (f *walFile) Sync() error {
	if f.synced {
		return f.SyncData()
	}
	if err := f.File.Sync(); err != nil {
		return err
	}
	if err := syncDir(f.fs, f.dir); err != nil {
		return err
	}
	f.synced = true
	return nil
}
