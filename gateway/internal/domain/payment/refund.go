package payment

// This file has what a payment records about its refunds; package refund has the refund itself.

import (
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/money"
)

// Share is what a leg gives back in one refund.
type Share struct {
	Leg    int
	Amount money.Amount
}

// Refundable is what of a leg can still be given back: captured, less what is back and what is on its way.
func (l *Leg) Refundable() money.Amount { return l.Captured.Less(l.Refunded + l.Refunding) }

// Refund shares a refund of amount over the legs, the last used one first. The shares count as refunded until
// OnRefundEnd. It returns the shares, or the refusing code.
func (p *Payment) Refund(amount money.Amount) ([]Share, code.Code) {
	if p.State != Captured {
		return nil, code.WrongState
	}
	return p.shareRefund(amount, func(*Leg) bool { return true })
}

// RefundAny is Refund that also works for money that a core system captured for a cancelled, expired or declined
// payment. Beside confirmed money, what was captured against the decision is returned by a refund of exactly its
// amount, or last.
func (p *Payment) RefundAny(amount money.Amount) ([]Share, code.Code) {
	if p.State != Captured && (!p.State.Final() || p.UnexpectedCaptures() == 0) {
		return nil, code.WrongState
	}
	unexpected, confirmed := func(l *Leg) bool { return l.Share == 0 }, func(l *Leg) bool { return l.Share > 0 }
	var left money.Amount
	for i := range p.Legs {
		if unexpected(&p.Legs[i]) {
			left += p.Legs[i].Refundable()
		}
	}
	if amount == left {
		return p.shareRefund(amount, unexpected)
	}
	return p.shareRefund(amount, confirmed, unexpected)
}

// shareRefund takes the legs of each group in turn, the last used one first.
func (p *Payment) shareRefund(amount money.Amount, groups ...func(*Leg) bool) ([]Share, code.Code) {
	if amount <= 0 {
		return nil, code.InvalidAmount
	}
	var shares []Share
	left := amount
	for _, isInGroup := range groups {
		for i := len(p.Legs) - 1; i >= 0 && left > 0; i-- {
			if share := min(left, p.Legs[i].Refundable()); share > 0 && isInGroup(&p.Legs[i]) {
				shares = append(shares, Share{i, share})
				left -= share
			}
		}
	}
	if left > 0 {
		return nil, code.RefundExceedsCaptured
	}
	for _, s := range shares {
		p.Legs[s.Leg].Refunding += s.Amount
	}
	return shares, ""
}

// OnRefundEnd means that a leg's share of a refund has ended, and back of it was refunded. The rest can be refunded
// again.
func (p *Payment) OnRefundEnd(holdID string, share, back money.Amount) {
	_, l := p.findLeg(holdID)
	if l == nil {
		return
	}
	l.Refunding = l.Refunding.Less(share)
	l.Refunded = min(l.Refunded+min(max(back, 0), share), l.Captured)
}

// RefundedSum is what all legs have refunded.
func (p *Payment) RefundedSum() money.Amount {
	var sum money.Amount
	for i := range p.Legs {
		sum += p.Legs[i].Refunded
	}
	return sum
}

// HasOpenRefund reports whether a refund is under way.
func (p *Payment) HasOpenRefund() bool {
	for i := range p.Legs {
		if p.Legs[i].Refunding > 0 {
			return true
		}
	}
	return false
}
