package kv

// This file reads and writes the state for the state machine: a reader for views, and the
// transaction of one log entry.

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"hash"

	"github.com/cockroachdb/pebble/v2"

	"gongji/consensus"
	"gongji/consensus/raftlog/internal/fault"
)

func dataKey(key []byte) []byte {
	b := make([]byte, 0, 1+len(key))
	return append(append(b, prefixData), key...)
}

// source is a state: the first writes of a layer, above a database or one of its snapshots.
type source struct {
	db    *database
	layer *layer
	first int32
	below pebble.Reader
}

// getValue returns a copy of a value: buffers are used again, and a state machine may return a value as its result.
func (s *source) getValue(key []byte) ([]byte, bool, error) {
	hashed := s.db.hashKey(key)
	w, found := s.layer.buffer.findWrite(hashed, s.first)
	if !found {
		w, found = s.layer.older.findWrite(hashed, allWrites)
	}
	if found {
		return bytes.Clone(w.value), !w.deleted, nil
	}
	if s.layer.filter.deniesKey(key) {
		return nil, false, nil
	}
	if value, resident := s.db.resident.findValue(s.layer, hashed); resident {
		return value, true, nil
	}
	value, closer, err := s.below.Get(dataKey(key))
	if errors.Is(err, pebble.ErrNotFound) {
		return nil, false, nil
	}
	if err != nil {
		return nil, false, fmt.Errorf("%w: read the state: %w", fault.ErrDamaged, err)
	}
	value = bytes.Clone(value)
	s.db.resident.keepRecord(s.layer, keyWrite{hashed, value, false})
	return value, true, closer.Close()
}

// scanValues visits the keys of Pebble and of the buffers in order; where several have a key, the newest write counts.
func (s *source) scanValues(lo, hi []byte, visit func(key, value []byte) bool) (failure error) {
	if isEmptyRange(lo, hi) {
		return nil
	}
	it, err := newIterator(s.below, lo, hi)
	if err != nil {
		return err
	}
	defer func() { failure = wrapScanError(errors.Join(failure, it.Close())) }()
	visitStored := func() bool {
		var value []byte
		value, err = it.ValueAndErr()
		return err == nil && visit(it.Key()[1:], value)
	}
	stored := it.First()
	newer := &writeScan{buffer: s.layer.buffer.writeBuffer, first: s.first, lo: lo, hi: hi}
	older := &writeScan{buffer: s.layer.older.writeBuffer, first: allWrites, lo: lo, hi: hi}
	for w := takeWrite(newer, older); w != nil; w = takeWrite(newer, older) {
		for ; stored && bytes.Compare(it.Key()[1:], w.key) <= 0; stored = it.Next() {
			if !bytes.Equal(it.Key()[1:], w.key) && !visitStored() {
				return err
			}
		}
		if it.Error() != nil || !w.deleted && !visit(w.key, w.value) {
			return nil // Close returns the iterator's error
		}
	}
	for stored && visitStored() {
		stored = it.Next()
	}
	return err
}

func newIterator(src pebble.Reader, lo, hi []byte) (*pebble.Iterator, error) {
	o := &pebble.IterOptions{LowerBound: dataKey(lo), UpperBound: []byte{prefixEnd}}
	if hi != nil {
		o.UpperBound = dataKey(hi)
	}
	it, err := src.NewIter(o)
	return it, wrapScanError(err)
}

// isEmptyRange says whether no key can be in [lo, hi).
func isEmptyRange(lo, hi []byte) bool { return hi != nil && bytes.Compare(lo, hi) >= 0 }

// stateReader is the consensus.Reader of a view. Get and Scan return no error, and a key that
// cannot be read must not look like a missing one. So an error of the disk ends the view by
// a panic, which Store.ViewState recovers.
type stateReader struct {
	source

	err error
}

var _ consensus.Reader = (*stateReader)(nil)

func (r *stateReader) Get(key []byte) ([]byte, bool) {
	value, ok, err := r.getValue(key)
	r.panicOn(err)
	return value, ok
}

