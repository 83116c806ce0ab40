package kv

// This file keeps all records of some kinds in memory, such as persons and accounts. In a large state few of them are
// read twice in an hour, so no cache would have them, and reading them from Pebble would be half of a command's work.

import (
	"bytes"
	"encoding/binary"
	"math"
	"slices"
	"sync"
)

// residentRecords has the resident records as Pebble has them below the top layer. Safe for concurrent use.
//
// Only readers of the top layer use it, and only for keys that they found in neither buffer. When a buffer is stored
// its writes replace what the table has, and that ends before the buffer is out of their sight. So no value is stale.
type residentRecords struct {
	mu    sync.Mutex
	top   *layer
	table residentTable
}

func (r *residentRecords) setTop(l *layer) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.top = l
}

// findValue returns a copy of a value.
func (r *residentRecords) findValue(l *layer, key hashedKey) ([]byte, bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if l != r.top {
		return nil, false
	}
	value, found := r.table.findValue(key)
	return bytes.Clone(value), found
}

// keepRecord takes what a reader of a layer has read from Pebble. It reports whether the layer is still the top one.
func (r *residentRecords) keepRecord(l *layer, w keyWrite) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	if l == r.top {
		r.table.putRecord(w)
	}
	return l == r.top
}

// replaceRecord takes a write that Pebble gets.
func (r *residentRecords) replaceRecord(w keyWrite) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.table.putRecord(w)
}

// measureUse returns the used part of the table, 0 to 1. One without any room is full.
func (r *residentRecords) measureUse() float64 {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.table.isFull() {
		return 1
	}
	return float64(r.table.used) / float64(r.table.size)
}

func (r *residentRecords) close() error {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.table.freeMemory()
}

// residentTable is a hash table in memory of its own, which the garbage collector neither reads nor counts. It may lack
// any record, and never has an old one. The room of a record that was removed, or has changed its size, is not used
// again. Not safe for concurrent use.
//
// The memory begins with the buckets. A bucket, and the head of a record, begin with a link to the next record.
type residentTable struct {
	prefixes []string
	size     int
	memory   []byte // taken for the first record
	used     int    // bytes of it; all, once a record has found no room
}

// The limits of Config.ResidentSize, unless that is 0.
const (
	ResidentBytesMin = 4 << 10
	ResidentBytesMax = residentUnit << 32
)

const (
	// A link is the place of a record in units; 0 is none.
	linkBytes, residentUnit = 4, 8
	bucketShare             = 256 // bytes of the table for each bucket: one or two records

	// Where the hash, the two lengths and the key stand in a record. The value follows the key.
	hashAt, keyLengthAt, valueLengthAt, keyAt = 4, 8, 10, 12
)

func (t *residentTable) takesKey(key []byte) bool {
	return slices.ContainsFunc(t.prefixes, func(prefix string) bool { return hasPrefix(key, prefix) })
}

func (t *residentTable) isFull() bool { return t.used == t.size }

func roundToUnit(n int) int { return (n + residentUnit - 1) / residentUnit * residentUnit }

// findLink returns the link to a key's record and its value; if there is none, the empty link at the end of its chain.
func (t *residentTable) findLink(k hashedKey) ([]byte, []byte) {
	link := t.memory[int(k.hash%uint32(t.size/bucketShare))*linkBytes:]
	for {
		record := t.followLink(link)
		if record == nil {
			return link, nil
		}
		end := keyAt + int(binary.LittleEndian.Uint16(record[keyLengthAt:]))
		if binary.LittleEndian.Uint32(record[hashAt:]) == k.hash && bytes.Equal(record[keyAt:end], k.key) {
			return link, record[end : end+int(binary.LittleEndian.Uint16(record[valueLengthAt:]))]
		}
		link = record
	}
}

func (t *residentTable) followLink(link []byte) []byte {
	if at := binary.LittleEndian.Uint32(link); at != 0 {
		return t.memory[int(at)*residentUnit:]
	}
	return nil
}

// findValue returns a value that is valid until the next write.
func (t *residentTable) findValue(k hashedKey) ([]byte, bool) {
	if t.memory == nil || !t.takesKey(k.key) {
		return nil, false
	}
	_, value := t.findLink(k)
	return value, value != nil
}

// putRecord takes a write, and reports whether the table has the record afterwards.
func (t *residentTable) putRecord(w keyWrite) bool {
	if !t.takesKey(w.key) || !t.takeMemory() {
		return false
	}
	size := roundToUnit(keyAt + len(w.key) + len(w.value))
	kept := !w.deleted && max(len(w.key), len(w.value)) <= math.MaxUint16
	link, old := t.findLink(w.hashedKey)
	if old != nil && (!kept || size != roundToUnit(keyAt+len(w.key)+len(old))) {
		copy(link[:linkBytes], t.followLink(link))
		old = nil
	}
	if !kept || old == nil && !t.addRecord(link, size) {
		return false
	}
	record := t.followLink(link)
	binary.LittleEndian.PutUint32(record[hashAt:], w.hash)
	binary.LittleEndian.PutUint16(record[keyLengthAt:], uint16(len(w.key)))
	binary.LittleEndian.PutUint16(record[valueLengthAt:], uint16(len(w.value)))
	copy(record[keyAt:], w.key)
	copy(record[keyAt+len(w.key):], w.value)
	return true
}

// addRecord puts room for a record into a chain, behind a link. False if there is none left.
func (t *residentTable) addRecord(link []byte, size int) bool {
	if size > t.size-t.used {
		t.used = t.size
		return false
	}
	copy(t.memory[t.used:], link[:linkBytes])
	binary.LittleEndian.PutUint32(link, uint32(t.used/residentUnit))
	t.used += size
	return true
}

// takeMemory reports whether the table has its memory. If the system refuses that, the table counts as full.
func (t *residentTable) takeMemory() bool {
	if t.memory == nil && !t.isFull() {
		t.used = t.size
		if t.memory = mapMemory(t.size); t.memory != nil {
			t.used = roundToUnit(t.size / bucketShare * linkBytes)
		}
	}
	return t.memory != nil
}

// freeMemory ends the use of the table.
func (t *residentTable) freeMemory() error {
	memory := t.memory
	if t.memory, t.used = nil, t.size; memory == nil {
		return nil
	}
	return unmapMemory(memory)
}
