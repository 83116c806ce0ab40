package raftlog

// This file has the state of a node: a Pebble database, the views of its readers, and
// the mark of what is applied.

import (
	"context"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"

	"gongji/consensus"
)

// Keys in Pebble: one byte says whose they are.
const (
	prefixMeta = 0x00 // of this package: the mark below
	prefixData = 0x01 // the state machine's keys follow
	prefixEnd  = 0x02
)

// stateFormat is Pebble's format on disk. It is fixed, so that a newer Pebble does not change
// the files before all members can read them. Older formats do not work in tests: they keep
// channels in a pool, which a second bubble of testing/synctest may not use.
const stateFormat = pebble.FormatColumnarBlocks

// mark says how far the state is: the last entry applied, the last stamp and the digest. It
// is stored in the state, in the same batch as the writes of that entry.
type mark struct {
	index  uint64            // of the last entry applied
	stamp  int64             // of the last command applied, microseconds; 0 before the first
	digest [sha256.Size]byte // chained over the write sets of all entries
}

const (
	markVersion = 1
	markLen     = 1 + 8 + 8 + sha256.Size
)

func markKey() []byte { return []byte{prefixMeta, 'm'} }

func (m mark) encode() []byte {
	b := make([]byte, 0, markLen)
	b = append(b, markVersion)
	b = binary.BigEndian.AppendUint64(b, m.index)
	b = binary.BigEndian.AppendUint64(b, uint64(m.stamp))
	return append(b, m.digest[:]...)
}

func decodeMark(b []byte) (mark, error) {
	if len(b) != markLen || b[0] != markVersion {
		return mark{}, fmt.Errorf("%w: mark of %d bytes", ErrSnapshot, len(b))
	}
	m := mark{index: binary.BigEndian.Uint64(b[1:]), stamp: int64(binary.BigEndian.Uint64(b[9:]))}
	copy(m.digest[:], b[17:])
	return m, nil
}

func (m mark) stampTime() time.Time {
	if m.stamp == 0 {
		return time.Time{}
	}
	return time.UnixMicro(m.stamp).UTC()
}

// store is the state of one node: a Pebble database without a write-ahead log, and the count
// of its readers.
//
// Only the goroutine that applies entries changes the state. Each view reads a snapshot
// of it. A restore waits until no reader is left, and new readers wait
// for the restore. Both wait on channels, never on the mutex, which guards fields only.
type store struct {
	fs           vfs.FS
	dirs         dirs
	cache        *pebble.Cache
	memTableSize int
	nodeID       string
	newKeys      []string                // prefixes of the keys in the filter
	orderedKeys  []string                // see Config
	residentKeys []string                // see Config
	standingKeys string                  // see Config
	seriesEnd    func(key []byte) []byte // may be nil
	filterSize   int64                   // bytes
	residentSize int                     // bytes
	logger       *slog.Logger
	onFailure    func(error) // told of an error in Pebble's background work
	onDamage     func(error) // told when a file does not hold what was written to it

	mu           sync.Mutex
	db           *database // nil before open, while being replaced, after close
	mark         mark
	readers      int           // views under way, and other calls that need the database open
	replaceDone  chan struct{} // not nil while the database is being replaced; closed afterwards
	noReaders    chan struct{} // not nil when somebody waits for the last reader; closed by it
	markAdvanced chan struct{} // not nil when somebody waits for the mark to move; closed by it
	closed       bool
}

// reportCorruption is called by whoever of Pebble's has read damage, outside its lock. It holds that reader back for a
// moment: Pebble repeats its failed background work at once, until the state is closed.
func (s *store) reportCorruption(i pebble.DataCorruptionInfo) {
	const pause = 20 * time.Millisecond
	s.onDamage(fmt.Errorf("%s: %w", i.Path, i.Details))
	<-time.After(pause)
}

// errFlush marks a device error in a flush. A flush only writes, so it is no sign of a corrupted file that a restart
// could repair.
var errFlush = errors.New("failed to write a table")

// reportFlush runs before Pebble reports the same error as a background error.
func (s *store) reportFlush(i pebble.FlushInfo) {
	if errors.Is(i.Err, syscall.EIO) {
		s.onFailure(fmt.Errorf("%w: %w", errFlush, i.Err))
	}
}

