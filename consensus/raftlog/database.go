package raftlog

// This file decides when Pebble gets the writes of applied entries: before a checkpoint, and when many have gathered.
// They are not durable in Pebble either until it flushes; the log has them.

import (
	"errors"
	"fmt"
	"sync"

	"github.com/cockroachdb/pebble/v2"
)

// database is an open state with what is kept in memory about it. A snapshot that is restored replaces all of it.
type database struct {
	*pebble.DB

	filter    *keyFilter
	bufferMax int // bytes

	lock    chan struct{} // buffered 1; guards the next fields. No mutex, since its holder may wait for the disk
	batch   *pebble.Batch // used again, with its memory
	applied mark          // of the last whole entry in the buffer
	stored  uint64        // index of the last entry that Pebble has

	mu    sync.Mutex   // guards the rest and the layers. The holder of lock, who alone sets top and err, may read those
	top   *layer       // what entries write to, and new views read
	spare *writeBuffer // of the last layer that has ended
	err   error        // an entry broke off: the buffer has a part of it, and must never be stored
}

// layer is a buffer above Pebble as that was when the buffer was empty. Its views go on reading it after it is stored.
type layer struct {
	buffer *writeBuffer
	whole  int32            // how many of the writes belong to entries that have ended
	below  *pebble.Snapshot // taken for the first view. If the buffer is being stored just then, that changes no answer
	users  int              // its views, and the database while it is the top
}

// The buffer holds a part of a memtable and one entry. Entries wait while it is stored, so it is never large.
const (
	bufferShare    = 4
	bufferBytesMax = 4 << 20
)

func (s *store) newDatabase(db *pebble.DB, m mark) *database {
	size := min(s.memTableSize/bufferShare, bufferBytesMax)
	return &database{
		DB: db, filter: newKeyFilter(s.newKeys, s.filterSize), bufferMax: size, lock: make(chan struct{}, 1),
		batch: db.NewBatch(pebble.WithMaxRetainedSizeBytes(2 * size)), applied: m, stored: m.index,
		top: &layer{buffer: newWriteBuffer(size), users: 1},
	}
}

// Close closes a database that has no view any more.
func (d *database) Close() error {
	d.mu.Lock()
	err := d.leaveLayerLocked(d.top)
	d.mu.Unlock()
	return errors.Join(err, d.DB.Close())
}

// beginView returns a reader of all entries that have ended, and its layer for endView.
func (d *database) beginView() (*stateReader, *layer, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.err != nil {
		return nil, nil, d.err
	}
	l := d.top
	if l.users++; l.below == nil {
		l.below = d.NewSnapshot()
	}
	return &stateReader{source: source{l.buffer, l.whole, l.below, d.filter}}, l, nil
}

func (d *database) endView(l *layer) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.leaveLayerLocked(l)
}

func (d *database) leaveLayerLocked(l *layer) error {
	if l.users--; l.users != 0 {
		return nil
	}
	if d.spare = l.buffer; l.below == nil {
		return nil
	}
	return l.below.Close()
}

// beginEntry takes the buffer for the writes of one entry, until endEntry.
func (d *database) beginEntry() source {
	d.lock <- struct{}{}
	return source{d.top.buffer, allWrites, d.DB, d.filter}
}

// endEntry ends the entry with the mark m, or with the error by which it broke off.
func (d *database) endEntry(m mark, err error) error {
	defer func() { <-d.lock }()
	d.mu.Lock()
	if d.err = errors.Join(d.err, err); d.err == nil {
		d.applied, d.top.whole = m, int32(len(d.top.buffer.writes))
	}
	d.mu.Unlock()
	if err != nil || len(d.top.buffer.data) < d.bufferMax {
		return err
	}
	return d.storeBufferLocked()
}

// storeBuffer returns when Pebble has all entries that have ended.
func (d *database) storeBuffer() error {
	d.lock <- struct{}{}
	defer func() { <-d.lock }()
	return d.storeBufferLocked()
}

// storeBufferLocked gives the buffer and its mark to Pebble in one batch, and begins a new layer.
func (d *database) storeBufferLocked() error {
	if d.err != nil || d.stored == d.applied.index {
		return d.err
	}
	err := d.commitBatch()
	d.mu.Lock()
	defer d.mu.Unlock()
	if err != nil {
		d.err = fmt.Errorf("store entry %d: %w", d.applied.index, err)
		return d.err
	}
	err = d.leaveLayerLocked(d.top)
	if d.spare == nil {
		d.spare = newWriteBuffer(d.bufferMax)
	}
	d.spare.dropWrites()
	d.top, d.spare, d.stored = &layer{buffer: d.spare, users: 1}, nil, d.applied.index
	return err
}

func (d *database) commitBatch() error {
	batch := d.batch
	defer batch.Reset()
	err := batch.Set(markKey(), d.applied.encode(), nil)
	key := []byte{prefixData}
	for w := range d.top.buffer.scanWrites(nil, nil, allWrites) {
		key = append(key[:1], w.key...)
		if w.deleted {
			err = errors.Join(err, batch.Delete(key, nil))
			continue
		}
		d.filter.addKey(w.key)
		err = errors.Join(err, batch.Set(key, w.value, nil))
	}
	if err != nil {
		return err
	}
	return batch.Commit(pebble.NoSync)
}
