package simtest_test

// This file has the agency enter a wrong opening balance, and correct it some steps later. A core system may
// also withhold its opening balances.

import (
	"cmp"
	"fmt"
	"net/http"
	"slices"
	"time"

	"gongji/gateway/client"
	"gongji/gateway/client/admin"
	"gongji/gateway/config"
)

func (s *swarm) enterWrongOpening() error {
	isEmbedded := func(c *citizen) bool { return c.home.core == nil && c.isPayer() && c.isHealthy() }
	return s.withCitizen(isEmbedded, func(c *citizen) error {
		right, err := s.sendOpening(c, "900000.00")
		if err != nil {
			return err
		}
		s.later("correctOpening", func() error {
			_, failed := s.sendOpening(c, right)
			return failed
		})
		return s.stir(s.createPayment, s.createTopUp)
	})
}

// sendOpening does what gateway people import --correct does, and returns the replaced value.
func (s *swarm) sendOpening(c *citizen, opening string) (string, error) {
	list := s.encode(config.People{People: []config.Person{{
		IDNumber: c.identity().IDNumber, Name: c.identity().Name, Scheme: "310", Status: "1", Balance: "0.00",
		YearOpening: opening,
	}}})
	old := ""
	err := s.eventually(func() error {
		var got admin.RenamedPeople
		failed := c.home.askAnyAdmin(http.MethodPost, "/people/check", list, &got)
		if failed != nil || len(got.Existing.Corrections) == 0 {
			return failed
		}
		old = got.Existing.Corrections[0].Old
		failed = c.home.askAnyAdmin(http.MethodPost, "/book/openings",
			s.encode(admin.Openings{List: got.Existing.Corrections}), nil)
		return cmp.Or(failed, fmt.Errorf("R-42 the opening balance of %s is still %s", c, old))
	})
	if s.tell("the opening balance of %s changes from %q to %s", c, old, opening); old == "" {
		return "", cmp.Or(err, errNoEffect)
	}
	return old, err
}

// withholdOpenings moves money while a core system has published no opening balances. It has an effect if a bill is
// declined for that. Most grants are wallets, which need no figure, so it creates its own grant.
func (s *swarm) withholdOpenings() error {
	fits := func(c *citizen) bool { return c.isPayer() && c.isHealthy() && c.home.core != nil }
	return withOne(s, s.citizens, fits, func(payer *citizen) error {
		isPatient := func(c *citizen) bool { return c.isPatient() && c.isHealthy() }
		return withOne(s, s.citizens, isPatient, func(patient *citizen) error {
			g, err := s.bindWithoutWallet(payer, patient)
			if err != nil {
				return err
			}
			return s.payWithoutOpening(g)
		})
	})
}

// bindWithoutWallet replaces the grant between two persons.
func (s *swarm) bindWithoutWallet(payer, patient *citizen) (*binding, error) {
	if err := s.unbind(payer, patient); err != nil {
		return nil, err
	}
	g := &binding{payer: payer, patient: patient, reasons: map[string]bool{}}
	s.bindings = append(s.bindings, g)
	s.noteDepartures()
	err := s.sendGrant(g, 0)
	if err == nil && g.status == client.GrantPendingBeneficiary {
		err = s.actOnGrant(g, patient, "/accept")
	}
	if err == nil && !g.isLive() {
		err = errNoEffect
	}
	time.Sleep(2 * time.Second) // until both homes have the grant
	return g, err
}

func (s *swarm) payWithoutOpening(g *binding) error {
	home, began := g.payer.home, currentDay()
	home.core.WithholdOpenings(true)
	defer home.core.WithholdOpenings(false)
	b := s.newBillUnder(g, 1+s.dice.Int64N(100_00))
	if err := s.sendForBill(b, "", b.form); err != nil {
		return err
	}
	hasPaid := slices.ContainsFunc(b.last.Legs, func(l client.Leg) bool {
		return l.Status == "placed" || l.Status == "captured"
	})
	isRequired := home.rules.RequiresOpening(began) && home.rules.RequiresOpening(currentDay())
	if hasPaid && isRequired {
		return fmt.Errorf("R-47 grant %s has paid %s without an opening balance", g.id(), b.form.Bill.ID)
	}
	if err := s.stir(s.createPayment, s.createTopUp, s.confirmPayment, s.createRefund); err != nil {
		return err
	}
	isDeclined := slices.ContainsFunc(b.last.Declines, func(d client.Decline) bool { return d.Code == "core_unavailable" })
	if !isRequired || !isDeclined {
		return errNoEffect
	}
	return nil
}
