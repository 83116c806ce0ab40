package ledger

// This file applies life events at the person's home, and ends grants after a move or a death.
// apply_renumber.go handles new identity numbers.

import (
	"time"

	"gongji/adapters"
	"gongji/federation"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/grant"
	"gongji/gateway/internal/domain/operator"
	"gongji/gateway/internal/domain/policy"
	"gongji/gateway/internal/fsm/access"
	"gongji/gateway/internal/fsm/auditlog"
	"gongji/gateway/internal/fsm/state"
)

// Names of audit lines.
const (
	eventLife       = "life_event"
	eventRenumbered = "beneficiary_renumbered"
)

// lifeGrantsMax is how many grants one event handles in each role, which keeps its messages below localMax. Further
// grants are unusable after a move or a death, and the daily sweep ends them.
const lifeGrantsMax = 512

func (x *tx) enterLifeEvents(now time.Time, c *EnterLifeEvents) state.Outcome {
	if len(c.Events) == 0 || len(c.Events) > LifeEventsMax {
		return state.Refuse(code.InvalidRequest)
	}
	if !x.BothHaveRight(c.By, c.Second, operator.Operate) {
		return state.Refuse(code.Forbidden)
	}
	judge := lifeJudge{x.Txn, x.Self, x.cfg.Book != nil, func(p *Person) (PersonMatch, error) {
		no, rec, named := x.findPersonRecord(p)
		return PersonMatch{No: no, Person: rec, NameMatches: named}, nil
	}}
	out := state.Outcome{Parts: make([]state.Part, 0, len(c.Events))}
	for i := range c.Events {
		part, err := judge.judge(&c.Events[i])
		if err != nil {
			x.Fail(err)
			return state.Outcome{}
		}
		if c.Events[i].Kind == LifeNewName && x.Format < FormatRoutine {
			part = state.Part{Refused: LifeInvalid}
		}
		if part == (state.Part{}) {
			x.applyLifeEvent(now, c, &c.Events[i])
			x.deliverLocal(now) // the next event sees the result, and the queue stays short
		}
		out.Parts = append(out.Parts, part)
	}
	return out
}

func (x *tx) applyLifeEvent(now time.Time, c *EnterLifeEvents, e *LifeEvent) {
	no := x.findOrAddPerson(&e.Person)
	switch e.Kind {
	case LifeMovedOut, LifeDied:
		x.markDeparture(now, no, e.Kind)
		x.endGrantsOfDeparted(now, no)
	case LifeMovedBack:
		x.liftDeparture(now, no, adapters.StatusNormal)
	case LifeDeathWithdrawn:
		x.liftDeparture(now, no, x.departure(no).Status)
	case LifeNewNumber:
		x.renumberPerson(now, no, e)
	case LifeNewName:
		x.renameResident(e.New, e.Persons)
	}
	x.touchPerson(no)
	x.markFound(no)
	x.Store(state.KeyLife, partLifeNumber+e.Number, &LifeEventRecord{Kind: e.Kind, Person: no, At: now})
	x.WriteAudit(now, access.AuditLine(eventLife, c.By, e.Number, auditlog.ResultDone,
		access.Attr("second", c.Second), access.Attr("kind", string(e.Kind)), access.Attr("person", no)))
}

// departure returns a person's mark, or nil. No mark exists before FormatWallet.
func (x *tx) departure(no string) *Departure {
	if x.Format < FormatWallet {
		return nil
	}
	return state.Load[Departure](x.Tx, state.KeyLife, partDeparture+no)
}

// markDeparture also terminates an account in the Book, which then accepts no credits or refunds and can be paid out.
func (x *tx) markDeparture(now time.Time, no string, kind LifeKind) {
	if before := x.setBookStatus(now, no, adapters.StatusTerminated); x.departure(no) == nil {
		x.Store(state.KeyLife, partDeparture+no, &Departure{Kind: kind, Status: before})
	}
}

func (x *tx) liftDeparture(now time.Time, no string, status int) {
	x.Delete(state.Key(state.KeyLife, partDeparture+no))
	x.setBookStatus(now, no, status)
}

// setBookStatus sets the status of an account in the Book, if there is one, and returns the previous status.
func (x *tx) setBookStatus(now time.Time, no string, status int) int {
	if x.cfg.Book == nil {
		return adapters.StatusNormal
	}
	a, known := x.bookAccount(no)
	if known {
		x.bookRefusal(x.cfg.Book.Open(x, now, no, adapters.Account{Scheme: a.Scheme, Status: status, Provisional: true}))
	}
	return a.Status
}

