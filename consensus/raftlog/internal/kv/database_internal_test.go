package kv

import (
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"

	"gongji/consensus"
	"gongji/consensus/raftlog/internal/fault"
)

func failOn(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// withStore runs a test on an empty state whose filter has the keys that begin with a, bb or, as ordered
// keys, d. Those that begin with b or c are resident, as far as there is room.
func withStore(t *testing.T, test func(t *testing.T, s *Store)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		fs, cache := vfs.NewMem(), pebble.NewCache(1<<20)
		defer cache.Unref()
		s := New(Config{
			FS: fs, Dir: "live", Cache: cache, MemTableSize: seriesMemTableMin,
			Logger: slog.New(slog.DiscardHandler), NewKeys: []string{"a", "bb"}, FilterSize: 1 << 20,
			SeriesEnd: func(key []byte) []byte { return []byte{key[0] + 1} }, StandingKeys: "c",
			ResidentKeys: []string{"b", "c"}, ResidentSize: 4 * ResidentBytesMin, OrderedKeys: []string{"d"},
		})
		failOn(t, s.OpenLive())
		test(t, s)
		failOn(t, s.Close())
	})
}

// flush makes everything applied so far durable.
func (s *Store) flush() error { return s.liveDB().startStore(s.liveDB().flushStored).AwaitEnd() }

func applyWrites(t *testing.T, s *Store, write func(x *Txn)) {
	t.Helper()
	m := s.CurrentMark()
	x := s.NewTxn(m.Digest, m.Index+1, 0)
	write(x)
	m, err := x.Commit(m.Index+1, 0)
	failOn(t, err)
	s.PublishMark(m)
}

// shrinkMemory makes the buffers so small that a test's few keys go through them again and again.
func shrinkMemory(d *database) { d.bufferMax = 2 << 10 }

// shrinkFilter opens the state again with a filter that a test's few keys fill, and with many series.
func shrinkFilter(t *testing.T, s *Store) {
	t.Helper()
	s.cfg.FilterSize = 64
	s.cfg.SeriesEnd = func(key []byte) []byte { return findPrefixEnd(string(key[:min(2, len(key))])) }
	failOn(t, s.OpenLive())
}

// stateModel is a map that gets the same writes as a state.
type stateModel struct {
	*rand.Rand

	values map[string]string
}

func (m stateModel) drawKey() string {
	key := make([]byte, 1+m.IntN(4))
	for i := range key {
		key[i] = "abcd"[m.IntN(4)]
	}
	if len(key) == 1 && m.IntN(2) == 0 {
		return string(key) + padSuffix
	}
	return string(key)
}

func (m stateModel) writeKey(x *Txn) {
	key := m.drawKey()
	if m.IntN(3) == 0 {
		x.Delete([]byte(key))
		delete(m.values, key)
		return
	}
	m.values[key] = strings.Repeat(m.drawKey(), m.IntN(9))
	x.Set([]byte(key), []byte(m.values[key]))
}

func (m stateModel) compareReads(t *testing.T, r consensus.Reader) {
	t.Helper()
	lo, hi, most := m.drawKey(), m.drawKey(), 1+m.IntN(50)
	value, found := r.Get([]byte(lo))
	if want, has := m.values[lo]; found != has || string(value) != want {
		t.Fatalf("%s is %q (%v), not %q (%v)", lo, value, found, want, has)
	}
	var got, want []string
	r.Scan([]byte(lo), []byte(hi), func(k, v []byte) bool {
		got = append(got, string(k)+"="+string(v))
		return len(got) < most
	})
	for _, k := range slices.Sorted(maps.Keys(m.values)) {
		if lo <= k && k < hi && len(want) < most {
			want = append(want, k+"="+m.values[k])
		}
	}
	if !slices.Equal(got, want) {
		t.Fatalf("from %s to %s: %q, not %q", lo, hi, got, want)
	}
}

// TestStateIsAMap: whatever stands in the buffers, the resident table and the filter, entries and views read what
// was written.
func TestStateIsAMap(t *testing.T) {
	withStore(t, func(t *testing.T, s *Store) {
		m := stateModel{rand.New(rand.NewPCG(1, 2)), map[string]string{}}
		shrinkFilter(t, s)
		for range 3000 {
			shrinkMemory(s.liveDB())
			applyWrites(t, s, func(x *Txn) {
				for range m.IntN(6) {
					m.writeKey(x)
				}
				m.compareReads(t, x)
			})
			switch n := m.IntN(100); {
			case n == 0:
				failOn(t, errors.Join(s.flush(), s.OpenLive()))
			case n < 5:
				failOn(t, s.preloadState(t.Context(), s.liveDB()))
			case n < 10:
				failOn(t, s.ViewState(t.Context(), func(r consensus.Reader) error {
					m.compareReads(t, r)
					return nil
				}))
			}
		}
	})
}

