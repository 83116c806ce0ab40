package kv

// This file makes all new files of a band (layout.go) overlap, by deleting a key at its end that no record has. Pebble
// merges where most files overlap. Without this it would never merge a band that only grows: hundreds of its files
// would stay on top, and each read of any key would ask all of them.

import (
	"bytes"
	"errors"
	"maps"
	"slices"

	"github.com/cockroachdb/pebble/v2"
)

const (
	padSuffix = "\xff\xff\xff\xff"
	padsMax   = 1024 // that are remembered as unused
)

// bandPadding finds the pads for one batch after the other. The zero value finds none.
type bandPadding struct {
	db      *pebble.DB
	bandEnd func(key []byte) []byte
	unused  map[string]bool // pads that Pebble was asked for, and that were not written since

	// Of the present batch.
	pads    map[string]bool // false: the batch writes a record under it
	end     []byte          // of the band of the last key
	endless bool            // that band has no end
}

// noteKey is called with the keys of a batch in their order.
func (p *bandPadding) noteKey(key []byte) {
	if p.bandEnd == nil {
		return
	}
	if p.pads == nil {
		p.pads = map[string]bool{}
	}
	if !p.endless && bytes.Compare(key, p.end) >= 0 {
		p.end = p.bandEnd(key)
		if last := len(p.end) - 1; last >= 0 && p.end[last] > 0 {
			pad := string(append(bytes.Clone(p.end[:last]), p.end[last]-1)) + padSuffix
			p.pads[pad] = pad > string(key)
		}
		p.endless = p.end == nil
	}
	if bytes.HasSuffix(key, []byte(padSuffix)) {
		p.pads[string(key)] = false
		delete(p.unused, string(key))
	}
}

// addPads ends a batch with the deletion of those pads that no record has.
func (p *bandPadding) addPads(batch *pebble.Batch) error {
	var err error
	for _, pad := range slices.Sorted(maps.Keys(p.pads)) {
		if p.pads[pad] && p.isUnused(pad) {
			err = errors.Join(err, batch.Delete(dataKey([]byte(pad)), nil))
		}
	}
	p.pads, p.end, p.endless = nil, nil, false
	return err
}

// isUnused reports whether Pebble surely has no record under a pad. It reports damage itself.
func (p *bandPadding) isUnused(pad string) bool {
	if p.unused[pad] {
		return true
	}
	_, closer, err := p.db.Get(dataKey([]byte(pad)))
	if err == nil {
		_ = closer.Close() // the record is there, whatever this says
	}
	if !errors.Is(err, pebble.ErrNotFound) {
		return false
	}
	if len(p.unused) == padsMax {
		clear(p.unused)
	}
	p.unused[pad] = true
	return true
}
