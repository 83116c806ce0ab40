package state

// This file reads and writes records: through tables inside a command, and directly from any state.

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

// Table has the records of one kind that the present command has read or changed, so that all parts of the command
// see the same record. A changed record is written once, when the command ends. Nothing is kept after that.
type Table[T any] struct {
	x        *Tx
	prefix   byte
	rows     map[string]*row[T]
	asRecord func(v *T) record.Record
}

type row[T any] struct {
	table   *Table[T]
	key     string
	value   *T // nil: there is none
	changed bool
	written bool // the state has it
}

type changedRow interface{ write(x *Tx) }

type usedTable interface{ dropRows() }

// reusedRowsMax is the size up to which a table's map is used again. Clearing a larger one would slow every command.
const reusedRowsMax = 128

// NewTable makes the table of the records under a letter.
func NewTable[T any, P Pointer[T]](x *Tx, prefix byte) *Table[T] {
	return &Table[T]{x, prefix, map[string]*row[T]{}, func(v *T) record.Record { return P(v) }}
}

func (t *Table[T]) dropRows() {
	if len(t.rows) > reusedRowsMax {
		t.rows = map[string]*row[T]{}
	}
	clear(t.rows)
}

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
	if r, known := t.rows[key]; known {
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
	if len(t.rows) == 0 {
		t.x.used = append(t.x.used, t)
	}
	t.rows[key] = r
	return r
}

func (r *row[T]) write(x *Tx) {
	switch {
	case r.value != nil:
		x.Store(r.table.prefix, r.key, r.table.asRecord(r.value))
	case r.written:
		x.Delete(Key(r.table.prefix, r.key))
	}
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

// Load reads a record that belongs to no table, inside a command; nil when there is none.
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

// List returns the records whose keys begin with prefix, in the order of their keys.
func List[T any, P Pointer[T]](r consensus.Reader, prefix []byte) ([]T, error) {
	var all []T
	err := Each[T, P](r, prefix, func(v *T) bool {
		all = append(all, *v)
		return true
	})
	return all, err
}

// Page returns the first records from the key lo to before the key hi. It stops as soon as it has limit of them.
func Page[T any, P Pointer[T]](r consensus.Reader, lo, hi []byte, limit int) ([]*T, error) {
	var page []*T
	err := EachBetween[T, P](r, lo, hi, func(v *T) bool {
		page = append(page, v)
		return len(page) < limit
	})
	return page, err
}