// TestViewsKeepTheirState: a view sees no entry that ends after it began, nor a part of one, also when the buffer is
// stored and used again meanwhile.
func TestViewsKeepTheirState(t *testing.T) {
	withStore(t, func(t *testing.T, s *Store) {
		m := stateModel{rand.New(rand.NewPCG(3, 4)), map[string]string{}}
		var views sync.WaitGroup
		shrinkFilter(t, s)
		shrinkMemory(s.liveDB())
		for range 400 {
			before := stateModel{rand.New(rand.NewPCG(m.Uint64(), 0)), maps.Clone(m.values)}
			applyWrites(t, s, func(x *Txn) {
				for range 20 {
					m.writeKey(x)
				}
				views.Go(func() {
					failOn(t, s.ViewState(t.Context(), func(r consensus.Reader) error {
						for range before.IntN(12) {
							before.compareReads(t, r)
							<-time.After(time.Second)
						}
						return nil
					}))
				})
				<-time.After(time.Second)
			})
			if m.IntN(2) == 0 {
				failOn(t, s.liveDB().startStore(nil).AwaitEnd())
				failOn(t, s.loadFilter(t.Context(), s.liveDB()))
				applyWrites(t, s, func(x *Txn) {
					for range 100 { // fills the resident table
						m.compareReads(t, x)
					}
				})
			}
		}
		views.Wait()
	})
}

// TestValuesOutliveTheirBuffer: a result that a state machine has read from the state is answered after its entry.
func TestValuesOutliveTheirBuffer(t *testing.T) {
	withStore(t, func(t *testing.T, s *Store) {
		var values [][]byte
		for i := range byte(8) {
			applyWrites(t, s, func(x *Txn) {
				x.Set([]byte("c"), []byte{i})
				value, _ := x.Get([]byte("c"))
				values = append(values, value)
			})
			failOn(t, s.liveDB().startStore(nil).AwaitEnd())
		}
		if got := slices.Concat(values...); !slices.Equal(got, []byte{0, 1, 2, 3, 4, 5, 6, 7}) {
			t.Errorf("the values have become %v", got)
		}
	})
}

// TestFilterOfManyPages: after a start the filter has every key, and denies nearly all others.
func TestFilterOfManyPages(t *testing.T) {
	withStore(t, func(t *testing.T, s *Store) {
		const keys = 2*preloadPage + 1
		applyWrites(t, s, func(x *Txn) {
			for i := range keys {
				x.Set(fmt.Append(nil, "a", i), nil)
			}
		})
		old := s.liveDB()
		failOn(t, errors.Join(s.flush(), s.OpenLive(), s.preloadState(t.Context(), s.liveDB())))
		if err := s.preloadState(t.Context(), old); !errors.Is(err, fault.ErrClosed) {
			t.Errorf("a database that was replaced is read: %v", err)
		}
		filter, denied := s.liveDB().filter, 0
		for i := range keys {
			if filter.deniesKey(fmt.Append(nil, "a", i)) {
				t.Fatalf("key %d is denied", i)
			}
			if filter.deniesKey(fmt.Append(nil, "a", keys+i)) {
				denied++
			}
		}
		if denied < keys*9/10 {
			t.Errorf("%d of %d missing keys are denied", denied, keys)
		}
	})
}

// TestHalfAnEntryIsNeverStored: not even together with the whole entries that wait in the buffer before it.
func TestHalfAnEntryIsNeverStored(t *testing.T) {
	withStore(t, func(t *testing.T, s *Store) {
		for range 2 {
			applyWrites(t, s, func(x *Txn) { x.Set([]byte("a"), []byte("whole")) })
		}
		x := s.NewTxn(s.CurrentMark().Digest, 3, 0)
		x.Set([]byte("a"), []byte("half"))
		why := x.Abort(errors.New("the entry cannot be applied"))
		err := s.ViewState(t.Context(), func(consensus.Reader) error { return nil })
		if !errors.Is(err, consensus.ErrNoLeader) || !errors.Is(s.flush(), why) {
			t.Errorf("it is read or flushed: %v", err)
		}
	})
}

