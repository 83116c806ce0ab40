package ledger

// This file keeps a short mark of each office entry that leaves the state. Retention can delete the archive with
// the entry, and the mark then still prevents a second posting. Entry numbers have no order, so a limit cannot do that.

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"

	"gongji/gateway/internal/fsm/state"
	"gongji/gateway/internal/support/record"
)

const (
	// entryMarkSize makes a false match less likely than 1 in 10^15 for an account with 10,000 entries.
	entryMarkSize = 8
	entryMarksMax = 128 // in one row
)

// entryMarksKey is the key of an account's newest marks, and the prefix of its full rows.
func entryMarksKey(person string) []byte {
	return state.Key(state.KeyPaymentArchive, partEntries+state.JoinKey(person))
}

// markEntry ignores leading zeros, as findTwin does.
func (x *tx) markEntry(number string, r *EntryRecord) []byte {
	sum := x.cfg.Hash(fmt.Appendf(nil, "%q %q %d %q", cmp.Or(trimZeros(number), number), string(r.Kind), r.Amount.Fen(),
		r.Corrects))
	return sum[:entryMarkSize]
}

// keepEntryMark is called with the anchor of an entry's bundle when that leaves the state.
func (x *tx) keepEntryMark(anchor Row) {
	var r EntryRecord
	x.Fail(record.Decode(anchor.Value, &r))
	key, mark := entryMarksKey(r.Person), x.markEntry(string(anchor.Key[1:]), &r)
	marks, _ := x.Get(key)
	if hasMark(marks, mark) {
		return
	}
	if marks = slices.Concat(marks, mark); len(marks) < entryMarksMax*entryMarkSize {
		x.Set(key, marks)
		return
	}
	x.Delete(key)
	x.Set(slices.Concat(key, x.hashMarks(marks)), marks)
}

func (x *tx) hashMarks(marks []byte) []byte {
	sum := x.cfg.Hash(marks)
	return sum[:entryMarkSize]
}

func hasMark(marks, mark []byte) bool {
	for m := range slices.Chunk(marks, entryMarkSize) {
		if bytes.Equal(m, mark) {
			return true
		}
	}
	return false
}

// findDeletedEntry returns what is known of an equal entry whose archive was deleted, or nil. The amount that a
// closure has paid out is not known.
func (x *tx) findDeletedEntry(e *Entry, person string) *EntryRecord {
	if x.ArchivedBefore.IsZero() || x.deletion().Through.Payments == 0 {
		return nil
	}
	r := &EntryRecord{Kind: e.Kind, Person: person, Amount: e.Amount, Moved: e.Amount, Corrects: e.Corrects}
	key, mark, found := entryMarksKey(person), x.markEntry(e.Number, r), false
	x.Scan(key, state.PrefixEnd(key), func(_, marks []byte) bool {
		found = hasMark(marks, mark)
		return !found
	})
	if !found {
		return nil
	}
	return r
}
