package membus

// This file is the board of directories in memory.

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"gongji/federation"
)

// boardMax is how many records the board keeps; the oldest go first.
const boardMax = 1 << 12

var _ federation.Board = (*Bus)(nil)

var errKey = errors.New("membus: a key is required")

// boardRecord is a record of the board. Offsets have gaps after Compact.
type boardRecord struct {
	offset int64
	key    string
	value  []byte // nil: the key was taken away
}

// Post puts a record under a key on the board, if it is not cut. The faults of lanes do not touch it.
func (b *Bus) Post(ctx context.Context, key string, value []byte) error {
	if key == "" {
		return errKey
	}
	s, err := b.lockLane(ctx, federation.Lane{}, value)
	if err != nil {
		return err
	}
	defer b.mu.Unlock()
	s.board = append(s.board, boardRecord{offset: s.boardEnd(), key: key, value: slices.Clone(value)})
	if over := len(s.board) - boardMax; over > 0 {
		s.board = append([]boardRecord(nil), s.board[over:]...)
	}
	s.notifyReaders()
	return nil
}

// Posted reads the board as Fetch reads a lane.
func (b *Bus) Posted(ctx context.Context, offset int64) ([]federation.Record, int64, error) {
	return b.Fetch(ctx, federation.Lane{}, offset)
}

// Compact takes every record of the board away that a later one of its key has replaced.
func (b *Bus) Compact() {
	b.changeLane(federation.Lane{}, func(s *lane) {
		newest := map[string]int64{}
		for _, p := range s.board {
			newest[p.key] = p.offset
		}
		s.board = slices.DeleteFunc(s.board, func(p boardRecord) bool { return newest[p.key] != p.offset })
	})
}

// boardEnd is the offset of the next record.
func (s *lane) boardEnd() int64 {
	if n := len(s.board); n > 0 {
		return s.board[n-1].offset + 1
	}
	return s.first
}

func (s *lane) readBoard(offset int64) ([]federation.Record, int64, error) {
	end := s.boardEnd()
	if offset > end || offset < 0 {
		return nil, 0, fmt.Errorf("%w: the log ends at %d", federation.ErrRewound, end)
	}
	var out []federation.Record
	next, size := offset, 0
	for _, p := range s.board {
		if p.offset < offset {
			continue
		}
		if size += len(p.value); size > batchMax && len(out) > 0 {
			break
		}
		out, next = append(out, federation.Record{Offset: p.offset, Value: slices.Clone(p.value)}), p.offset+1
	}
	return out, next, nil
}
