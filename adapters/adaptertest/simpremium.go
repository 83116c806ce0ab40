package adaptertest

// This file adds adapters.Premiums to the simulated core.

import (
	"context"
	"fmt"
	"time"

	"gongji/adapters"
)

var _ adapters.Premiums = (*SimCore)(nil)

// simPremium names one premium.
type simPremium struct {
	number, purpose string
	year            int
}

// PremiumPaid reports whether a premium is paid.
func (s *SimCore) PremiumPaid(ctx context.Context, p adapters.Person, purpose string, year int) (bool, error) {
	found, err := s.FindPremium(ctx, p, purpose, year)
	return found.Paid, err
}

// FindPremium is PremiumPaid with the amount of SetPremiumDue.
func (s *SimCore) FindPremium(
	ctx context.Context, p adapters.Person, purpose string, year int,
) (adapters.Premium, error) {
	var found adapters.Premium
	err := s.queryWithFaults(ctx, func(time.Time) error {
		if !adapters.ValidPremium(purpose, year) {
			return newRefusal(adapters.ReasonInvalid)
		}
		if _, refused := s.ledger.findPerson(p); refused != nil {
			return refused
		}
		key := simPremium{p.Number, purpose, year}
		found.Paid = s.ledger.premiums[key] != ""
		found.Due, found.HasDue = s.ledger.premiumsDue[key]
		return nil
	})
	return found, err
}

// SetPremiumDue states what a person owes for an insured year, in fen.
func (s *SimCore) SetPremiumDue(p adapters.Person, purpose string, year int, amount int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.ledger.premiumsDue[simPremium{p.Number, purpose, year}] = amount
}

// PayPremium registers a premium as paid.
func (s *SimCore) PayPremium(
	ctx context.Context, c adapters.Call, p adapters.Person, purpose string, year int, amount int64,
) error {
	s.mu.Lock()
	down := s.premiumsDown
	s.mu.Unlock()
	if down {
		return adapters.ErrUnavailable
	}
	_, err := s.callWithFaults(ctx, s.ledger.payPremium(c, p, simPremium{p.Number, purpose, year}, amount))
	return err
}

// PayElsewhere marks a premium as paid at the tax office, without any gateway.
func (s *SimCore) PayElsewhere(p adapters.Person, purpose string, year int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.ledger.premiums[simPremium{p.Number, purpose, year}] = "elsewhere"
}

// PremiumRef is the reference under which a premium is registered as paid; empty if it is not. It meets no fault.
func (s *SimCore) PremiumRef(p adapters.Person, purpose string, year int) string {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.advance()
	return s.ledger.premiums[simPremium{p.Number, purpose, year}]
}

func (l *simLedger) payPremium(c adapters.Call, p adapters.Person, premium simPremium, amount int64) act {
	return act{
		space: spacePremium, call: c, valid: !badAmount(amount) && adapters.ValidPremium(premium.purpose, premium.year),
		content: fmt.Sprintf("%s|%s|%s|%s|%d|%d", p.IDType, p.Number, p.Name, premium.purpose, premium.year, amount),
		do: func(time.Time) (int64, *adapters.RefusedError) {
			known, refused := l.findPerson(p)
			if refused != nil {
				return 0, refused
			}
			switch {
			case l.premiums[premium] != "" && !l.hasFlaw(FlawPaysPremiumTwice):
				return 0, newRefusal(adapters.ReasonPaid)
			case known.account.Status != adapters.StatusNormal:
				return 0, newRefusal(adapters.ReasonStatus)
			case premium.purpose == adapters.PremiumResident && known.account.Scheme != adapters.SchemeResident:
				return 0, newRefusal(adapters.ReasonScheme)
			}
			l.premiums[premium] = c.Ref
			return 0, nil
		},
	}
}

// remembersRefusal reports whether a refused act is answered for ever.
func (l *simLedger) remembersRefusal(space string) bool {
	if space == spacePremium {
		return !l.hasFlaw(FlawForgetsPremiums)
	}
	return l.claims.RemembersRefusals && !l.hasFlaw(FlawForgetsRefusals)
}

// Credit pays amount into an account, as an employer does, under a reference of its own.
func (s *SimCore) Credit(p adapters.Person, ref string, amount int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.ledger.addMovement(s.advance(), p.Number, adapters.KindCredit, ref, amount)
}

// SetPremiumsDown makes the part of the core that takes premiums away, or brings it back: PayPremium is ErrUnavailable
// while the rest answers.
func (s *SimCore) SetPremiumsDown(down bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.premiumsDown = down
}
