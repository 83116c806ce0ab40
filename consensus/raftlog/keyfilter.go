package raftlog

// This file answers "no such key" from memory. A state machine that refuses repeats asks mostly for keys that are new,
// and for each of them Pebble would search all its levels.

import (
	"hash/maphash"
	"sync/atomic"
)

// keyFilter is a Bloom filter of one database's keys with certain prefixes. Keys are added before Pebble has them and
// never removed, so what it denies is missing in every snapshot too. A filter that is too small for its keys denies
// fewer, and is never wrong. Safe for concurrent use.
type keyFilter struct {
	prefixes []string
	seed     maphash.Seed
	words    []atomic.Uint64
	complete atomic.Bool // it has the keys that were there when the database was opened
}

const (
	// filterShare is the part of the block cache's size that the filter takes besides. With two bytes for each key, about
	// one in 200 of the missing keys is looked for in Pebble.
	filterShare = 8
	filterBits  = 4 // of one key, all in one word, so that a key costs one access to memory
)

func newKeyFilter(prefixes []string, bytes int64) *keyFilter {
	if len(prefixes) == 0 {
		bytes = 0
	}
	return &keyFilter{prefixes: prefixes, seed: maphash.MakeSeed(), words: make([]atomic.Uint64, 1+bytes/8)}
}

// findBits returns the word of a key and its bits there; nil for a key with none of the prefixes.
func (f *keyFilter) findBits(key []byte) (*atomic.Uint64, uint64) {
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
	if word, bits := f.findBits(key); word != nil {
		word.Or(bits)
	}
}

// deniesKey reports whether the database surely does not have a key.
func (f *keyFilter) deniesKey(key []byte) bool {
	if !f.complete.Load() {
		return false
	}
	word, bits := f.findBits(key)
	return word != nil && word.Load()&bits != bits
}

func hasPrefix(key []byte, prefix string) bool {
	return len(key) >= len(prefix) && string(key[:len(prefix)]) == prefix
}
