package ledger

// This file writes a platform's lists by business day: payments, refunds, and the bill.

import (
	"slices"
	"time"

	"gongji/gateway/internal/domain/payment"
	"gongji/gateway/internal/fsm/state"
)

func dayListKey(list DayList, platform string, at time.Time, id string) string {
	return string(list) + state.JoinKey(platform) + idWithTime(at, id)
}

func (x *tx) storeDayEntry(list DayList, p *PaymentRecord, e DayEntry) {
	if list == ListPayments && x.Format >= FormatHistory && isListedByID(x.Self, e.ID, e.At) {
		return
	}
	e.Institution = p.Institution
	x.Store(state.KeyDayList, dayListKey(list, p.Request.Platform, e.At, e.ID), &e)
}

func (p *PaymentRecord) dayEntry() DayEntry {
	return DayEntry{p.ID, p.Created, p.Institution, p.Status().String(), p.Amount, p.CapturedSum(), p.RefundedSum()}
}

// lastChange is when a record came to its present state.
func lastChange(changes []StateChange, created time.Time) time.Time {
	if len(changes) == 0 {
		return created
	}
	return changes[len(changes)-1].At
}

// listPayment brings a payment's entries up to date, and reports whether more of it stands in the bill now.
func (x *tx) listPayment(p *PaymentRecord) bool {
	first, ended, e := p.Listing == nil, x.Now, p.dayEntry()
	if first { // it may be one of an older format that has ended long ago
		p.Listing, ended = new(Listing), lastChange(p.StateChanges, p.Created)
	}
	if !p.State.Final() {
		if first || p.State == payment.Requested { // also after it was declined, if it is completed
			x.storeDayEntry(ListPayments, p, DayEntry{ID: e.ID, At: e.At})
		}
		return false
	}
	x.storeDayEntry(ListPayments, p, e)
	more := e.Captured - p.Listing.Billed
	if more == 0 {
		return false
	}
	p.Listing.Billed = e.Captured
	// A home may capture a leg that was given up, after the payment has ended; several can in one command.
	if more != e.Captured {
		key := dayListKey(ListBill, p.Request.Platform, ended, p.ID)
		if row := state.Load[DayEntry](x.Tx, state.KeyDayList, key); row != nil {
			more += row.Captured
		}
	}
	x.storeDayEntry(ListBill, p, DayEntry{ID: p.ID, At: ended, Status: e.Status, Amount: p.Amount, Captured: more})
	return ended.Equal(x.Now)
}

// listRefund brings a refund's entries up to date. They are those of the payment's platform, whoever asked for it.
func (x *tx) listRefund(p *PaymentRecord, r *RefundRecord) {
	e := DayEntry{ID: r.ID, At: r.Created, Status: r.State().String(), Amount: r.Amount, Refunded: r.ReturnedAmount()}
	x.storeDayEntry(ListRefunds, p, e)
	if r.State().Final() && e.Refunded > 0 {
		e.At = lastChange(r.StateChanges, r.Created)
		x.storeDayEntry(ListBill, p, e)
	}
}

// keepGrantOrder remembers the order of a payment's grants, in which its declines are shown, and which of
// them are wallets.
func (p *PaymentRecord) keepGrantOrder(offers []Offer, wallets []string) {
	if p.Listing == nil {
		return
	}
	p.Listing.Grants = nil
	p.Listing.Wallets = slices.DeleteFunc(slices.Clone(wallets), func(id string) bool { return len(id) > idMax })
	for _, o := range offers {
		if len(offers) > 1 && len(o.GrantID) <= idMax {
			p.Listing.Grants = append(p.Listing.Grants, o.GrantID)
		}
	}
}

// Decided is when the payment was confirmed, cancelled, declined or found expired; zero before that.
func (p *PaymentRecord) Decided() time.Time {
	var at time.Time
	for _, c := range slices.Backward(p.StateChanges) {
		if s := payment.State(c.State); s == payment.Requested || s == payment.Held {
			break
		}
		at = c.At
	}
	return at
}