// openLive opens the live database and reads its mark. If it is open, it is closed first: Pebble would not open it a
// second time, which must not be taken for damage.
func (s *store) openLive() error {
	s.closeLive()
	db, m, err := s.openDB(s.dirs.live)
	if err != nil {
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.db, s.mark = db, m
	return nil
}

//nolint:nonamedreturns // the deferred function sets them
func (s *store) openDB(dir string) (d *database, m mark, err error) {
	defer func() {
		// A sync that finds no room makes Pebble panic, of which the text is left. The state must not be removed for that.
		if err != nil && (strings.Contains(err.Error(), syscall.ENOSPC.Error()) ||
			strings.Contains(err.Error(), syscall.EDQUOT.Error())) {
			err = errNoRoom
		}
	}()
	defer recoverAs(&err, "%w: open state", errDamaged) // Pebble, on files that make no sense
	db, err := pebble.Open(dir, s.pebbleOptions())
	if isDamageError(err) {
		return nil, mark{}, fmt.Errorf("%w: open state: %w", errDamaged, err)
	}
	if err != nil {
		return nil, mark{}, fmt.Errorf("open state: %w", err)
	}
	if m, err = readMark(db); err != nil {
		return nil, mark{}, errors.Join(err, db.Close())
	}
	return s.newDatabase(db, m), m, nil
}

func readMark(r pebble.Reader) (mark, error) {
	value, closer, err := r.Get(markKey())
	if errors.Is(err, pebble.ErrNotFound) {
		return mark{}, nil
	}
	if err != nil {
		return mark{}, fmt.Errorf("%w: read the mark of the state: %w", errDamaged, err)
	}
	m, err := decodeMark(value)
	return m, errors.Join(err, closer.Close())
}

// close ends all reading and closes the database. It waits for views under way.
func (s *store) close() error {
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
func (s *store) noReadersLocked() <-chan struct{} {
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

// currentMark returns the mark of what is applied and visible.
func (s *store) currentMark() mark {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.mark
}

// publishMark publishes the mark of an entry that is applied.
func (s *store) publishMark(m mark) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.setMarkLocked(m)
}

func (s *store) setMarkLocked(m mark) {
	s.mark = m
	if s.markAdvanced != nil {
		close(s.markAdvanced)
		s.markAdvanced = nil
	}
}

// waitApplied returns when index is applied and visible. Errors: the context's, ErrStopped.
func (s *store) waitApplied(ctx context.Context, index uint64) error {
	for {
		s.mu.Lock()
		if s.closed {
			s.mu.Unlock()
			return consensus.ErrStopped
		}
		if s.mark.index >= index {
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
func (s *store) awaitDatabase(ctx context.Context) (*database, error) {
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

// viewState calls fn with the state as it is now.
func (s *store) viewState(ctx context.Context, fn func(consensus.Reader) error) (failure error) {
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
		s.onDamage(r.err)
		failure = fmt.Errorf("%w: %w", consensus.ErrNoLeader, r.err)
	}()
	return fn(r)
}

// addReader counts a caller that needs no snapshot as a reader, so that the database stays open until removeReader.
// Nil while there is none.
func (s *store) addReader() *database {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed || s.db == nil {
		return nil
	}
	s.readers++
	return s.db
}

func (s *store) removeReader() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.readers--; s.readers == 0 && s.noReaders != nil {
		close(s.noReaders)
		s.noReaders = nil
	}
}

// startCheckpoint has a copy of the state as it is now made in dir, by hard links, durably.
func (s *store) startCheckpoint(dir string) *storeJob {
	db := s.liveDB()
	return db.startStore(func() error {
		// With Pebble's own log switched off a checkpoint has only what was flushed.
		if err := db.flushStored(); err != nil {
			return fmt.Errorf("flush the state: %w", err)
		}
		if err := db.Checkpoint(dir); err != nil {
			return fmt.Errorf("checkpoint the state: %w", err)
		}
		return nil
	})
}

// pebbleLogger passes Pebble's messages to slog.
type pebbleLogger struct{ l *slog.Logger }

var _ pebble.Logger = pebbleLogger{}

func (p pebbleLogger) Infof(format string, args ...any) {
	if p.l.Enabled(context.Background(), slog.LevelDebug) {
		p.l.Debug("pebble", slog.String("event", fmt.Sprintf(format, args...)))
	}
}

func (p pebbleLogger) Errorf(format string, args ...any) {
	p.l.Error("pebble", slog.String("event", fmt.Sprintf(format, args...)))
}

// Fatalf must not return: Pebble calls it where its files and its memory no longer agree.
func (p pebbleLogger) Fatalf(format string, args ...any) {
	panic(fmt.Sprintf("raftlog: state store: "+format, args...))
}

// liveDB returns the open database. Only the goroutine that applies entries may read it so:
// nobody else replaces the database, so it stays open meanwhile.
func (s *store) liveDB() *database {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.db
}
