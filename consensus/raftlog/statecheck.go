package raftlog

// This file checks the files of the state and of snapshots for damage.

import (
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"log/slog"
	"strings"
	"syscall"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/sstable"
	"github.com/cockroachdb/pebble/v2/vfs"
)

const tableSuffix = ".sst"

// isDamageError says whether an error of Pebble's means damaged or missing files. Damaged files are removed, so
// it must not take files of a later version for damaged ones.
func isDamageError(err error) bool {
	return err != nil && (pebble.IsCorruptionError(err) || isNotExist(err) || errors.Is(err, syscall.EIO) ||
		strings.Contains(err.Error(), "name from file")) // of Pebble's options file, which never changes here
}

// checkTable reads a table of Pebble's from the disk, each block with its checksum.
func checkTable(fs vfs.FS, path string) (err error) { //nolint:nonamedreturns // recoverAs sets it
	defer recoverAs(&err, "%w: %s", errDamaged, path) // Pebble's reader, on properties that make no sense
	f, err := fs.Open(path)
	if err != nil {
		return fmt.Errorf("open a table: %w", err)
	}
	source, err := sstable.NewSimpleReadable(f)
	if err != nil {
		return errors.Join(fmt.Errorf("open a table: %w", err), f.Close())
	}
	o := &pebble.Options{}
	o.EnsureDefaults()
	r, err := sstable.NewReader(context.Background(), source, o.MakeReaderOptions())
	if err != nil {
		return fmt.Errorf("%w: %s: %w", errDamaged, path, err)
	}
	if err = errors.Join(r.ValidateBlockChecksums(), r.Close()); err != nil {
		return fmt.Errorf("%w: %s: %w", errDamaged, path, err)
	}
	return nil
}

// liveTables are the files of the live state, as Pebble knows them now.
func (s *store) liveTables() ([]string, error) {
	db := s.addReader()
	if db == nil {
		return nil, nil // being replaced
	}
	defer s.removeReader()
	levels, err := db.SSTables()
	if err != nil {
		return nil, fmt.Errorf("%w: %w", errDamaged, err)
	}
	var names []string
	for _, level := range levels {
		for _, t := range level {
			names = append(names, s.fs.PathJoin(s.dirs.live, t.BackingSSTNum.String()+tableSuffix))
		}
	}
	return names, nil
}

// closeLive closes the live state at a start, while it has no readers.
func (s *store) closeLive() {
	s.mu.Lock()
	db := s.db
	s.db, s.mark = nil, mark{}
	s.mu.Unlock()
	if db == nil {
		return
	}
	if err := db.Close(); err != nil {
		s.logger.Warn("failed to close the state store", slog.Any("error", err))
	}
}

// removeLive closes and removes the live state, which is then built again.
func (s *store) removeLive() error {
	s.closeLive()
	return removeTree(s.fs, s.dirs.live)
}

// fileChecksum returns the CRC-32C of a file.
func fileChecksum(fs vfs.FS, path string) (uint32, error) {
	f, err := fs.Open(path)
	if err != nil {
		return 0, fmt.Errorf("open %s: %w", path, err)
	}
	sum := crc32.New(crc32.MakeTable(crc32.Castagnoli))
	_, err = io.Copy(sum, f)
	if err = errors.Join(err, f.Close()); err != nil {
		return 0, fmt.Errorf("read %s: %w", path, err)
	}
	return sum.Sum32(), nil
}

// fileChecksums returns the checksums of all files of a checkpoint except the tables, which contain their own.
func fileChecksums(fs vfs.FS, db string) (map[string]uint32, error) {
	names, err := listDir(fs, db)
	if err != nil {
		return nil, err
	}
	sums := make(map[string]uint32)
	for _, name := range names {
		if strings.HasSuffix(name, tableSuffix) {
			continue
		}
		if sums[name], err = fileChecksum(fs, fs.PathJoin(db, name)); err != nil {
			return nil, err
		}
	}
	return sums, nil
}

// checkSnapshot reads a whole snapshot and compares sizes and checksums. Snapshots of the first
// release have checksums in their tables only. Before each file it calls pace with the file's size.
func checkSnapshot(fs vfs.FS, dir string, meta snapMeta, pace func(size int64) error) error {
	size, err := contentSize(fs, dir, meta.Tar)
	if err != nil {
		return fmt.Errorf("%w: snapshot %s: %w", errDamaged, dir, err)
	}
	if size != meta.Size {
		return fmt.Errorf("%w: snapshot %s: %d bytes instead of %d", errDamaged, dir, size, meta.Size)
	}
	content := dir
	if !meta.Tar {
		content = fs.PathJoin(dir, dbName)
	}
	for name, want := range meta.Sums {
		path := fs.PathJoin(content, name)
		if err = paceFile(fs, path, pace); err != nil {
			return err
		}
		sum, err := fileChecksum(fs, path)
		if err != nil {
			return fmt.Errorf("%w: snapshot %s: %w", errDamaged, dir, err)
		}
		if sum != want {
			return fmt.Errorf("%w: snapshot %s: %s has a wrong checksum", errDamaged, dir, name)
		}
	}
	if meta.Tar {
		return nil
	}
	return checkTables(fs, content, pace)
}

// paceFile calls pace with the size of a file. A missing file is found when it is read.
func paceFile(fs vfs.FS, path string, pace func(size int64) error) error {
	info, err := fs.Stat(path)
	if err != nil {
		return nil //nolint:nilerr // see above
	}
	return pace(info.Size())
}

// checkTables checks every table in a folder that nobody writes to.
func checkTables(fs vfs.FS, dir string, pace func(size int64) error) error {
	names, err := listDir(fs, dir)
	if err != nil {
		return err
	}
	for _, name := range names {
		if !strings.HasSuffix(name, tableSuffix) {
			continue
		}
		path := fs.PathJoin(dir, name)
		if err = paceFile(fs, path, pace); err != nil {
			return err
		}
		if err = checkTable(fs, path); err != nil {
			return err
		}
	}
	return nil
}
