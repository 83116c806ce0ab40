package kv

// This file has the state of a node: a Pebble database and the views of its readers.

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"syscall"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"

	"gongji/consensus"
	"gongji/consensus/raftlog/internal/fault"
)

// Keys in Pebble: one byte says whose they are.
const (
	prefixMeta = 0x00 // of this package: the mark (mark.go)
	prefixData = 0x01 // the state machine's keys follow
	prefixEnd  = 0x02
)

// stateFormat is Pebble's format on disk. It is fixed, so that a newer Pebble does not change
// the files before all members can read them. Older formats do not work in tests: they keep
// channels in a pool, which a second bubble of testing/synctest may not use.
const stateFormat = pebble.FormatColumnarBlocks

// Config is what a Store works with.
type Config struct {
	FS           vfs.FS
	Dir          string // of the live database
	Cache        *pebble.Cache
	MemTableSize int
	NodeID       string
	NewKeys      []string                // prefixes of the keys in the filter
	OrderedKeys  []string                // see raftlog.Config
	ResidentKeys []string                // see raftlog.Config
	StandingKeys string                  // see raftlog.Config
	SeriesEnd    func(key []byte) []byte // may be nil
	FilterSize   int64                   // bytes
	ResidentSize int                     // bytes
	Logger       *slog.Logger
	OnFailure    func(error) // told of an error in Pebble's background work
	OnDamage     func(error) // told when a file does not hold what was written to it
}

// Store is the state of one node: a Pebble database without a write-ahead log, and the count
// of its readers.
//
// Only the goroutine that applies entries changes the state. Each view reads a snapshot
// of it. A restore waits until no reader is left, and new readers wait
// for the restore. Both wait on channels, never on the mutex, which guards fields only.
type Store struct {
	cfg Config

	mu           sync.Mutex
	db           *database // nil before open, while being replaced, after close
	mark         Mark
	readers      int           // views under way, and other calls that need the database open
	replaceDone  chan struct{} // not nil while the database is being replaced; closed afterwards
	noReaders    chan struct{} // not nil when somebody waits for the last reader; closed by it
	markAdvanced chan struct{} // not nil when somebody waits for the mark to move; closed by it
	closed       bool
}

// New returns a store that is not open yet.
func New(cfg Config) *Store { return &Store{cfg: cfg} }

// OpenLive opens the live database and reads its mark. If it is open, it is closed first: Pebble would not open it a
// second time, which must not be taken for damage.
func (s *Store) OpenLive() error {
	s.CloseLive()
	db, m, err := s.openDB(s.cfg.Dir)
	if err != nil {
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.db, s.mark = db, m
	return nil
}

//nolint:nonamedreturns // the deferred function sets them
func (s *Store) openDB(dir string) (d *database, m Mark, err error) {
	defer func() {
		// A sync that finds no room makes Pebble panic, of which the text is left. The state must not be removed for that.
		if err != nil && (strings.Contains(err.Error(), syscall.ENOSPC.Error()) ||
			strings.Contains(err.Error(), syscall.EDQUOT.Error())) {
			err = fault.ErrNoRoom
		}
	}()
	defer fault.RecoverAs(&err, "%w: open state", fault.ErrDamaged) // Pebble, on files that make no sense
	db, err := pebble.Open(dir, s.pebbleOptions())
	if IsDamageError(err) {
		return nil, Mark{}, fmt.Errorf("%w: open state: %w", fault.ErrDamaged, err)
	}
	if err != nil {
		return nil, Mark{}, fmt.Errorf("open state: %w", err)
	}
	if m, err = readMark(db); err != nil {
		return nil, Mark{}, errors.Join(err, db.Close())
	}
	return s.newDatabase(db, m), m, nil
}

// CloseLive closes the live state at a start, while it has no readers.
func (s *Store) CloseLive() {
	s.mu.Lock()
	db := s.db
	s.db, s.mark = nil, Mark{}
	s.mu.Unlock()
	if db == nil {
		return
	}
	if err := db.Close(); err != nil {
		s.cfg.Logger.Warn("failed to close the state store", slog.Any("error", err))
	}
}

// BeginClose ends every wait for a flush of the live database, which may be failing again and again.
func (s *Store) BeginClose() {
	if db := s.liveDB(); db != nil {
		db.beginClose()
	}
}

// Close ends all reading and closes the database. It waits for views under way.
func (s *Store) Close() error {
	s.mu.Lock()
	s.closed = true
	db := s.db
	s.db = nil
	wait := s.noReadersLocked()
	s.setMarkLocked(s.mark) // whoever waits for it learns that the store is closed
	s.mu.Unlock()
	if db == nil {
		<-wait
		return nil
	}
	db.beginClose() // A reader may be waiting for a flush that keeps failing.
	<-wait
	return db.Close()
}

// noReadersLocked returns a channel that is closed when no view is under way. s.mu is held.
func (s *Store) noReadersLocked() <-chan struct{} {
	if s.noReaders == nil {
		s.noReaders = make(chan struct{})
	}
	idle := s.noReaders
	if s.readers == 0 {
		close(s.noReaders)
		s.noReaders = nil
	}
	return idle
}

// CurrentMark returns the mark of what is applied and visible.
func (s *Store) CurrentMark() Mark {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.mark
}

// PublishMark publishes the mark of an entry that is applied.
func (s *Store) PublishMark(m Mark) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.setMarkLocked(m)
}

