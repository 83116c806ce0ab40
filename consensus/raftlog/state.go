package raftlog

// This file manages the files of the live state: it restores, checks and removes them. Package kv reads and writes it.

import (
	"context"
	"fmt"
	"io"
	"slices"

	"github.com/cockroachdb/pebble/v2/vfs"

	"gongji/consensus/raftlog/internal/fault"
	"gongji/consensus/raftlog/internal/kv"
)

// filterShare is the part of the block cache's size that the filter of keys takes besides.
const filterShare = 8

// store is the state of a node, with the folders in which it is restored and repaired.
type store struct {
	*kv.Store

	fs       vfs.FS
	dirs     dirs
	onDamage func(error) // told when a file does not hold what was written to it
}

// newStore returns a store that is not open yet. It sets the folder in c.
func newStore(d dirs, c kv.Config) *store {
	c.Dir = d.live
	return &store{Store: kv.New(c), fs: c.FS, dirs: d, onDamage: c.OnDamage}
}

// restore replaces the state by the tar of a snapshot at index (0: at any index). It unpacks
// and checks the new state beside the live one, waits until nobody reads, and replaces it.
// After a crash at any point the node opens the old state or the new one: see
// dirs.finishStateSwap. It is called by the goroutine that applies entries, or before that runs.
func (s *store) restore(ctx context.Context, r io.Reader, index uint64) error {
	if err := removeTree(s.fs, s.dirs.incoming); err != nil {
		return err
	}
	if err := untar(s.fs, s.dirs.incoming, r); err != nil {
		return err
	}
	if err := checkTables(s.fs, s.dirs.incoming, noPause); err != nil {
		return fmt.Errorf("%w: %w", ErrSnapshot, err)
	}
	m, err := s.ReadMark(s.dirs.incoming)
	if err != nil {
		return fmt.Errorf("%w: %w", ErrSnapshot, err)
	}
	if index != 0 && m.Index != index {
		return fmt.Errorf("%w: %w: state at %d in a snapshot at %d", ErrSnapshot, fault.ErrDamaged, m.Index, index)
	}
	if err := moveDir(s.fs, s.dirs.incoming, s.dirs.ready); err != nil {
		return err
	}
	return s.ReplaceLive(ctx, func() error { return s.dirs.finishStateSwap(s.fs) })
}

// checkLiveTables reads every table of the live state. Before each it calls pace with the table's
// size, which may wait.
func (s *store) checkLiveTables(pace func(size int64) error) error {
	paths, err := s.LiveTables()
	if err != nil {
		return err
	}
	for _, path := range paths {
		if err = paceFile(s.fs, path, pace); err != nil {
			return err
		}
		damage := kv.CheckTable(s.fs, path)
		if damage == nil {
			continue
		}
		paths, err := s.LiveTables() // Pebble may have merged it into another one meanwhile
		if err != nil {
			return err
		}
		if slices.Contains(paths, path) {
			return fmt.Errorf("%w: %w", fault.ErrDamaged, damage)
		}
	}
	return nil
}

// removeLive closes and removes the live state, which is then built again.
func (s *store) removeLive() error {
	s.CloseLive()
	return removeTree(s.fs, s.dirs.live)
}
