package bank

// This file finds the transfers and entries that need an alarm.

import (
	"time"

	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/fsm/ledger"
)

const (
	// PayWithin is how long after a round or settlement each side has to match or confirm its transfer.
	PayWithin = 30 * 24 * time.Hour
	// unpaidAfter is how long a payer has to record a payment that its payee has confirmed and that was on no list.
	unpaidAfter = 3 * 24 * time.Hour
)

// sumReturned sums the open entries with a transfer's reference that go back between its two regions after a payment.
func (b *Book) sumReturned(t *ledger.OwnTransfer) money.Amount {
	var sum money.Amount
	for _, e := range b.naming[t.Reference] {
		if e.Incoming != t.Incoming && b.isWithPeer(t, e) && (t.SumByHand() > 0 || len(b.listReturnable(t, e)) > 0) {
			sum += e.SumOpen()
		}
	}
	return max(sum, sumUndecided(t))
}

// sumUndecided sums the returns that release 0.4.0 has counted without a decision.
func sumUndecided(t *ledger.OwnTransfer) money.Amount {
	var sum money.Amount
	for _, a := range t.Book.Allocations {
		if a.Undecided {
			sum -= a.Amount
		}
	}
	return sum
}

// findIssue returns what operators must look into and its amount, or nothing. An open entry has its own alarm, and says
// nothing about a transfer, because it may be another export of a row that counts already.
func findIssue(t *ledger.OwnTransfer) (string, money.Amount) {
	allocated := t.Book.SumAllocated()
	switch returned := sumUndecided(t); {
	case allocated > t.Amount:
		return ledger.IssueDouble, allocated - t.Amount
	case t.Book.SumOrdered() > t.Amount && returned == 0:
		return ledger.IssueOverordered, t.Book.SumOrdered() - t.Amount
	case returned > 0:
		return ledger.IssueReturned, returned
	case allocated > 0 && allocated < t.Amount:
		return ledger.IssuePartial, t.Amount - allocated
	}
	return "", 0
}

// isLate reports whether a transfer lacks the confirmation of this region or of its payee after the deadline.
func (b *Book) isLate(t *ledger.OwnTransfer, now time.Time) bool {
	return b.lacksMark(t) && now.Sub(t.Of.At) >= PayWithin
}

// isReceiptUnpaid reports whether the payee has confirmed a transfer of which the payer has no record. The payer knows
// this soon. The payee can only doubt a confirmation that no bank entry backs.
func isReceiptUnpaid(t *ledger.OwnTransfer, now time.Time) bool {
	if !t.Received.Stands() || t.Paid.Stands() || t.Of.Verdict.Why == ledger.RoundAlone {
		return false
	}
	age := now.Sub(t.Received.By.At)
	if t.Received.Revision == 0 && age > 2*PayWithin { // from before the upgrade, when the receipt alone was enough
		return false
	}
	if t.Incoming {
		return t.SumByHand() > 0 && (age >= PayWithin || t.Paid != nil)
	}
	return age >= unpaidAfter && t.SumInstructed() == 0 && t.Book.SumAllocated() < t.Amount
}

// ListAlarms returns the alarms of the kinds transfer_late, receipt_unpaid and bank_differs that should be open.
func (b *Book) ListAlarms(now time.Time) []ledger.RaiseAlarm {
	var alarms []ledger.RaiseAlarm
	for _, t := range b.Transfers {
		id := t.Of.ID + "/" + string(findOtherSide(t))
		add := func(what, id string, amount money.Amount) {
			alarms = append(alarms, ledger.RaiseAlarm{What: what, ID: id, Peer: t.Peer, Amount: amount})
		}
		switch own := t.Mark(t.Incoming); { // each stage has its own ID, because an earlier alarm may have been resolved
		case !b.isLate(t, now):
		case own == nil:
			add(ledger.AlarmTransferLate, id, t.Amount)
		case own.Reversed:
			add(ledger.AlarmTransferLate, id+"/reversed", t.Amount)
		default:
			add(ledger.AlarmTransferLate, id+"/unconfirmed", t.Amount)
		}
		alarms = append(alarms, listIssueAlarms(t, now)...)
		if !b.IsInternal(t) && t.IsPayable() && isReceiptUnpaid(t, now) {
			add(ledger.AlarmReceiptUnpaid, id, t.Amount)
		}
	}
	for _, e := range b.open[:min(len(b.open), UnidentifiedMax)] {
		alarms = append(alarms, makeEntryAlarm(e))
	}
	return alarms
}

func makeEntryAlarm(e *ledger.BankEntry) ledger.RaiseAlarm {
	return ledger.RaiseAlarm{What: ledger.AlarmBankDiffers, ID: e.ID + "/" + ledger.IssueUnidentified, Amount: e.Amount}
}

func listIssueAlarms(t *ledger.OwnTransfer, now time.Time) []ledger.RaiseAlarm {
	issue, amount := findIssue(t)
	if issue == "" || issue == ledger.IssuePartial && !t.Mark(t.Incoming).Stands() && now.Sub(t.Of.At) < PayWithin {
		return nil
	}
	return []ledger.RaiseAlarm{{
		What: ledger.AlarmBankDiffers, ID: t.Reference + "/" + issue, Peer: t.Peer,
		Amount: amount,
	}}
}
