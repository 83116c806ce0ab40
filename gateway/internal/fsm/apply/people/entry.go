package people

// This file makes the entries of the region's office in the Book: credits, the owners' own spending, corrections,
// closed accounts and changed names.

import (
	"fmt"
	"time"

	"gongji/adapters"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/domain/operator"
	"gongji/gateway/internal/fsm/access"
	"gongji/gateway/internal/fsm/apply/journal"
	"gongji/gateway/internal/fsm/apply/payer"
	"gongji/gateway/internal/fsm/auditlog"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
)

// Names of lines of the audit log.
const (
	eventEntries = "book_entries" // what one operator entered, summed up
	eventEntry   = "book_entry"   // an entry of two persons, or a changed name
)

// PostEntries makes the entries of the region's office. Each has a number given by the office: an entry whose number is
// known is answered as done, and changes nothing. A refused entry is not stored, so that it can be sent again when its
// cause is gone.
func PostEntries(x *journal.Tx, now time.Time, c *ledger.PostEntries) state.Outcome {
	book, ok := x.Config.Book.(adapters.Postings)
	if !ok {
		return state.Refuse(code.NotSupported)
	}
	if len(c.Entries) == 0 || len(c.Entries) > ledger.EntriesMax {
		return state.Refuse(code.InvalidRequest)
	}
	if !checkEntryDrops(x, c) {
		return journal.RefuseState("Old entries were archived meanwhile, so nothing was posted. Send the entries again.",
			"其间有历史业务被归档，本次未入账，请重新提交。")
	}
	p := entryPoster{x: x, book: book, now: now, by: c, twoPersons: x.BothHaveRight(c.By, c.Second, operator.Operate)}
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
	x          *journal.Tx
	book       adapters.Postings
	now        time.Time
	by         *ledger.PostEntries
	twoPersons bool // two operators agree
	floor      money.Amount
}

func (p *entryPoster) postEntry(e *ledger.Entry) state.Part {
	no, found := e.Person.Number, (*ledger.PersonToken)(nil)
	if e.Person.Tokens() != nil {
		no, found = p.x.FindPerson(&e.Person)
	}
	if e.Number == "" || len(e.Number) > adapters.RefMax || e.Number == adapters.RefOpening {
		return state.Part{Refused: string(adapters.ReasonInvalid)}
	}
	known, err := state.Read[ledger.EntryRecord](p.x.Txn, state.KeyEntry, e.Number)
	if err != nil {
		p.x.Fail(err)
		return state.Part{}
	}
	if known == nil {
		known = p.findTwin(e, no)
	}
	if known == nil {
		known = findDeletedEntry(p.x, e, no)
	}
	rec := p.x.Persons.Get(no)
	switch {
	case known != nil && e.Renamed != nil && (rec == nil || rec.Name != p.nameToken(e.Renamed)):
		return state.Part{Refused: string(adapters.ReasonConflict)} // only the present name can be compared
	case known != nil && !p.x.ReplaysBefore(ledger.FormatTakeover) && known.IsReusedBy(e):
		return state.Part{Refused: string(adapters.ReasonConflict)}
	case known != nil:
		return known.RepeatResult(e, no)
	case rec == nil || !rec.InBook:
		return state.Part{Refused: string(adapters.ReasonUnknownPerson)}
	case found != nil && found.Name != rec.Name:
		return state.Part{Refused: string(adapters.ReasonIdentity)}
	case !p.twoPersons && (e.Kind.NeedsTwo(e.Amount) || p.yearAmount(e.Kind, no)+e.Amount > ledger.OneOperatorYearMax):
		return state.Part{Refused: string(ledger.ReasonTwoNeeded)}
	}
	payer.EndWalletsOf(p.x, no)
	if reason := refuseForDebts(p.x, e, no); reason != "" {
		return state.Part{Refused: string(reason)}
	}
	return p.makeEntry(e, no, rec, found)
}

// findTwin finds an entry with the same content whose number differs only in leading zeros. Spreadsheets drop them, and
// release 0.2.0 read a cell that shows 000123 as 123.
func (p *entryPoster) findTwin(e *ledger.Entry, person string) *ledger.EntryRecord {
	trimmed := ledger.TrimZeros(e.Number)
	if p.x.ReplaysBefore(ledger.FormatAlarms) || trimmed == "" || e.Kind == ledger.EntryRename {
		return nil
	}
	for _, key := range []string{trimmed, ledger.PaddedEntry + trimmed} {
		if twin := state.Load[ledger.EntryRecord](p.x.State, state.KeyEntry, key); twin != nil &&
			twin.RepeatResult(e, person).Replay {
			return twin
		}
	}
	return nil
}

// nameToken is the token of a name under the key in force.
func (p *entryPoster) nameToken(who *ledger.Person) [32]byte {
	if who == nil {
		return [32]byte{}
	}
	if t := who.Tokens().ForKey(p.x.Keys.Token); t != nil {
		return t.Name
	}
	return [32]byte{}
}

