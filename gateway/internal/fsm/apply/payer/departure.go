package payer

// This file follows a move or a death in the person's account and grants.

import (
	"time"

	"gongji/adapters"
	"gongji/gateway/internal/domain/grant"
	"gongji/gateway/internal/domain/policy"
	"gongji/gateway/internal/fsm/apply/journal"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
)

// SetBookStatus sets the status of an account in the Book, if there is one, and returns the previous status.
func SetBookStatus(x *journal.Tx, now time.Time, no string, status int) int {
	if x.Config.Book == nil {
		return adapters.StatusNormal
	}
	a, known := x.BookAccount(no)
	if known {
		BookRefusal(x, x.Config.Book.Open(x, now, no, adapters.Account{Scheme: a.Scheme, Status: status, Provisional: true}))
	}
	return a.Status
}

// reopenDeparted gives an account the status that it had before a move or a death, until the returned function is
// called. A recovery can then book what happened before the event.
func reopenDeparted(x *journal.Tx, no string) func() {
	d := x.Departure(no)
	if d == nil {
		return func() {}
	}
	status := SetBookStatus(x, x.Now, no, d.Status)
	return func() { SetBookStatus(x, x.Now, no, status) }
}

// GrantIDsOf lists the first grants under a person in one of the tables whose keys are a person and a grant.
func GrantIDsOf(x *journal.Tx, letter byte, no string, limit int) []string {
	ids := x.ListKeys(state.KeyOf(letter, no), limit)
	for i := range ids {
		ids[i] = ledger.LastPart(ids[i])
	}
	return ids
}

// OpenGrantsOfPayer lists the first LifeGrantsMax grants of a payer that are not stored as over.
func OpenGrantsOfPayer(x *journal.Tx, no string) []string {
	var open []string
	for _, id := range GrantIDsOf(x, state.KeyByPayer, no, ledger.HistoryMax) {
		if g := x.Grants.Get(id); g != nil && !g.Status.Final() && len(open) < ledger.LifeGrantsMax {
			open = append(open, id)
		}
	}
	return open
}

// EndGrantsOfDeparted ends the grants that a person gives and receives, after a move or a death.
func EndGrantsOfDeparted(x *journal.Tx, now time.Time, no string) {
	EndWalletsOf(x, no)
	AnnouncePremiums(x, no, x.Self, DepartureEvent(x, no))
	for _, id := range OpenGrantsOfPayer(x, no) {
		endForPayer(x, now, id)
	}
	for _, id := range GrantIDsOf(x, state.KeyIndex, no, ledger.LifeGrantsMax) {
		sendInsuranceEnd(x, now, id)
	}
}

// DepartureEvent returns the event after which a person's grants end. It is empty if there is none.
func DepartureEvent(x *journal.Tx, no string) grant.Event {
	if d := x.Departure(no); d != nil && !d.IsReplaced() {
		return grant.Event(d.Kind)
	}
	return ""
}

// CauseWithEvent reads a cause and its life event from a message.
func CauseWithEvent(x *journal.Tx, cause grant.Cause, event string) grant.Cause {
	if x.ReplaysBefore(ledger.FormatWallet) {
		return cause
	}
	return cause.WithEvent(grant.Event(event))
}

// standingAfterEvents corrects what was reported about one of this region's people by their life events.
func standingAfterEvents(x *journal.Tx, no string, s policy.Standing) policy.Standing {
	f := x.Departure(no).Correct(ledger.Facts{Known: s.Known, Scheme: int(s.Scheme), Status: int(s.Status)})
	return f.Standing()
}

// followLifeEvents handles a notice from a payer's home that does not know about an event yet. The grant was on its
// way when the event was entered, or that region was restored and has lost the message.
func followLifeEvents(x *journal.Tx, rec *ledger.IndexRecord, named *ledger.Person) {
	if x.ReplaysBefore(ledger.FormatWallet) || rec.Entry.ID == "" {
		return
	}
	if DepartureEvent(x, rec.Beneficiary) != "" && !rec.Entry.EffectiveStatus(x.Today()).Final() {
		sendInsuranceEnd(x, x.Now, rec.Entry.ID)
	}
	if named == nil {
		return
	}
	if no, _ := x.FindPerson(named); no != rec.Beneficiary && x.CurrentPerson(no) == rec.Beneficiary {
		SendNewNumber(x, rec)
	}
}

// RebuildDeparture marks a payer again whose move or death was lost in a restore, but is named by a rebuilt grant.
// The account stays open in the Book until the event is entered again, because lost holds are still being rebuilt.
func RebuildDeparture(x *journal.Tx, g *ledger.GrantRecord) {
	if e := g.Cause.Event(); e != "" && g.Cause.General() == grant.CausePayerInsurance &&
		!g.ChangedAt.Before(x.History.Began) && x.Departure(string(g.Payer)) == nil {
		x.Store(state.KeyLife, ledger.PartDeparture+string(g.Payer), &ledger.Departure{
			Kind: ledger.LifeKind(e), Status: adapters.StatusNormal,
		})
	}
}
