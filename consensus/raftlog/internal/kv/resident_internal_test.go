//go:build unix

package kv

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"math"
	"math/rand/v2"
	"testing"

	"github.com/cockroachdb/pebble/v2"
)

// TestResidentTableIsAMap: it has the last value of every key while it has room, and no older one afterwards.
func TestResidentTableIsAMap(t *testing.T) {
	table := residentTable{prefixes: []string{"a"}, size: 256 << 10}
	draw, values := rand.New(rand.NewPCG(5, 6)), map[int][]byte{}
	keyOf := func(n int) hashedKey { return hashedKey{fmt.Append(nil, "a", n), uint32(n % 7)} } // long chains
	const writes, keys = 20_000, 200
	for i := range writes {
		n, size := draw.IntN(keys), draw.IntN(40)
		if i%1000 == 0 {
			size = math.MaxUint16 + 1
		}
		w := keyWrite{keyOf(n), bytes.Repeat([]byte{byte(i)}, size), draw.IntN(9) == 0}
		if values[n] = w.value; w.deleted || size > math.MaxUint16 {
			delete(values, n)
		}
		table.putRecord(w)
		for _, n := range []int{n, draw.IntN(keys)} {
			got, found := table.findValue(keyOf(n))
			if want, has := values[n]; found && (!has || !bytes.Equal(got, want)) || has && !found && !table.isFull() {
				t.Fatalf("after %d writes key %d is %v (%v), not %v (%v)", i, n, got, found, want, has)
			}
		}
	}
	if !table.isFull() {
		t.Error("the table has never been full")
	}
	failOn(t, table.freeMemory())
}

// TestRecordsAreWrittenInPlace: an account that pays for years takes its room once.
func TestRecordsAreWrittenInPlace(t *testing.T) {
	table := residentTable{prefixes: []string{"a"}, size: ResidentBytesMin}
	for i := range ResidentBytesMin {
		if !table.putRecord(keyWrite{hashedKey{[]byte("a"), 1}, fmt.Append(nil, i), false}) {
			t.Fatalf("no room for write %d", i)
		}
	}
	failOn(t, table.freeMemory())
}

// unreadable is a state of which nothing is to be read.
type unreadable struct{ pebble.Reader }

var errRead = errors.New("the disk was asked")

func (unreadable) Get([]byte) ([]byte, io.Closer, error) { return nil, nil, errRead }

func readFromMemory(s *Store, key []byte) (string, error) {
	db := s.liveDB()
	value, _, err := (&source{db, db.top, allWrites, unreadable{}}).getValue(key)
	return string(value), err
}

// TestResidentRecordsNeedNoRead: neither those that were there at the start, nor those that were written since.
func TestResidentRecordsNeedNoRead(t *testing.T) {
	withStore(t, func(t *testing.T, s *Store) {
		const keys = preloadPage + 1
		write := func(prefix string) {
			applyWrites(t, s, func(x *Txn) {
				for i := range keys {
					x.Set(fmt.Append(nil, prefix, i), fmt.Append(nil, i))
				}
			})
			failOn(t, errors.Join(s.flush(), s.flush())) // no buffer has them any more
		}
		write("b")
		s.cfg.ResidentSize = 2 << 20
		failOn(t, errors.Join(s.OpenLive(), s.preloadState(t.Context(), s.liveDB())))
		write("c")
		write("d")
		for i := range 2 * keys {
			value, err := readFromMemory(s, fmt.Appendf(nil, "%c%d", "bc"[i%2], i/2))
			if err != nil || value != fmt.Sprint(i/2) {
				t.Fatalf("key %d is %q: %v", i, value, err)
			}
		}
		if _, err := readFromMemory(s, []byte("d1")); !errors.Is(err, errRead) {
			t.Errorf("another kind is resident: %v", err)
		}
		if used := s.liveDB().resident.measureUse(); used <= 0 || used >= 1 {
			t.Errorf("%v of the table is used", used)
		}
	})
}

// TestPreloadBringsNoOldValueBack: a page is read from a snapshot, and entries go on meanwhile.
func TestPreloadBringsNoOldValueBack(t *testing.T) {
	for _, storedBefore := range []bool{false, true} {
		withStore(t, func(t *testing.T, s *Store) {
			db := s.liveDB()
			write := func(value string) {
				applyWrites(t, s, func(x *Txn) { x.Set([]byte("b"), []byte(value)) })
				failOn(t, db.startStore(nil).AwaitEnd())
			}
			write("old")
			failOn(t, db.startStore(nil).AwaitEnd())
			r, err := db.beginView()
			failOn(t, err)
			write("new")
			view := r.source
			if storedBefore { // as a view has it that began while the newer value was being stored
				view.layer = db.top
			}
			_, err = view.fillResident("b", []byte("b"))
			failOn(t, errors.Join(err, db.endView(r.layer), s.flush()))
			if value, err := readFromMemory(s, []byte("b")); value != "new" {
				t.Errorf("stored before: %v: %q, %v", storedBefore, value, err)
			}
		})
	}
}
