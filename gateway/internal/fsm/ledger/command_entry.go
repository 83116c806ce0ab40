package ledger

// This file has the command that makes the office's entries in the region's Book, and says which of them need two
// operators.

import (
	"gongji/adapters"
	"gongji/gateway/internal/domain/money"
)

// EntriesMax is how many entries one command carries.
const EntriesMax = 256

// EntryKind is what an entry of the region's office does. The words stand in the state.
type EntryKind string

// The kinds: those of adapters.Postings, and a changed name, which moves no money.
const (
	EntryCredit      = EntryKind(adapters.KindCredit)
	EntrySpend       = EntryKind(adapters.KindSpend)
	EntryCorrectUp   = EntryKind(adapters.KindCorrectUp)
	EntryCorrectDown = EntryKind(adapters.KindCorrectDown)
	EntryClose       = EntryKind("close") // an adapters.KindPayout
	EntryRename      = EntryKind("rename")
)

// What one operator may enter without a second one: OneOperatorMax in one entry, OneOperatorYearMax in contributions to
// one account in a year, and as much in own spending from it, so that many small entries do not get around the first
// bound. Both are more than the ordinary contributions of one person in a year.
const (
	OneOperatorMax     money.Amount = 10_000_00
	OneOperatorYearMax money.Amount = 20_000_00
)

// NeedsTwo reports whether an entry needs the approval of two operators: one that is large, corrects another, or closes
// an account.
func (k EntryKind) NeedsTwo(amount money.Amount) bool {
	return k == EntryClose || adapters.Kind(k).Correction() || amount > OneOperatorMax
}

// Entry is one entry of the region's office in the region's Book.
type Entry struct {
	Number   string // the office's own; one number is one entry
	Kind     EntryKind
	Person   Person // with tokens; or named by their number (Number) alone
	Amount   money.Amount
	Corrects string // number of the entry that was wrong, or adapters.RefOpening
	Reason   string // why it is corrected, or a remark; no identity
	Renamed  *Person
}

// PostEntries makes entries in the region's Book, each by itself: a refused one holds up no other.
type PostEntries struct {
	Entries []Entry
	By      string
	Second  string // who has approved them, where two are needed
	// Drops is View.EntryDrops from before the proposer recalled the archived entries with the same numbers. If an entry
	// has left the state since then, the command is rejected, because that entry could be posted a second time.
	Drops uint64 `record:"rare"`
}

// SetSecond names the operator who has approved the entries.
func (p *PostEntries) SetSecond(name string) { p.Second = name }

// persons are those who are named by tokens.
func (p *PostEntries) persons() []*Person {
	var persons []*Person
	for i := range p.Entries {
		e := &p.Entries[i]
		if e.Person.Tokens() != nil {
			persons = append(persons, &e.Person)
		}
		if e.Renamed != nil {
			persons = append(persons, e.Renamed)
		}
	}
	return persons
}

// EntryRecord is what the state keeps of an entry that was made, beside its movement.
type EntryRecord struct {
	Kind     EntryKind
	Person   string // number
	Amount   money.Amount
	Moved    money.Amount // what a closing has paid out; else Amount
	Corrects string
	Reason   string
	By       string
	Second   string
}

// Reasons for which the ledger itself refuses an entry, beside those of adapters.Postings.
const (
	ReasonTwoNeeded adapters.Reason = "two_persons"
	ReasonFloor     adapters.Reason = "retained_floor"
)
