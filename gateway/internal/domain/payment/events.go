package payment

// This file applies the events of a payment. They are the responses of the payers' regions, the platform's decisions,
// and deadlines. A response can be late or duplicated, so each method ignores one that does not fit the leg's state.

import (
	"cmp"
	"slices"
	"time"

	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/money"
)

// OnLegPlaced records that the payer's region holds amount, and continues with the next payer if necessary. If the
// region holds less than was requested and names no limit, the reason is taken to be the balance.
//
// A leg that was given up in the meantime stays given up, because its release has already been sent.
func (p *Payment) OnLegPlaced(now time.Time, holdID string, amount money.Amount, limitedBy code.Code) []Effect {
	effects := p.expireIfLate(now)
	l := p.Leg(holdID)
	if l == nil || l.State != LegRequested || p.State != Requested {
		return effects
	}
	l.State = LegPlaced
	l.Amount = min(amount, l.Asked)
	if l.Amount < l.Asked {
		l.LimitedBy = cmp.Or(limitedBy, code.BalanceInsufficient)
	}
	return p.requestNextHold(now)
}

// OnLegRefused records that the payer's region has declined the hold, and will never place it. A payment that was
// waiting for this response continues with the next payer.
func (p *Payment) OnLegRefused(now time.Time, holdID string, reason code.Code) []Effect {
	effects := p.expireIfLate(now)
	l := p.Leg(holdID)
	if l == nil {
		return effects
	}
	switch {
	case l.State == LegRequested && p.State == Requested:
		l.State = LegDeclined
		p.Declines = append(p.Declines, Decline{l.GrantID, l.Region, reason})
		return p.requestNextHold(now)
	case l.State == LegReleasing && l.Amount == 0:
		// A release was sent before this response arrived. Nothing was held, so its outcome need not be awaited.
		l.State = LegReleased
		p.endIfComplete()
	}
	return effects
}

// expireIfLate expires a payment that is still requesting holds at DecideBy. A hold that is reported at or after
// DecideBy is therefore never used, even if Expire has not been called yet.
func (p *Payment) expireIfLate(now time.Time) []Effect {
	if p.State == Requested && !now.Before(p.DecideBy) {
		return p.Expire(now)
	}
	return nil
}

// Confirm applies the platform's decision to capture amount, which must be positive and at most what is held. The rest
// is released. If the decision is rejected, Confirm returns an error code and changes nothing.
func (p *Payment) Confirm(now time.Time, amount money.Amount) ([]Effect, code.Code) {
	if rejection := p.checkDecidable(now); rejection != "" {
		return nil, rejection
	}
	if amount <= 0 || amount > p.PlacedSum() {
		return nil, code.InvalidAmount
	}
	return p.captureLegs(now, amount), ""
}

// Cancel applies the platform's decision to release every hold. If the decision is rejected, Cancel returns an error
// code and changes nothing.
func (p *Payment) Cancel(now time.Time) ([]Effect, code.Code) {
	if rejection := p.checkDecidable(now); rejection != "" {
		return nil, rejection
	}
	return p.releaseLegs(now, CauseCancelled), ""
}

// checkDecidable returns an empty code if the platform may confirm or cancel now. A payment that was not decided before
// DecideBy returns expired, even if Expire has not been called yet. Any other payment that is not held returns
// wrong_state, so a second confirmation is rejected even if it has a new request ID.
func (p *Payment) checkDecidable(now time.Time) code.Code {
	hasExpired := p.State == Expired || (p.State == Releasing && p.Cause == CauseExpired)
	if hasExpired || p.isOverdue(now) {
		return code.Expired
	}
	if p.State != Held {
		return code.WrongState
	}
	return ""
}

// isOverdue reports whether DecideBy has passed without a decision, so that the payment must now expire.
func (p *Payment) isOverdue(now time.Time) bool { return p.isUndecided() && !now.Before(p.DecideBy) }

