// Package membus implements federation.Bus in memory, with fault injection for tests. It can lose acknowledged records,
// and duplicate, delay or reorder records. It can also disconnect a lane, lose the end of a lane, lose all data, and
// insert foreign records.
//
// All randomness comes from the seed, separately for each lane, so the same sequence of publishes on a lane gets the
// same faults. Time comes from package time, so it is virtual in a testing/synctest bubble.
package membus

import (
	"cmp"
	"context"
	"fmt"
	"hash/fnv"
	"math/rand/v2"
	"sync"
	"time"

	"gongji/federation"
)

// RecordsMax is how many records a lane keeps; the oldest go first, as with Kafka's retention.
const RecordsMax = 1 << 16

// fetchWait is how long a Fetch waits when there is nothing, and how long a call on a cut lane takes to fail.
const fetchWait = 200 * time.Millisecond

// batchMax bounds the bytes of one batch; at least one record comes.
const batchMax = 2 << 20

// Faults are what may befall each record, by chance: probabilities from 0 to 1, each drawn on its own.
type Faults struct {
	Drop    float64       // acknowledged, and never there
	Repeat  float64       // there twice
	Reorder float64       // held back until the next one of the lane has gone before it, or for ReorderMax
	Delay   time.Duration // there only after a time drawn between 0 and this; keeps no order
}

// ReorderMax is how long a record waits for one to overtake it.
const ReorderMax = time.Second

// Bus is a federation.Bus in memory. Make it with New.
type Bus struct {
	seed uint64

	mu     sync.Mutex
	closed chan struct{}
	faults Faults
	lanes  map[federation.Lane]*lane
	timers map[*time.Timer]struct{}
}

var _ federation.Bus = (*Bus)(nil)

// lane is guarded by the bus's mutex.
type lane struct {
	first   int64 // offset of records[0]
	records [][]byte
	board   []boardRecord // of the zero lane, instead of records
	faults  *Faults
	cut     bool
	chance  *rand.Rand
	held    *reorderRecord
	changes chan struct{} // closed when something changes, then made anew
}

type reorderRecord struct {
	value []byte
	timer *time.Timer
}

// New makes a Bus without faults.
func New(seed uint64) *Bus {
	return &Bus{
		seed: seed, closed: make(chan struct{}), lanes: map[federation.Lane]*lane{},
		timers: map[*time.Timer]struct{}{},
	}
}

func (b *Bus) laneState(l federation.Lane) *lane {
	s, ok := b.lanes[l]
	if !ok {
		h := fnv.New64a()
		_, _ = h.Write([]byte("gongji." + cmp.Or(string(l.From), "in") + "." + string(l.To)))
		s = &lane{chance: rand.New(rand.NewPCG(b.seed, h.Sum64())), changes: make(chan struct{})}
		b.lanes[l] = s
	}
	return s
}

// topicState returns the state that has a lane's records. All lanes to a region share those of its inbox.
func (b *Bus) topicState(l federation.Lane) *lane { return b.laneState(federation.Lane{To: l.To}) }

func (s *lane) notifyReaders() {
	close(s.changes)
	s.changes = make(chan struct{})
}

func (s *lane) appendRecord(value []byte) {
	s.records = append(s.records, value)
	if over := len(s.records) - RecordsMax; over > 0 {
		s.trimRecords(over)
	}
	s.notifyReaders()
}

func (s *lane) trimRecords(n int) {
	s.records = append([][]byte(nil), s.records[n:]...)
	s.first += int64(n)
}

func (b *Bus) isClosed() bool {
	select {
	case <-b.closed:
		return true
	default:
		return false
	}
}

// Publish puts value on the lane, if the faults let it. On a cut lane it fails with ErrBus after a while.
func (b *Bus) Publish(ctx context.Context, l federation.Lane, value []byte) error {
	s, err := b.lockLane(ctx, l, value)
	if err != nil {
		return err
	}
	defer b.mu.Unlock()
	b.applyFaults(s, b.pathOf(l, value), append([]byte{}, value...))
	return nil
}

// pathOf returns the lane whose faults apply to a record. That is the lane from its sender, so that a test can
// disturb one pair.
func (b *Bus) pathOf(l federation.Lane, value []byte) *lane {
	if r, err := federation.ReadInboxRecord(value); err == nil && l.To != "" {
		l.From = r.Header.From
	}
	return b.laneState(l)
}

