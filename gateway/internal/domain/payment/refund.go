package payment

// This file checks the amount of a refund and splits it over the payment's legs. Package refund then tracks the
// refund until the payers' regions have executed it.

import (
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/money"
)

// Share is the part of one refund that goes to the payer of one leg.
type Share struct {
	Leg    int // Leg is an index into Payment.Legs.
	Amount money.Amount
}

// Refundable returns the most that a new refund may pay back to this leg's payer. Pending refunds count as if they had
// succeeded, so all refunds together never exceed the captured amount.
func (l *Leg) Refundable() money.Amount { return l.Captured.Less(l.Refunded + l.Refunding) }

// Refund splits amount over the legs of a captured payment, starting with the leg that was used last. No other
// refund can use the shares until OnRefundEnd is called. If the refund is rejected, Refund returns an error code and
// changes nothing.
func (p *Payment) Refund(amount money.Amount) ([]Share, code.Code) {
	if p.State != Captured {
		return nil, code.WrongState
	}
	everyLeg := func(*Leg) bool { return true }
	return p.splitRefund(amount, everyLeg)
}

// RefundAny is like Refund, but also accepts a canceled, expired or declined payment for which a core system captured
// money anyway (see UnexpectedCaptures).
//
// A payment can have both confirmed and unexpected captures. If amount is exactly what remains of the unexpected ones,
// only those are refunded. Any other amount is taken from the confirmed captures first.
func (p *Payment) RefundAny(amount money.Amount) ([]Share, code.Code) {
	endedWithUnexpectedCapture := p.State.Final() && p.UnexpectedCaptures() != 0
	if p.State != Captured && !endedWithUnexpectedCapture {
		return nil, code.WrongState
	}
	isUnexpected := func(l *Leg) bool { return l.Share == 0 }
	isConfirmed := func(l *Leg) bool { return l.Share > 0 }
	var unexpected money.Amount
	for i := range p.Legs {
		if isUnexpected(&p.Legs[i]) {
			unexpected += p.Legs[i].Refundable()
		}
	}
	if amount == unexpected {
		return p.splitRefund(amount, isUnexpected)
	}
	return p.splitRefund(amount, isConfirmed, isUnexpected)
}

// splitRefund takes amount from each group of legs in turn. Within a group, it starts with the leg that was used last.
// It reserves the shares only if they cover the whole amount. The groups must not overlap.
func (p *Payment) splitRefund(amount money.Amount, groups ...func(*Leg) bool) ([]Share, code.Code) {
	if amount <= 0 {
		return nil, code.InvalidAmount
	}
	var shares []Share
	unassigned := amount
	for _, isInGroup := range groups {
		for i := len(p.Legs) - 1; i >= 0 && unassigned > 0; i-- {
			l := &p.Legs[i]
			share := min(unassigned, l.Refundable())
			if share > 0 && isInGroup(l) {
				shares = append(shares, Share{i, share})
				unassigned -= share
			}
		}
	}
	if unassigned > 0 {
		return nil, code.RefundExceedsCaptured
	}
	for _, s := range shares {
		p.Legs[s.Leg].Refunding += s.Amount
	}
	return shares, ""
}

// OnRefundEnd records that one leg's share of a refund has ended, and how much of it was refunded. A later refund can
// request the rest of the share again. The leg's refunded total never exceeds what it captured.
func (p *Payment) OnRefundEnd(holdID string, share, refunded money.Amount) {
	l := p.Leg(holdID)
	if l == nil {
		return
	}
	l.Refunding = l.Refunding.Less(share)
	counted := min(max(refunded, 0), share)
	l.Refunded = min(l.Refunded+counted, l.Captured)
}

// RefundedSum returns what all legs have refunded. Pending refunds are not included.
func (p *Payment) RefundedSum() money.Amount {
	var sum money.Amount
	for _, leg := range p.Legs {
		sum += leg.Refunded
	}
	return sum
}

// HasOpenRefund reports whether any leg is still waiting for the outcome of a refund.
func (p *Payment) HasOpenRefund() bool { return p.RefundingSum() > 0 }
