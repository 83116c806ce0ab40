package raftlog

// This file keeps raft's log, term and vote on raft-wal, and does not let raft wait for ever for a
// disk that hangs.

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"runtime"
	"sync"
	"sync/atomic"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/hashicorp/raft"
	wal "github.com/hashicorp/raft-wal"

	"gongji/consensus/raftlog/internal/fault"
)

// logStore is raft's log and stable store on raft-wal, with a time limit for each write.
//
// raft appends in its main loop but sends heartbeats from other goroutines, so a leader whose
// disk hangs would keep its leadership for ever, and nothing would be committed. Here another
// goroutine does the writes, and raft gets an error when one takes longer than the limit: a
// leader then steps down, a follower rejects the entries. If the late write succeeds after all,
// its entries are removed again, since raft takes them for not written, and the node goes on,
// however long that took: no restart makes a disk answer. If it fails the node stops: only reading
// the log anew at the next start can tell what a failed write left on the disk.
type logStore struct {
	logConfig

	wal   *wal.WAL
	meta  *walMeta
	filer *walFiler

	writes     chan *logWrite
	stop       chan struct{}
	done       chan struct{}
	closeError error       // of closing the log; set before done is closed
	running    atomic.Bool // the calls come from raft's goroutines, and not from Run
	endRemoved atomic.Bool // the last entries were removed, and none was appended since

	mu        sync.Mutex
	lateWrite bool  // a write is under way that raft does not wait for any more
	overdue   int   // writes that are under way for longer than the limit, those of term and vote too
	failure   error // a write failed
}

var (
	_ raft.LogStore          = (*logStore)(nil)
	_ raft.MonotonicLogStore = (*logStore)(nil)
	_ raft.StableStore       = (*logStore)(nil)
)

// logWrite is one change of the log.
type logWrite struct {
	do       func() error
	undo     func() error // after it was late; nil: it stays
	result   chan error   // buffered
	answered bool         // raft has its answer
}

type logConfig struct {
	fs        vfs.FS
	dir       string
	segment   int // bytes of one file
	diskLimit time.Duration
	logger    *hclogAdapter
	metrics   *metrics
	onSlow    func(bool)  // told true when a write exceeds the limit, false when it has ended
	onFailure func(error) // told of an error after which the log cannot go on
	// patientStart lifts the limit until raft runs: nobody has to step down yet, and the start would fail.
	patientStart bool
}

// openLog opens the log in its folder, which exists. Writes only work once run has been started.
func openLog(c logConfig) (*logStore, error) {
	meta, err := openWALMeta(c.fs, c.dir)
	if err != nil {
		return nil, err
	}
	if err = repairTail(c.dir, walFS{c.fs}, meta, c.segment); err != nil {
		return nil, err
	}
	w, filer, err := c.openWAL(c.dir, meta)
	if err != nil {
		return nil, err
	}
	return &logStore{
		logConfig: c, wal: w, meta: meta, filer: filer,
		writes: make(chan *logWrite), stop: make(chan struct{}), done: make(chan struct{}),
	}, nil
}

// openWAL opens raft-wal's log in a folder.
func (c logConfig) openWAL(dir string, meta *walMeta) (*wal.WAL, *walFiler, error) {
	filer := newWALFiler(dir, walFS{c.fs})
	meta.onCommit = filer.endRotation
	w, err := wal.Open(dir, wal.WithMetaStore(meta), wal.WithSegmentFiler(filer),
		wal.WithSegmentSize(c.segment), wal.WithLogger(c.logger.newLogger("wal")))
	if err != nil {
		return nil, nil, fmt.Errorf("%w: open the log: %w", ErrDisk, err)
	}
	return w, filer, nil
}

// run does the writes until close is called, and then closes the log.
func (s *logStore) run() {
	defer close(s.done)
	for {
		select {
		case w := <-s.writes:
			s.carryOutWrite(w)
		case <-s.stop:
			select {
			case <-s.filer.rotationDone():
			case <-time.After(s.diskLimit): // the rotation failed: the next start repairs it
			}
			s.closeError = s.wal.Close()
			return
		}
	}
}

// close ends run and waits for it; raft must have stopped. If a write hangs it gives up
// after the limit, and run closes the log when the disk answers.
func (s *logStore) close() error {
	close(s.stop)
	select {
	case <-s.done:
		return s.closeError
	case <-time.After(2 * s.diskLimit):
		return fmt.Errorf("%w: a write did not finish", ErrDisk)
	}
}