// Expire does all the work that is due:
//
//   - It releases a payment that was not decided before DecideBy.
//   - It gives up a leg whose hold request has no response, and continues with the next payer. The leg is released,
//     because its hold may have been placed.
//   - It resends each capture or release whose outcome has not arrived.
//   - It ends the period in which a declined emergency payment can be attempted again.
func (p *Payment) Expire(now time.Time) []Effect {
	var effects []Effect
	if p.isOverdue(now) {
		if p.State == Requested {
			p.Candidates = nil
			p.Held = p.PlacedSum()
		}
		effects = p.releaseLegs(now, CauseExpired)
	}
	for i := range p.Legs {
		l := &p.Legs[i]
		switch {
		case l.State == LegRequested && p.State == Requested && !now.Before(l.Deadline):
			l.GivenUp = true
			p.Declines = append(p.Declines, Decline{l.GrantID, l.Region, code.RegionUnreachable})
			release := p.releaseLeg(i, now)
			effects = append(effects, release)
			next := p.requestNextHold(now)
			effects = append(effects, next...)
		case l.awaitsOutcome() && !now.Before(l.Resend):
			decision := p.resendDecision(i, now)
			effects = append(effects, decision)
		}
	}
	if p.isCompletable() && !now.Before(p.CompleteBy) {
		p.Lapsed = true
	}
	return effects
}

// resendDecision returns a leg's capture or release again, and doubles the interval up to ResendMax. The number of
// attempts is unlimited, because the payer's region keeps a placed hold until it learns the decision.
func (p *Payment) resendDecision(i int, now time.Time) Effect {
	l := &p.Legs[i]
	l.Wait = min(2*l.Wait, ResendMax)
	l.Resend = now.Add(l.Wait)
	if l.State == LegCapturing {
		return Effect{SendCapture, i}
	}
	return Effect{SendRelease, i}
}

// OnLegCaptured records that the payer's region has captured amount. At most the leg's share is counted.
//
// The report is also final for a leg that was being released, because the money has left the account. At most the
// requested amount is counted in that case.
//
// Nothing can have been captured before the decision, so a report that arrives before the decision is ignored. The
// payer's region sends it again when it receives the decision.
func (p *Payment) OnLegCaptured(holdID string, amount money.Amount) {
	l := p.Leg(holdID)
	if l == nil {
		return
	}
	switch l.State {
	case LegCapturing:
		amount = min(amount, l.Share)
	case LegReleasing:
		amount = min(amount, l.Asked)
	case LegRequested, LegPlaced, LegDeclined, LegCaptured, LegReleased, LegCaptureFailed:
		return
	}
	l.State = LegCaptured
	l.Captured = max(amount, 0)
	p.endIfComplete()
}

// OnLegReleased records that the payer's region holds nothing any more. The argument forced means that two operators in
// that region released the hold.
//
// A leg that was being captured has failed, and a forced release gives the visit region a claim. A leg that was still
// requested counts as declined, and the payment continues with the next payer.
func (p *Payment) OnLegReleased(now time.Time, holdID string, forced bool) []Effect {
	l := p.Leg(holdID)
	if l == nil {
		return nil
	}
	switch l.State {
	case LegRequested:
		return p.OnLegRefused(now, holdID, code.CoreUnavailable)
	case LegCapturing:
		l.State = LegCaptureFailed
		l.Claim = forced
	case LegPlaced, LegReleasing:
		l.State = LegReleased
	case LegDeclined, LegCaptured, LegReleased, LegCaptureFailed:
	}
	p.endIfComplete()
	return nil
}

// OnLegFailed records that the payer's region could not capture the money, and has released it. The decision to capture
// remains in force, so the leg's share becomes a shortfall.
func (p *Payment) OnLegFailed(now time.Time, holdID string) []Effect {
	return p.OnLegReleased(now, holdID, false)
}

// OnEnquiry responds to a payer's region whose hold is in doubt. A leg that is capturing or captured receives its
// capture again, if it has a share. Any other decided leg receives a release. That includes a leg whose capture has
// failed, because its share is already a shortfall and must not be taken later. The second result is true if the leg is
// still undecided. An overdue payment expires first, so there is always a decision from DecideBy on.
func (p *Payment) OnEnquiry(now time.Time, holdID string) ([]Effect, bool) {
	var effects []Effect
	if p.isOverdue(now) {
		effects = p.Expire(now)
	}
	i, l := p.findLeg(holdID)
	alreadyIncluded := slices.ContainsFunc(effects, func(e Effect) bool { return e.Leg == i })
	if l == nil || alreadyIncluded {
		return effects, false
	}
	switch l.State {
	case LegCapturing, LegCaptured:
		if l.Share > 0 {
			return append(effects, Effect{SendCapture, i}), false
		}
		// The leg was captured although the decision was to release it.
		return append(effects, Effect{SendRelease, i}), false
	case LegReleasing, LegReleased, LegDeclined, LegCaptureFailed:
		return append(effects, Effect{SendRelease, i}), false
	case LegRequested, LegPlaced:
	}
	return effects, true
}