// lockLane returns a lane that can be reached, with the bus locked; value is what the caller puts there, if anything.
func (b *Bus) lockLane(ctx context.Context, l federation.Lane, value []byte) (*lane, error) {
	if len(value) > federation.RecordMax {
		return nil, federation.ErrRecordTooLarge
	}
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	b.mu.Lock()
	s := b.topicState(l)
	if b.isClosed() {
		b.mu.Unlock()
		return nil, federation.ErrClosed
	}
	if s.cut || b.pathOf(l, value).cut {
		b.mu.Unlock()
		return nil, b.waitUnreachable(ctx, l)
	}
	return s, nil
}

// applyFaults applies the faults to a record. It always draws the same number of random values, so that switching one
// fault on changes no other.
func (b *Bus) applyFaults(s, path *lane, value []byte) {
	f := *cmp.Or(path.faults, s.faults, &b.faults)
	draw := path.chance.Float64
	drop, repeat, reorder, delay := draw(), draw(), draw(), draw()
	if drop < f.Drop {
		return
	}
	copies := 1
	if repeat < f.Repeat {
		copies = 2
	}
	for range copies {
		switch {
		case f.Delay > 0:
			b.runAfter(time.Duration(delay*float64(f.Delay)), func() { s.appendRecord(value) })
			delay = 1 - delay
		case reorder < f.Reorder && s.held == nil:
			b.holdRecord(s, value)
		default:
			s.appendRecord(value)
			b.releaseRecord(s)
		}
	}
}

// holdRecord keeps a record back until another has passed it.
func (b *Bus) holdRecord(s *lane, value []byte) {
	h := &reorderRecord{value: value}
	s.held = h
	h.timer = b.runAfter(ReorderMax, func() {
		if s.held == h {
			s.held = nil
			s.appendRecord(value)
		}
	})
}

func (b *Bus) releaseRecord(s *lane) {
	h := s.held
	if h == nil {
		return
	}
	s.held = nil
	if h.timer.Stop() {
		delete(b.timers, h.timer)
	}
	s.appendRecord(h.value)
}

// runAfter runs act under the mutex, unless the bus is closed by then.
func (b *Bus) runAfter(d time.Duration, act func()) *time.Timer {
	var t *time.Timer
	t = time.AfterFunc(d, func() {
		b.mu.Lock()
		defer b.mu.Unlock()
		delete(b.timers, t)
		if !b.isClosed() {
			act()
		}
	})
	b.timers[t] = struct{}{}
	return t
}

func (b *Bus) waitUnreachable(ctx context.Context, l federation.Lane) error {
	select {
	case <-time.After(fetchWait):
		return fmt.Errorf("%w: %s is disconnected", federation.ErrBus, l.Topic())
	case <-ctx.Done():
		return ctx.Err()
	case <-b.closed:
		return federation.ErrClosed
	}
}

// Fetch returns what stands at offset and after, waiting a fifth of a second when there is nothing.
func (b *Bus) Fetch(ctx context.Context, l federation.Lane, offset int64) ([]federation.Record, int64, error) {
	t := time.NewTimer(fetchWait)
	defer t.Stop()
	for waited := false; ; {
		s, err := b.lockLane(ctx, l, nil)
		if err != nil {
			return nil, 0, err
		}
		records, next, err := s.readRecords(offset)
		grown := s.changes
		b.mu.Unlock()
		if err != nil || len(records) > 0 || waited {
			return records, next, err
		}
		select {
		case <-grown:
		case <-t.C:
			waited = true
		case <-ctx.Done():
		case <-b.closed:
		}
	}
}

func (s *lane) readRecords(offset int64) ([]federation.Record, int64, error) {
	if s.board != nil {
		return s.readBoard(offset)
	}
	end := s.first + int64(len(s.records))
	if offset > end || offset < 0 {
		return nil, 0, fmt.Errorf("%w: the log ends at %d", federation.ErrRewound, end)
	}
	at := max(offset, s.first)
	var out []federation.Record
	for size := 0; at < end; at++ {
		value := s.records[at-s.first]
		if size += len(value); size > batchMax && len(out) > 0 {
			break
		}
		out = append(out, federation.Record{Offset: at, Value: append([]byte{}, value...)})
	}
	return out, at, nil
}

// Ready fails with ErrBus if a lane is cut.
func (b *Bus) Ready(ctx context.Context, lanes []federation.Lane) error {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.isClosed() {
		return federation.ErrClosed
	}
	for _, l := range lanes {
		if b.laneState(l).cut || b.topicState(l).cut {
			return fmt.Errorf("%w: %s is disconnected", federation.ErrBus, l.Topic())
		}
	}
	return ctx.Err()
}

// Close ends every call under way and drops what is delayed.
func (b *Bus) Close() error {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.isClosed() {
		return nil
	}
	close(b.closed)
	for t := range b.timers {
		t.Stop()
	}
	clear(b.timers)
	return nil
}
