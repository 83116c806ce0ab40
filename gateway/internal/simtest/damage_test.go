package simtest_test

// This file damages the disks of machines.

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// damageDisk flips bits on the disk of one machine, in files of every kind and age: while its node runs, or while its
// power is off.
func (w *world) damageDisk(f *fault) {
	m := f.targetMachine()
	off := f.rng.IntN(3) > 0
	if off {
		m.crash(0, f.rng)
	}
	m.mu.Lock()
	disk := m.disk
	m.mu.Unlock()
	files := listFiles(disk, "/")
	for range 1 + f.rng.IntN(6) {
		if len(files) == 0 {
			break
		}
		path := files[f.rng.IntN(len(files))]
		at, err := flipBit(disk, path, f.rng.Int64())
		if err != nil { // removed meanwhile
			continue
		}
		m.wasDamaged.Store(true)
		w.events.addEvent("FAULT", "", "%s: a bit of %s is flipped at %d", m.id, path, at)
	}
	if off {
		time.Sleep(f.length / 2)
		w.startMachine(m)
	}
}

// listFiles returns the paths of all files below a folder that are not empty.
func listFiles(fs vfs.FS, dir string) []string {
	names, err := fs.List(dir)
	if err != nil {
		return nil
	}
	slices.Sort(names)
	var files []string
	for _, name := range names {
		path := fs.PathJoin(dir, name)
		info, err := fs.Stat(path)
		switch {
		case err != nil:
		case info.IsDir():
			files = append(files, listFiles(fs, path)...)
		case info.Size() > 0:
			files = append(files, path)
		}
	}
	return files
}

// flipBit flips the bit of a file that draw stands for, and returns the position of its byte.
func flipBit(fs vfs.FS, path string, draw int64) (int64, error) {
	f, err := fs.OpenReadWrite(path, vfs.WriteCategoryUnspecified)
	if err != nil {
		return 0, err
	}
	at, err := flipBitOf(f, draw)
	return at, errors.Join(err, f.Close())
}

func flipBitOf(f vfs.File, draw int64) (int64, error) {
	info, err := f.Stat()
	if err != nil {
		return 0, err
	}
	at := draw % max(info.Size(), 1)
	var b [1]byte
	if _, err = f.ReadAt(b[:], at); err != nil {
		return 0, err
	}
	b[0] ^= 1 << (draw >> 40 & 7)
	if _, err = f.WriteAt(b[:], at); err != nil {
		return 0, err
	}
	return at, f.Sync()
}

// checkRepaired reads the audit of each node whose disk was damaged. By default, nodes search their files for damage
// only once an hour, so this read may be the first to find it. The node must then repair itself.
func (b *bookChecker) checkRepaired() error {
	for _, m := range b.w.allMachines() {
		if !m.wasDamaged.Load() {
			continue
		}
		if _, err := b.readNode(m); err != nil {
			return fmt.Errorf("I-6 %s has not repaired its files: %w", m.id, err)
		}
	}
	return nil
}
