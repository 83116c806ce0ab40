package service

// This file takes a new payment through the limits of package admission.

import (
	"context"
	"errors"
	"time"

	"gongji/adapters"
	"gongji/consensus"
	"gongji/federation"
	"gongji/gateway/client"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/payment"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
	"gongji/gateway/internal/serving/admission"
	"gongji/gateway/internal/serving/api"
	"gongji/gateway/internal/serving/exchange"
)

// How long after its arrival a request stops waiting for a place. A platform gets its rejection within a second.
const (
	entryWait   = 400 * time.Millisecond // before the look-up
	payerWait   = 700 * time.Millisecond // after it
	premiumWait = 8 * time.Second        // less than the time after which the log asks the leader again
)

// pass has the places of one request. It belongs to that request's goroutine, which must call leave.
type pass struct {
	s        *Service
	platform string
	arrived  time.Time

	log, hold *admission.Place
	payer     federation.Region // of the place hold
	leg       string            // the hold that occupies that place; empty until it is requested
}

func (s *Service) newPass(platform string) *pass {
	return &pass{s: s, platform: platform, arrived: time.Now()}
}

func (p *pass) leave() {
	p.log.Leave()
	p.hold.Leave()
}

// RejectsPayments reports whether a new payment of a platform would be rejected without waiting. It reports false
// on the day of a restore, when the request may be the retry of a payment that was lost.
func (s *Service) RejectsPayments(platform string) bool {
	return s.gate.Rejects(platform) && !s.Ledger.InForce().History.MayBeRetry(date.Of(s.Now()))
}

// deadline returns when the request stops waiting for a place.
func (p *pass) deadline(wait time.Duration) time.Time {
	if p.platform == ledger.PremiumPlatform {
		wait = premiumWait
	}
	return p.arrived.Add(wait)
}

// admissionError is the response to a request that got no place at a region. consensus.ErrBusy keeps its nonce out of
// the log.
func (s *Service) admissionError(err error, region federation.Region) error {
	switch {
	case errors.Is(err, admission.ErrFull):
		return errors.Join(api.NewOverload(string(region)), consensus.ErrBusy)
	case errors.Is(err, admission.ErrSilent):
		return s.queryError(exchange.ErrUnreachable, region)
	}
	return err
}

// enter admits the request to this region and to the look-up at the beneficiary's home. The caller ends the look-up's
// place.
func (p *pass) enter(ctx context.Context, home federation.Region) (*admission.Place, error) {
	var err error
	by := p.deadline(entryWait)
	if p.log, err = p.s.gate.Take(ctx, admission.Key{Step: admission.Log}, p.platform, by); err != nil {
		return nil, p.s.admissionError(err, p.s.Self)
	}
	if !p.s.Exchange.IsReachable(home) {
		return nil, p.s.queryError(exchange.ErrUnreachable, home)
	}
	place, err := p.s.gate.Take(ctx, admission.Key{Step: admission.LookUp, Region: home}, p.platform, by)
	return place, p.s.admissionError(err, home)
}

func (p *pass) holdKey(region federation.Region) admission.Key {
	if p.platform == ledger.PremiumPlatform {
		return admission.Key{Step: admission.Premium, Region: region}
	}
	return admission.Key{Step: admission.Hold, Region: region}
}

// admitPayers waits for a place at the first payer. Later payers may not be needed, so they only must not be overdrawn.
// If a region has stopped placing holds, its offers are declined without a request, and the next payer is asked.
func (p *pass) admitPayers(ctx context.Context, offers []ledger.Offer) error {
	for i := range offers {
		o := &offers[i]
		region := federation.Region(o.Region)
		if o.Code != "" || !p.s.Member(o.Region) {
			continue
		}
		if p.hold != nil {
			if region != p.payer && p.s.gate.IsOverdrawn(p.holdKey(region)) {
				return p.s.admissionError(admission.ErrFull, region)
			}
			continue
		}
		var err error
		p.hold, err = p.s.gate.TakeForGrant(ctx, p.holdKey(region), o.GrantID, p.platform, p.deadline(payerWait))
		if p.payer = region; errors.Is(err, admission.ErrSilent) {
			o.Code = p.s.explainSilence(region)
		} else if err != nil {
			return p.s.admissionError(err, region)
		}
	}
	return nil
}

// explainSilence returns why a region places no holds. One that is reachable can only be waiting for its core system.
func (s *Service) explainSilence(region federation.Region) code.Code {
	if s.Exchange.IsReachable(region) {
		return code.CoreUnavailable
	}
	return code.RegionUnreachable
}

// propose writes the request's command, and frees its place in this region.
func (p *pass) propose(ctx context.Context, c state.Command) (state.Outcome, error) {
	if p.log != nil {
		p.log.Restart()
	}
	o, err := p.s.propose(ctx, c)
	if err == nil || o.Code != "" {
		p.log.Done()
	}
	return o, err
}

// awaitHolds waits until a new payment can be answered. Meanwhile its place follows it from payer to payer.
func (p *pass) awaitHolds(ctx context.Context, id string) (client.Payment, error) {
	return p.s.awaitPayment(ctx, id, holdsWait, func(rec *ledger.PaymentRecord) bool {
		p.followLegs(rec)
		return hasAnswer(rec)
	})
}

func (p *pass) followLegs(rec *ledger.PaymentRecord) {
	for i := range rec.Legs {
		l := &rec.Legs[i]
		region := federation.Region(l.Region)
		switch requested := l.State == payment.LegRequested; {
		case l.Earlier, l.HoldID != p.leg && p.leg != "":
		case requested:
			if p.hold == nil || region != p.payer {
				p.hold.Leave()
				p.hold, p.payer = p.s.gate.Force(p.holdKey(region), p.platform), region
			}
			p.leg = l.HoldID
		case region == p.payer:
			if l.GivenUp {
				p.hold.TimedOut()
			}
			p.hold.Done()
			p.hold, p.leg = nil, ""
		}
	}
}

// endLookUp frees the place of a look-up.
func endLookUp(ctx context.Context, place *admission.Place, got exchange.Answer, err error) {
	switch {
	case ctx.Err() != nil:
		place.Leave()
	case errors.Is(err, exchange.ErrUnreachable) && errors.Is(err, context.DeadlineExceeded),
		errors.Is(err, adapters.ErrUnavailable), errors.Is(err, adapters.ErrUnknown),
		exchange.CauseOfTicket(got.Body.GetTicket()) == code.CauseCore:
		place.TimedOut()
	case err == nil:
		place.Done()
	default:
		place.Leave()
	}
}
