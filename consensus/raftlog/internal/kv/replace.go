package kv

// This file replaces the live database by that of a snapshot.

import (
	"context"

	"gongji/consensus/raftlog/internal/fault"
)

// ReadMark opens the database in dir as it would open the live one, and returns its mark.
func (s *Store) ReadMark(dir string) (Mark, error) {
	db, m, err := s.openDB(dir)
	if err != nil {
		return Mark{}, err
	}
	return m, db.Close()
}

// ReplaceLive closes the live database when its last reader has ended, calls moveFiles, and opens the database
// that is then in its place. New readers wait meanwhile.
func (s *Store) ReplaceLive(ctx context.Context, moveFiles func() error) error {
	s.mu.Lock()
	if s.closed {
		s.mu.Unlock()
		return fault.ErrClosed
	}
	db, swap := s.db, make(chan struct{})
	s.db, s.replaceDone = nil, swap
	if db != nil {
		db.replaced.Store(true)
	}
	idle := s.noReadersLocked()
	s.mu.Unlock()
	var err error
	select {
	case <-idle:
		if db != nil {
			err, db = db.Close(), nil
		}
	case <-ctx.Done():
		err = ctx.Err() // The node stops. The next start puts the new state in place.
	}
	if err == nil {
		err = moveFiles()
	}
	var m Mark
	if err == nil {
		db, m, err = s.openDB(s.cfg.Dir)
	}
	s.mu.Lock()
	s.db, s.replaceDone = db, nil
	if err == nil {
		s.setMarkLocked(m)
	}
	s.mu.Unlock()
	close(swap)
	return err
}
