package payment

// This file derives a payment's totals and its public status. None of them is stored.

import "gongji/gateway/internal/domain/money"

// CapturedSum returns what all legs have captured, including UnexpectedCaptures. Refunds do not reduce it.
func (p *Payment) CapturedSum() money.Amount {
	var sum money.Amount
	for _, leg := range p.Legs {
		sum += leg.Captured
	}
	return sum
}

// Shortfall returns the confirmed amount that could not be captured. The payers' regions owe it to the visit region, so
// it is never part of CashDue.
func (p *Payment) Shortfall() money.Amount {
	var sum money.Amount
	for _, leg := range p.Legs {
		sum += leg.Shortfall()
	}
	return sum
}

// CashDue returns what the patient must pay in another way. While the payment is held, that is the amount that is not
// held. After the confirmation, it is the amount that was not confirmed. In every other state, it is the whole amount.
// Refunds do not change it.
func (p *Payment) CashDue() money.Amount {
	switch p.State {
	case Held:
		return p.Amount - p.Held
	case Capturing, Captured:
		return p.Amount - p.Confirmed
	case Requested, Declined, Releasing, Released, Expired:
	}
	return p.Amount
}

// UsedAmount returns the part of the bill that no other payment may cover. While holds are being requested, that is the
// whole requested amount. Later it is what is held or captured. UnexpectedCaptures count too, because that money was
// paid. Refunded money never counts, even if a completion or a recovery has reopened the payment.
func (p *Payment) UsedAmount() money.Amount {
	if p.State != Releasing {
		return p.usedBeforeRefunds().Less(p.RefundedSum())
	}
	held := p.Held
	for _, leg := range p.Legs {
		if !leg.Earlier { // Held has nothing of an earlier attempt.
			held = held.Less(leg.Refunded)
		}
	}
	return max(held, p.KeptSum())
}

// ReplayUsedAmount is UsedAmount for the log. In an old data format, only a final payment subtracts its refunds.
func (p *Payment) ReplayUsedAmount(isOldFormat bool) money.Amount {
	if isOldFormat && !p.State.Final() {
		return p.usedBeforeRefunds()
	}
	return p.UsedAmount()
}

func (p *Payment) usedBeforeRefunds() money.Amount {
	switch p.State {
	case Requested:
		return p.Amount + p.UnexpectedCaptures()
	case Held:
		return p.Held + p.UnexpectedCaptures()
	case Capturing:
		return p.Confirmed + p.UnexpectedCaptures()
	case Releasing:
		return max(p.Held, p.CapturedSum())
	case Captured, Declined, Released, Expired:
	}
	return p.CapturedSum()
}

// UnexpectedCaptures returns what the payers' regions have captured for legs that they should have released.
func (p *Payment) UnexpectedCaptures() money.Amount {
	var sum money.Amount
	for _, leg := range p.Legs {
		if leg.Share == 0 {
			sum += leg.Captured
		}
	}
	return sum
}

// Status returns the state that platforms see. A payment for which too little could be held is shown as Declined
// immediately, even while its holds are still being released.
func (p *Payment) Status() State {
	if p.isUnfunded() {
		return Declined
	}
	return p.State
}
