package payer

// This file keeps an alarm about owed money open until a refund or two operators have ended the debt.

import (
	"cmp"
	"slices"
	"strings"

	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/domain/payment"
	"gongji/gateway/internal/domain/refund"
	"gongji/gateway/internal/fsm/apply/journal"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
)

// findDebt returns the ID under which two operators can settle the money that an alarm says is owed. It is empty if
// nothing is owed, or if resolving the alarm is a decision.
func findDebt(x *journal.Tx, a *ledger.AlarmRecord) string {
	if x.ReplaysBefore(ledger.FormatResults) {
		return ""
	}
	if slices.Contains(ledger.DebtAlarms, a.What) {
		if isOwed(x, a) {
			return a.ID
		}
		return ""
	}
	var kinds []string
	switch a.What {
	case ledger.AlarmShortfall, ledger.AlarmShortfallReversed, ledger.AlarmCaptureFailed, ledger.AlarmClaim:
		kinds = []string{ledger.IrregularShortfall, ledger.IrregularClaim}
	case ledger.AlarmCoreWon:
		kinds = []string{ledger.IrregularCancelled}
	}
	matches := func(i *ledger.Irregular) bool { return slices.Contains(kinds, i.Kind) }
	item, err := x.View().FindOpenIrregular(a.ID, matches)
	x.Fail(err)
	if item == nil {
		return ""
	}
	return item.ID
}

// isOwed reports whether the money of one of ledger.DebtAlarms has yet to be returned.
func isOwed(x *journal.Tx, a *ledger.AlarmRecord) bool {
	p := x.Payments.Get(PaymentOfDebt(a.ID))
	switch {
	case p == nil: // A premium's home has the alarm, but not the payment.
		return ledger.RegionOfID(a.ID) != x.Self
	case a.What == ledger.AlarmPremiumOwed && p.CapturedSum() == 0: // It was never debited, and is owed to the fund.
		return true
	case a.What == ledger.AlarmRefundFailed:
		return listOwed(x, p)[a.ID] > 0
	}
	return p.UsedAmount() > p.Repaid
}

// listUnpaidRefunds returns what each refund of a payment has failed to return, less what later refunds have returned.
// Each fen repays only the oldest failure, because two failed refunds may be two debts.
func listUnpaidRefunds(x *journal.Tx, p *ledger.PaymentRecord) map[string]money.Amount {
	unpaid := map[string]money.Amount{}
	var earlier []*ledger.RefundRecord
	for n := range p.Refunds {
		r := x.Refunds.Get(refund.ID(p.ID, n+1))
		if r == nil {
			continue
		}
		returned := r.ReturnedAmount()
		for _, failed := range earlier {
			if isAfter(r, failed) {
				part := min(returned, unpaid[failed.ID])
				unpaid[failed.ID] -= part
				returned -= part
			}
		}
		unpaid[r.ID] = r.FailedSum()
		earlier = append(earlier, r)
	}
	return unpaid
}

// isAfter reports whether a refund began after another had failed. Otherwise it is no retry.
func isAfter(r, failed *ledger.RefundRecord) bool {
	return !r.Created.Before(ledger.LastChange(failed.StateChanges, failed.Created))
}

// listRefundAlarms returns the alarms about a payment's failed refunds that no operator has ended, oldest first. The
// payment's own ID stands for a refund that could not begin.
func listRefundAlarms(x *journal.Tx, p *ledger.PaymentRecord) []*ledger.AlarmRecord {
	var alarms []*ledger.AlarmRecord
	for n := range p.Refunds {
		alarms = append(alarms, x.FindAlarm(ledger.AlarmRefundFailed, refund.ID(p.ID, n+1)))
	}
	alarms = append(alarms, x.FindAlarm(ledger.AlarmRefundFailed, p.ID))
	return slices.DeleteFunc(alarms, func(a *ledger.AlarmRecord) bool { return a == nil || isEndedByOperator(a) })
}

