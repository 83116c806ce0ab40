package kv

import (
	"errors"
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// TestDamagedTableIsNotReadWithoutPause: Pebble repeats a failed merge, and the reading of a table's statistics, at
// once. Until the state is closed that would take a whole processor, and in a simulation no time would pass to close
// it.
func TestDamagedTableIsNotReadWithoutPause(t *testing.T) {
	for _, fromEnd := range []int64{6, 400, 1 << 30} { // footer, properties, data
		withStore(t, func(t *testing.T, s *Store) {
			var failures atomic.Int64
			enough := make(chan struct{})
			s.cfg.OnDamage, s.cfg.OnFailure = func(error) {}, func(error) {
				if failures.Add(1) == 1000 {
					close(enough)
				}
			}
			writeTable := func() {
				applyWrites(t, s, func(x *Txn) { x.Set([]byte("c"), fmt.Append(nil, s.CurrentMark().Index)) })
				failOn(t, s.flush())
			}
			writeTable()
			names, err := s.LiveTables()
			failOn(t, err)
			s.CloseLive()
			f, err := s.cfg.FS.OpenReadWrite(names[len(names)-1], vfs.WriteCategoryUnspecified)
			failOn(t, err)
			info, err := f.Stat()
			failOn(t, err)
			_, err = f.WriteAt([]byte("damage"), max(info.Size()-fromEnd, 0))
			failOn(t, errors.Join(err, f.Close(), s.OpenLive()))
			for range l0Compact {
				writeTable()
			}
			select {
			case <-enough:
			case <-time.After(time.Second):
			}
			if n := failures.Load(); n == 0 || n >= 1000 {
				t.Errorf("damage %d bytes before the end: %d failures in a second of virtual time", fromEnd, n)
			}
		})
	}
}
