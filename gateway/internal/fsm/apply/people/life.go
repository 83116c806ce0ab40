package people

// This file applies life events at the person's home, and ends grants after a move or a death.
// renumber.go handles new identity numbers.

import (
	"time"

	"gongji/adapters"
	"gongji/federation"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/operator"
	"gongji/gateway/internal/fsm/access"
	"gongji/gateway/internal/fsm/apply/journal"
	"gongji/gateway/internal/fsm/apply/payer"
	"gongji/gateway/internal/fsm/auditlog"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
)

// Names of audit lines.
const (
	eventLife       = "life_event"
	eventRenumbered = "beneficiary_renumbered"
)

// EnterLifeEvents applies a batch of life events that two operators have entered.
func EnterLifeEvents(x *journal.Tx, now time.Time, c *ledger.EnterLifeEvents) state.Outcome {
	if len(c.Events) == 0 || len(c.Events) > ledger.LifeEventsMax {
		return state.Refuse(code.InvalidRequest)
	}
	if !x.BothHaveRight(c.By, c.Second, operator.Operate) {
		return state.Refuse(code.Forbidden)
	}
	judge := ledger.LifeJudge{State: x.Txn, Self: x.Self, HasBook: x.Config.Book !=
		nil, Find: func(p *ledger.Person) (ledger.PersonMatch, error) {
		no, rec, named := x.FindPersonRecord(p)
		return ledger.PersonMatch{No: no, Person: rec, NameMatches: named}, nil
	}}
	out := state.Outcome{Parts: make([]state.Part, 0, len(c.Events))}
	for i := range c.Events {
		part, err := judge.Judge(&c.Events[i])
		if err != nil {
			x.Fail(err)
			return state.Outcome{}
		}
		if c.Events[i].Kind == ledger.LifeNewName && x.ReplaysBefore(ledger.FormatRoutine) {
			part = state.Part{Refused: ledger.LifeInvalid}
		}
		if part == (state.Part{}) {
			applyLifeEvent(x, now, c, &c.Events[i])
			x.DeliverLocal(now) // the next event sees the result, and the queue stays short
		}
		out.Parts = append(out.Parts, part)
	}
	return out
}

func applyLifeEvent(x *journal.Tx, now time.Time, c *ledger.EnterLifeEvents, e *ledger.LifeEvent) {
	no := x.FindOrAddPerson(&e.Person)
	switch e.Kind {
	case ledger.LifeMovedOut, ledger.LifeDied:
		markDeparture(x, now, no, e.Kind)
		payer.EndGrantsOfDeparted(x, now, no)
	case ledger.LifeMovedBack:
		liftDeparture(x, now, no, adapters.StatusNormal)
	case ledger.LifeDeathWithdrawn:
		liftDeparture(x, now, no, x.Departure(no).Status)
	case ledger.LifeNewNumber:
		if e.KeepsDocument() {
			announceIdentity(x, storeForm(x, e.New), e.Persons)
		} else {
			renumberPerson(x, now, no, e)
		}
	case ledger.LifeNewName:
		announceIdentity(x, payer.StoreName(x, e.New), e.Persons)
	}
	x.TouchPerson(no)
	payer.MarkFound(x, no)
	x.Store(state.KeyLife, ledger.PartLifeNumber+e.Number, &ledger.LifeEventRecord{Kind: e.Kind, Person: no, At: now})
	x.WriteAudit(now, access.AuditLine(eventLife, c.By, e.Number, auditlog.ResultDone,
		access.Attr("second", c.Second), access.Attr("kind", string(e.Kind)), access.Attr("person", no)))
}

// markDeparture also terminates an account in the Book, which then accepts no credits or refunds and can be paid out.
func markDeparture(x *journal.Tx, now time.Time, no string, kind ledger.LifeKind) {
	before := payer.SetBookStatus(x, now, no, adapters.StatusTerminated)
	if x.Departure(no) == nil {
		x.Store(state.KeyLife, ledger.PartDeparture+no, &ledger.Departure{Kind: kind, Status: before})
	}
}

func liftDeparture(x *journal.Tx, now time.Time, no string, status int) {
	x.Remove(state.KeyLife, ledger.PartDeparture+no)
	payer.SetBookStatus(x, now, no, status)
}

// checkReplacedNumbers rejects an import that would open a second account under a person's old identity number.
func checkReplacedNumbers(x *journal.Tx, c *ledger.OpenAccounts) error {
	if x.ReplaysBefore(ledger.FormatWallet) {
		return nil
	}
	for i := range c.Accounts {
		if no, _ := x.FindPerson(&c.Accounts[i].Person); x.Departure(no).IsReplaced() {
			return code.RefuseWith(code.InvalidRequest, "/people",
				"The list contains an identity number that has been replaced. Use the person's new number.",
				"名单中含有已变更的证件号码，请改用新号码。")
		}
	}
	return nil
}

// auditNewNumber records at a payer's home that another region has changed a grant's beneficiary.
func auditNewNumber(x *journal.Tx, now time.Time, peer federation.Region, grantID, no string) {
	x.WriteAudit(now, access.AuditLine(eventRenumbered, "", grantID, auditlog.ResultDone,
		access.Attr("peer", string(peer)), access.Attr("person", no)))
}
