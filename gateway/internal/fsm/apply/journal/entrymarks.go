package journal

// This file keeps a short mark of each office entry that leaves the state. Retention can delete the archive with
// the entry, and the mark then still prevents a second posting. Entry numbers have no order, so a limit cannot do that.

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"

	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
	"gongji/gateway/internal/support/record"
)

const (
	// entryMarkSize makes a false match less likely than 1 in 10^15 for an account with 10,000 entries.
	entryMarkSize = 8
	entryMarksMax = 128 // in one row
)

// EntryMarksKey is the key of an account's newest marks, and the prefix of its full rows.
func EntryMarksKey(person string) []byte {
	return state.Key(state.KeyPaymentArchive, ledger.PartEntries+state.JoinKey(person))
}

// MarkEntry ignores leading zeros, as findTwin does.
func (x *Tx) MarkEntry(number string, r *ledger.EntryRecord) []byte {
	sum := x.Config.Hash(fmt.Appendf(nil, "%q %q %d %q", cmp.Or(ledger.TrimZeros(number), number), string(r.Kind),
		r.Amount.Fen(),
		r.Corrects))
	return sum[:entryMarkSize]
}

// KeepEntryMark is called with the anchor of an entry's bundle when that leaves the state.
func (x *Tx) KeepEntryMark(anchor ledger.Row) {
	var r ledger.EntryRecord
	x.Fail(record.Decode(anchor.Value, &r))
	key, mark := EntryMarksKey(r.Person), x.MarkEntry(string(anchor.Key[1:]), &r)
	marks, _ := x.Get(key)
	if HasMark(marks, mark) {
		return
	}
	if marks = slices.Concat(marks, mark); len(marks) < entryMarksMax*entryMarkSize {
		x.Set(key, marks)
		return
	}
	x.Delete(key)
	x.Set(slices.Concat(key, x.hashMarks(marks)), marks)
}

func (x *Tx) hashMarks(marks []byte) []byte {
	sum := x.Config.Hash(marks)
	return sum[:entryMarkSize]
}

// HasMark reports whether concatenated marks contain a mark.
func HasMark(marks, mark []byte) bool {
	for m := range slices.Chunk(marks, entryMarkSize) {
		if bytes.Equal(m, mark) {
			return true
		}
	}
	return false
}