// countOverdueLocked counts a write that exceeds the limit, or its end. onSlow is told under the lock, so that the news
// of an end cannot overtake that of its beginning.
func (s *logStore) countOverdueLocked(change int) {
	s.overdue += change
	s.onSlow(s.overdue > 0)
}

// watchWrite counts a write as overdue from the limit on, until the result is called.
func (s *logStore) watchWrite() func() {
	count := func(change int) {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.countOverdueLocked(change)
	}
	timer := time.AfterFunc(s.diskLimit, func() { count(1) })
	return func() {
		if !timer.Stop() {
			count(-1)
		}
	}
}

func (s *logStore) carryOutWrite(w *logWrite) {
	start := time.Now()
	err := w.do()
	s.mu.Lock()
	late := w.answered
	w.answered = true
	s.mu.Unlock()
	if err == nil && late && w.undo != nil { // raft was told that it had failed
		err = w.undo()
	}
	s.metrics.logWrite.Observe(time.Since(start).Seconds())
	if err != nil {
		s.recordFailure(fmt.Errorf("%w: %w", ErrDisk, err))
	}
	if !late {
		w.result <- err
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.lateWrite = false
	s.countOverdueLocked(-1)
}

// isSlow says whether a write is under way that raft does not wait for any more.
func (s *logStore) isSlow() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.lateWrite
}

// recordFailure records the first error; nothing is written after it.
func (s *logStore) recordFailure(err error) {
	s.mu.Lock()
	first := s.failure == nil
	if first {
		s.failure = err
	}
	s.mu.Unlock()
	if first {
		s.onFailure(err)
	}
}

func (s *logStore) submitWrite(w *logWrite) error {
	s.mu.Lock()
	failure, lateWrite := s.failure, s.lateWrite
	s.mu.Unlock()
	if failure != nil {
		return failure
	}
	if lateWrite {
		return errDiskSlow
	}
	w.result = make(chan error, 1)
	timer := time.NewTimer(s.diskLimit)
	defer timer.Stop()
	if s.patientStart && !s.running.Load() {
		timer.Stop()
	}
	select {
	case s.writes <- w:
	case <-s.done:
		return fault.ErrClosed
	case <-timer.C:
		return errDiskSlow
	}
	select {
	case err := <-w.result:
		return err
	case <-timer.C:
		return s.stopWaiting(w)
	}
}

// stopWaiting stops waiting for w, unless it has just ended.
func (s *logStore) stopWaiting(w *logWrite) error {
	s.mu.Lock()
	if w.answered {
		s.mu.Unlock()
		return <-w.result
	}
	w.answered, s.lateWrite = true, true
	s.countOverdueLocked(1)
	s.mu.Unlock()
	return errDiskSlow
}

// StoreLog appends one entry.
func (s *logStore) StoreLog(l *raft.Log) error { return s.StoreLogs([]*raft.Log{l}) }

// StoreLogs appends entries, durably. Entries that this node made get their checksum here. An
// entry that came damaged from another node is refused, and raft sends it again.
func (s *logStore) StoreLogs(logs []*raft.Log) error {
	if len(logs) == 0 {
		return nil
	}
	err := s.appendLogs(logs)
	if err == nil {
		s.endRemoved.Store(false)
	} else if s.endRemoved.Load() {
		// raft takes a removed end for still there until the next append. If that fails, raft would later read an entry
		// that is gone, and panic. So it starts again, and learns where the log ends.
		s.onFailure(fmt.Errorf("%w: no new entry replaced the removed entries", errDisagrees))
	}
	return err
}

func (s *logStore) appendLogs(logs []*raft.Log) error {
	for _, l := range logs {
		addChecksum(l)
		if err := verifyChecksum(l); err != nil {
			return err
		}
	}
	first, last := logs[0].Index, logs[len(logs)-1].Index
	return s.submitWrite(&logWrite{
		do:   func() error { return s.wal.StoreLogs(logs) },
		undo: func() error { return s.deleteEntries(first, last) },
	})
}

// DeleteRange cuts the beginning or the end of the log.
func (s *logStore) DeleteRange(lo, hi uint64) error {
	last, err := s.LastIndex()
	if err != nil {
		return err
	}
	w := &logWrite{do: func() error { return s.deleteEntries(lo, hi) }}
	if hi < last {
		// Whether old entries are still there makes no difference to raft, so a late removal is no failure.
		return s.submitWrite(w)
	}
	err = s.submitWrite(w)
	if err == nil {
		s.endRemoved.Store(true)
	} else if errors.Is(err, errDiskSlow) {
		// raft goes on as if the end were still there, or, after a snapshot, as if it were gone. Neither is known.
		s.onFailure(fmt.Errorf("%w: truncating the end of the log timed out", errDisagrees))
	}
	return err
}

