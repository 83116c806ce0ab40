package state

import (
	"fmt"
	"testing"
	"time"

	"gongji/adapters/adaptertest"
	"gongji/gateway/internal/domain/code"
)

var start = time.Date(2026, 11, 20, 2, 0, 0, 0, time.UTC)

// TestKeys: no part of a key reaches into another's range.
func TestKeys(t *testing.T) {
	t.Parallel()
	for _, parts := range [][]string{{}, {""}, {"a"}, {"a", ""}, {"", "a"}, {"a\x00\x01b", "c"}, {"ab", "c"}} {
		got := SplitKey([]byte(JoinKey(parts...)))
		if fmt.Sprintf("%q", got) != fmt.Sprintf("%q", parts) {
			t.Errorf("%q is split into %q", parts, got)
		}
	}
	if got := SplitKey([]byte("\x00\x05ab")); len(got) != 0 {
		t.Errorf("%q", got)
	}
	for prefix, want := range map[string]string{"a": "b", "a\xff": "b", "a\xfe": "a\xff", "\xff": "", "": ""} {
		if got := PrefixEnd([]byte(prefix)); string(got) != want {
			t.Errorf("behind %q comes %q", prefix, got)
		}
	}
}

// TestStaleDeadlines: deadlines that have moved on do not gather in memory, and the one that stands still passes.
func TestStaleDeadlines(t *testing.T) {
	t.Parallel()
	x, txn := new(Tx), adaptertest.NewTxn()
	x.Begin(txn, start)
	due, kept := time.Time{}, time.Time{}
	x.SetDeadline('p', "kept", &kept, start.Add(time.Minute))
	for n := range 100 {
		x.SetDeadline('h', fmt.Sprint("h", n), &due, start.Add(time.Minute))
		x.SetDeadline('h', fmt.Sprint("h", n), &due, time.Time{})
	}
	if err := x.End(); err != nil || len(x.deadlines) != 1 || len(x.deadlineItems) != 1 {
		t.Fatalf("%d deadlines in memory, %v", len(x.deadlines), err)
	}
	x.Begin(txn, kept)
	passed := 0
	Deadlines[*Tx]{'p': func(*Tx, time.Time, Deadline) bool {
		passed++
		return true
	}}.Fire(x, x)
	if passed != 1 || !x.NextDue().IsZero() {
		t.Errorf("%d have passed", passed)
	}
}

// TestTableIsBounded: a table keeps nothing after its command, and reads the state again.
func TestTableIsBounded(t *testing.T) {
	t.Parallel()
	x, txn := new(Tx), adaptertest.NewTxn()
	table := NewTable[Outcome](x, 'p')
	for n := range 40 {
		x.Begin(txn, start)
		table.Put(fmt.Sprint(n), &Outcome{Code: code.Conflict, ID: fmt.Sprint(n)})
		if err := x.End(); err != nil {
			t.Fatal(err)
		}
	}
	if n := len(table.rows); n > 0 {
		t.Errorf("%d records in memory", n)
	}
	for _, id := range []string{"0", "39", "0", "17"} {
		if o := table.Get(id); o == nil || o.ID != id {
			t.Errorf("%s: %+v", id, o)
		}
	}
	x.Begin(txn, start)
	table.Put("17", nil)
	if err := x.End(); err != nil || table.Get("17") != nil {
		t.Error("a removed record is there", err)
	}
	if o, err := Read[Outcome](txn, 'p', "17"); o != nil || err != nil {
		t.Errorf("%+v, %v", o, err)
	}
}
