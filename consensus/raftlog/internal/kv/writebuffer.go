package kv

// This file gathers the writes of applied entries before Pebble gets them. Most records are written and read several
// times within a second; Pebble gets only the last value, and the keys in order.

import (
	"bytes"
	"iter"
	"math"
	"slices"
	"sync"
)

// writeBuffer is a keyTable that only grows, so that a view can read its beginning while entries add more. Safe for
// concurrent use.
type writeBuffer struct {
	mu    sync.Mutex
	table keyTable
	// groups has the keys by their first byte, so that a scan sorts only the kind of record that it reads.
	groups [256]keyGroup
}

// keyGroup has the numbers of keys; the first ones are in the order of the keys.
type keyGroup struct {
	numbers []int32
	sorted  int
}

const (
	allWrites = math.MaxInt32
	scanPage  = 8 // writes that a scan takes while it has the mutex
)

func newWriteBuffer() *writeBuffer { return &writeBuffer{table: newKeyTable()} }

// findWrite returns the newest write to a key among the first ones.
func (b *writeBuffer) findWrite(key hashedKey, first int32) (keyWrite, bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.table.readWrite(b.table.findKey(key), first)
}

// addWrite copies a write into the buffer. The key is not empty.
func (b *writeBuffer) addWrite(w keyWrite) {
	b.mu.Lock()
	defer b.mu.Unlock()
	number := b.table.findKey(w.hashedKey)
	if number == 0 {
		number = b.table.addKey(w.hashedKey)
		b.groups[w.key[0]].numbers = append(b.groups[w.key[0]].numbers, number)
	}
	b.table.addValue(number, w.value, w.deleted)
}

// sortGroup returns the numbers of the keys that begin with a byte, in the order of the keys. It sorts those that are
// new since the last call, and merges them in from the end.
func (b *writeBuffer) sortGroup(first byte) []int32 {
	g := &b.groups[first]
	if g.sorted == len(g.numbers) {
		return g.numbers
	}
	added, end := slices.Clone(g.numbers[g.sorted:]), g.sorted
	b.table.sortKeys(added)
	for i, number := range slices.Backward(added) {
		at := b.table.searchKey(g.numbers[:end], b.table.readKey(number))
		copy(g.numbers[at+i+1:], g.numbers[at:end])
		g.numbers[at+i], end = number, at
	}
	g.sorted = len(g.numbers)
	return g.numbers
}

// listWrites visits the last write to each key of a buffer that gets no more, in the order of the keys. It sorts
// copies, so that readers do not wait for it.
func (b *writeBuffer) listWrites() iter.Seq[keyWrite] {
	return func(yield func(keyWrite) bool) {
		var numbers []int32
		for i := range b.groups {
			b.mu.Lock()
			numbers = append(numbers[:0], b.groups[i].numbers...)
			b.mu.Unlock()
			b.table.sortKeys(numbers)
			for _, number := range numbers {
				if w, _ := b.table.readWrite(number, allWrites); !yield(w) {
					return
				}
			}
		}
	}
}

// dropWrites empties a buffer that nobody reads any more.
func (b *writeBuffer) dropWrites() {
	for i, g := range &b.groups {
		b.groups[i] = keyGroup{numbers: g.numbers[:0]}
	}
	b.table.dropKeys()
}

// writeScan goes in order through the keys of a buffer in [lo, hi), each with its newest write among the first ones.
type writeScan struct {
	buffer  *writeBuffer
	first   int32
	lo, hi  []byte // a nil hi is no bound
	page    [scanPage]keyWrite
	at, end int  // what is left of the page
	last    bool // no page follows
}

// peekWrite returns the next write; nil after the last.
func (s *writeScan) peekWrite() *keyWrite {
	if s.at == s.end && !s.last {
		s.readPage()
	}
	if s.at == s.end {
		return nil
	}
	return &s.page[s.at]
}

func (s *writeScan) readPage() {
	b := s.buffer
	b.mu.Lock()
	defer b.mu.Unlock()
	group, lastGroup := 0, len(b.groups)-1
	if len(s.lo) > 0 {
		group = int(s.lo[0])
	}
	if len(s.hi) > 0 {
		lastGroup = int(s.hi[0])
	}
	for s.at, s.end, s.last = 0, 0, true; group <= lastGroup; group++ {
		if len(s.hi) == 1 && group == lastGroup {
			return // none of its keys is before hi, so it need not be sorted
		}
		numbers := b.sortGroup(byte(group))
		for _, number := range numbers[b.table.searchKey(numbers, s.lo):] {
			key := b.table.readKey(number)
			if s.hi != nil && bytes.Compare(key, s.hi) >= 0 {
				return
			}
			if s.end == scanPage {
				s.lo, s.last = key, false
				return
			}
			if w, found := b.table.readWrite(number, s.first); found {
				s.page[s.end] = w
				s.end++
			}
		}
	}
}

// takeWrite returns the next write of two scans; where both have a key, that of the newer one. Nil after the last.
func takeWrite(newer, older *writeScan) *keyWrite {
	n, o := newer.peekWrite(), older.peekWrite()
	if o != nil && (n == nil || bytes.Compare(o.key, n.key) < 0) {
		older.at++
		return o
	}
	if o != nil && bytes.Equal(o.key, n.key) {
		older.at++
	}
	if n != nil {
		newer.at++
	}
	return n
}
