package ledger

// This file makes the entries of the region's office in the Book: credits, the owners' own spending, corrections,
// closed accounts and changed names.

import (
	"fmt"
	"strings"
	"time"

	"gongji/adapters"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/domain/operator"
	"gongji/gateway/internal/fsm/access"
	"gongji/gateway/internal/fsm/auditlog"
	"gongji/gateway/internal/fsm/state"
)

// Names of lines of the audit log.
const (
	eventEntries = "book_entries" // what one operator entered, summed up
	eventEntry   = "book_entry"   // an entry of two persons, or a changed name
)

// postEntries makes the entries of the region's office. Each has a number given by the office: an entry whose number is
// known is answered as done, and changes nothing. A refused entry is not stored, so that it can be sent again when its
// cause is gone.
func (x *tx) postEntries(now time.Time, c *PostEntries) state.Outcome {
	book, ok := x.cfg.Book.(adapters.Postings)
	if !ok {
		return state.Refuse(code.NotSupported)
	}
	if len(c.Entries) == 0 || len(c.Entries) > EntriesMax {
		return state.Refuse(code.InvalidRequest)
	}
	if !x.checkEntryDrops(c) {
		return refuseState("Old entries were archived meanwhile, so nothing was posted. Send the entries again.",
			"其间有历史业务被归档，本次未入账，请重新提交。")
	}
	p := entryPoster{tx: x, book: book, now: now, by: c, twoPersons: x.BothHaveRight(c.By, c.Second, operator.Operate)}
	if rules, err := x.Rules.At(date.Of(now)); err == nil {
		p.floor = rules.RetainedFloor
	}
	out := state.Outcome{Parts: make([]state.Part, 0, len(c.Entries))}
	made, moved := 0, int64(0)
	for i := range c.Entries {
		r := p.postEntry(&c.Entries[i])
		if r.Refused == "" && !r.Replay {
			made, moved = made+1, moved+r.Moved
		}
		out.Parts = append(out.Parts, r)
	}
	if made > 0 {
		x.WriteAudit(now, access.AuditLine(eventEntries, c.By, c.Entries[0].Number, auditlog.ResultDone,
			access.Attr("second", c.Second),
			access.Attr("last", c.Entries[len(c.Entries)-1].Number), access.Attr("sent", fmt.Sprint(len(c.Entries))),
			access.Attr("made", fmt.Sprint(made)), access.Attr("moved", money.Amount(moved).String())))
	}
	return out
}

// entryPoster makes the entries of one command.
type entryPoster struct {
	*tx

	book       adapters.Postings
	now        time.Time
	by         *PostEntries
	twoPersons bool // two operators agree
	floor      money.Amount
}

func (p *entryPoster) postEntry(e *Entry) state.Part {
	no, found := e.Person.Number, (*PersonToken)(nil)
	if e.Person.Tokens() != nil {
		no, found = p.findPerson(&e.Person)
	}
	if e.Number == "" || len(e.Number) > adapters.RefMax || e.Number == adapters.RefOpening {
		return state.Part{Refused: string(adapters.ReasonInvalid)}
	}
	known, err := state.Read[EntryRecord](p.Txn, state.KeyEntry, e.Number)
	if err != nil {
		p.Fail(err)
		return state.Part{}
	}
	if known == nil {
		known = p.findTwin(e, no)
	}
	if known == nil {
		known = p.findDeletedEntry(e, no)
	}
	rec := p.persons.Get(no)
	switch {
	case known != nil && e.Renamed != nil && (rec == nil || rec.Name != p.nameToken(e.Renamed)):
		return state.Part{Refused: string(adapters.ReasonConflict)} // only the present name can be compared
	case known != nil:
		return known.RepeatResult(e, no)
	case rec == nil || !rec.InBook:
		return state.Part{Refused: string(adapters.ReasonUnknownPerson)}
	case found != nil && found.Name != rec.Name:
		return state.Part{Refused: string(adapters.ReasonIdentity)}
	case !p.twoPersons && (e.Kind.NeedsTwo(e.Amount) || p.yearAmount(e.Kind, no)+e.Amount > OneOperatorYearMax):
		return state.Part{Refused: string(ReasonTwoNeeded)}
	}
	if reason := p.refuseForDebts(e, no); reason != "" {
		return state.Part{Refused: string(reason)}
	}
	return p.makeEntry(e, no, rec, found)
}

// paddedEntry precedes an entry's number without its leading zeros, in the key of a copy of the entry.
const paddedEntry = "\x00"

// trimZeros returns a number of digits without its leading zeros, as a spreadsheet changes it, and else nothing.
func trimZeros(number string) string {
	if strings.Trim(number, "0123456789") != "" {
		return ""
	}
	return strings.TrimLeft(number, "0")
}

