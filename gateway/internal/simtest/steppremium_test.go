package simtest_test

// This file lets an agency state a wrong premium, and correct it.

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"time"

	"gongji/adapters"
	"gongji/gateway/client"
	"gongji/gateway/internal/domain/policy"
	"gongji/gateway/internal/formats/rulebook"
)

// No mandate may pay outdatedPremium or excessivePremium.
const (
	outdatedPremium  = 377_77
	premiumCeiling   = 450_00
	excessivePremium = premiumCeiling + 1
)

// misstatePremium opens a season with an earlier year's amount. A core system may also state a wrong amount.
func (s *swarm) misstatePremium() error {
	return s.withBinding(func(b *binding) error {
		home := b.patient.home
		p := policy.Premium{
			Purpose: policy.PurposeResidentPremium, Amount: outdatedPremium, AmountMax: premiumCeiling,
			SeasonFrom: 601, SeasonTo: 531,
		}
		year, statesDue := p.CollectsFor(currentDay()), home.core != nil && s.oneIn(2)
		setDue := func(amounts ...int64) {
			if statesDue {
				home.core.SetPremiumDue(corePerson(b.patient.Person), adapters.PremiumResident, year, pickOne(s.dice, amounts))
			}
		}
		s.tell("%s for %d, also in the core system: %t", home.code, year, statesDue)
		setDue(0, excessivePremium)
		p.InsuredYear = year - 1
		if err := errors.Join(s.applyPremium(home, p), s.tryMandate(b)); err != nil {
			return err
		}
		return s.nowOrLater("correctPremium", func() error {
			setDue(120_00, premiumCeiling)
			p.Amount, p.InsuredYear, p.MandatesOff = 430_00, year, s.oneIn(4)
			return errors.Join(s.applyPremium(home, p), s.tryMandate(b))
		})
	})
}

func (s *swarm) applyPremium(r *region, p policy.Premium) error {
	return s.enter(r, func() error {
		rules := r.rules
		rules.EffectiveFrom, rules.Premiums = currentDay(), []policy.Premium{p}
		doc, err := rulebook.Write(rules.Normalize())
		return errors.Join(err, r.askAnyAdmin(http.MethodPost, "/rules", string(doc), nil))
	})
}

// tryMandate gives a mandate time to collect, and checks what its payer sees.
func (s *swarm) tryMandate(b *binding) error {
	if err := s.sendMandate(b); err != nil && !errors.Is(err, errNoEffect) {
		return err
	}
	time.Sleep(3 * time.Second)
	var list client.MandateList
	if err := s.read(b.payer.home, "/v1/grants/"+b.id()+"/mandates", nil, &list); err != nil {
		s.tell("the mandates cannot be read: %v", err) // a restore may have lost the grant
	}
	for _, m := range list.Mandates {
		for _, r := range m.Results {
			if fen := parseFen(r.Amount); r.Status == client.PremiumPaid && (fen == outdatedPremium || fen > premiumCeiling) {
				return fmt.Errorf("mandate %s has paid the wrong premium %s", m.MandateID, r.Amount)
			}
		}
	}
	s.tell("%+v", list.Mandates)
	return nil
}

func (c *coreLink) FindPremium(
	ctx context.Context, p adapters.Person, purpose string, year int,
) (adapters.Premium, error) {
	if c.isDown() {
		return adapters.Premium{}, adapters.ErrUnavailable
	}
	return c.run.m.region.core.FindPremium(ctx, c.table().translate(p), purpose, year)
}
