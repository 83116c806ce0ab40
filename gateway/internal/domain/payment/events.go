package payment

// This file has the events of a payment: answers of the payers' homes, decisions of the platform, and deadlines.

import (
	"cmp"
	"slices"
	"time"

	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/money"
)

// OnLegPlaced means that a leg's home holds amount. A leg that was given up meanwhile stays given up: its release is on
// the way. If the home holds less than was asked and gives no reason, it is the balance.
func (p *Payment) OnLegPlaced(now time.Time, holdID string, amount money.Amount, limitedBy code.Code) []Effect {
	effects := p.expireIfLate(now)
	_, l := p.findLeg(holdID)
	if l == nil || l.State != LegRequested || p.State != Requested {
		return effects
	}
	l.State, l.Amount = LegPlaced, min(amount, l.Asked)
	if l.Amount < l.Asked {
		l.LimitedBy = cmp.Or(limitedBy, code.BalanceInsufficient)
	}
	return p.askNext(now)
}

// OnLegRefused means that a leg's home holds nothing, and will not.
func (p *Payment) OnLegRefused(now time.Time, holdID string, code code.Code) []Effect {
	effects := p.expireIfLate(now)
	_, l := p.findLeg(holdID)
	if l == nil {
		return effects
	}
	switch {
	case l.State == LegRequested && p.State == Requested:
		l.State = LegDeclined
		p.Declines = append(p.Declines, Decline{l.GrantID, l.Region, code})
		return p.askNext(now)
	case l.State == LegReleasing && l.Amount == 0:
		// The release was sent before this answer came; there is nothing to release.
		l.State = LegReleased
		p.endIfComplete()
	}
	return effects
}

// expireIfLate expires a payment whose deadline has passed, so that no later answer counts, even if Expire was not
// called yet.
func (p *Payment) expireIfLate(now time.Time) []Effect {
	if p.State == Requested && !now.Before(p.DecideBy) {
		return p.Expire(now)
	}
	return nil
}

// Confirm captures amount of what is held. It returns the refusing code, or the effects.
func (p *Payment) Confirm(now time.Time, amount money.Amount) ([]Effect, code.Code) {
	if code := p.checkDecidable(now); code != "" {
		return nil, code
	}
	if amount <= 0 || amount > p.PlacedSum() {
		return nil, code.InvalidAmount
	}
	return p.captureLegs(now, amount), ""
}

// Cancel releases everything. It returns the refusing code, or the effects.
func (p *Payment) Cancel(now time.Time) ([]Effect, code.Code) {
	if code := p.checkDecidable(now); code != "" {
		return nil, code
	}
	return p.releaseLegs(now, CauseCancelled), ""
}

// checkDecidable returns why the platform may not decide now: expired from DecideBy on, wrong_state for what is not
// held, so that a second confirm under a new id is refused too.
func (p *Payment) checkDecidable(now time.Time) code.Code {
	switch {
	case p.State == Held && now.Before(p.DecideBy):
		return ""
	case p.State == Held, p.State == Expired, p.State == Releasing && p.Cause == CauseExpired,
		p.State == Requested && !now.Before(p.DecideBy):
		return code.Expired
	}
	return code.WrongState
}

// Expire does what is due: it gives up legs that have not answered, releases what was not decided in time, repeats
// decisions that have not been answered, and ends the time in which an emergency can be completed.
func (p *Payment) Expire(now time.Time) []Effect {
	var effects []Effect
	if (p.State == Requested || p.State == Held) && !now.Before(p.DecideBy) {
		if p.State == Requested {
			p.Candidates, p.Held = nil, p.PlacedSum()
		}
		effects = p.releaseLegs(now, CauseExpired)
	}
	for i := range p.Legs {
		l := &p.Legs[i]
		switch {
		case l.State == LegRequested && p.State == Requested && !now.Before(l.Deadline):
			l.GivenUp = true
			p.Declines = append(p.Declines, Decline{l.GrantID, l.Region, code.RegionUnreachable})
			effects = append(effects, p.releaseLeg(i, now))
			effects = append(effects, p.askNext(now)...)
		case (l.State == LegCapturing || l.State == LegReleasing) && !now.Before(l.Resend):
			effects = append(effects, p.repeatDecision(i, now))
		}
	}
	if p.isCompletable() && !now.Before(p.CompleteBy) {
		p.Lapsed = true
	}
	return effects
}

// repeatDecision sends a leg its decision again, and doubles the wait until the next time.
func (p *Payment) repeatDecision(i int, now time.Time) Effect {
	l := &p.Legs[i]
	l.Wait = min(2*l.Wait, ResendMax)
	l.Resend = now.Add(l.Wait)
	if l.State == LegCapturing {
		return Effect{SendCapture, i}
	}
	return Effect{SendRelease, i}
}

// OnLegCaptured means that a leg's home has captured amount. After the decision this answer is final, even if the home
// was told to release: what was captured counts, up to what was asked. Before the decision nothing can have been
// captured, and the answer is ignored; the home repeats it when it receives the decision.
func (p *Payment) OnLegCaptured(holdID string, amount money.Amount) {
	_, l := p.findLeg(holdID)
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
	l.State, l.Captured = LegCaptured, max(amount, 0)
	p.endIfComplete()
}

// OnLegReleased means that a leg's home holds nothing any more. forced: two operators there released it. A leg that was
// to be captured has then failed, with a claim; for one that had not answered yet the next payer is asked.
func (p *Payment) OnLegReleased(now time.Time, holdID string, forced bool) []Effect {
	_, l := p.findLeg(holdID)
	if l == nil {
		return nil
	}
	switch l.State {
	case LegRequested:
		return p.OnLegRefused(now, holdID, code.CoreUnavailable)
	case LegCapturing:
		l.State, l.Claim = LegCaptureFailed, forced
	case LegPlaced, LegReleasing:
		l.State = LegReleased
	case LegDeclined, LegCaptured, LegReleased, LegCaptureFailed:
	}
	p.endIfComplete()
	return nil
}

// OnLegFailed means that a leg's home could not capture the money, and has released it.
func (p *Payment) OnLegFailed(now time.Time, holdID string) []Effect {
	return p.OnLegReleased(now, holdID, false)
}

// OnEnquiry answers a home whose hold is in doubt: the effects send the leg's decision again, or the second result says
// that there is none yet. Past DecideBy the payment expires first, so there is one.
func (p *Payment) OnEnquiry(now time.Time, holdID string) ([]Effect, bool) {
	var effects []Effect
	if (p.State == Held || p.State == Requested) && !now.Before(p.DecideBy) {
		effects = p.Expire(now)
	}
	i, l := p.findLeg(holdID)
	if l == nil || slices.ContainsFunc(effects, func(e Effect) bool { return e.Leg == i }) {
		return effects, false
	}
	switch l.State {
	case LegCapturing, LegCaptured:
		if l.Share > 0 {
			return append(effects, Effect{SendCapture, i}), false
		}
		return append(effects, Effect{SendRelease, i}), false
	case LegReleasing, LegReleased, LegDeclined, LegCaptureFailed:
		return append(effects, Effect{SendRelease, i}), false
	case LegRequested, LegPlaced:
	}
	return effects, true
}
