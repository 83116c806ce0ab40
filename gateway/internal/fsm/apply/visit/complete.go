package visit

// This file completes emergency payments: one that was declined asks for its holds once more.

import (
	"time"

	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/payment"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
)

// completeBy is until when the emergency payment of a visit can be completed: the end of the last day that the rules in
// force when it is made allow. Zero: not at all.
func (x *Tx) completeBy(visit, today date.Date) time.Time {
	rules, err := x.Rules.At(today)
	if err != nil || rules.EmergencyDays <= 0 {
		return time.Time{}
	}
	return visit.AddDays(rules.EmergencyDays + 1).Start().UTC()
}

// CompletePayment moves a declined emergency payment back to requested. It stays the same payment, with one bill, one
// request and one trace. Earlier legs stay in it, marked, since their homes may still have to release money; the new
// attempt does not wait for that. The bill is checked as for a new payment, since other payments may have used it
// meanwhile.
func (x *Tx) CompletePayment(now time.Time, c *ledger.Complete) state.Outcome {
	p, out, done := x.checkPaymentRequest(c.Request, c.PaymentID)
	if done {
		return out
	}
	if code := p.CheckCompletable(now); code != "" {
		return state.Refuse(code)
	}
	if p.Created.Before(x.History.Began) && x.mayBePaid(p.ID, c.Offers) {
		return state.Refuse(code.RegionRecovering)
	}
	if x.mayCompleteLostBill(c, p) {
		return state.Refuse(code.PossibleDuplicate)
	}
	if len(c.Ticket) > ticketMax || x.IsTicketUntrusted(c.Ticket) {
		return state.Refuse(code.RegionUnreachable)
	}
	others := x.sumBill(p.Institution, p.Bill.ID) - p.Counted + x.sumLostShares(p.Institution, p.Bill.ID)
	if x.Format >= ledger.FormatRoutine {
		others += x.sumArchivedShares(c.ArchivedShares)
	}
	if others+p.Amount+p.CapturedSum() > p.Bill.SelfBorne-p.Bill.OwnPaid {
		return state.Outcome{Code: code.AmountExceedsSelfBorne}
	}
	again := payment.Completion{
		DecideBy:    now.Add(c.DecideWithin.Truncate(time.Microsecond)), // the state stores microseconds
		AutoConfirm: c.AutoConfirm,
	}
	again.Candidates, again.Declines = x.sortOffers(now, c.Offers)
	effects, code := p.Complete(now, again)
	if code != "" {
		return state.Refuse(code)
	}
	p.Ticket = c.Ticket
	x.noteUnasked(now, p)
	if c.Persons != nil {
		p.Persons = *c.Persons
	}
	if c.Beneficiary != nil {
		p.Beneficiary = x.storedBeneficiary(c.Beneficiary)
	}
	x.RememberRequest(now, c.Request, ledger.RequestResultPayment, p.ID)
	x.ActOnPayment(p, effects)
	p.KeepGrantOrder(c.Offers, c.Wallets)
	return state.Outcome{ID: p.ID}
}
