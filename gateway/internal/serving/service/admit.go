package service

// This file takes a new payment through the limits of package admission.

import (
	"context"
	"crypto/tls"
	"errors"
	"hash/maphash"
	"strconv"
	"time"

	"gongji/adapters"
	"gongji/consensus"
	"gongji/federation"
	"gongji/gateway/client"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/payment"
	"gongji/gateway/internal/domain/person"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
	"gongji/gateway/internal/fsm/vault"
	"gongji/gateway/internal/serving/admission"
	"gongji/gateway/internal/serving/api"
	"gongji/gateway/internal/serving/exchange"
)

// How long after its arrival a request stops waiting for a place. A platform gets its rejection within a second.
const (
	entryWait   = 300 * time.Millisecond // before the look-up
	payerWait   = 600 * time.Millisecond // after it
	premiumWait = 8 * time.Second        // less than the time after which the log asks the leader again
)

// pass has the places of one request. It belongs to that request's goroutine, which must call leave.
type pass struct {
	s        *Service
	platform string
	arrived  time.Time

	log, lookUp, hold *admission.Place
	payer             federation.Region // of the place hold
	leg               string            // the hold that occupies that place; empty until it is requested
}

func (s *Service) newPass(platform string) *pass {
	return &pass{s: s, platform: platform, arrived: time.Now()}
}

func (p *pass) leave() {
	p.log.Leave()
	p.lookUp.Leave()
	p.discardIfStalled(p.hold)
	p.hold.Leave()
}

// RejectsPayments reports whether a new payment of a platform would be rejected without waiting. It reports false
// on the day of a restore and the next, when the request may be the retry of a payment that was lost.
func (s *Service) RejectsPayments(platform string) bool {
	return s.gate.Rejects(platform) && !s.Ledger.InForce().History.MayBeRetry(s.today().AddDays(-1))
}

// PaceHandshakes returns a TLS configuration for the API whose handshakes leave CPU time for payments.
func (s *Service) PaceHandshakes(config *tls.Config) *tls.Config {
	return s.gate.PaceHandshakes(config)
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
		return errors.Join(s.silenceError(region), consensus.ErrBusy)
	}
	return err
}

// silenceError is the error for a region that has stopped responding to look-ups.
func (s *Service) silenceError(region federation.Region) *api.Error {
	e := s.newRefusal(code.RegionUnreachable)
	if e.Region = string(region); region == s.Self {
		e.Code = code.CoreUnavailable
	}
	if why := homeCauses[code.CauseCore]; s.explainSilence(region) == code.CoreUnavailable {
		e.Detail, e.DetailZH = why.text, why.textZH
	}
	return e
}

// enter admits the request to this region and to the look-up at the beneficiary's home.
func (p *pass) enter(ctx context.Context, who person.Person) error {
	var err error
	home, by := federation.Region(who.Region), p.deadline(entryWait)
	if p.log, err = p.s.gate.Take(ctx, admission.Request{Step: admission.Log, Platform: p.platform}, by); err != nil {
		return p.s.admissionError(err, p.s.Self)
	}
	if !p.s.Exchange.IsReachable(home) {
		return p.s.queryError(exchange.ErrUnreachable, home)
	}
	subject := strconv.FormatUint(maphash.Bytes(p.s.seed, vault.EncodeClear(who)), 16)
	p.lookUp, err = p.s.gate.Take(ctx,
		admission.Request{Step: admission.LookUp, Region: home, Platform: p.platform, Subject: subject}, by)
	return p.s.admissionError(err, home)
}

func (p *pass) holdRequest(region federation.Region, grant string) admission.Request {
	r := admission.Request{Step: admission.Hold, Region: region, Platform: p.platform, Subject: grant}
	if p.platform == ledger.PremiumPlatform {
		r.Step = admission.Premium
	}
	return r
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
			if region != p.payer && p.s.gate.IsOverdrawn(p.holdRequest(region, o.GrantID)) {
				return p.s.admissionError(admission.ErrFull, region)
			}
			continue
		}
		var err error
		p.hold, err = p.s.gate.Take(ctx, p.holdRequest(region, o.GrantID), p.deadline(payerWait))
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
	for _, l := range rec.Legs {
		region := federation.Region(l.Region)
		switch requested := l.State == payment.LegRequested; {
		case l.Earlier, l.HoldID != p.leg && p.leg != "":
		case requested:
			if p.hold == nil || region != p.payer {
				p.hold.Leave()
				p.hold, p.payer = p.s.gate.Force(p.holdRequest(region, l.GrantID)), region
			}
			p.leg = l.HoldID
		case region == p.payer:
			if l.GivenUp {
				p.discardIfStalled(p.hold)
				p.hold.TimedOut()
			}
			p.hold.Done()
			p.hold, p.leg = nil, ""
		}
	}
}

// discardIfStalled keeps a missing response out of a region's limit if this node's own keys may be the cause. A late
// response still counts, so that a slow device gets less load.
func (p *pass) discardIfStalled(place *admission.Place) {
	if place != nil && p.s.Exchange.MayHaveMissed() {
		place.Discard()
	}
}

// endLookUp frees the place of a look-up.
func (p *pass) endLookUp(ctx context.Context, got exchange.Answer, err error) {
	if err != nil {
		p.discardIfStalled(p.lookUp)
	}
	switch place := p.lookUp; {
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