// findTwin finds an entry with the same content whose number differs only in leading zeros. Spreadsheets drop them, and
// release 0.2.0 read a cell that shows 000123 as 123.
func (p *entryPoster) findTwin(e *Entry, person string) *EntryRecord {
	trimmed := trimZeros(e.Number)
	if p.Format < FormatAlarms || trimmed == "" || e.Kind == EntryRename {
		return nil
	}
	for _, key := range []string{trimmed, paddedEntry + trimmed} {
		if twin := state.Load[EntryRecord](p.Tx, state.KeyEntry, key); twin != nil && twin.RepeatResult(e, person).Replay {
			return twin
		}
	}
	return nil
}

// RepeatResult is the answer to an entry whose number is already in the book.
func (r *EntryRecord) RepeatResult(e *Entry, person string) state.Part {
	if r.Kind != e.Kind || r.Person != person || r.Amount != e.Amount || r.Corrects != e.Corrects {
		return state.Part{Refused: string(adapters.ReasonConflict)}
	}
	return state.Part{Replay: true, Moved: r.Moved.Fen()}
}

// nameToken is the token of a name under the key in force.
func (p *entryPoster) nameToken(who *Person) [32]byte {
	if who == nil {
		return [32]byte{}
	}
	if t := who.Tokens().forKey(p.Keys.Token); t != nil {
		return t.Name
	}
	return [32]byte{}
}

// makeEntry makes a new entry, and stores who is responsible for it.
func (p *entryPoster) makeEntry(e *Entry, no string, rec *PersonRecord, found *PersonToken) state.Part {
	made := &EntryRecord{
		Kind: e.Kind, Person: no, Amount: e.Amount, Corrects: e.Corrects, Reason: e.Reason, By: p.by.By, Second: p.by.Second,
	}
	if e.Kind == EntryRename {
		if e.Renamed == nil || found == nil || !p.renamePerson(no, rec, found, e.Renamed) {
			return state.Part{Refused: string(adapters.ReasonInvalid)}
		}
	} else {
		kind := adapters.Kind(e.Kind)
		if e.Kind == EntryClose {
			kind = adapters.KindPayout
		}
		moved, err := p.book.Post(p, p.now, e.Number, no, adapters.Posting{
			Kind: kind, Amount: e.Amount.Fen(), Corrects: e.Corrects, Floor: p.floor.Fen(),
		})
		if reason := p.bookRefusal(err); reason != "" {
			return state.Part{Refused: string(p.refineRefusal(reason, e, no))}
		}
		made.Moved = money.Amount(moved)
	}
	if e.Kind == EntrySpend {
		p.addUse(spendUseKey(no, p.BenefitYear(p.now)), made.Moved)
	}
	p.Store(state.KeyEntry, e.Number, made)
	if trimmed := trimZeros(e.Number); p.Format >= FormatAlarms && trimmed != "" && trimmed != e.Number {
		p.Store(state.KeyEntry, paddedEntry+trimmed, made)
	}
	if e.Kind == EntryRename || e.Kind.NeedsTwo(e.Amount) {
		p.WriteAudit(p.now, access.AuditLine(eventEntry, made.By, e.Number, auditlog.ResultDone,
			access.Attr("second", made.Second),
			access.Attr("kind", string(e.Kind)), access.Attr("person", no), access.Attr("moved", made.Moved.String()),
			access.Attr("corrects", e.Corrects), access.Attr("reason", e.Reason)))
	}
	return state.Part{Moved: made.Moved.Fen()}
}

// yearAmount is what was credited to an account in this business year, or what its owner spent alone.
func (p *entryPoster) yearAmount(kind EntryKind, no string) money.Amount {
	switch kind {
	case EntryCredit:
		a, _ := p.bookAccount(no)
		return money.Amount(a.InYear(p.BenefitYear(p.now)).Credited)
	case EntrySpend:
		return p.amountUsed(spendUseKey(no, p.BenefitYear(p.now)))
	case EntryCorrectUp, EntryCorrectDown, EntryClose, EntryRename:
	}
	return 0
}

// refineRefusal makes a refusal exact: where the balance would suffice without the retained floor, the floor is the
// reason.
func (p *entryPoster) refineRefusal(reason adapters.Reason, e *Entry, no string) adapters.Reason {
	if reason != adapters.ReasonBalance {
		return reason
	}
	a, _ := p.bookAccount(no)
	if a.Balance-a.Held >= e.Amount.Fen() {
		return ReasonFloor
	}
	return reason
}

// Entry finds what the office has entered under a number.
func (v View) Entry(number string) (*EntryRecord, error) {
	return state.Read[EntryRecord](v.State, state.KeyEntry, number)
}
