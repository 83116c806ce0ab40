package raftlog

// This file makes a full disk look like one that hangs: a write waits until there is room. Pebble and raft panic when
// certain writes fail, and raft-wal cannot go on after one; all of them can wait.

import (
	"errors"
	"io"
	"os"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// roomFS repeats what the disk refuses for want of room. A sync is never repeated: the system may have dropped the
// pages that it could not write, and would report success.
type roomFS struct {
	vfs.FS
	waiting atomic.Int32 // calls that wait for room
}

func lacksRoom(err error) bool {
	return errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT)
}

// awaitRoom calls write until the disk has room for it. Only an operator ends that wait; Run does not stay for it.
func (r *roomFS) awaitRoom(write func() error) error {
	err := write()
	if !lacksRoom(err) {
		return err
	}
	r.waiting.Add(1)
	defer r.waiting.Add(-1)
	for pause := time.Millisecond; lacksRoom(err); pause = min(2*pause, retryInterval) {
		<-time.After(pause)
		err = write()
	}
	return err
}

func (r *roomFS) openFile(open func() (vfs.File, error)) (vfs.File, error) {
	f := &roomFile{fs: r}
	err := r.awaitRoom(func() error {
		var failed error
		f.File, failed = open()
		return failed
	})
	if err != nil {
		return nil, err
	}
	return f, nil
}

// Create makes a file whose writes wait for room.
func (r *roomFS) Create(name string, c vfs.DiskWriteCategory) (vfs.File, error) {
	return r.openFile(func() (vfs.File, error) { return r.FS.Create(name, c) })
}

// OpenReadWrite opens or makes a file whose writes wait for room.
func (r *roomFS) OpenReadWrite(name string, c vfs.DiskWriteCategory, o ...vfs.OpenOption) (vfs.File, error) {
	return r.openFile(func() (vfs.File, error) { return r.FS.OpenReadWrite(name, c, o...) })
}

// Link waits for room for the new name.
func (r *roomFS) Link(from, to string) error {
	return r.awaitRoom(func() error { return r.FS.Link(from, to) })
}

// Rename waits for room for the new name.
func (r *roomFS) Rename(from, to string) error {
	return r.awaitRoom(func() error { return r.FS.Rename(from, to) })
}

// MkdirAll waits for room for the folders.
func (r *roomFS) MkdirAll(dir string, perm os.FileMode) error {
	return r.awaitRoom(func() error { return r.FS.MkdirAll(dir, perm) })
}

// Lock waits for room for the lock's file.
func (r *roomFS) Lock(name string) (io.Closer, error) {
	var lock io.Closer
	err := r.awaitRoom(func() error {
		var failed error
		lock, failed = r.FS.Lock(name)
		return failed
	})
	return lock, err
}

// Unwrap returns the file system below.
func (r *roomFS) Unwrap() vfs.FS { return r.FS }

type roomFile struct {
	vfs.File
	fs *roomFS
}

// Write goes on behind the part that a full disk has taken.
func (f *roomFile) Write(p []byte) (int, error) {
	written := 0
	err := f.fs.awaitRoom(func() error {
		n, failed := f.File.Write(p[written:])
		written += n
		return failed
	})
	return written, err
}

// WriteAt writes all of p again when there is room.
func (f *roomFile) WriteAt(p []byte, at int64) (int, error) {
	written := 0
	err := f.fs.awaitRoom(func() error {
		var failed error
		written, failed = f.File.WriteAt(p, at)
		return failed
	})
	return written, err
}