func isEndedByOperator(a *ledger.AlarmRecord) bool { return !a.IsOpen() && a.By != ledger.ByGateway }

// listOwed returns what each of listRefundAlarms stands for, unless that is nothing. It follows from the refunds alone,
// and all of it together is at most what the payers have not got back.
func listOwed(x *journal.Tx, p *ledger.PaymentRecord) map[string]money.Amount {
	unpaid, rest := listUnpaidRefunds(x, p), p.Unreturned()
	unpaid[p.ID] = rest
	owed := map[string]money.Amount{}
	for _, a := range listRefundAlarms(x, p) {
		if amount := min(unpaid[a.ID], rest); amount > 0 {
			owed[a.ID] = amount
			rest -= amount
		}
	}
	return owed
}

// UpdateRefundAlarms makes a payment's alarms agree with listOwed. A reversal that has failed gets an alarm, and is
// settled when nothing is owed any more.
func UpdateRefundAlarms(x *journal.Tx, p *ledger.PaymentRecord) {
	hasFailed := hasFailedReversal(p)
	if hasFailed && !hasAlarm(x, p.ID) && !hasAlarm(x, p.Reversal.RefundID) {
		raiseUnreturned(x, p)
	}
	owed := listOwed(x, p)
	for _, a := range listRefundAlarms(x, p) {
		storeDebt(x, a, owed[a.ID])
	}
	if hasFailed && len(owed) == 0 && !p.Reversal.IsSettled {
		p.Reversal.IsSettled = true
		x.Payments.Put(p.ID, p)
	}
}

func hasFailedReversal(p *ledger.PaymentRecord) bool {
	return p.Reversal != nil && p.ReversalStep() == payment.ReversalFailed
}

// raiseUnreturned opens the alarm that stands for all that a payment has not returned.
func raiseUnreturned(x *journal.Tx, p *ledger.PaymentRecord) {
	x.Remove(state.KeyAlarm, ledger.AlarmKey(ledger.AlarmRefundFailed, p.ID)) // so that it opens with any amount
	x.RaiseMoneyAlarm(ledger.AlarmRefundFailed, p.ID, "", p.Unreturned())
}

// ConvertDebt updates the alarms of a payment at the upgrade, given the key of one about a failed refund. Before format
// 17, a refund lowered none of them. A second time it changes nothing.
func ConvertDebt(x *journal.Tx, key string) {
	failed := state.Load[ledger.AlarmRecord](x.State, state.KeyAlarm, key)
	if failed == nil {
		return
	}
	id := PaymentOfDebt(failed.ID)
	p := x.Payments.Get(id)
	if p == nil {
		return
	}
	if a := x.FindAlarm(ledger.AlarmPremiumOwed, id); a != nil && a.IsOpen() && len(listRefundAlarms(x, p)) == 0 {
		x.RaiseMoneyAlarm(ledger.AlarmRefundFailed, id, "", p.Unreturned()) // Only this alarm allows a payout.
	}
	unlisted := p.Unreturned()
	for _, amount := range listOwed(x, p) {
		unlisted -= amount
	}
	if hasFailedReversal(p) && unlisted > 0 {
		raiseUnreturned(x, p) // No debt has been settled yet, whatever an operator has given as the reason.
	}
	UpdateRefundAlarms(x, p)
}

// hasAlarm reports whether a failed refund is listed or settled. Before format 17, one operator could dismiss it.
func hasAlarm(x *journal.Tx, id string) bool {
	a := x.FindAlarm(ledger.AlarmRefundFailed, id)
	if a == nil {
		return false
	}
	end, _, _ := strings.Cut(a.Reason, ":")
	return !isEndedByOperator(a) || end == ledger.EndPaid || end == ledger.EndWrittenOff
}

// storeDebt stores what an alarm stands for. It is open while that is more than nothing.
func storeDebt(x *journal.Tx, a *ledger.AlarmRecord, owed money.Amount) {
	switch {
	case owed == 0:
		closeAlarm(x, a.What, a.ID, "the money has been returned, or another alarm stands for it")
	case !a.IsOpen():
		x.OpenAlarm(&ledger.AlarmRecord{What: a.What, ID: a.ID, Amount: owed})
	case owed != a.Amount:
		a.Amount = owed
		x.Store(state.KeyAlarm, ledger.AlarmKey(a.What, a.ID), a)
	}
}

