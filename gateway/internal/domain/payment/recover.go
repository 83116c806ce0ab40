package payment

// This file rebuilds a payment after a restore from a backup has lost the end of the log. The time that the lost
// entries covered is called the lost interval. The recovery has three steps:
//
//  1. MergeLeg collects facts about the legs. They arrive from several sources, such as the payers' regions and the
//     core system, in any order.
//  2. The functions in infer.go deduce what no source states, such as the amount and the legs that were given up.
//  3. Settle derives the state of the payment from its legs.

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
	"time"

	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/money"
)

// LostLeg is what a source knows about a leg from the lost interval. The embedded Leg has the amounts and names that
// are known. Its State is the final state that the payer's region reported, or 0 if there is none.
type LostLeg struct {
	Leg

	Release bool // Release means that the visit region had decided to release the leg.
}

// isGap reports whether the leg is only a placeholder for one that no source has reported. A real leg always requests a
// positive amount.
func (l *Leg) isGap() bool { return l.Asked == 0 }

// HasGap reports whether a leg is missing before one that is known.
func (p *Payment) HasGap() bool {
	return slices.ContainsFunc(p.Legs, func(l Leg) bool { return l.isGap() })
}

// MergeLeg adds facts to a leg, creates the leg if necessary, and reports whether anything changed. Facts are ignored
// if they name another region than the leg does.
//
// Each missing leg before a new one receives a placeholder, so that its hold ID is never reused. A placeholder is a
// declined leg of the region self, which is the visit region.
func (p *Payment) MergeLeg(facts *LostLeg, self string) bool {
	dash := strings.LastIndexByte(facts.HoldID, '-')
	n, err := strconv.Atoi(facts.HoldID[dash+1:])
	if err != nil {
		return false
	}
	if n < 1 || n > LegsKept || HoldID(p.ID, n) != facts.HoldID {
		return false
	}
	isNew := n > len(p.Legs) || p.Legs[n-1].isGap()
	if isNew {
		if added := p.addLeg(n, facts, self); !added {
			return false
		}
	}
	l := &p.Legs[n-1]
	before := *l
	if l.Region == facts.Region {
		l.merge(facts)
	}
	return isNew || *l != before
}

// addLeg creates the n-th leg, counting from 1. It returns false and changes nothing if the facts do not show that an
// amount was requested.
func (p *Payment) addLeg(n int, facts *LostLeg, self string) bool {
	asked := max(facts.Asked, facts.Share)
	if asked <= 0 {
		return false
	}
	if p.Status() == Declined && n > len(p.Legs) && p.isCompletable() {
		// A declined emergency payment has a new leg, so it was attempted again in the lost interval.
		for i := range p.Legs {
			p.Legs[i].Earlier = true
		}
		p.State = Requested
		p.Cause = CauseNone
		p.Declines = nil
		p.AutoConfirm = false
	}
	for len(p.Legs) < n {
		p.Legs = append(p.Legs, Leg{
			HoldID:  HoldID(p.ID, len(p.Legs)+1),
			Region:  self,
			State:   LegDeclined,
			Earlier: true,
		})
	}
	p.Legs[n-1] = Leg{
		HoldID:  facts.HoldID,
		GrantID: facts.GrantID,
		Region:  facts.Region,
		State:   LegRequested,
		Asked:   asked,
	}
	return true
}

// merge applies the facts in the order in which they happened: the placed hold, the decision, and the outcome. The
// state only moves forward, so a fact that is already known changes nothing.
func (l *Leg) merge(facts *LostLeg) {
	placed := max(facts.Amount, facts.Share)
	if l.State == LegRequested && placed > 0 {
		l.State = LegPlaced
		l.Amount = min(placed, l.Asked)
		l.Payer = facts.Payer
		l.PayerName = facts.PayerName
		if l.Amount < l.Asked {
			l.LimitedBy = code.BalanceInsufficient
		}
	}
	switch {
	case l.isUndecided() && facts.Share > 0:
		l.State = LegCapturing
		l.Share = facts.Share
		l.Amount = max(l.Amount, facts.Share)
	case l.isUndecided() && facts.Release:
		l.State = LegReleasing
		l.GivenUp = facts.GivenUp
		if l.GivenUp {
			l.Amount = 0
		}
	}
	l.mergeEnd(facts)
}

// mergeEnd applies the outcome by the same rules as OnLegCaptured and OnLegReleased.
func (l *Leg) mergeEnd(facts *LostLeg) {
	if l.State.Final() || !facts.State.Final() {
		return
	}
	wasCaptured := facts.State == LegCaptured
	switch {
	case wasCaptured && l.State == LegCapturing:
		l.State = LegCaptured
		l.Captured = max(min(facts.Captured, l.Share), 0)
	case wasCaptured && l.State == LegReleasing:
		l.State = LegCaptured
		l.Captured = max(min(facts.Captured, l.Asked), 0)
	case wasCaptured:
		// A capture counts only after the visit region's decision.
	case l.State == LegCapturing:
		l.State = LegCaptureFailed
		l.Claim = facts.Claim
	case l.State == LegRequested:
		l.State = LegDeclined
	default:
		l.State = LegReleased
	}
}

// HasUndecidedLeg reports whether any leg is requested or placed, so that a decision on it may have been lost.
func (p *Payment) HasUndecidedLeg() bool {
	return slices.ContainsFunc(p.Legs, func(l Leg) bool { return l.isUndecided() })
}

