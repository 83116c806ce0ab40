// Package scratch provides temporary folders for copies of a node's state, which are too large for most /tmp folders.
// A folder is locked while it is in use, so any process can remove those that a crash has left.
package scratch

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"gongji/internal/bilingual"
)

// Prefix begins the name of each temporary folder. It equals raftlog.TemporaryPrefix, so that a restore ignores them.
const Prefix = "gongji-tmp-"

// Space is the data_dir of a node. It is used unless it is empty, TMPDIR is set, or it is not writable or too full.
// The system's temporary folder is used otherwise.
type Space string

//nolint:forbidigo // TMPDIR is a setting of the system, which os.TempDir reads too
func (s Space) isPreferred() bool { return s != "" && os.Getenv("TMPDIR") == "" }

// MeasureFree returns the free bytes in the largest place that Use can choose.
func (s Space) MeasureFree() uint64 {
	s.Clean()
	if s.isPreferred() {
		return max(measureFree(string(s)), measureFree(os.TempDir()))
	}
	return measureFree(os.TempDir())
}

// Use calls use with a new folder for size bytes, and then removes the folder. It leaves at least the same amount free
// on the data disk, because the node may be running.
func (s Space) Use(size int64, use func(dir string) error) error {
	s.Clean()
	dir, err := s.makeFolder(uint64(max(size, 0)))
	if err != nil {
		return bilingual.Errorf("no temporary folder: %w: make room in data_dir, or set TMPDIR to a writable folder",
			"无法创建临时目录：请为 data_dir 腾出空间，或把 TMPDIR 设为可写的目录", err)
	}
	if unlock, ok := lockFolder(dir, true); ok { // If the file system has no locks, Clean removes nothing there.
		defer unlock()
	}
	return errors.Join(use(dir), os.RemoveAll(dir))
}

// UseForCopy is Use with the size of the files in a folder.
func (s Space) UseForCopy(of string, use func(dir string) error) error {
	var size int64
	err := filepath.Walk(of, func(_ string, info fs.FileInfo, failed error) error {
		if failed == nil {
			size += info.Size()
		}
		if errors.Is(failed, fs.ErrNotExist) { // A running node removes files.
			return nil
		}
		return failed
	})
	if err != nil {
		return err
	}
	return s.Use(size, use)
}

func (s Space) makeFolder(size uint64) (string, error) {
	if s.isPreferred() && measureFree(string(s))/2 >= size {
		if dir, err := os.MkdirTemp(string(s), Prefix); err == nil {
			return dir, nil
		}
	}
	return os.MkdirTemp("", Prefix)
}

// Clean removes the temporary folders that no process uses, as far as this user may.
func (s Space) Clean() {
	for _, place := range []string{string(s), os.TempDir()} {
		entries, _ := os.ReadDir(place) // a missing place has no leftovers
		for _, e := range entries {
			if e.IsDir() && strings.HasPrefix(e.Name(), Prefix) {
				removeAbandoned(filepath.Join(place, e.Name()))
			}
		}
	}
}

func removeAbandoned(dir string) {
	unlock, ok := lockFolder(dir, false)
	if !ok {
		return
	}
	defer unlock()
	// An empty folder may be so new that its owner has not locked it yet.
	if entries, _ := os.ReadDir(dir); len(entries) > 0 {
		_ = os.RemoveAll(dir) // the next call tries again
	}
}
