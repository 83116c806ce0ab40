package ledger

// This file keeps a bill from being paid again under a new request ID after a restore.
//
// A bill's tag is a digest of the institution and the bill's ID, keyed like the tags in retry.go. From FormatRoutine
// on, its first letters are part of the payment's ID, between the time and the tag of the request. Every core system
// and every release of a peer therefore keeps them. For a shorter ID, only a core system's note has the tag.

import (
	"strings"

	"gongji/federation"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/fsm/state"
)

const (
	billLetters = 26
	// billLettersInID makes a new bill match one of 10,000 lost payments with a probability of 1 in 100,000.
	billLettersInID = 6
)

func tagBill(hash federation.Hash, history, institution, bill string) string {
	if history == "" || bill == "" {
		return ""
	}
	return tagPart(hash, billLetters, history, institution, strings.TrimSpace(bill))
}

// BillTag returns the digest of a bill that a core system stores with a hold. It is empty in a history without an id.
func (v View) BillTag(h *History, institution, bill string) string {
	return tagBill(v.hash, h.ID, institution, bill)
}

func shortenBillTag(tag string) string { return tag[:min(len(tag), billLettersInID)] }

// billTagOf returns the letters of a bill's tag in a payment's ID, or "" if it has none.
func billTagOf(paymentID string) string {
	const from = idPrefix + TimeLetters
	if len(paymentID) != from+billLettersInID+tagLetters {
		return ""
	}
	return paymentID[from : from+billLettersInID]
}

func lostBillKey(parts ...string) []byte {
	return state.Key(state.KeyRecovery, partLostBill+state.JoinKey(parts...))
}

// noteLostBill lists a recovered payment under the tag of its bill, unless it is listed already. p may be nil.
// If the history's ID is lost too, no bill can match the tag, so the bill remains unknown.
func (x *tx) noteLostBill(p *PaymentRecord, tag string) {
	if x.Format < FormatRoutine || tag == "" || p == nil || p.Recovery == nil || !p.Recovery.Lost ||
		p.Recovery.BillKnown || p.Recovery.Untagged {
		return
	}
	p.Recovery.BillKnown = true
	x.payments.Put(p.ID, p)
	x.Set(lostBillKey(tag, p.ID), nil)
}

// sumLostShares is what recovered payments take of a bill, as long as their requests have not been retried.
func (x *tx) sumLostShares(institution, bill string) money.Amount {
	return x.sumLostSharesIf(institution, bill, func(*PaymentRecord) bool { return true })
}

func (x *tx) sumLostSharesIf(institution, bill string, counts func(*PaymentRecord) bool) money.Amount {
	if !x.tracksDoubts() {
		return 0
	}
	var sum money.Amount
	whole := x.view().BillTag(&x.History, institution, bill)
	for _, tag := range appendOnce([]string{whole}, shortenBillTag(whole)) {
		for _, key := range state.Keys(x.Txn, lostBillKey(tag), "", PageMax) {
			if p := x.payments.Get(lastPart(key[len(partLostBill):])); p != nil && p.Recovery.Lost && counts(p) {
				sum += p.UsedAmount()
			}
		}
	}
	return sum
}

// laterPaymentKey has the newest payment of a bill that was made while a peer had not been compared.
func laterPaymentKey(paymentID string) []byte {
	return state.Key(state.KeyRecovery, partTag+state.JoinKey("bill "+billTagOf(paymentID)))
}

func (x *tx) noteLaterPayment(paymentID string) {
	if x.Format >= FormatRoutine && billTagOf(paymentID) != "" {
		x.Set(laterPaymentKey(paymentID), []byte(paymentID))
	}
}

// checkLaterPayment compares a recovered payment with one that was made before the recovery had found it.
func (x *tx) checkLaterPayment(lost *PaymentRecord) {
	id, _ := x.Get(laterPaymentKey(lost.ID))
	if later := x.payments.Get(string(id)); later != nil && lost.Recovery.Lost {
		x.reportOverpaidBill(lost, later)
	}
}

// reportOverpaidBill raises the alarm of a recovered payment if the bill of a payment has got more than it may. Other
// lost payments count only if they were confirmed, because the others may have been declined before this one was made.
func (x *tx) reportOverpaidBill(lost, p *PaymentRecord) {
	if x.Format < FormatRoutine || lost.UsedAmount() == 0 {
		return
	}
	counts := func(other *PaymentRecord) bool { return other.ID == lost.ID || other.SharedSum() > 0 }
	used := x.sumBill(p.Institution, p.Bill.ID) + x.sumLostSharesIf(p.Institution, p.Bill.ID, counts)
	if excess := used - (p.Bill.SelfBorne - p.Bill.OwnPaid); excess > 0 {
		x.raiseMoneyAlarm(AlarmPaidTwice, lost.ID, "", min(excess, lost.UsedAmount()))
	}
}
