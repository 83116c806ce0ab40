package kv

// This file decides when Pebble gets the writes of applied entries: before a checkpoint, and when many have gathered.
// They are not durable in Pebble either until it flushes; the log has them. Entries go on meanwhile, into a new buffer.

import (
	"errors"
	"fmt"
	"hash/maphash"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/cockroachdb/pebble/v2"

	"gongji/consensus/raftlog/internal/fault"
)

// database is an open state with what is kept in memory about it. A snapshot that is restored replaces all of it.
type database struct {
	*pebble.DB

	resident  residentRecords
	padding   bandPadding // of the job that stores a buffer
	seed      maphash.Seed
	bufferMax int           // bytes
	batch     *pebble.Batch // of the job that stores a buffer; used again, with its memory

	closing   chan struct{} // closed by beginClose
	closeOnce sync.Once
	replaced  atomic.Bool // set when ReplaceLive begins to wait for the views

	lock    chan struct{} // buffered 1; guards the next fields. No mutex, since its holder may wait for the disk
	applied Mark          // of the last whole entry in the buffer
	storing *Job          // the newest

	mu    sync.Mutex     // guards the rest and the layers. The holder of lock, who alone sets top, may read that
	top   *layer         // what entries write to, and new views read
	spare []*writeBuffer // that nobody reads any more
	err   error          // an entry broke off, or was not stored: nothing may be read or stored any more

	filter     *keyFilter // for new layers; nil until the first one is loaded
	nextFilter *keyFilter // that is being loaded; may be nil
}

// layer is a buffer above the one before it, and above Pebble, which has all that came before those two. Its views go
// on reading it after it is stored.
type layer struct {
	buffer, older *sharedBuffer
	whole         int32            // how many of the buffer's writes belong to entries that have ended
	below         *pebble.Snapshot // taken for the first view. Whether it has the older buffer changes no answer
	filter        *keyFilter       // has the keys below both buffers; may be nil
	users         int              // its views, and the database while it is the top
}

// sharedBuffer is a buffer with the number of layers that have it.
type sharedBuffer struct {
	*writeBuffer

	layers int
}

// Job is the storing of one buffer, by a goroutine of its own.
type Job struct {
	done chan struct{}
	err  error // set before done is closed
}

// Done returns a channel that is closed when the job has ended.
func (j *Job) Done() <-chan struct{} { return j.done }

// AwaitEnd waits until the job has ended, and returns its error.
func (j *Job) AwaitEnd() error {
	<-j.done
	return j.err
}

// A buffer holds a part of a memtable and one entry. It is never large, because it is in Go's heap, where the garbage
// collector asks for several times its size.
const (
	bufferShare    = 4
	bufferBytesMax = 4 << 20
	sparesMax      = 2 // a leader's views often still read the one that has just been let go
)

func (s *Store) newDatabase(db *pebble.DB, m Mark) *database {
	size := s.staggerSize(min(s.cfg.MemTableSize/bufferShare, bufferBytesMax))
	d := &database{
		DB: db, nextFilter: newKeyFilter(slices.Concat(s.cfg.NewKeys, s.cfg.OrderedKeys), s.cfg.FilterSize),
		resident: residentRecords{table: residentTable{prefixes: s.cfg.ResidentKeys, size: s.cfg.ResidentSize}},
		seed:     maphash.MakeSeed(), bufferMax: size, lock: make(chan struct{}, 1),
		batch: db.NewBatch(pebble.WithMaxRetainedSizeBytes(2 * size)), applied: m,
		storing: &Job{done: make(chan struct{})}, closing: make(chan struct{}),
	}
	if s.keepsSeriesApart() {
		d.padding = bandPadding{db: db, bandEnd: s.findBandEnd, unused: map[string]bool{}}
	}
	close(d.storing.done)
	d.addLayerLocked(&sharedBuffer{newWriteBuffer(), 1})
	return d
}

func (d *database) hashKey(key []byte) hashedKey {
	return hashedKey{key, uint32(maphash.Bytes(d.seed, key))}
}

func (d *database) beginClose() { d.closeOnce.Do(func() { close(d.closing) }) }

// Close closes a database that has no view any more.
func (d *database) Close() error {
	d.beginClose()
	<-d.storing.done
	d.mu.Lock()
	err := d.leaveLayerLocked(d.top)
	d.mu.Unlock()
	return errors.Join(err, d.resident.close(), d.DB.Close())
}

