package payment

// This file rebuilds a payment after a restore. Facts about its legs arrive from several sources in any order.
// Settle then derives the payment's own state from them.

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
	"time"

	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/money"
)

// LostLeg is what happened to a leg in the part of the log that was lost. Its Leg has the amounts and names that are
// known, and the state that the home reported at the end, if any.
type LostLeg struct {
	Leg

	Release bool // the origin had decided to release it
}

// isGap reports whether a leg only keeps the place of one that no source has named.
func (l *Leg) isGap() bool { return l.Asked == 0 }

// HasGap reports whether a leg is missing between those that are known.
func (p *Payment) HasGap() bool {
	return slices.ContainsFunc(p.Legs, func(l Leg) bool { return l.isGap() })
}

// MergeLeg adds facts to a leg, and reports whether they changed it. A missing leg before it is filled in as a declined
// one of the region self, so that its id is never used again.
func (p *Payment) MergeLeg(f *LostLeg, self string) bool {
	n, err := strconv.Atoi(f.HoldID[strings.LastIndexByte(f.HoldID, '-')+1:])
	if err != nil || n < 1 || n > LegsKept || HoldID(p.ID, n) != f.HoldID {
		return false
	}
	added := n > len(p.Legs) || p.Legs[n-1].isGap()
	if added && !p.addLeg(n, f, self) {
		return false
	}
	l := &p.Legs[n-1]
	before := *l
	if l.Region == f.Region {
		l.merge(f)
	}
	return added || *l != before
}

// addLeg adds the n-th leg, if the facts show that it was requested.
func (p *Payment) addLeg(n int, f *LostLeg, self string) bool {
	asked := max(f.Asked, f.Share)
	if asked <= 0 {
		return false
	}
	if p.Status() == Declined && n > len(p.Legs) && p.isCompletable() { // it was completed in the lost interval
		for i := range p.Legs {
			p.Legs[i].Earlier = true
		}
		p.State, p.Cause, p.Declines, p.AutoConfirm = Requested, CauseNone, nil, false
	}
	for len(p.Legs) < n {
		p.Legs = append(p.Legs, Leg{HoldID: HoldID(p.ID, len(p.Legs)+1), Region: self, State: LegDeclined, Earlier: true})
	}
	p.Legs[n-1] = Leg{HoldID: f.HoldID, GrantID: f.GrantID, Region: f.Region, State: LegRequested, Asked: asked}
	return true
}

func (l *Leg) merge(f *LostLeg) {
	if placed := max(f.Amount, f.Share); l.State == LegRequested && placed > 0 {
		l.State, l.Amount, l.Payer, l.PayerName = LegPlaced, min(placed, l.Asked), f.Payer, f.PayerName
		if l.Amount < l.Asked {
			l.LimitedBy = code.BalanceInsufficient
		}
	}
	switch undecided := l.State == LegRequested || l.State == LegPlaced; {
	case undecided && f.Share > 0:
		l.State, l.Share, l.Amount = LegCapturing, f.Share, max(l.Amount, f.Share)
	case undecided && f.Release:
		if l.State, l.GivenUp = LegReleasing, f.GivenUp; l.GivenUp {
			l.Amount = 0
		}
	}
	l.mergeEnd(f)
}

// mergeEnd follows the rules for a home's response. In particular, a capture counts only after the origin's decision.
func (l *Leg) mergeEnd(f *LostLeg) {
	switch {
	case l.State.Final() || !f.State.Final():
	case f.State == LegCaptured && l.State == LegCapturing:
		l.State, l.Captured = LegCaptured, max(min(f.Captured, l.Share), 0)
	case f.State == LegCaptured && l.State == LegReleasing:
		l.State, l.Captured = LegCaptured, max(min(f.Captured, l.Asked), 0)
	case f.State == LegCaptured:
	case l.State == LegCapturing:
		l.State, l.Claim = LegCaptureFailed, f.Claim
	case l.State == LegRequested:
		l.State = LegDeclined
	default:
		l.State = LegReleased
	}
}

// lastShared returns the index of the last leg that was to be captured, or -1.
func (p *Payment) lastShared() int {
	for i, l := range slices.Backward(p.Legs) {
		if l.Share > 0 {
			return i
		}
	}
	return -1
}

// wasReleased reports whether a leg shows that the whole payment was cancelled or has expired.
func (p *Payment) wasReleased() bool {
	return slices.ContainsFunc(p.Legs, func(l Leg) bool {
		return l.Amount > 0 && !l.Earlier && l.Share == 0 && l.State != LegPlaced
	})
}

