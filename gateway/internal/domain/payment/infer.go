package payment

// This file deduces what the sources of a recovery do not state. recover.go describes the whole recovery.
//
// The main difficulty is a leg that was given up. Its hold may have been placed late, and then looks like any other
// placed hold. It must not be captured, because a later leg or the patient's cash has covered the same money. The
// deductions rely on one rule: each leg requests exactly what the earlier legs have left uncovered. If the facts remain
// ambiguous, a function returns the doubtful amount, and the caller raises an alarm.

import (
	"slices"

	"gongji/gateway/internal/domain/money"
)

// lastLegWithShare returns the index of the last leg that the visit region decided to capture, or -1 if there is none.
func (p *Payment) lastLegWithShare() int {
	for i, l := range slices.Backward(p.Legs) {
		if l.Share > 0 {
			return i
		}
	}
	return -1
}

// CoveredSum returns what the known legs of the current attempt have held. Unlike PlacedSum, it includes the legs that
// have since been captured or released.
func (p *Payment) CoveredSum() money.Amount {
	var sum money.Amount
	for _, leg := range p.Legs {
		if !leg.Earlier {
			sum += leg.Amount
		}
	}
	return sum
}

// SharedSum returns the sum of the known shares. The platform has confirmed at least this amount.
func (p *Payment) SharedSum() money.Amount {
	var sum money.Amount
	for _, leg := range p.Legs {
		sum += leg.Share
	}
	return sum
}

// InferAmount sets the amount of a payment whose request is lost. Each leg implies an amount, which is what it
// requested plus what the earlier legs covered. The largest of these is used.
//
// A leg counts as given up if it has no share, is no longer placed, and precedes a leg with a share. It covered
// nothing. A later call may learn of such a leg, and can therefore reduce the amount.
func (p *Payment) InferAmount() {
	var covered money.Amount
	last := p.lastLegWithShare()
	p.Amount = 0
	for i, l := range p.Legs {
		p.Amount = max(p.Amount, covered+l.Asked)
		givenUp := i < last && l.Share == 0 && l.State != LegPlaced
		if !givenUp {
			covered += l.Amount
		}
	}
}

// MayHaveReplacedLeg reports whether a payment whose request is lost may have given up a leg, and requested the same
// money from a later one. Only the amount in the platform's retry can then show which legs count.
//
// It infers the amount twice. The first sum counts only the legs with a share as covered, and the second also counts
// the placed legs. If the second amount is larger, one of the placed legs may have been replaced.
func (p *Payment) MayHaveReplacedLeg() bool {
	var shared, placed, released money.Amount // These sum up what the legs before the current one have held.
	var provenAmount, possibleAmount money.Amount
	for _, l := range p.Legs {
		if l.Earlier {
			continue
		}
		provenAmount = max(provenAmount, shared+l.Asked)
		possibleAmount = max(possibleAmount, shared+placed+l.Asked)
		switch {
		case l.Share > 0:
			shared += l.Amount
		case l.State != LegPlaced:
			released += l.Amount
		case released > 0:
			// A placed leg follows a released one. Either the released leg was given up, or the payment was canceled and only
			// that release is known.
			return true
		default:
			placed += l.Amount
		}
	}
	return possibleAmount > provenAmount
}

// SumUnprovenLegs sums the placed legs before the last leg that held money in the visit region, which self names. That
// leg is recovered from the core system, which does not show the requested amount. Without that amount, it is unknown
// whether the earlier legs were given up. The result is 0 if the legs cover the whole payment.
func (p *Payment) SumUnprovenLegs(self string) money.Amount {
	var placed, unproven money.Amount
	for _, l := range p.Legs {
		if l.Region == self && l.Amount > 0 && !l.Earlier {
			unproven = placed
		}
		if l.State == LegPlaced {
			placed += l.Amount
		}
	}
	if p.CoveredSum() >= p.Amount {
		return 0
	}
	return unproven
}

// SumLaterOpenLegs sums the placed legs that follow the current attempt's first leg with a positive Amount. Any of
// them may have been given up, in which case the patient has paid its amount in cash. The result is 0 unless the
// payment has AllowPartial.
func (p *Payment) SumLaterOpenLegs() money.Amount {
	var covered, sum money.Amount
	for _, l := range p.Legs {
		if l.State == LegPlaced && covered > 0 && p.AllowPartial {
			sum += l.Amount
		}
		if !l.Earlier {
			covered += l.Amount
		}
	}
	return sum
}

// GiveUpLaterOpenLegs gives up the placed legs after the last leg with a share, and returns what they held. It applies
// only to a payment with both AutoConfirm and AllowPartial. Settle could otherwise capture those legs, although the
// patient may have paid their amount in cash.
func (p *Payment) GiveUpLaterOpenLegs() money.Amount {
	last := p.lastLegWithShare()
	if last < 0 || !p.AutoConfirm || !p.AllowPartial {
		return 0
	}
	var doubtful money.Amount
	for i := last + 1; i < len(p.Legs); i++ {
		if l := &p.Legs[i]; l.State == LegPlaced {
			doubtful += l.Amount
			l.markGivenUp()
		}
	}
	return doubtful
}

// SumUnconfirmedLegs returns what is held for a payment whose automatic confirmation may have been lost. No leg shows a
// capture, so Settle releases this money although the platform may have been notified of a confirmation.
func (p *Payment) SumUnconfirmedLegs() money.Amount {
	placed := p.PlacedSum()
	awaitsAutoConfirm := p.State == Requested && p.AutoConfirm && p.lastLegWithShare() < 0
	holdsEnough := p.AllowPartial || placed >= p.Amount
	if awaitsAutoConfirm && holdsEnough {
		return placed
	}
	return 0
}

// GiveUpReplacedLegs marks the legs that were given up in the lost interval although their holds were placed. A leg was
// given up if a later leg requested the same money.
//
// If several placed legs could have been the one that was given up, it keeps the earlier ones and gives up the later
// ones. It returns the amount that it gave up by this guess.
func (p *Payment) GiveUpReplacedLegs() money.Amount {
	var shared, placed, doubtful money.Amount
	for i := range p.Legs {
		l := &p.Legs[i]
		// This leg was replaced if coveredBefore, its own amount and a later leg's request together exceed the payment.
		isReplaced := func(coveredBefore money.Amount) bool {
			return slices.ContainsFunc(p.Legs[i+1:], func(later Leg) bool {
				return coveredBefore+l.Amount+later.Asked > p.Amount
			})
		}
		switch {
		case l.Earlier || l.Amount == 0:
			// The leg already contributes nothing.
		case l.Share > 0 || l.Captured > 0:
			shared += l.Amount
		case isReplaced(shared):
			// The leg was replaced even if none of the earlier placed legs counted.
			l.markGivenUp()
		case l.State != LegPlaced:
			// The leg was released, so it cannot be captured by mistake.
		case isReplaced(shared + placed):
			// Either this leg or an earlier placed leg was replaced.
			doubtful += l.Amount
			l.markGivenUp()
		default:
			placed += l.Amount
		}
	}
	return doubtful
}

// markGivenUp removes the leg's amount from the payment. If the hold is still placed, Settle then sends its release.
func (l *Leg) markGivenUp() {
	l.GivenUp = true
	l.Amount = 0
	if l.State == LegPlaced {
		l.State = LegReleasing
	}
}
