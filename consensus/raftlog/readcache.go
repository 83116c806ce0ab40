package raftlog

// This file remembers what was read from Pebble, for entries and views alike. A read there searches each of its
// levels.

import (
	"bytes"
	"sync"
)

// readCache has records as Pebble has them below the top layer, missing ones too. What was not read for a generation is
// forgotten, unless the resident table has it. Safe for concurrent use.
//
// Only readers of the top layer use it, and only for keys that they found in neither buffer. When a buffer is stored
// its writes replace what the cache has, and that ends before the buffer is out of their sight. So no value is stale.
type readCache struct {
	mu         sync.Mutex
	half       int // bytes of one generation
	top        *layer
	young, old keyTable
	resident   residentTable
}

// cachedShare is the part of a generation that one record may take.
const cachedShare = 64

func newReadCache(size int, resident residentTable) *readCache {
	return &readCache{half: size / 2, young: newKeyTable(), old: newKeyTable(), resident: resident}
}

func (c *readCache) setTop(l *layer) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.top = l
}

// findRecord returns a record with a copy of its value.
func (c *readCache) findRecord(l *layer, key hashedKey) (keyWrite, bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if l != c.top {
		return keyWrite{}, false
	}
	if value, found := c.resident.findValue(key); found {
		return keyWrite{key, bytes.Clone(value), false}, true
	}
	w, young := c.young.readWrite(c.young.findKey(key), allWrites)
	found := young
	if !young {
		w, found = c.old.readWrite(c.old.findKey(key), allWrites)
	}
	w.hashedKey, w.value = key, bytes.Clone(w.value)
	if found && !young {
		c.putLocked(w)
	}
	return w, found
}

// keepRecord remembers what a reader of a layer has read from Pebble.
func (c *readCache) keepRecord(l *layer, w keyWrite) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if l == c.top && !c.resident.putRecord(w) && len(w.value) <= c.half/cachedShare {
		c.putLocked(w)
	}
}

// keepResident is keepRecord for the resident table alone. It reports whether the layer is still the top one.
func (c *readCache) keepResident(l *layer, w keyWrite) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if l == c.top {
		c.resident.putRecord(w)
	}
	return l == c.top
}

// measureResident returns the used part of the resident table, 0 to 1. One without any room is full.
func (c *readCache) measureResident() float64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.resident.isFull() {
		return 1
	}
	return float64(c.resident.used) / float64(c.resident.size)
}

func (c *readCache) close() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.resident.freeMemory()
}

// replaceRecord takes a write that Pebble gets, if it is a resident one or the cache has its key.
func (c *readCache) replaceRecord(w keyWrite) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.resident.putRecord(w)
	if c.young.findKey(w.hashedKey) != 0 || c.old.findKey(w.hashedKey) != 0 {
		c.putLocked(w)
	}
}

func (c *readCache) putLocked(w keyWrite) {
	number := c.young.findKey(w.hashedKey)
	if had, found := c.young.readWrite(number, allWrites); found && len(had.value) == len(w.value) &&
		had.deleted == w.deleted {
		copy(had.value, w.value) // readers have copies
		return
	}
	if c.young.countBytes() >= c.half {
		c.old.dropKeys()
		c.young, c.old, number = c.old, c.young, 0
	}
	if number == 0 {
		number = c.young.addKey(w.hashedKey)
	}
	c.young.addValue(number, w.value, w.deleted)
}
