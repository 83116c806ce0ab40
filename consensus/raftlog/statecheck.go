package raftlog

// This file checks the files of the state and of snapshots for damage.

import (
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"strings"

	"github.com/cockroachdb/pebble/v2/vfs"

	"gongji/consensus/raftlog/internal/fault"
	"gongji/consensus/raftlog/internal/kv"
)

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
		if strings.HasSuffix(name, kv.TableSuffix) {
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
	if err := checkSums(fs, dir, meta, pace); err != nil || meta.Tar {
		return err
	}
	return checkTables(fs, fs.PathJoin(dir, dbName), pace)
}

// checkSums checks a snapshot's size, and the content of all files except the tables.
func checkSums(fs vfs.FS, dir string, meta snapMeta, pace func(size int64) error) error {
	size, err := contentSize(fs, dir, meta.Tar)
	if err != nil {
		return fmt.Errorf("%w: snapshot %s: %w", fault.ErrDamaged, dir, err)
	}
	if size != meta.Size {
		return fmt.Errorf("%w: snapshot %s: %d bytes instead of %d", fault.ErrDamaged, dir, size, meta.Size)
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
			return fmt.Errorf("%w: snapshot %s: %w", fault.ErrDamaged, dir, err)
		}
		if sum != want {
			return fmt.Errorf("%w: snapshot %s: %s has a wrong checksum", fault.ErrDamaged, dir, name)
		}
	}
	return nil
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
		if !strings.HasSuffix(name, kv.TableSuffix) {
			continue
		}
		path := fs.PathJoin(dir, name)
		if err = paceFile(fs, path, pace); err != nil {
			return err
		}
		if err = kv.CheckTable(fs, path); err != nil {
			return err
		}
	}
	return nil
}