// HasUndecidedLeg reports whether a leg is held or requested.
func (p *Payment) HasUndecidedLeg() bool {
	return slices.ContainsFunc(p.Legs, func(l Leg) bool { return l.State == LegRequested || l.State == LegPlaced })
}

// CoveredSum is what the known legs of the present attempt have held.
func (p *Payment) CoveredSum() money.Amount {
	var sum money.Amount
	for i := range p.Legs {
		if !p.Legs[i].Earlier {
			sum += p.Legs[i].Amount
		}
	}
	return sum
}

// InferAmount sets the amount of a payment whose request is lost. Each leg asked for what the earlier ones had left. A
// leg that was released although a later one was captured had been given up, so it covered nothing. That can become
// known late, so the amount can also fall.
func (p *Payment) InferAmount() {
	var before money.Amount
	last := p.lastShared()
	p.Amount = 0
	for i, l := range p.Legs {
		p.Amount = max(p.Amount, before+l.Asked)
		if givenUp := i < last && l.Share == 0 && l.State != LegPlaced; !givenUp {
			before += l.Amount
		}
	}
}

// MayHaveReplacedLeg reports whether a payment whose request is lost may have given up a leg, and asked a later one for
// the same money. That is so if a leg with no decision to capture it would raise the amount that the others prove.
func (p *Payment) MayHaveReplacedLeg() bool {
	var shared, open, ended, proven, most money.Amount
	for _, l := range p.Legs {
		if l.Earlier {
			continue
		}
		proven, most = max(proven, shared+l.Asked), max(most, shared+open+l.Asked)
		switch {
		case l.Share > 0:
			shared += l.Amount
		case l.State != LegPlaced:
			ended += l.Amount
		case ended > 0: // The release was either that of an abandoned leg, or the start of a cancellation.
			return true
		default:
			open += l.Amount
		}
	}
	return most > proven
}

// SumUnprovenLegs is what open legs hold before a leg of the region self, in a payment that is not fully covered. A
// core system does not show what that leg asked for, so nothing tells whether the open ones were given up.
func (p *Payment) SumUnprovenLegs(self string) money.Amount {
	var open, unproven money.Amount
	for _, l := range p.Legs {
		if l.Region == self && l.Amount > 0 && !l.Earlier {
			unproven = open
		}
		if l.State == LegPlaced {
			open += l.Amount
		}
	}
	if p.CoveredSum() >= p.Amount {
		return 0
	}
	return unproven
}

// SumLaterOpenLegs is what open legs hold after the first one that has held money, if a part of the amount is enough.
// Such a leg may have been given up, in which case the patient has paid its amount in cash.
func (p *Payment) SumLaterOpenLegs() money.Amount {
	var before, sum money.Amount
	for _, l := range p.Legs {
		if l.State == LegPlaced && before > 0 && p.AllowPartial {
			sum += l.Amount
		}
		if !l.Earlier {
			before += l.Amount
		}
	}
	return sum
}

// GiveUpLaterOpenLegs keeps an automatic confirmation from capturing such legs after the last one that is known to be
// captured. It returns their amount.
func (p *Payment) GiveUpLaterOpenLegs() money.Amount {
	var doubt money.Amount
	last := p.lastShared()
	if last < 0 || !p.AutoConfirm || !p.AllowPartial {
		return 0
	}
	for i := last + 1; i < len(p.Legs); i++ {
		if l := &p.Legs[i]; l.State == LegPlaced {
			doubt += l.Amount
			l.markGivenUp()
		}
	}
	return doubt
}

// SumUnconfirmedLegs is what Settle releases of a request whose automatic confirmation may have been lost.
func (p *Payment) SumUnconfirmedLegs() money.Amount {
	placed := p.PlacedSum()
	if p.State != Requested || !p.AutoConfirm || p.lastShared() >= 0 || !p.AllowPartial && placed < p.Amount {
		return 0
	}
	return placed
}

// SharedSum is what the legs are known to capture.
func (p *Payment) SharedSum() money.Amount {
	var sum money.Amount
	for i := range p.Legs {
		sum += p.Legs[i].Share
	}
	return sum
}