// reopenDeparted gives an account the status that it had before a move or a death, until the returned function is
// called. A recovery can then book what happened before the event.
func (x *tx) reopenDeparted(no string) func() {
	d := x.departure(no)
	if d == nil {
		return func() {}
	}
	status := x.setBookStatus(x.Now, no, d.Status)
	return func() { x.setBookStatus(x.Now, no, status) }
}

// grantIDsOf lists the first grants under a person in one of the tables whose keys are a person and a grant.
func (x *tx) grantIDsOf(letter byte, no string, limit int) []string {
	ids := state.Keys(x.Txn, state.Key(letter, state.JoinKey(no)), "", limit)
	for i := range ids {
		ids[i] = lastPart(ids[i])
	}
	return ids
}

// openGrantsOfPayer lists the first lifeGrantsMax grants of a payer that are not stored as over.
func (x *tx) openGrantsOfPayer(no string) []string {
	var open []string
	for _, id := range x.grantIDsOf(state.KeyByPayer, no, historyMax) {
		if g := x.grants.Get(id); g != nil && !g.Status.Final() && len(open) < lifeGrantsMax {
			open = append(open, id)
		}
	}
	return open
}

func (x *tx) endGrantsOfDeparted(now time.Time, no string) {
	x.announcePremiums(no, x.Self, x.departureEvent(no))
	for _, id := range x.openGrantsOfPayer(no) {
		x.endForPayer(now, id)
	}
	for _, id := range x.grantIDsOf(state.KeyIndex, no, lifeGrantsMax) {
		x.sendInsuranceEnd(now, id)
	}
}

// departureEvent returns the event after which a person's grants end. It is empty if there is none.
func (x *tx) departureEvent(no string) grant.Event {
	if d := x.departure(no); d != nil && !d.IsReplaced() {
		return grant.Event(d.Kind)
	}
	return ""
}

// causeWithEvent reads a cause and its life event from a message.
func (x *tx) causeWithEvent(cause grant.Cause, event string) grant.Cause {
	if x.Format < FormatWallet {
		return cause
	}
	return cause.WithEvent(grant.Event(event))
}

// standingAfterEvents corrects what was reported about one of this region's people by their life events.
func (x *tx) standingAfterEvents(no string, s policy.Standing) policy.Standing {
	f := x.departure(no).Correct(Facts{Known: s.Known, Scheme: int(s.Scheme), Status: int(s.Status)})
	return f.Standing()
}

// followLifeEvents handles a notice from a payer's home that does not know about an event yet. The grant was on its
// way when the event was entered, or that region was restored and has lost the message.
func (x *tx) followLifeEvents(rec *IndexRecord, named *Person) {
	if x.Format < FormatWallet || rec.Entry.ID == "" {
		return
	}
	if x.departureEvent(rec.Beneficiary) != "" && !rec.Entry.EffectiveStatus(date.Of(x.Now)).Final() {
		x.sendInsuranceEnd(x.Now, rec.Entry.ID)
	}
	if named == nil {
		return
	}
	if no, _ := x.findPerson(named); no != rec.Beneficiary && x.currentPerson(no) == rec.Beneficiary {
		x.sendNewNumber(rec)
	}
}

// rebuildDeparture marks a payer again whose move or death was lost in a restore, but is named by a rebuilt grant.
// The account stays open in the Book until the event is entered again, because lost holds are still being rebuilt.
func (x *tx) rebuildDeparture(g *GrantRecord) {
	if e := g.Cause.Event(); e != "" && g.Cause.General() == grant.CausePayerInsurance &&
		!g.ChangedAt.Before(x.History.Began) && x.departure(string(g.Payer)) == nil {
		x.Store(state.KeyLife, partDeparture+string(g.Payer), &Departure{Kind: LifeKind(e), Status: adapters.StatusNormal})
	}
}

// checkReplacedNumbers rejects an import that would open a second account under a person's old identity number.
func (x *tx) checkReplacedNumbers(c *OpenAccounts) error {
	if x.Format < FormatWallet {
		return nil
	}
	for i := range c.Accounts {
		if no, _ := x.findPerson(&c.Accounts[i].Person); x.departure(no).IsReplaced() {
			return code.RefuseWith(code.InvalidRequest, "/people",
				"The list contains an identity number that has been replaced. Use the person's new number.",
				"名单中含有已变更的证件号码，请改用新号码。")
		}
	}
	return nil
}

// auditNewNumber records at a payer's home that another region has changed a grant's beneficiary.
func (x *tx) auditNewNumber(now time.Time, peer federation.Region, grantID, no string) {
	x.WriteAudit(now, access.AuditLine(eventRenumbered, "", grantID, auditlog.ResultDone,
		access.Attr("peer", string(peer)), access.Attr("person", no)))
}
