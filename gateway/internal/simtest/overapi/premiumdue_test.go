package overapi_test

// These tests settle premiums about which the home's ticket does not say all that matters.

import (
	"context"
	"sync/atomic"
	"testing"
	"time"

	"gongji/adapters"
	"gongji/adapters/adaptertest"
	"gongji/federation"
	"gongji/gateway/internal/simtest/regiontest"
)

// changingHome is a homeCore in which the person can be suspended, or can pay the premium outside the gateway.
type changingHome struct {
	homeCore

	isSuspended, isPaid atomic.Bool
}

func (h *changingHome) Person(ctx context.Context, p adapters.Person) (adapters.Account, error) {
	a, err := h.homeCore.Person(ctx, p)
	if h.isSuspended.Load() {
		a.Status = adapters.StatusSuspended
	}
	return a, err
}

func (h *changingHome) FindPremium(context.Context, adapters.Person, string, int) (adapters.Premium, error) {
	return adapters.Premium{Paid: h.isPaid.Load(), HasDue: h.owesNothing.Load()}, nil
}

// withChangingHome is withTaxOffice with a changingHome.
func withChangingHome(t *testing.T, act func(c *cashier, home *changingHome)) {
	t.Helper()
	core := &refusingCore{SimCore: adaptertest.NewCore(0, time.Now, adaptertest.Faults{})}
	home := &changingHome{homeCore: homeCore{SimCore: adaptertest.NewCore(0, time.Now, adaptertest.Faults{})}}
	cores := map[federation.Region]adapters.Core{beijing: core, fuzhou: home}
	withFederation(t, regiontest.Config{Cores: cores, ListsPairs: true}, func(w *world) {
		c := &cashier{
			world: w, core: core, at: shanghai,
			son:    regiontest.NewEmployee("110000", "Son", 1, 0),
			mother: regiontest.NewResident("350100", "Mother", 2),
		}
		core.AddPerson(regiontest.CorePersonOf(c.son), adapters.Account{
			Scheme: adapters.SchemeEmployee, Status: 1, Balance: sonsBalance, Opening: sonsBalance, Year: 2000,
		})
		home.AddPerson(regiontest.CorePersonOf(c.mother), adapters.Account{
			Scheme: adapters.SchemeResident, Status: 1, Year: 2000,
		})
		w.makeGrant(c.son, c.mother)
		act(c, home)
	})
}

// TestPaidPremiumOfASuspendedPerson: the insurance is suspended after relatives have paid the premium.
func TestPaidPremiumOfASuspendedPerson(t *testing.T) {
	t.Parallel()
	for _, at := range []federation.Region{fuzhou, shanghai} {
		t.Run(string(at), func(t *testing.T) {
			t.Parallel()
			withChangingHome(t, func(c *cashier, home *changingHome) {
				c.at = at
				c.want("settle?wait=5", c.newPremiumBill(), paidInFull)
				c.wantSpent(200_00)
				home.isSuspended.Store(true)
				c.want("settle", c.newPremiumBill(), "already_paid 0.00 0.00 0.00 premium_paid")
			})
		})
	}
}

// TestWrongNameLearnsNothingOfAPremium: a clerk sends the number of a person whose premium is paid, with
// another person's name.
func TestWrongNameLearnsNothingOfAPremium(t *testing.T) {
	t.Parallel()
	withChangingHome(t, func(c *cashier, _ *changingHome) {
		c.want("settle?wait=5", c.newPremiumBill(), paidInFull)
		c.mother.Name = "Stranger"
		for _, at := range []federation.Region{fuzhou, shanghai} {
			c.at = at
			c.want("settle", c.newPremiumBill(), "not_paid 200.00 0.00 0.00 identity_mismatch")
			c.wantPayment(releasedPayment, c.newPremiumBill(), "identity_mismatch")
		}
	})
}

// TestReleasingPremiumDoesNotHideTheCore: the register still names a canceled payment, because its payer's
// region is unreachable. The person has meanwhile paid outside the gateway.
func TestReleasingPremiumDoesNotHideTheCore(t *testing.T) {
	t.Parallel()
	for _, at := range []federation.Region{fuzhou, shanghai} {
		t.Run(string(at), func(t *testing.T) {
			t.Parallel()
			withChangingHome(t, func(c *cashier, home *changingHome) {
				c.at = at
				bill := c.newPremiumBill()
				path := c.wantPayment(releasedPayment, bill, "held")
				c.Bus.Cut(federation.Lane{From: at, To: beijing})
				c.wantPayment(path+"/cancel", c.newAct(), "releasing")
				home.isPaid.Store(true)
				c.want("settle", bill, "pending in_progress")
				c.Bus.Mend(federation.Lane{From: at, To: beijing})
				passTime(time.Minute)
				c.want("settle", bill, "already_paid 0.00 0.00 0.00 premium_paid")
			})
		})
	}
}

// TestPremiumWithShortfallIsPaidOnce: the tax office was told that the premium is paid, and the payer's
// region owes that money. Only a reversal frees the premium.
func TestPremiumWithShortfallIsPaidOnce(t *testing.T) {
	t.Parallel()
	for _, at := range []federation.Region{fuzhou, shanghai} {
		t.Run(string(at), func(t *testing.T) {
			t.Parallel()
			withTaxOffice(t, func(c *cashier, _ *homeCore) {
				c.at = at
				first := c.newPremiumBill()
				c.core.refusesCaptures.Store(true)
				c.want("settle?wait=5", first, paidInFull)
				c.core.refusesCaptures.Store(false)
				passTime(time.Minute)
				for _, c.at = range []federation.Region{fuzhou, shanghai} {
					c.want("settle?wait=5", c.newPremiumBill(), "already_paid 0.00 0.00 0.00 premium_paid")
					c.wantPayment(releasedPayment, c.newPremiumBill(), "premium_paid")
				}
				c.wantSpent(0)
				c.at = at
				c.want("reverse", first, "reversed 0.00 0.00")
				passTime(time.Minute)
				c.want("settle?wait=5", c.newPremiumBill(), paidInFull)
				c.wantSpent(200_00)
			})
		})
	}
}

// TestPremiumReversalStaysFinal: a retry gets the final result again while the home is unreachable.
func TestPremiumReversalStaysFinal(t *testing.T) {
	t.Parallel()
	withTaxOffice(t, func(c *cashier, _ *homeCore) {
		bill := c.newPremiumBill()
		c.wantPayment(releasedPayment, bill, "held")
		c.want("reverse", bill, reversedWhole)
		c.Bus.Cut(federation.Lane{From: shanghai, To: fuzhou})
		c.want("reverse", bill, reversedWhole+" premium_unknown")
	})
}