func (s *Store) setMarkLocked(m Mark) {
	s.mark = m
	if s.markAdvanced != nil {
		close(s.markAdvanced)
		s.markAdvanced = nil
	}
}

// WaitApplied returns when index is applied and visible. Errors: the context's, ErrStopped.
func (s *Store) WaitApplied(ctx context.Context, index uint64) error {
	for {
		s.mu.Lock()
		if s.closed {
			s.mu.Unlock()
			return consensus.ErrStopped
		}
		if s.mark.Index >= index {
			s.mu.Unlock()
			return nil
		}
		if s.markAdvanced == nil {
			s.markAdvanced = make(chan struct{})
		}
		moved := s.markAdvanced
		s.mu.Unlock()
		select {
		case <-moved:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// awaitDatabase is addReader that waits while the database is being replaced.
func (s *Store) awaitDatabase(ctx context.Context) (*database, error) {
	for {
		s.mu.Lock()
		switch {
		case s.closed:
			s.mu.Unlock()
			return nil, consensus.ErrStopped
		case s.replaceDone != nil:
			swap := s.replaceDone
			s.mu.Unlock()
			select {
			case <-swap:
			case <-ctx.Done():
				return nil, ctx.Err()
			}
		case s.db == nil:
			s.mu.Unlock()
			return nil, consensus.ErrNoLeader
		default:
			defer s.mu.Unlock() //nolint:revive // this way out of the loop returns
			s.readers++
			return s.db, nil
		}
	}
}

// ViewState calls fn with the state as it is now.
func (s *Store) ViewState(ctx context.Context, fn func(consensus.Reader) error) (failure error) {
	db, err := s.awaitDatabase(ctx)
	if err != nil {
		return err
	}
	defer s.removeReader()
	r, err := db.beginView()
	if err != nil {
		return fmt.Errorf("%w: %w", consensus.ErrNoLeader, err)
	}
	defer func() { failure = errors.Join(failure, db.endView(r.layer)) }()
	defer func() {
		if r.err == nil {
			return
		}
		// The panic comes from stateReader: the state could not be read, so fn has no result.
		_ = recover()
		s.cfg.OnDamage(r.err)
		failure = fmt.Errorf("%w: %w", consensus.ErrNoLeader, r.err)
	}()
	return fn(r)
}

// addReader counts a caller that needs no snapshot as a reader, so that the database stays open until removeReader.
// Nil while there is none.
func (s *Store) addReader() *database {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed || s.db == nil {
		return nil
	}
	s.readers++
	return s.db
}

func (s *Store) removeReader() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.readers--; s.readers == 0 && s.noReaders != nil {
		close(s.noReaders)
		s.noReaders = nil
	}
}

// liveDB returns the open database. Only the goroutine that applies entries may read it so:
// nobody else replaces the database, so it stays open meanwhile.
func (s *Store) liveDB() *database {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.db
}