// deleteEntries waits for a rotation of segments that is due, which raft-wal does not (walrepair.go).
func (s *logStore) deleteEntries(lo, hi uint64) error {
	<-s.filer.rotationDone()
	return s.wal.DeleteRange(lo, hi)
}

// FirstIndex returns the index of the first entry, 0 if there is none.
func (s *logStore) FirstIndex() (uint64, error) { return s.wal.FirstIndex() }

// LastIndex returns the index of the last entry, 0 if there is none.
func (s *logStore) LastIndex() (uint64, error) { return s.wal.LastIndex() }

// indexRange returns FirstIndex and LastIndex.
func (s *logStore) indexRange() (uint64, uint64, error) {
	first, err := s.FirstIndex()
	last, failed := s.LastIndex()
	return first, last, cmp.Or(err, failed)
}

// GetLog reads an entry for raft, to apply it or to send it. raft never gets a damaged entry:
// the node ends raft instead, and repairs the log.
func (s *logStore) GetLog(index uint64, l *raft.Log) error {
	err := s.readEntry(index, l)
	if !errors.Is(err, fault.ErrDamaged) {
		return err
	}
	s.onFailure(err)
	if s.running.Load() {
		// raft panics when it cannot read what is committed. Its goroutine ends here instead,
		// as at a shutdown, which follows.
		runtime.Goexit()
	}
	return err
}

// readEntry reads an entry and checks it. If the log has it but cannot read it, that is fault.ErrDamaged.
func (s *logStore) readEntry(index uint64, l *raft.Log) (err error) { //nolint:nonamedreturns // fault.RecoverAs sets it
	// raft-wal's decoder panics on lengths that make no sense.
	defer fault.RecoverAs(&err, "%w: entry %d", fault.ErrDamaged, index)
	err = s.wal.GetLog(index, l)
	switch {
	case errors.Is(err, raft.ErrLogNotFound), errors.Is(err, wal.ErrClosed):
		return err
	case err != nil:
		if first, failed := s.wal.FirstIndex(); failed == nil && index < first {
			return raft.ErrLogNotFound // raft-wal has closed its file, since the entry was removed meanwhile
		}
		return fmt.Errorf("%w: entry %d: %w", fault.ErrDamaged, index, err)
	case l.Index != index:
		return fmt.Errorf("%w: found entry %d where entry %d was expected", fault.ErrDamaged, l.Index, index)
	}
	return verifyChecksum(l)
}

// IsMonotonic tells raft that the log takes no gaps, so that it empties the log when it
// installs a snapshot.
func (s *logStore) IsMonotonic() bool { return true }

// Get returns a value of raft's.
func (s *logStore) Get(key []byte) ([]byte, error) { return s.meta.GetStable(key) }

// SetUint64 keeps a number of raft's, durably.
func (s *logStore) SetUint64(key []byte, value uint64) error {
	return s.Set(key, binary.LittleEndian.AppendUint64(nil, value))
}

// GetUint64 returns a number of raft's, 0 if there is none.
func (s *logStore) GetUint64(key []byte) (uint64, error) {
	value, err := s.meta.GetStable(key)
	if err != nil || len(value) == 0 {
		return 0, err
	}
	if len(value) != 8 {
		return 0, fmt.Errorf("%w: %q is not a number", ErrDisk, key)
	}
	return binary.LittleEndian.Uint64(value), nil
}

// raftTermKey is raft's key for its term. raft panics if this value cannot be written.
const raftTermKey = "CurrentTerm"

// Set keeps a value of raft's, durably.
func (s *logStore) Set(key, value []byte) error {
	endWatch := s.watchWrite()
	err := s.meta.SetStable(key, value)
	endWatch()
	if err == nil {
		return nil
	}
	s.recordFailure(err)
	if s.running.Load() && string(key) == raftTermKey {
		// The panic would take other regions' nodes in this process with it. raft's goroutine
		// ends here instead, as at a shutdown, which follows: the node has failed.
		runtime.Goexit()
	}
	return err
}

// lastEntry returns index and term of the last entry, zeros if there is none.
//
//nolint:nonamedreturns // names tell the two numbers apart
func (s *logStore) lastEntry() (index, term uint64, err error) {
	index, err = s.wal.LastIndex()
	if err != nil || index == 0 {
		return 0, 0, err
	}
	var l raft.Log
	if err := s.readEntry(index, &l); err != nil {
		return 0, 0, errors.Join(ErrDisk, err)
	}
	return index, l.Term, nil
}
