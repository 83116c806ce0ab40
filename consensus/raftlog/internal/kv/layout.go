package kv

// This file tells Pebble how to cut the state into files, and when to merge them. It changes what the state costs,
// never what it answers.

import (
	"bytes"
	"crypto/sha256"
	"math"
	"strings"
	"sync/atomic"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/bloom"
)

// Most records are soon written again or deleted. So Pebble merges files into the levels below only when several have
// gathered: fewer merges rewrite fewer bytes. Bloom filters keep reads cheap meanwhile.
const (
	l0Compact = 32 // Pebble merges at half as many files above each other
	l0Stop    = 64
	// l0Files is so high that their number alone starts no merge: that would take those that are cheapest to leave.
	l0Files   = 4000
	bloomBits = 10 // per key; one look-up in a hundred that finds nothing reads a block
	blockSize = 8 << 10
	// seriesMemTableMin is the smallest memtable that is worth being written as several files.
	seriesMemTableMin = 4 << 20
)

// staggerSize takes up to a quarter off a size, by the node's id. Members get the same writes, so with the same sizes
// all of them would flush and merge at the same moment, and no majority would be quick.
func (s *Store) staggerSize(size int) int {
	const steps = 256
	return size - size/4/steps*int(sha256.Sum256([]byte(s.cfg.NodeID))[0])
}

func (s *Store) pebbleOptions() *pebble.Options {
	o := &pebble.Options{
		FS: s.cfg.FS, Cache: s.cfg.Cache, DisableWAL: true, FormatMajorVersion: stateFormat,
		MemTableSize: uint64(s.staggerSize(s.cfg.MemTableSize)), Logger: pebbleLogger{s.cfg.Logger},
		CompactionConcurrencyRange: func() (int, int) { return 1, 1 },
		L0CompactionThreshold:      l0Compact, L0StopWritesThreshold: l0Stop, L0CompactionFileThreshold: l0Files,
		// The level below the new files. Keys that begin with an account are spread over all of it, and each merge writes
		// those again: so it has to be small.
		LBaseMaxBytes: int64(s.cfg.MemTableSize),
		EventListener: &pebble.EventListener{
			BackgroundError: s.cfg.OnFailure,
			FlushEnd:        s.reportFlush,
			DataCorruption:  s.reportCorruption,
		},
	}
	if s.keepsSeriesApart() {
		s.cutTables(o)
	}
	for i := range o.Levels {
		o.Levels[i].FilterPolicy, o.Levels[i].BlockSize = bloom.FilterPolicy(bloomBits), blockSize
	}
	o.Levels[len(o.Levels)-1].FilterPolicy = pebble.NoFilterPolicy // Get never reads the filters of the last level
	return o
}

func (s *Store) keepsSeriesApart() bool {
	return s.cfg.SeriesEnd != nil && s.cfg.MemTableSize >= seriesMemTableMin
}

// cutTables has a merge end each file with the series of its first key. The new keys of a series that only grows then
// overlap few older ones, and later merges do not write those again. A flush only ends its files with their band:
// dozens of small files would cost more than their content.
func (s *Store) cutTables(o *pebble.Options) {
	var merges atomic.Int32 // under way. Pebble does not say who asks, so a flush beside a merge is cut like that
	o.EventListener.CompactionBegin = func(pebble.CompactionInfo) { merges.Add(1) }
	o.EventListener.CompactionEnd = func(pebble.CompactionInfo) { merges.Add(-1) }
	o.Experimental.SpanPolicyFunc = func(first []byte) (pebble.SpanPolicy, []byte, error) {
		findEnd := s.findBandEnd
		if merges.Load() > 0 {
			findEnd = s.cfg.SeriesEnd
		}
		return pebble.SpanPolicy{}, findTableEnd(first, findEnd), nil
	}
}

// findTableEnd returns a key after first, or nil for no end. With any other key, Pebble fails every flush.
func findTableEnd(first []byte, findEnd func(key []byte) []byte) []byte {
	if len(first) == 0 || first[0] < prefixData {
		return []byte{prefixData} // the mark stands alone
	}
	if len(first) == 1 || first[0] > prefixData {
		return nil
	}
	if end := findEnd(first[1:]); bytes.Compare(end, first[1:]) > 0 {
		return dataKey(end)
	}
	return nil
}

// findBandEnd returns the first key behind a key's band; nil if there is none. Each kind of Config.StandingKeys is a
// band, and so is what lies between two of them.
func (s *Store) findBandEnd(key []byte) []byte {
	if key[0] == math.MaxUint8 {
		return nil
	}
	end := key[0] + 1
	for !s.isStanding(key[0]) && !s.isStanding(end) && end < math.MaxUint8 {
		end++
	}
	return []byte{end}
}

func (s *Store) isStanding(kind byte) bool { return strings.IndexByte(s.cfg.StandingKeys, kind) >= 0 }
