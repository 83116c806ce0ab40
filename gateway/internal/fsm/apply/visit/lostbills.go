package visit

// This file keeps a bill from being paid again under a new request ID after a restore. It finds such a
// bill by its tag.

import (
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/fsm/apply/journal"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
)

// NoteLostBill lists a recovered payment under the tag of its bill, unless it is listed already. p may be nil.
// If the history's ID is lost too, no bill can match the tag, so the bill remains unknown.
func NoteLostBill(x *journal.Tx, p *ledger.PaymentRecord, tag string) {
	if x.ReplaysBefore(ledger.FormatRoutine) || tag == "" || p == nil || p.Recovery == nil || !p.Recovery.Lost ||
		p.Recovery.BillKnown || p.Recovery.Untagged {
		return
	}
	p.Recovery.BillKnown = true
	x.Payments.Put(p.ID, p)
	x.Set(ledger.LostBillKey(tag, p.ID), nil)
}

// sumLostShares is what recovered payments take of a bill, as long as their requests have not been retried.
func sumLostShares(x *journal.Tx, institution, bill string) money.Amount {
	return sumLostSharesIf(x, institution, bill, func(*ledger.PaymentRecord) bool { return true })
}

func sumLostSharesIf(x *journal.Tx, institution, bill string, counts func(*ledger.PaymentRecord) bool) money.Amount {
	var sum money.Amount
	for _, id := range x.View().ListLostOfBill(x.InForce, institution, bill) {
		if p := x.Payments.Get(id); p != nil && p.Recovery.Lost && counts(p) {
			sum += usedBy(x, p)
		}
	}
	return sum
}

// laterPaymentKey has the newest payment of a bill that was made while a peer had not been compared.
func laterPaymentKey(paymentID string) []byte {
	return state.Key(state.KeyRecovery, ledger.PartTag+state.JoinKey("bill "+ledger.BillTagOf(paymentID)))
}

func noteLaterPayment(x *journal.Tx, paymentID string) {
	if !x.ReplaysBefore(ledger.FormatRoutine) && ledger.BillTagOf(paymentID) != "" {
		x.Set(laterPaymentKey(paymentID), []byte(paymentID))
	}
}

// checkLaterPayment compares a recovered payment with one that was made before the recovery had found it.
func checkLaterPayment(x *journal.Tx, lost *ledger.PaymentRecord) {
	id, _ := x.Get(laterPaymentKey(lost.ID))
	if later := x.Payments.Get(string(id)); later != nil && lost.Recovery.Lost {
		reportOverpaidBill(x, lost, later)
	}
}

// reportOverpaidBill raises the alarm of a recovered payment if the bill of a payment has got more than it may. Other
// lost payments count only if they were confirmed, because the others may have been declined before this one was made.
func reportOverpaidBill(x *journal.Tx, lost, p *ledger.PaymentRecord) {
	if x.ReplaysBefore(ledger.FormatRoutine) || usedBy(x, lost) == 0 {
		return
	}
	counts := func(other *ledger.PaymentRecord) bool { return other.ID == lost.ID || other.SharedSum() > 0 }
	used := sumBill(x, p.Institution, p.Bill.ID) + sumLostSharesIf(x, p.Institution, p.Bill.ID, counts)
	if excess := used - (p.Bill.SelfBorne - p.Bill.OwnPaid); excess > 0 {
		x.RaiseMoneyAlarm(ledger.AlarmPaidTwice, lost.ID, "", min(excess, usedBy(x, lost)))
	}
}