// GiveUpReplacedLegs finds the legs that were given up in the lost interval although their holds were placed. Each leg
// asked only for what the earlier ones had left, so a leg was given up if a later one asked for its money too. If the
// facts fit several open legs, it picks the later ones, and returns their amount.
func (p *Payment) GiveUpReplacedLegs() money.Amount {
	var shared, placed, doubt money.Amount
	for i := range p.Legs {
		l := &p.Legs[i]
		isReplaced := func(covered money.Amount) bool {
			return slices.ContainsFunc(p.Legs[i+1:], func(later Leg) bool { return covered+l.Amount+later.Asked > p.Amount })
		}
		switch {
		case l.Earlier || l.Amount == 0:
		case l.Share > 0 || l.Captured > 0:
			shared += l.Amount
		case isReplaced(shared):
			l.markGivenUp()
		case l.State != LegPlaced:
		case isReplaced(shared + placed):
			doubt += l.Amount
			l.markGivenUp()
		default:
			placed += l.Amount
		}
	}
	return doubt
}

func (l *Leg) markGivenUp() {
	if l.GivenUp, l.Amount = true, 0; l.State == LegPlaced {
		l.State = LegReleasing
	}
}

// Settle derives the payment's state from its legs, and repeats every open decision. It asks no further payer. at is
// the time of the last fact. A captured leg has others captured only if proven is set. The amount that it returns is
// released although the platform may have confirmed it.
func (p *Payment) Settle(now, at time.Time, proven bool) ([]Effect, money.Amount) {
	p.Candidates = nil
	var doubt money.Amount
	switch last := p.lastShared(); {
	case last >= 0:
		doubt = p.settleCapture(last, proven)
	case p.mayStayHeld():
		p.State, p.Cause, p.Held = Held, CauseNone, p.PlacedSum()
	default:
		p.settleRelease(at)
	}
	var effects []Effect
	for i := range p.Legs {
		if l := &p.Legs[i]; l.State == LegCapturing || l.State == LegReleasing {
			l.Wait = ResendFirst / 2
			effects = append(effects, p.repeatDecision(i, now))
		}
	}
	p.endIfComplete()
	return effects, doubt
}

// settleCapture relies on the order of captureLegs: every leg before one with a share was captured in full.
func (p *Payment) settleCapture(last int, proven bool) money.Amount {
	var doubt money.Amount
	partial := p.Legs[last].Share < p.Legs[last].Amount
	p.State, p.Cause, p.Confirmed = Capturing, CauseNone, 0
	for i := range p.Legs {
		switch l := &p.Legs[i]; {
		case l.State == LegRequested:
			l.State, l.GivenUp = LegReleasing, true
		case l.State == LegPlaced && proven && (i < last || p.AutoConfirm):
			l.State, l.Share = LegCapturing, l.Amount
		case l.State == LegPlaced:
			if l.State = LegReleasing; !partial || i < last {
				doubt += l.Amount
			}
		case i < last && l.Share == 0 && l.Amount > 0 && !l.Earlier:
			l.GivenUp, l.Amount = true, 0
		}
		p.Confirmed += p.Legs[i].Share
	}
	p.Held = p.CoveredSum()
	return doubt
}

// mayStayHeld reports whether the platform may have been told that the payment is held, and may still decide.
func (p *Payment) mayStayHeld() bool {
	placed := p.PlacedSum()
	return placed > 0 && !p.wasReleased() && !p.AutoConfirm && (p.AllowPartial || placed >= p.Amount) &&
		!slices.ContainsFunc(p.Legs, func(l Leg) bool { return l.State == LegRequested })
}

func (p *Payment) settleRelease(at time.Time) {
	cause := CauseShort
	if p.wasReleased() {
		if cause = CauseCancelled; !at.Before(p.DecideBy) {
			cause = CauseExpired
		}
	}
	p.State, p.Cause, p.Held = Releasing, cmp.Or(p.Cause, cause), 0
	if p.Cause != CauseShort {
		p.Held = p.CoveredSum()
	}
	for i := range p.Legs {
		l := &p.Legs[i]
		if l.State == LegRequested || l.State == LegPlaced {
			l.State = LegReleasing
		}
		if p.Cause == CauseShort && len(p.Declines) == 0 && l.GrantID != "" {
			p.Declines = append(p.Declines, Decline{l.GrantID, l.Region, code.RegionUnreachable})
		}
	}
}

// ApplyTerms decides a held payment as its request would have, once a retry has shown that request.
func (p *Payment) ApplyTerms(now time.Time) []Effect {
	switch {
	case p.State != Held:
		p.Held = min(p.Held, p.Amount) // it may have counted a leg that was given up
	case p.Held <= p.Amount && p.checkDecidable(now) != "":
	case p.Held > p.Amount, !p.AllowPartial && p.Held < p.Amount: // no source shows which leg was given up
		p.declineUnderfunded()
		p.Held = 0
		return p.releaseLegs(now, CauseShort)
	case p.AutoConfirm:
		return p.captureLegs(now, p.Held)
	}
	return nil
}
