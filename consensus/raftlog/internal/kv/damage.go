package kv

// This file recognizes and reports damage in the files of the state.

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"syscall"
	"time"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/sstable"
	"github.com/cockroachdb/pebble/v2/vfs"

	"gongji/consensus/raftlog/internal/fault"
)

// TableSuffix ends the name of each of Pebble's tables.
const TableSuffix = ".sst"

// IsDamageError says whether an error of Pebble's means damaged or missing files. Damaged files are removed, so
// it must not take files of a later version for damaged ones.
func IsDamageError(err error) bool {
	if errors.Is(err, errFlush) {
		return false
	}
	return err != nil && (pebble.IsCorruptionError(err) || fault.IsNotExist(err) || errors.Is(err, syscall.EIO) ||
		strings.Contains(err.Error(), "name from file")) // of Pebble's options file, which never changes here
}

// CheckTable reads a table of Pebble's from the disk, each block with its checksum.
func CheckTable(fs vfs.FS, path string) (err error) { //nolint:nonamedreturns // fault.RecoverAs sets it
	defer fault.RecoverAs(&err, "%w: %s", fault.ErrDamaged, path) // Pebble's reader, on properties that make no sense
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
		return fmt.Errorf("%w: %s: %w", fault.ErrDamaged, path, err)
	}
	if err = errors.Join(r.ValidateBlockChecksums(), r.Close()); err != nil {
		return fmt.Errorf("%w: %s: %w", fault.ErrDamaged, path, err)
	}
	return nil
}

// LiveTables are the files of the live state, as Pebble knows them now.
func (s *Store) LiveTables() ([]string, error) {
	db := s.addReader()
	if db == nil {
		return nil, nil // being replaced
	}
	defer s.removeReader()
	levels, err := db.SSTables()
	if err != nil {
		return nil, fmt.Errorf("%w: %w", fault.ErrDamaged, err)
	}
	var names []string
	for _, level := range levels {
		for _, t := range level {
			names = append(names, s.cfg.FS.PathJoin(s.cfg.Dir, t.BackingSSTNum.String()+TableSuffix))
		}
	}
	return names, nil
}

// reportCorruption is called by whoever of Pebble's has read damage, outside its lock. It holds that reader back for a
// moment: Pebble repeats its failed background work at once, until the state is closed.
func (s *Store) reportCorruption(i pebble.DataCorruptionInfo) {
	const pause = 20 * time.Millisecond
	s.cfg.OnDamage(fmt.Errorf("%s: %w", i.Path, i.Details))
	<-time.After(pause)
}

// errFlush marks a device error in a flush. A flush only writes, so it is no sign of a corrupted file that a restart
// could repair.
var errFlush = errors.New("failed to write a table")

// reportFlush runs before Pebble reports the same error as a background error.
func (s *Store) reportFlush(i pebble.FlushInfo) {
	if errors.Is(i.Err, syscall.EIO) {
		s.cfg.OnFailure(fmt.Errorf("%w: %w", errFlush, i.Err))
	}
}
