package raftlog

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
)

func dataKey(key []byte) []byte {
	b := make([]byte, 0, 1+len(key))
	return append(append(b, prefixData), key...)
}

// getFrom returns a copy of a value in a database or in one of its snapshots.
func getFrom(src pebble.Reader, filter *keyFilter, key []byte) ([]byte, bool, error) {
	if filter.deniesKey(key) {
		return nil, false, nil
	}
	value, closer, err := src.Get(dataKey(key))
	if errors.Is(err, pebble.ErrNotFound) {
		return nil, false, nil
	}
	if err != nil {
		return nil, false, fmt.Errorf("%w: read the state: %w", errDamaged, err)
	}
	kept := bytes.Clone(value)
	return kept, true, closer.Close()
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
// a panic, which store.viewState recovers.
type stateReader struct {
	src    pebble.Reader
	filter *keyFilter
	err    error
}

var _ consensus.Reader = (*stateReader)(nil)

func (r *stateReader) Get(key []byte) ([]byte, bool) {
	value, ok, err := getFrom(r.src, r.filter, key)
	r.panicOn(err)
	return value, ok
}

// panicOn panics if there is an error, which ends the view.
func (r *stateReader) panicOn(err error) {
	if err != nil {
		r.err = errors.Join(r.err, err)
		panic(r.err)
	}
}

func (r *stateReader) Scan(lo, hi []byte, visit func(key, value []byte) bool) {
	if isEmptyRange(lo, hi) {
		return
	}
	it, err := newIterator(r.src, lo, hi)
	r.panicOn(err)
	defer func() { r.panicOn(wrapScanError(it.Close())) }()
	for ok := it.First(); ok; ok = it.Next() {
		value, err := it.ValueAndErr()
		r.panicOn(wrapScanError(err))
		if !visit(it.Key()[1:], value) {
			break
		}
	}
}

// wrapScanError marks an error of a scan as damage.
func wrapScanError(err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("%w: scan the state: %w", errDamaged, err)
}

// txn is the consensus.Txn of one entry. It writes to the database's buffer, and makes the digest of all writes.
type txn struct {
	db     *database
	digest hash.Hash
	head   [9]byte // of the write that is being hashed; here so that it is not allocated for each
	err    error
}

var _ consensus.Txn = (*txn)(nil)

// newTxn begins the entry at index, whose last stamp is stamp, on the state with
// the digest prev. It ends with commit or abort.
func newTxn(db *database, prev [sha256.Size]byte, index uint64, stamp int64) *txn {
	db.beginEntry()
	t := &txn{db: db, digest: sha256.New()}
	var head [16]byte
	binary.BigEndian.PutUint64(head[:8], index)
	binary.BigEndian.PutUint64(head[8:], uint64(stamp))
	t.digest.Write(prev[:])
	t.digest.Write(head[:])
	return t
}

func (t *txn) Get(key []byte) ([]byte, bool) {
	if w := t.db.buffer.findWrite(key); w != nil {
		return bytes.Clone(w.value), !w.deleted
	}
	value, ok, err := getFrom(t.db, t.db.filter, key)
	t.recordError(err)
	return value, ok
}

// recordError keeps the first error.
func (t *txn) recordError(err error) { t.err = cmp.Or(t.err, err) }

func (t *txn) Set(key, value []byte) {
	if t.hashWrite(opSet, key, value) {
		t.db.buffer.addWrite(key, value, false)
	}
}

func (t *txn) Delete(key []byte) {
	if t.hashWrite(opDelete, key, nil) {
		t.db.buffer.addWrite(key, nil, true)
	}
}

const (
	opSet    = 1
	opDelete = 2
)

// hashWrite adds a write to the digest: kind, lengths and bytes, so that different writes never
// give the same input. False if the key has a wrong length.
func (t *txn) hashWrite(kind byte, key, value []byte) bool {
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

func (t *txn) Scan(lo, hi []byte, visit func(key, value []byte) bool) {
	if isEmptyRange(lo, hi) {
		return
	}
	it, err := newIterator(t.db, lo, hi)
	if err != nil {
		t.recordError(err)
		return
	}
	t.mergeScan(it, lo, hi, visit)
	t.recordError(wrapScanError(it.Close()))
}

// mergeScan visits the keys of Pebble and of the buffer in order; where both have a key, the buffer's write counts.
func (t *txn) mergeScan(it *pebble.Iterator, lo, hi []byte, visit func(key, value []byte) bool) {
	visitStored := func() bool {
		value, err := it.ValueAndErr()
		t.recordError(wrapScanError(err))
		return err == nil && visit(it.Key()[1:], value)
	}
	stored := it.First()
	for w := range t.db.buffer.scanWrites(lo, hi) {
		for ; stored && string(it.Key()[1:]) <= w.key; stored = it.Next() {
			if string(it.Key()[1:]) != w.key && !visitStored() {
				return
			}
		}
		if !w.deleted && !visit([]byte(w.key), w.value) {
			return
		}
	}
	for stored && visitStored() {
		stored = it.Next()
	}
}

// commit ends the entry and returns its mark.
func (t *txn) commit(index uint64, stamp int64) (mark, error) {
	m := mark{index: index, stamp: stamp}
	t.digest.Sum(m.digest[:0])
	return m, t.db.endEntry(m, t.err)
}

// abort ends an entry that cannot be applied, and returns why. Nobody ever reads what it wrote.
func (t *txn) abort(why error) error { return t.db.endEntry(mark{}, why) }
