package raftlog

// This file gathers the writes of applied entries before Pebble gets them. Most records are written and read several
// times within a second; Pebble gets only the last value, and the keys in order.

import (
	"bytes"
	"hash/maphash"
	"iter"
	"math"
	"slices"
	"sync"
)

// writeBuffer is a list of writes that only grows, so that a view can read its beginning while entries add more. Its
// lists have no pointers, which the garbage collector would have to follow. Safe for concurrent use.
type writeBuffer struct {
	mu     sync.Mutex
	seed   maphash.Seed
	data   []byte // each key, and its value behind it
	writes []writePlace
	newest []int32 // a hash table: by slot, the number of the last write, counted from 1
	// groups has the keys by their first byte, so that a scan sorts only the kind of record that it reads.
	groups [256]keyGroup
}

// writePlace says where a write stands in the buffer's data.
type writePlace struct {
	key, value, end int
	hash            uint32
	older           int32 // number of the write before it in its slot; 0: none
	deleted         bool
}

// keyWrite is a write to one key. It is valid until the buffer is emptied.
type keyWrite struct {
	key, value []byte
	deleted    bool
}

// keyGroup has the number of the first write to each key; the first ones are in the order of their keys.
type keyGroup struct {
	numbers []int32
	sorted  int
}

const (
	allWrites    = math.MaxInt32
	bytesPerSlot = 128 // about those of a write
	scanPage     = 16  // writes that a scan takes while it has the mutex
)

func newWriteBuffer(size int) *writeBuffer {
	return &writeBuffer{seed: maphash.MakeSeed(), newest: make([]int32, 1+size/bytesPerSlot)}
}

func (b *writeBuffer) hashKey(key []byte) uint32 { return uint32(maphash.Bytes(b.seed, key)) }

func (b *writeBuffer) findSlot(hash uint32) *int32 { return &b.newest[hash%uint32(len(b.newest))] }

func (b *writeBuffer) readKey(number int32) []byte {
	w := &b.writes[number-1]
	return b.data[w.key:w.value:w.value]
}

// findWrite returns the newest write to a key among the first ones.
func (b *writeBuffer) findWrite(key []byte, first int32) (keyWrite, bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.findWriteLocked(key, b.hashKey(key), first)
}

func (b *writeBuffer) findWriteLocked(key []byte, hash uint32, first int32) (keyWrite, bool) {
	for n := *b.findSlot(hash); n != 0; n = b.writes[n-1].older {
		if w := &b.writes[n-1]; w.hash == hash && n <= first && bytes.Equal(b.readKey(n), key) {
			return keyWrite{b.readKey(n), b.data[w.value:w.end:w.end], w.deleted}, true
		}
	}
	return keyWrite{}, false
}

// addWrite copies a write into the buffer. The key is not empty.
func (b *writeBuffer) addWrite(key, value []byte, deleted bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	hash, at, number := b.hashKey(key), len(b.data), int32(len(b.writes)+1)
	if _, known := b.findWriteLocked(key, hash, allWrites); !known {
		b.groups[key[0]].numbers = append(b.groups[key[0]].numbers, number)
	}
	slot := b.findSlot(hash)
	b.data = append(append(b.data, key...), value...)
	b.writes = append(b.writes, writePlace{at, at + len(key), len(b.data), hash, *slot, deleted})
	*slot = number
}

// sortGroup returns the numbers of the keys that begin with a byte, in the order of the keys.
func (b *writeBuffer) sortGroup(first byte) []int32 {
	g := &b.groups[first]
	if g.sorted < len(g.numbers)/2 {
		slices.SortFunc(g.numbers, func(i, j int32) int { return bytes.Compare(b.readKey(i), b.readKey(j)) })
		g.sorted = len(g.numbers)
	}
	for ; g.sorted < len(g.numbers); g.sorted++ {
		number := g.numbers[g.sorted]
		at := b.searchKey(g.numbers[:g.sorted], b.readKey(number))
		copy(g.numbers[at+1:], g.numbers[at:g.sorted])
		g.numbers[at] = number
	}
	return g.numbers
}

// searchKey returns how many of sorted writes have a key before the given one.
func (b *writeBuffer) searchKey(numbers []int32, key []byte) int {
	at, _ := slices.BinarySearchFunc(numbers, key, func(n int32, k []byte) int { return bytes.Compare(b.readKey(n), k) })
	return at
}

// scanWrites visits in order the keys in [lo, hi), each with its newest write among the first ones. A nil hi is no
// bound.
func (b *writeBuffer) scanWrites(lo, hi []byte, first int32) iter.Seq[keyWrite] {
	return func(yield func(keyWrite) bool) {
		page := make([]keyWrite, 0, scanPage)
		for from, more := lo, true; more; more = from != nil {
			page, from = b.readPage(page[:0], from, hi, first)
			for _, w := range page {
				if !yield(w) {
					return
				}
			}
		}
	}
}

// readPage fills a page of a scan, and returns it with the key at which the next one begins; nil after the last.
func (b *writeBuffer) readPage(page []keyWrite, lo, hi []byte, first int32) ([]keyWrite, []byte) {
	b.mu.Lock()
	defer b.mu.Unlock()
	group, last := 0, len(b.groups)-1
	if len(lo) > 0 {
		group = int(lo[0])
	}
	if len(hi) > 0 {
		last = int(hi[0])
	}
	for ; group <= last; group++ {
		numbers := b.sortGroup(byte(group))
		for _, n := range numbers[b.searchKey(numbers, lo):] {
			key := b.readKey(n)
			if hi != nil && bytes.Compare(key, hi) >= 0 {
				return page, nil
			}
			if len(page) == cap(page) {
				return page, key
			}
			if w, found := b.findWriteLocked(key, b.writes[n-1].hash, first); found {
				page = append(page, w)
			}
		}
	}
	return page, nil
}

// dropWrites empties a buffer that nobody reads any more.
func (b *writeBuffer) dropWrites() {
	for i, g := range &b.groups {
		b.groups[i] = keyGroup{numbers: g.numbers[:0]}
	}
	clear(b.newest)
	b.writes, b.data = b.writes[:0], b.data[:0]
}