// Settle derives the payment's state from its legs, and resends every decision whose outcome is missing. It requests no
// further holds. The argument at is the time of the last fact.
//
// A leg with a share implies a capture of the placed legs before it, and with AutoConfirm of every placed leg. Those
// legs are captured only if proven is true. It is false if a fact is only a peer's claim, or if the request is lost and
// MayHaveReplacedLeg is true. All other placed legs are released, and the second result is the part that the platform
// may have confirmed. Legs that SumUnprovenLegs counts can still be captured, so the caller raises an alarm for them.
func (p *Payment) Settle(now, at time.Time, proven bool) ([]Effect, money.Amount) {
	p.Candidates = nil
	var doubtful money.Amount
	last := p.lastLegWithShare()
	switch {
	case last >= 0:
		doubtful = p.settleCapture(last, proven)
	case p.mayStayHeld():
		p.State = Held
		p.Cause = CauseNone
		p.Held = p.PlacedSum()
	default:
		p.settleRelease(at)
	}
	var effects []Effect
	for i := range p.Legs {
		if l := &p.Legs[i]; l.awaitsOutcome() {
			l.Wait = ResendFirst / 2 // The next line doubles this, so the first interval is ResendFirst.
			decision := p.resendDecision(i, now)
			effects = append(effects, decision)
		}
	}
	p.endIfComplete()
	return effects, doubtful
}

// settleCapture rebuilds a confirmed payment, in which last is the index of the last leg with a share. It returns the
// amount that is released although the platform may have confirmed it.
//
// It relies on the order in which captureLegs assigns shares. Every placed leg before one with a share had its whole
// amount as its share. No leg after a partial share had any share.
func (p *Payment) settleCapture(last int, proven bool) money.Amount {
	var doubtful money.Amount
	lastIsPartial := p.Legs[last].Share < p.Legs[last].Amount
	p.State = Capturing
	p.Cause = CauseNone
	p.Confirmed = 0
	for i := range p.Legs {
		l := &p.Legs[i]
		switch {
		case l.State == LegRequested:
			l.State = LegReleasing
			l.GivenUp = true
		case l.State == LegPlaced && proven && (i < last || p.AutoConfirm):
			l.State = LegCapturing
			l.Share = l.Amount
		case l.State == LegPlaced:
			l.State = LegReleasing
			if !lastIsPartial || i < last {
				doubtful += l.Amount
			}
		case i < last && l.Share == 0 && l.Amount > 0 && !l.Earlier:
			// This leg was released although a later one has a share, so it must have been given up.
			l.GivenUp = true
			l.Amount = 0
		}
		p.Confirmed += l.Share
	}
	p.Held = p.CoveredSum()
	return doubtful
}

// mayStayHeld reports whether the platform may have received a response with the status "held", and may therefore still
// send a decision.
func (p *Payment) mayStayHeld() bool {
	placed := p.PlacedSum()
	holdsEnough := placed > 0 && (p.AllowPartial || placed >= p.Amount)
	stillRequesting := slices.ContainsFunc(p.Legs, func(l Leg) bool { return l.State == LegRequested })
	return holdsEnough && !stillRequesting && !p.AutoConfirm && !p.wasReleased()
}

// wasReleased reports whether the legs of a payment without shares show that it was canceled or has expired. The
// evidence is a leg of the current attempt that held money and is no longer placed.
func (p *Payment) wasReleased() bool {
	return slices.ContainsFunc(p.Legs, func(l Leg) bool {
		return l.Amount > 0 && !l.Earlier && l.Share == 0 && l.State != LegPlaced
	})
}

// settleRelease releases a payment that has no known capture and cannot stay held. A cause that the payment already has
// is kept. Otherwise, the time of the last fact distinguishes a cancellation from an expiry, and a payment that shows
// neither is declined.
func (p *Payment) settleRelease(at time.Time) {
	var inferred Cause
	switch {
	case !p.wasReleased():
		inferred = CauseShort
	case at.Before(p.DecideBy):
		inferred = CauseCancelled
	default:
		inferred = CauseExpired
	}
	p.State = Releasing
	p.Cause = cmp.Or(p.Cause, inferred)
	p.Held = 0
	if p.Cause != CauseShort {
		p.Held = p.CoveredSum()
	}
	for i := range p.Legs {
		l := &p.Legs[i]
		if l.isUndecided() {
			l.State = LegReleasing
		}
		// A declined payment should show a reason. If none is known, the first known grant is listed as unreachable.
		if p.Cause == CauseShort && len(p.Declines) == 0 && l.GrantID != "" {
			p.Declines = append(p.Declines, Decline{l.GrantID, l.Region, code.RegionUnreachable})
		}
	}
}

// ApplyTerms applies Amount, AllowPartial and AutoConfirm to a recovered payment. If the request was lost, these terms
// become known only when the platform retries it. A held payment is then declined or captured if the terms require it.
func (p *Payment) ApplyTerms(now time.Time) []Effect {
	holdsTooMuch := p.Held > p.Amount
	holdsTooLittle := p.Held < p.Amount && !p.AllowPartial
	switch {
	case p.State != Held:
		// The amount p.Held may include a leg that was given up, so it is limited to the payment's amount.
		p.Held = min(p.Held, p.Amount)
	case holdsTooMuch:
		// A leg was given up, but no source shows which one, so none of them is safe to capture.
		return p.declineUnderfunded(now)
	case p.isOverdue(now):
		// Nothing is done here. The next call of Expire releases the payment.
	case holdsTooLittle:
		return p.declineUnderfunded(now)
	case p.AutoConfirm:
		return p.captureLegs(now, p.Held)
	}
	return nil
}
