package state

// This file keeps records decoded in memory, so that those in use are not read from the database again and again.

import (
	"fmt"

	"gongji/consensus"
	"gongji/gateway/internal/support/record"
)

// Pointer is a pointer to a T that is a record.
type Pointer[T any] interface {
	*T
	record.Record
}

// Table keeps the decoded records of one kind in memory, so that those in use are not read from the database, which is
// mostly written. A changed record is written once, when its command ends.
type Table[T any] struct {
	x        *Tx
	prefix   byte
	rows     *Cache[*row[T]]
	asRecord func(v *T) record.Record
	isDone   func(v *T) bool // may be nil
}

type row[T any] struct {
	table   *Table[T]
	key     string
	value   *T // nil: there is none
	changed bool
	written bool // the state has it
}

type changedRow interface{ write(x *Tx) }

// NewTable makes the table of the records under a letter; limit bounds how many of them stay in memory.
func NewTable[T any, P Pointer[T]](x *Tx, prefix byte, limit int) *Table[T] {
	return &Table[T]{x, prefix, NewCache[*row[T]](x, limit), func(v *T) record.Record { return P(v) }, nil}
}

// KeepUntil has a record leave the memory when it is written as done, since few are read again after that. What stays
// there costs time in every garbage collection.
func (t *Table[T]) KeepUntil(isDone func(v *T) bool) { t.isDone = isDone }

// Get returns a record, or nil. What the caller changes in it is written only after a Put.
func (t *Table[T]) Get(key string) *T {
	if r := t.findRow(key); r != nil {
		return r.value
	}
	return nil
}

// Put makes v the record of a key; nil removes it.
func (t *Table[T]) Put(key string, v *T) {
	r := t.findRow(key)
	if r == nil {
		return
	}
	r.value = v
	if !r.changed {
		r.changed = true
		t.x.changed = append(t.x.changed, r)
	}
}

// findRow returns the row of a key; nil if the state is damaged.
func (t *Table[T]) findRow(key string) *row[T] {
	if r, known := t.rows.Find(key); known {
		return r
	}
	r := &row[T]{table: t, key: key}
	t.x.buf = append(append(t.x.buf[:0], t.prefix), key...)
	if data, has := t.x.Get(t.x.buf); has {
		r.value, r.written = new(T), true
		if err := decode(data, t.prefix, t.asRecord(r.value)); err != nil {
			t.x.Fail(err)
			return nil
		}
	}
	t.rows.Keep(key, r)
	return r
}

func (r *row[T]) write(x *Tx) {
	r.changed = false
	switch {
	case r.value != nil:
		x.Store(r.table.prefix, r.key, r.table.asRecord(r.value))
		if r.table.isDone != nil && r.table.isDone(r.value) {
			r.table.rows.dropKey(r.key)
		}
	case r.written:
		x.Delete(Key(r.table.prefix, r.key))
	}
	r.written = r.value != nil
}

func decode(data []byte, prefix byte, r record.Record) error {
	if err := record.Decode(data, r); err != nil {
		return fmt.Errorf("state: record %c: %w", prefix, err)
	}
	return nil
}

// Read reads a record from the state; nil when there is none.
func Read[T any, P Pointer[T]](r consensus.Reader, prefix byte, key string) (*T, error) {
	data, has := r.Get(Key(prefix, key))
	if !has {
		return nil, nil //nolint:nilnil // no record is an answer here, and every caller asks for it
	}
	v := new(T)
	if err := decode(data, prefix, P(v)); err != nil {
		return nil, err
	}
	return v, nil
}

// Value reads a record from the state; an empty one when there is none.
func Value[T any, P Pointer[T]](r consensus.Reader, prefix byte, key string) (T, error) {
	v, err := Read[T, P](r, prefix, key)
	if v == nil {
		v = new(T)
	}
	return *v, err
}

// Load reads a record that no table keeps in memory, inside a command; nil when there is none.
func Load[T any, P Pointer[T]](x *Tx, prefix byte, key string) *T {
	v, err := Read[T, P](x.Txn, prefix, key)
	if err != nil {
		x.Fail(err)
	}
	return v
}

// Keys returns the first keys that begin with prefix and stand behind another one; that and the results are without
// their letter. An empty one is before all.
func Keys(r consensus.Reader, prefix []byte, after string, limit int) []string {
	lo := prefix
	if after != "" {
		lo = append(Key(prefix[0], after), 0)
	}
	var keys []string
	r.Scan(lo, PrefixEnd(prefix), func(key, _ []byte) bool {
		keys = append(keys, string(key[1:]))
		return len(keys) < limit
	})
	return keys
}

// ReadAll reads all records under a letter, by their keys.
func ReadAll[T any, P Pointer[T]](r consensus.Reader, prefix byte) (map[string]*T, error) {
	all := map[string]*T{}
	var failed error
	r.Scan([]byte{prefix}, []byte{prefix + 1}, func(key, value []byte) bool {
		v := new(T)
		failed = decode(value, prefix, P(v))
		all[string(key[1:])] = v
		return failed == nil
	})
	return all, failed
}

// Each visits the records whose keys begin with prefix, in the order of their keys, until visit returns false.
func Each[T any, P Pointer[T]](r consensus.Reader, prefix []byte, visit func(v *T) bool) error {
	return EachBetween[T, P](r, prefix, PrefixEnd(prefix), visit)
}

// EachBetween visits the records whose keys are not before lo and before hi.
func EachBetween[T any, P Pointer[T]](r consensus.Reader, lo, hi []byte, visit func(v *T) bool) error {
	var failed error
	r.Scan(lo, hi, func(key, value []byte) bool {
		v := new(T)
		failed = decode(value, key[0], P(v))
		return failed == nil && visit(v)
	})
	return failed
}
