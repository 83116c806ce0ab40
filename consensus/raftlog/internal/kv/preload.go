package kv

// This file reads into memory what the filter of keys and the resident table are to have, after a start or a restore.
// It works beside the node, which does not wait for it.

import (
	"bytes"
	"context"
	"errors"
	"time"

	"github.com/cockroachdb/pebble/v2"

	"gongji/consensus/raftlog/internal/fault"
)

// preloadPage is how many keys are read at a time; a restore waits for no more than that.
const preloadPage = 16384

// PreloadStates preloads each database that becomes the live one, and each of its new filters, until ctx ends. It
// reports the used part of the resident table, 0 to 1.
func (s *Store) PreloadStates(ctx context.Context, reportUse func(float64)) {
	var done *database
	for {
		if db := s.liveDB(); db != nil {
			load := s.loadFilter
			if db != done {
				load, done = s.preloadState, db
			}
			if err := load(ctx, db); errors.Is(err, fault.ErrDamaged) {
				s.cfg.OnDamage(err)
				return
			}
			reportUse(db.resident.measureUse())
		}
		select {
		case <-time.After(time.Second):
		case <-ctx.Done():
			return
		}
	}
}

// preloadState reads the resident records of a database, and then the keys of its filter. fault.ErrClosed: it is not
// the live one any more.
func (s *Store) preloadState(ctx context.Context, db *database) error {
	if err := s.readPages(ctx, db, s.cfg.ResidentKeys, db.fillResidentPage); err != nil {
		return err
	}
	return s.loadFilter(ctx, db)
}

// loadFilter completes a database's new filter, if it has one. The size of the filter limits how many keys it reads.
func (s *Store) loadFilter(ctx context.Context, db *database) error {
	f := db.findUnloadedFilter()
	if f == nil {
		return nil
	}
	skipSeries := func(prefix string, from []byte) ([]byte, error) { return s.addSpan(db, f, prefix, from) }
	err := s.readPages(ctx, db, s.cfg.NewKeys, func(prefix string, from []byte) ([]byte, error) {
		if !f.canLoadMore() {
			return skipSeries(prefix, from)
		}
		return visitPage(db, prefix, from, func(it *pebble.Iterator) bool {
			f.addKey(it.Key()[1:])
			return f.canLoadMore()
		})
	})
	if err == nil {
		err = s.readPages(ctx, db, s.cfg.OrderedKeys, skipSeries)
	}
	if err == nil {
		db.useLoadedFilter()
	}
	return err
}

// addSpan is a pageReader that reads only the first and the last key of the next series, and makes them a span.
func (s *Store) addSpan(db *database, f *keyFilter, prefix string, from []byte) ([]byte, error) {
	it, err := newIterator(db, from, findPrefixEnd(prefix))
	if err != nil {
		return nil, err
	}
	if !it.First() {
		return nil, wrapScanError(it.Close())
	}
	first := bytes.Clone(it.Key()[1:])
	var next []byte
	if s.cfg.SeriesEnd != nil && len(f.spans) < spansMax {
		next = s.cfg.SeriesEnd(first)
	}
	if hasPrefix(next, prefix) && bytes.Compare(first, next) < 0 {
		it.SeekLT(dataKey(next))
	} else {
		next = nil
		it.Last()
	}
	if it.Valid() { // otherwise Close returns the error
		f.spans = append(f.spans, keySpan{first, bytes.Clone(it.Key()[1:])})
	}
	return next, wrapScanError(it.Close())
}

// pageReader reads keys with a prefix, and returns the key at which the next page begins; nil after the last.
type pageReader func(prefix string, from []byte) ([]byte, error)

func (s *Store) readPages(ctx context.Context, db *database, prefixes []string, read pageReader) error {
	readPage := func(prefix string, from []byte) ([]byte, error) {
		live := s.addReader()
		if live != nil {
			defer s.removeReader()
		}
		if live != db {
			return nil, fault.ErrClosed
		}
		return read(prefix, from)
	}
	for _, prefix := range prefixes {
		for from := []byte(prefix); from != nil; {
			var err error
			if from, err = readPage(prefix, from); err != nil || ctx.Err() != nil {
				return errors.Join(err, ctx.Err())
			}
		}
	}
	return nil
}

func (d *database) fillResidentPage(prefix string, from []byte) ([]byte, error) {
	if d.resident.measureUse() == 1 {
		return nil, nil
	}
	r, err := d.beginView()
	if err != nil {
		return nil, err
	}
	next, err := r.fillResident(prefix, from)
	return next, errors.Join(err, d.endView(r.layer))
}

// fillResident is the pageReader of a view. It must not bring back a value that was written since, so its page ends
// when the view is no longer one of the top layer.
func (s *source) fillResident(prefix string, from []byte) ([]byte, error) {
	return visitPage(s.below, prefix, from, func(it *pebble.Iterator) bool {
		key := s.db.hashKey(it.Key()[1:])
		if _, newer := s.layer.older.findWrite(key, allWrites); newer {
			return true // the table gets it when that buffer is stored
		}
		value, err := it.ValueAndErr()
		return err == nil && s.db.resident.keepRecord(s.layer, keyWrite{key, value, false})
	})
}

// visitPage is a pageReader whose page also ends before a key for which visit returns false.
func visitPage(r pebble.Reader, prefix string, from []byte, visit func(*pebble.Iterator) bool) ([]byte, error) {
	it, err := newIterator(r, from, findPrefixEnd(prefix))
	if err != nil {
		return nil, err
	}
	var next []byte
	for n, ok := 0, it.First(); ok; n, ok = n+1, it.Next() {
		if n == preloadPage || !visit(it) {
			next = bytes.Clone(it.Key()[1:])
			break
		}
	}
	return next, wrapScanError(it.Close())
}