// makeEntry makes a new entry, and stores who is responsible for it.
func (p *entryPoster) makeEntry(
	e *ledger.Entry, no string, rec *ledger.PersonRecord, found *ledger.PersonToken,
) state.Part {
	made := &ledger.EntryRecord{
		Kind: e.Kind, Person: no, Amount: e.Amount, Corrects: e.Corrects, Reason: e.Reason, By: p.by.By, Second: p.by.Second,
	}
	if e.Kind == ledger.EntryRename {
		if e.Renamed == nil || found == nil || !payer.RenamePerson(p.x, no, rec, found, e.Renamed) {
			return state.Part{Refused: string(adapters.ReasonInvalid)}
		}
	} else {
		kind := adapters.Kind(e.Kind)
		if e.Kind == ledger.EntryClose {
			kind = adapters.KindPayout
		}
		moved, err := p.book.Post(p.x, p.now, e.Number, no, adapters.Posting{
			Kind: kind, Amount: e.Amount.Fen(), Corrects: e.Corrects, Floor: p.floor.Fen(),
		})
		if reason := payer.BookRefusal(p.x, err); reason != "" {
			return state.Part{Refused: string(p.refineRefusal(reason, e, no))}
		}
		made.Moved = money.Amount(moved)
	}
	if e.Kind == ledger.EntrySpend {
		payer.AddUse(p.x, payer.SpendUseKey(no, p.x.BenefitYear(p.now)), made.Moved)
	}
	p.x.Store(state.KeyEntry, e.Number, made)
	trimmed := ledger.TrimZeros(e.Number)
	if !p.x.ReplaysBefore(ledger.FormatAlarms) && trimmed != "" && trimmed != e.Number {
		p.x.Store(state.KeyEntry, ledger.PaddedEntry+trimmed, made)
	}
	if e.Kind == ledger.EntryRename || e.Kind.NeedsTwo(e.Amount) {
		p.x.WriteAudit(p.now, access.AuditLine(eventEntry, made.By, e.Number, auditlog.ResultDone,
			access.Attr("second", made.Second),
			access.Attr("kind", string(e.Kind)), access.Attr("person", no), access.Attr("moved", made.Moved.String()),
			access.Attr("corrects", e.Corrects), access.Attr("reason", e.Reason)))
	}
	return state.Part{Moved: made.Moved.Fen()}
}

// yearAmount is what was credited to an account in this business year, or what its owner spent alone.
func (p *entryPoster) yearAmount(kind ledger.EntryKind, no string) money.Amount {
	switch kind {
	case ledger.EntryCredit:
		a, _ := p.x.BookAccount(no)
		return money.Amount(a.InYear(p.x.BenefitYear(p.now)).Credited)
	case ledger.EntrySpend:
		return payer.AmountUsed(p.x, payer.SpendUseKey(no, p.x.BenefitYear(p.now)))
	case ledger.EntryCorrectUp, ledger.EntryCorrectDown, ledger.EntryClose, ledger.EntryRename:
	}
	return 0
}

// refineRefusal makes a refusal exact: where the balance would suffice without the retained floor, the floor is the
// reason.
func (p *entryPoster) refineRefusal(reason adapters.Reason, e *ledger.Entry, no string) adapters.Reason {
	if reason != adapters.ReasonBalance {
		return reason
	}
	a, _ := p.x.BookAccount(no)
	if a.Balance-a.Held >= e.Amount.Fen() {
		return ledger.ReasonFloor
	}
	return reason
}

// checkEntryDrops reports whether no office entry has left the state since the proposer looked for earlier ones.
func checkEntryDrops(x *journal.Tx, c *ledger.PostEntries) bool {
	drops, err := x.View().EntryDrops()
	x.Fail(err)
	return x.ReplaysBefore(ledger.FormatHistory) || drops == c.Drops
}

// findDeletedEntry returns what is known of an equal entry whose archive was deleted, or nil. The amount that a
// closure has paid out is not known, and the reason is taken to be the same.
func findDeletedEntry(x *journal.Tx, e *ledger.Entry, person string) *ledger.EntryRecord {
	if x.ArchivedBefore.IsZero() || x.Deletion().Through.Payments == 0 {
		return nil
	}
	r := &ledger.EntryRecord{
		Kind: e.Kind, Person: person, Amount: e.Amount, Moved: e.Amount, Corrects: e.Corrects, Reason: e.Reason,
	}
	key, mark, found := journal.EntryMarksKey(person), x.MarkEntry(e.Number, r), false
	x.Scan(key, state.PrefixEnd(key), func(_, marks []byte) bool {
		found = journal.HasMark(marks, mark)
		return !found
	})
	if !found {
		return nil
	}
	return r
}

// refuseForDebts treats an account's debts as held money, which no entry of the region's office can take. A closure
// also waits for the debts that a pending peer may show. Other entries do not, because they record money that is gone.
func refuseForDebts(x *journal.Tx, e *ledger.Entry, account string) adapters.Reason {
	debts, err := x.View().ListDebts(x.InForce, account)
	x.Fail(err)
	switch owed := ledger.SumUsed(debts); {
	case e.Kind == ledger.EntryClose && (owed > 0 || x.TracksDoubts() && x.View().MayHaveSpent(&x.History, account)):
		return adapters.ReasonOpenHolds
	case (e.Kind == ledger.EntrySpend || e.Kind == ledger.EntryCorrectDown) && owed > 0:
		if a, _ := x.BookAccount(account); money.Amount(a.Balance-a.Held)-owed < e.Amount {
			return adapters.ReasonBalance
		}
	}
	return ""
}
