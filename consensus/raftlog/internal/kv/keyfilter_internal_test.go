package kv

import (
	"errors"
	"fmt"
	"testing"

	"gongji/consensus"
)

// storeWrites gives Pebble the writes of one entry, and loads a new filter if one is due.
func storeWrites(t *testing.T, s *Store, write func(x *Txn)) {
	t.Helper()
	applyWrites(t, s, write)
	db := s.liveDB()
	failOn(t, errors.Join(db.startStore(nil).AwaitEnd(), s.loadFilter(t.Context(), db), db.startStore(nil).AwaitEnd()))
}

// countDenied returns how many of the keys with the numbers from first up to end the filter denies.
func countDenied(s *Store, format string, first, end int) int {
	denied := 0
	for i := first; i < end; i++ {
		if s.liveDB().top.filter.deniesKey(fmt.Appendf(nil, format, i)) {
			denied++
		}
	}
	return denied
}

// TestFilterOutlastsItsSize: keys that were deleted and ordered keys, many times more than the filter has room
// for, do not stop it from answering.
func TestFilterOutlastsItsSize(t *testing.T) {
	withStore(t, func(t *testing.T, s *Store) {
		const step, steps = 100, 60
		s.cfg.FilterSize = 1 << 10
		s.cfg.SeriesEnd = func(key []byte) []byte { return findPrefixEnd(string(key[:min(2, len(key))])) }
		failOn(t, s.OpenLive())
		denied := map[string]int{"a%d": 0, "d1%06d": 0, "d2%06d": 0}
		for end := step; end <= step*steps; end += step {
			storeWrites(t, s, func(x *Txn) {
				for i := end - step; i < end; i++ {
					for format := range denied {
						x.Set(fmt.Appendf(nil, format, i), nil)
					}
					x.Delete(fmt.Appendf(nil, "a%d", i-step))
				}
			})
			for format := range denied {
				denied[format] += countDenied(s, format, end, end+step)
			}
			if countDenied(s, "a%d", end-step, end)+countDenied(s, "d1%06d", 0, end)+countDenied(s, "d2%06d", 0, end) > 0 {
				t.Fatalf("an existing key is denied after %d keys", end)
			}
		}
		for format, n := range denied {
			if n < step*steps*9/10 {
				t.Errorf("%s: %d of %d new keys were denied", format, n, step*steps)
			}
		}
	})
}

// TestFilterLoadsOnlyWhatFits: a start reads no more keys than the filter has room for, and the filter denies
// none of the others.
func TestFilterLoadsOnlyWhatFits(t *testing.T) {
	withStore(t, func(t *testing.T, s *Store) {
		const keys = 5000
		storeWrites(t, s, func(x *Txn) {
			for i := range keys {
				x.Set(fmt.Appendf(nil, "a%d", i), nil)
				x.Set(fmt.Appendf(nil, "bb%d", i), nil)
			}
		})
		s.cfg.FilterSize = 1 << 10
		failOn(t, errors.Join(s.flush(), s.OpenLive()))
		storeWrites(t, s, func(*Txn) {})
		if f := s.liveDB().filter; f.keys.Load() > keys/2 || len(f.spans) != 2 {
			t.Errorf("the filter has %d keys and %d spans", f.keys.Load(), len(f.spans))
		}
		if n := countDenied(s, "a%d", 0, keys) + countDenied(s, "bb%d", 0, keys); n > 0 {
			t.Errorf("%d existing keys are denied", n)
		}
	})
}

// TestViewKeepsItsFilter: a view still finds a key that was deleted before a newer filter was loaded.
func TestViewKeepsItsFilter(t *testing.T) {
	withStore(t, func(t *testing.T, s *Store) {
		key := []byte("a")
		applyWrites(t, s, func(x *Txn) { x.Set(key, nil) })
		failOn(t, errors.Join(s.flush(), s.OpenLive()))
		failOn(t, s.ViewState(t.Context(), func(r consensus.Reader) error {
			storeWrites(t, s, func(x *Txn) { x.Delete(key) })
			if _, found := r.Get(key); !found || !s.liveDB().top.filter.deniesKey(key) {
				t.Errorf("the view finds the key: %v", found)
			}
			return nil
		}))
	})
}