// flushStored makes durable what Pebble has. Pebble repeats a flush that fails for ever, so Close ends the wait.
func (d *database) flushStored() error {
	flushed, err := d.AsyncFlush()
	if err != nil {
		return err
	}
	select {
	case <-flushed:
		return nil
	case <-d.closing:
		return fault.ErrClosed
	}
}

// beginView returns a reader of all entries that have ended. Its layer is for endView.
func (d *database) beginView() (*stateReader, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.err != nil {
		return nil, d.err
	}
	l := d.top
	if l.users++; l.below == nil {
		l.below = d.NewSnapshot()
	}
	return &stateReader{source: source{d, l, l.whole, l.below}}, nil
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
	for _, b := range []*sharedBuffer{l.buffer, l.older} {
		if b.layers--; b.layers == 0 && len(d.spare) < sparesMax {
			d.spare = append(d.spare, b.writeBuffer)
		}
	}
	if l.below == nil {
		return nil
	}
	return l.below.Close()
}

func (d *database) addLayerLocked(older *sharedBuffer) {
	if len(d.spare) == 0 {
		d.spare = append(d.spare, newWriteBuffer())
	}
	buffer := d.spare[0]
	d.spare = slices.Delete(d.spare, 0, 1)
	buffer.dropWrites()
	d.top = &layer{buffer: &sharedBuffer{buffer, 1}, older: older, filter: d.filter, users: 1}
	d.resident.setTop(d.top)
}

// beginEntry takes the buffer for the writes of one entry, until endEntry.
func (d *database) beginEntry() source {
	d.lock <- struct{}{}
	return source{d, d.top, allWrites, d.DB}
}

// endEntry ends the entry with the mark m, or with the error by which it broke off.
func (d *database) endEntry(m Mark, err error) error {
	defer func() { <-d.lock }()
	d.mu.Lock()
	if d.err = errors.Join(d.err, err); d.err == nil {
		d.applied, d.top.whole = m, d.top.buffer.table.countWrites()
	}
	err = d.err
	d.mu.Unlock()
	if err == nil && d.top.buffer.table.countBytes() >= d.bufferMax {
		d.startStoreLocked(nil)
	}
	return err
}

// startStore has Pebble get all entries that have ended. Then the job calls then, unless that is nil; Pebble gets no
// later entry before it has returned.
func (d *database) startStore(then func() error) *Job {
	d.lock <- struct{}{}
	defer func() { <-d.lock }()
	return d.startStoreLocked(then)
}

func (d *database) startStoreLocked(then func() error) *Job {
	<-d.storing.done // so entries wait if they come faster than the disk takes them
	job, full, m := &Job{done: make(chan struct{})}, d.top.buffer, d.applied
	d.storing = job
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.err == nil {
		full.layers++
		d.err = d.leaveLayerLocked(d.top)
		d.addLayerLocked(full)
	}
	if job.err = d.err; job.err != nil {
		close(job.done)
		return job
	}
	go func() { // Close waits for it
		defer close(job.done)
		if job.err = d.commitBuffer(full.writeBuffer, m); job.err == nil && then != nil {
			job.err = then()
		}
	}()
	return job
}

// commitBuffer gives a buffer and its mark to Pebble in one batch.
func (d *database) commitBuffer(b *writeBuffer, m Mark) error {
	batch := d.batch
	defer batch.Reset()
	err := batch.Set(markKey(), m.encode(), nil)
	key := []byte{prefixData}
	filter, nextFilter := d.prepareFilters()
	for w := range b.listWrites() {
		key = append(key[:1], w.key...)
		d.resident.replaceRecord(w)
		d.padding.noteKey(w.key)
		if !w.deleted {
			filter.addKey(w.key)
			nextFilter.addKey(w.key)
			err = errors.Join(err, batch.Set(key, w.value, nil))
		} else if !filter.deniesKey(w.key) { // what came and went within the buffer needs no deletion
			err = errors.Join(err, batch.Delete(key, nil))
		}
	}
	if err = errors.Join(err, d.padding.addPads(batch)); err == nil {
		err = batch.Commit(pebble.NoSync)
	}
	if err == nil {
		return nil
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	d.err = errors.Join(d.err, fmt.Errorf("store entry %d: %w", m.Index, err))
	return d.err
}