// RaiseRefundFailed raises the alarm for money that could not be refunded. id is that of the refund, or of a payment
// for which no refund could begin.
func RaiseRefundFailed(x *journal.Tx, p *ledger.PaymentRecord, id string, amount money.Amount) {
	x.RaiseMoneyAlarm(ledger.AlarmRefundFailed, id, "", amount)
	if !x.ReplaysBefore(ledger.FormatResults) {
		UpdateRefundAlarms(x, p)
	}
}

const reasonRefunded = "the money has been refunded"

// CloseRefundedCapture resolves the alarms about a hold that was captured after its cancellation and is refunded.
func CloseRefundedCapture(x *journal.Tx, holdID string) {
	if x.ReplaysBefore(ledger.FormatResults) {
		return
	}
	for _, id := range []string{holdID, ledger.PaymentOfHold(holdID)} {
		if a := x.FindAlarm(ledger.AlarmCoreWon, id); a != nil && a.IsOpen() && findDebt(x, a) == "" {
			markResolved(x, x.Now, a, ledger.ByGateway, reasonRefunded)
		}
	}
}

// CloseSecondPremium resolves the alarm about a premium's second payment, which has stopped counting.
func CloseSecondPremium(x *journal.Tx, paymentID string) {
	if !x.ReplaysBefore(ledger.FormatResults) {
		closeAlarm(x, ledger.AlarmPremiumTwice, paymentID, reasonRefunded)
	}
}

// RepayDebts counts a leg of a refund that has just ended against the alarms about its payment.
func RepayDebts(x *journal.Tx, p *ledger.PaymentRecord, leg *refund.Leg) {
	if x.ReplaysBefore(ledger.FormatResults) || leg.State != refund.Done {
		return
	}
	CloseRefundedCapture(x, leg.HoldID)
	UpdateRefundAlarms(x, p)
	repayExcess(x, p, leg.Amount)
}

// repayExcess counts money that a payer has got back against listExcessAlarms.
func repayExcess(x *journal.Tx, p *ledger.PaymentRecord, amount money.Amount) {
	spent := map[string]money.Amount{} // by kind
	for _, a := range listExcessAlarms(x, p) {
		repaid := min(a.Amount, amount-spent[a.What])
		spent[a.What] += repaid
		if a.ID == p.ID && p.UsedAmount() <= p.Repaid {
			storeDebt(x, a, 0)
		} else if repaid > 0 {
			storeDebt(x, a, a.Amount-repaid)
		}
	}
}

// listExcessAlarms returns the other open alarms that a refund repays. Any payment of a bill can return its excess.
func listExcessAlarms(x *journal.Tx, p *ledger.PaymentRecord) []*ledger.AlarmRecord {
	debts := []*ledger.AlarmRecord{
		x.FindAlarm(ledger.AlarmPaidTwice, p.ID),
		x.FindAlarm(ledger.AlarmPremiumOwed, p.ID), x.FindAlarm(ledger.AlarmPremiumTwice, p.ID),
	}
	bill := ledger.BillTagOf(p.ID)
	x.Fail(x.View().VisitAlarmsOf(ledger.AlarmPaidTwice, func(a *ledger.AlarmRecord) bool {
		if a.ID != p.ID && bill != "" && ledger.BillTagOf(a.ID) == bill {
			debts = append(debts, a)
		}
		return true
	}))
	return slices.DeleteFunc(debts, func(a *ledger.AlarmRecord) bool { return a == nil || !a.IsOpen() })
}

// PaymentOfDebt returns the payment that the ID of a debt names, directly or through a refund.
func PaymentOfDebt(id string) string { return cmp.Or(ledger.PaymentOfRefund(id), id) }
