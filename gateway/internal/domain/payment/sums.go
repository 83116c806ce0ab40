package payment

import "gongji/gateway/internal/domain/money"

// CapturedSum is what all legs have captured.
func (p *Payment) CapturedSum() money.Amount {
	var sum money.Amount
	for i := range p.Legs {
		sum += p.Legs[i].Captured
	}
	return sum
}

// Shortfall is what was confirmed and could not be captured.
func (p *Payment) Shortfall() money.Amount {
	var sum money.Amount
	for i := range p.Legs {
		sum += p.Legs[i].Shortfall()
	}
	return sum
}

// CashDue is what the citizen has to pay in another way: the amount less what is held, from the confirm on less what
// was confirmed; all of it where nothing is paid. Refunds leave it as it is.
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

// UsedAmount is the part of the bill that the payment uses: what is held or captured, and all that was asked while
// holds are being requested. Captures against the decision count too, since the money was paid. Refunded money does not
// count.
func (p *Payment) UsedAmount() money.Amount {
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
	return p.CapturedSum() - p.RefundedSum()
}

// UnexpectedCaptures is what homes have captured of legs that were to be released.
func (p *Payment) UnexpectedCaptures() money.Amount {
	var sum money.Amount
	for i := range p.Legs {
		if p.Legs[i].Share == 0 {
			sum += p.Legs[i].Captured
		}
	}
	return sum
}

// Status is the state as platforms see it. A payment for which too little was held is declined, also while that is
// still being released.
func (p *Payment) Status() State {
	if p.isUnfunded() {
		return Declined
	}
	return p.State
}
