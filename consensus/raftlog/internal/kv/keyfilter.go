package kv

// This file answers "no such key" from memory. A state machine that refuses repeats asks mostly for keys that are new,
// and for each of them Pebble would search all its levels.

import (
	"bytes"
	"hash/maphash"
	"slices"
	"sync/atomic"
)

// keyFilter is a Bloom filter of one database's keys with certain prefixes. It has every key that was stored since it
// was created. Older keys are either loaded into it (preload.go), or lie in a span for which it gives no answer.
// Keys cannot be removed, so a full filter is replaced by a new one. Its size therefore never depends on the state.
// Safe for concurrent use, except that only the goroutine that loads it may use loaded and spans until it is complete.
type keyFilter struct {
	prefixes []string
	seed     maphash.Seed
	words    []atomic.Uint64
	keys     atomic.Int64 // about how many different keys were added
	loaded   int64        // that number when it was complete
	spans    []keySpan
}

// keySpan is a range of keys that includes both ends.
type keySpan struct{ first, last []byte }

const (
	filterBits = 4 // of one key, all in one word, so that a key costs one access to memory
	// Loading stops at wordKeysLoaded keys for each word, where about one missing key in ten is looked up in Pebble. The
	// filter is full after wordKeysAdded more than it was loaded with.
	wordKeysLoaded, wordKeysAdded = 12, 4
	spansMax                      = 64 // beyond it, one span covers all the remaining series of a prefix
)

func newKeyFilter(prefixes []string, size int64) *keyFilter {
	if len(prefixes) == 0 {
		size = 0
	}
	return &keyFilter{prefixes: prefixes, seed: maphash.MakeSeed(), words: make([]atomic.Uint64, 1+size/8)}
}

// findBits returns the word of a key and its bits there; nil for a key with none of the prefixes, or without a filter.
func (f *keyFilter) findBits(key []byte) (*atomic.Uint64, uint64) {
	if f == nil {
		return nil, 0
	}
	for _, prefix := range f.prefixes {
		if !hasPrefix(key, prefix) {
			continue
		}
		h, bits := maphash.Bytes(f.seed, key), uint64(0)
		for range filterBits {
			h, bits = h/64, bits|1<<(h%64)
		}
		return &f.words[h%uint64(len(f.words))], bits
	}
	return nil, 0
}

func (f *keyFilter) addKey(key []byte) {
	if word, bits := f.findBits(key); word != nil && word.Load()&bits != bits {
		word.Or(bits)
		f.keys.Add(1)
	}
}

func (f *keyFilter) canLoadMore() bool { return f.keys.Load() < int64(wordKeysLoaded*len(f.words)) }

func (f *keyFilter) isFull() bool { return f.keys.Load()-f.loaded > int64(wordKeysAdded*len(f.words)) }

// deniesKey reports whether the database surely does not have a key. A nil filter denies nothing.
func (f *keyFilter) deniesKey(key []byte) bool {
	if word, bits := f.findBits(key); word == nil || word.Load()&bits == bits {
		return false
	}
	return !slices.ContainsFunc(f.spans, func(s keySpan) bool {
		return bytes.Compare(key, s.last) <= 0 && bytes.Compare(s.first, key) <= 0
	})
}

// prepareFilters returns the filters that need the keys of the next batch: the one in use and the one that is being
// loaded. Either may be nil. A new filter begins here, between two batches, so that it cannot miss a key.
func (d *database) prepareFilters() (*keyFilter, *keyFilter) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.nextFilter == nil && d.filter.isFull() {
		d.nextFilter = newKeyFilter(d.filter.prefixes, 8*int64(len(d.filter.words)-1))
	}
	return d.filter, d.nextFilter
}

// findUnloadedFilter returns the filter that waits to be loaded, or nil.
func (d *database) findUnloadedFilter() *keyFilter {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.nextFilter
}

// useLoadedFilter gives the loaded filter to later layers. Existing layers keep theirs, because their views may still
// read keys that were deleted before the new filter was loaded.
func (d *database) useLoadedFilter() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.filter, d.nextFilter = d.nextFilter, nil
	d.filter.loaded = d.filter.keys.Load()
}

func hasPrefix(key []byte, prefix string) bool {
	return len(key) >= len(prefix) && string(key[:len(prefix)]) == prefix
}

// findPrefixEnd returns the first key behind all keys with a prefix; nil if there is none.
func findPrefixEnd(prefix string) []byte {
	for end := []byte(prefix); len(end) > 0; end = end[:len(end)-1] {
		if end[len(end)-1]++; end[len(end)-1] != 0 {
			return end
		}
	}
	return nil
}