func TestFilesEndWithBandsAndSeries(t *testing.T) {
	withStore(t, func(t *testing.T, s *Store) {
		listFiles := func() string {
			levels, err := s.liveDB().SSTables()
			failOn(t, err)
			var firsts []string
			for _, file := range slices.Concat(levels...) {
				firsts = append(firsts, string(file.Smallest.UserKey[1:]))
			}
			return strings.Join(slices.Compact(slices.Sorted(slices.Values(firsts))), " ")
		}
		for range 2 { // one flush alone would be moved down as it is
			applyWrites(t, s, func(x *Txn) {
				for _, key := range []string{"a1", "a2", "b", "c", "d1", "e"} {
					x.Set([]byte(key), nil)
				}
			})
			failOn(t, s.flush())
		}
		if got := listFiles(); got != "a1 c d1 m" {
			t.Errorf("flushed files begin with %s", got)
		}
		failOn(t, s.liveDB().Compact(t.Context(), []byte{prefixMeta}, []byte{prefixEnd}, false))
		if got := listFiles(); got != "a1 b c d1 e m" {
			t.Errorf("merged files begin with %s", got)
		}
	})
}

// TestGrowingSeriesIsMerged: each flush of such a series overlaps only the one before it, by the records that were
// under way. Its files must not pile up on top, where every read asks them.
func TestGrowingSeriesIsMerged(t *testing.T) {
	withStore(t, func(t *testing.T, s *Store) {
		for i := range 3 * l0Compact {
			applyWrites(t, s, func(x *Txn) {
				x.Set(fmt.Appendf(nil, "c%04d", i), []byte("done"))
				x.Set(fmt.Appendf(nil, "c%04d", i+1), []byte("open"))
			})
			failOn(t, s.flush())
			synctest.Wait()
		}
		if n := s.liveDB().Metrics().Levels[0].TablesCount; n > l0Compact+2 {
			t.Errorf("%d files are on top", n)
		}
	})
}

// TestEntriesGoOnDuringCheckpoint: they do not wait for it, and it has none of them.
func TestEntriesGoOnDuringCheckpoint(t *testing.T) {
	withStore(t, func(t *testing.T, s *Store) {
		write := func(value string) { applyWrites(t, s, func(x *Txn) { x.Set([]byte("a"), []byte(value)) }) }
		write("before")
		disk := make(chan struct{})
		s.liveDB().startStore(func() error {
			<-disk
			return nil
		})
		write("in it")
		want := s.CurrentMark()
		close(disk)
		job := s.StartCheckpoint("cut")
		write("after")
		failOn(t, errors.Join(s.flush(), job.AwaitEnd()))
		cut, m, err := s.openDB("cut")
		failOn(t, err)
		value, _, err := (&source{cut, cut.top, 0, cut.DB}).getValue([]byte("a"))
		if failOn(t, errors.Join(err, cut.Close())); m != want || string(value) != "in it" {
			t.Errorf("the checkpoint has %q at %d", value, m.Index)
		}
	})
}

// tablelessFS cannot make table files.
type tablelessFS struct{ vfs.FS }

func (f tablelessFS) Create(name string, c vfs.DiskWriteCategory) (vfs.File, error) {
	if strings.HasSuffix(name, TableSuffix) {
		return nil, syscall.EROFS
	}
	return f.FS.Create(name, c)
}

// TestCloseEndsAFailingCheckpoint: a node whose disk refuses every flush must be able to stop.
func TestCloseEndsAFailingCheckpoint(t *testing.T) {
	withStore(t, func(t *testing.T, s *Store) {
		failed := make(chan struct{})
		noteFailure := sync.OnceFunc(func() { close(failed) })
		s.cfg.FS, s.cfg.OnFailure = tablelessFS{s.cfg.FS}, func(error) { noteFailure() }
		failOn(t, s.OpenLive())
		applyWrites(t, s, func(x *Txn) { x.Set([]byte("a"), nil) })
		job := s.StartCheckpoint("cut")
		<-failed
		failOn(t, s.Close())
		if err := job.AwaitEnd(); !errors.Is(err, fault.ErrClosed) {
			t.Errorf("the checkpoint has ended with %v", err)
		}
	})
}
