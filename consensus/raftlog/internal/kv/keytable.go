package kv

// This file has the hash table in which the write buffer keeps records. It holds no pointers: in
// Go's maps the same records would be most of the garbage collector's work.

import (
	"bytes"
	"slices"
)

// hashedKey is a key with its hash, which serves all tables of a database.
type hashedKey struct {
	key  []byte
	hash uint32
}

// keyWrite is a write to one key. From a keyTable it is valid until the table is emptied.
type keyWrite struct {
	hashedKey

	value   []byte
	deleted bool
}

// keyTable has keys, each with all values that it was given. Keys and writes are numbered from 1; 0 is none.
type keyTable struct {
	slots      []keySlot // a power of two; a key has the first free one from its hash on
	keys       []keyPlace
	writes     []valuePlace
	keyBytes   []byte // apart from the values, so that sorting touches little memory
	valueBytes []byte
}

// keySlot has the hash beside the number, so that a missing key costs one access to memory.
type keySlot struct {
	hash   uint32
	number int32
}

// keyPlace is a key; its bytes end where those of the next one begin.
type keyPlace struct {
	end    uint32
	hash   uint32
	newest int32 // its last write
}

// valuePlace is a write; its bytes end where those of the next one begin.
type valuePlace struct {
	end     int
	older   int32 // the write before it to the same key
	deleted bool
}

const (
	slotsFirst = 64
	placeBytes = 16 // about those of a key or a write in the lists
)

func newKeyTable() keyTable {
	return keyTable{slots: make([]keySlot, slotsFirst), keys: []keyPlace{{}}, writes: []valuePlace{{}}}
}

func (t *keyTable) countBytes() int {
	return len(t.keyBytes) + len(t.valueBytes) + placeBytes*(len(t.keys)+len(t.writes))
}

func (t *keyTable) countWrites() int32 { return int32(len(t.writes) - 1) }

func (t *keyTable) readKey(number int32) []byte {
	end := t.keys[number].end
	return t.keyBytes[t.keys[number-1].end:end:end]
}

func (t *keyTable) findKey(k hashedKey) int32 {
	for at := k.hash; ; at++ {
		s := t.slots[int(at)&(len(t.slots)-1)]
		if s.number == 0 || s.hash == k.hash && bytes.Equal(t.readKey(s.number), k.key) {
			return s.number
		}
	}
}

// addKey adds a key that the table does not have.
func (t *keyTable) addKey(k hashedKey) int32 {
	number := int32(len(t.keys))
	t.keyBytes = append(t.keyBytes, k.key...)
	t.keys = append(t.keys, keyPlace{end: uint32(len(t.keyBytes)), hash: k.hash})
	if 3*len(t.keys) > 2*len(t.slots) {
		t.slots = make([]keySlot, 2*len(t.slots))
		for older := int32(1); older < number; older++ {
			t.fillSlot(older)
		}
	}
	t.fillSlot(number)
	return number
}

func (t *keyTable) fillSlot(number int32) {
	hash := t.keys[number].hash
	for at := hash; ; at++ {
		if s := &t.slots[int(at)&(len(t.slots)-1)]; s.number == 0 {
			*s = keySlot{hash, number}
			return
		}
	}
}

func (t *keyTable) addValue(key int32, value []byte, deleted bool) {
	t.valueBytes = append(t.valueBytes, value...)
	t.writes = append(t.writes, valuePlace{len(t.valueBytes), t.keys[key].newest, deleted})
	t.keys[key].newest = t.countWrites()
}

// readWrite returns the newest write to a key among the first ones.
func (t *keyTable) readWrite(key, first int32) (keyWrite, bool) {
	n := t.keys[key].newest
	for n > first {
		n = t.writes[n].older
	}
	if n == 0 {
		return keyWrite{}, false
	}
	w := &t.writes[n]
	value := t.valueBytes[t.writes[n-1].end:w.end:w.end]
	return keyWrite{hashedKey{t.readKey(key), t.keys[key].hash}, value, w.deleted}, true
}

func (t *keyTable) sortKeys(numbers []int32) {
	slices.SortFunc(numbers, func(i, j int32) int { return bytes.Compare(t.readKey(i), t.readKey(j)) })
}

// searchKey returns how many of sorted keys are before the given one.
func (t *keyTable) searchKey(numbers []int32, key []byte) int {
	lo, hi := 0, len(numbers)
	for lo < hi {
		if middle := (lo + hi) / 2; bytes.Compare(t.readKey(numbers[middle]), key) < 0 {
			lo = middle + 1
		} else {
			hi = middle
		}
	}
	return lo
}

// dropKeys empties the table, which keeps its memory.
func (t *keyTable) dropKeys() {
	clear(t.slots)
	t.keys, t.writes, t.keyBytes, t.valueBytes = t.keys[:1], t.writes[:1], t.keyBytes[:0], t.valueBytes[:0]
}