// IsReplaced reports whether the node waits for this view to end, in order to replace its state.
func (r *stateReader) IsReplaced() bool { return r.db.replaced.Load() }

// panicOn panics if there is an error, which ends the view.
func (r *stateReader) panicOn(err error) {
	if err != nil {
		r.err = errors.Join(r.err, err)
		panic(r.err)
	}
}

func (r *stateReader) Scan(lo, hi []byte, visit func(key, value []byte) bool) {
	r.panicOn(r.scanValues(lo, hi, visit))
}

// wrapScanError marks an error of a scan as damage.
func wrapScanError(err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("%w: scan the state: %w", fault.ErrDamaged, err)
}

// Txn is the consensus.Txn of one entry. It writes to the database's buffer, and makes the digest of all writes.
type Txn struct {
	source

	digest hash.Hash
	head   [9]byte // of the write that is being hashed; here so that it is not allocated for each
	err    error
}

var _ consensus.Txn = (*Txn)(nil)

// NewTxn begins the entry at index, whose last stamp is stamp, on the state with
// the digest prev. It ends with Commit or Abort.
func (s *Store) NewTxn(prev [sha256.Size]byte, index uint64, stamp int64) *Txn {
	t := &Txn{source: s.liveDB().beginEntry(), digest: sha256.New()}
	var head [16]byte
	binary.BigEndian.PutUint64(head[:8], index)
	binary.BigEndian.PutUint64(head[8:], uint64(stamp))
	t.digest.Write(prev[:])
	t.digest.Write(head[:])
	return t
}

// Get returns a copy of a value. An error of the disk is kept for Err.
func (t *Txn) Get(key []byte) ([]byte, bool) {
	value, ok, err := t.getValue(key)
	t.recordError(err)
	return value, ok
}

// Err returns the first error of a read or a write.
func (t *Txn) Err() error { return t.err }

// recordError keeps the first error.
func (t *Txn) recordError(err error) { t.err = cmp.Or(t.err, err) }

// Set writes a value.
func (t *Txn) Set(key, value []byte) {
	if t.hashWrite(opSet, key, value) {
		t.layer.buffer.addWrite(keyWrite{t.db.hashKey(key), value, false})
	}
}

// Delete removes a key.
func (t *Txn) Delete(key []byte) {
	if t.hashWrite(opDelete, key, nil) {
		t.layer.buffer.addWrite(keyWrite{t.db.hashKey(key), nil, true})
	}
}

const (
	opSet    = 1
	opDelete = 2
)

// hashWrite adds a write to the digest: kind, lengths and bytes, so that different writes never
// give the same input. False if the key has a wrong length.
func (t *Txn) hashWrite(kind byte, key, value []byte) bool {
	if len(key) == 0 || len(key) > consensus.KeyMax {
		t.recordError(fmt.Errorf("key of %d bytes", len(key)))
		return false
	}
	head := &t.head
	head[0] = kind
	binary.BigEndian.PutUint32(head[1:], uint32(len(key)))
	binary.BigEndian.PutUint32(head[5:], uint32(len(value)))
	t.digest.Write(head[:])
	t.digest.Write(key)
	t.digest.Write(value)
	return true
}

// Scan visits the keys in [lo, hi) in order. An error of the disk is kept for Err.
func (t *Txn) Scan(lo, hi []byte, visit func(key, value []byte) bool) {
	t.recordError(t.scanValues(lo, hi, visit))
}

// Commit ends the entry and returns its mark.
func (t *Txn) Commit(index uint64, stamp int64) (Mark, error) {
	m := Mark{Index: index, Stamp: stamp}
	t.digest.Sum(m.Digest[:0])
	return m, t.db.endEntry(m, t.err)
}

// Abort ends an entry that cannot be applied, and returns why. Nobody ever reads what it wrote.
func (t *Txn) Abort(why error) error { return t.db.endEntry(Mark{}, why) }
