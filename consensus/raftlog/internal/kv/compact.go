package kv

import (
	"context"
	"errors"
	"fmt"

	"github.com/cockroachdb/pebble/v2"

	"gongji/consensus"
)

// Compact rewrites the state without what was deleted. It counts as a reader, so that the database stays open, but
// takes no snapshot of the state, since Pebble would keep deleted records for that.
func (s *Store) Compact(ctx context.Context) error {
	db := s.addReader()
	if db == nil {
		return consensus.ErrNoLeader // being replaced: the caller asks again
	}
	defer s.removeReader()
	if err := db.startStore(nil).AwaitEnd(); err != nil {
		return err
	}
	// Pebble moves a table that overlaps no other to the next level without rewriting it. So two keys that no record has,
	// the lowest and the highest, are deleted before each of two rounds: in the second round these deletions overlap
	// every table, and all are rewritten.
	lowest, highest := []byte{0}, []byte{0xfe}
	for range 2 {
		if err := errors.Join(db.Delete(lowest, pebble.NoSync), db.Delete(highest, pebble.NoSync)); err != nil {
			return fmt.Errorf("raftlog: compact the state: %w", err)
		}
		if err := db.Compact(ctx, lowest, []byte{0xff}, false); err != nil {
			return fmt.Errorf("raftlog: compact the state: %w", err)
		}
	}
	return nil
}
