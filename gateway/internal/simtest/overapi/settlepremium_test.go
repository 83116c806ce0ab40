package overapi_test

// These tests settle and reverse premiums whose look-up has more than one thing to say.

import (
	"context"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"gongji/adapters"
	"gongji/adapters/adaptertest"
	"gongji/federation"
	"gongji/gateway/client"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/simtest/regiontest"
)

// homeCore is the core system of the insured person's region.
type homeCore struct {
	*adaptertest.SimCore

	delay, premiumDelay, balance      atomic.Int64
	owesNothing, hasCash, isSuspended atomic.Bool
}

func (h *homeCore) Person(ctx context.Context, p adapters.Person) (adapters.Account, error) {
	<-time.After(time.Duration(h.delay.Load()))
	a, err := h.SimCore.Person(ctx, p)
	a.Balance = h.balance.Load()
	if h.isSuspended.Load() {
		a.Status = adapters.StatusSuspended
	}
	return a, err
}

func (h *homeCore) Capabilities() adapters.Capabilities {
	claims := h.SimCore.Capabilities()
	claims.Premiums = true
	return claims
}

func (h *homeCore) FindPremium(context.Context, adapters.Person, string, int) (adapters.Premium, error) {
	<-time.After(time.Duration(h.premiumDelay.Load()))
	return adapters.Premium{Paid: h.hasCash.Load(), HasDue: h.owesNothing.Load()}, nil
}

// withTaxOffice is withCashier with a core system in the patient's region too.
func withTaxOffice(t *testing.T, act func(c *cashier, home *homeCore)) {
	t.Helper()
	core := &refusingCore{SimCore: adaptertest.NewCore(0, time.Now, adaptertest.Faults{})}
	home := &homeCore{SimCore: adaptertest.NewCore(0, time.Now, adaptertest.Faults{})}
	ahead := new(atomic.Int64)
	config := regiontest.Config{
		Cores: map[federation.Region]adapters.Core{beijing: core, fuzhou: home}, Clock: clockAhead(ahead),
	}
	withFederation(t, config, func(w *world) {
		c := &cashier{
			world: w, at: shanghai, core: core, ahead: ahead,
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

func (c *cashier) newPremiumBill() object {
	premium := changed(c.newBill(), "purpose", "resident_premium")
	return changed(premium, "institution", object{"code": "T" + string(c.at) + "00001", "kind": "tax"})
}

// send calls settle or reverse. The result is empty after an error.
func (c *cashier) send(call string, request object) client.BillResult {
	c.t.Helper()
	_, r, _ := postJSON[client.BillResult](c.world, c.at, "/v1/payments/"+call, request)
	return r
}

// TestPaidPremiumOutranksOtherRejections: the person's own account is credited after relatives have paid
// the premium. A second request must not be collected in cash.
func TestPaidPremiumOutranksOtherRejections(t *testing.T) {
	t.Parallel()
	for _, at := range []federation.Region{fuzhou, shanghai} {
		t.Run(string(at), func(t *testing.T) {
			t.Parallel()
			withTaxOffice(t, func(c *cashier, home *homeCore) {
				c.at = at
				c.want("settle?wait=5", c.newPremiumBill(), paidInFull)
				c.wantSpent(200_00)
				home.balance.Store(1_00)
				c.want("settle", c.newPremiumBill(), "already_paid 0.00 0.00 0.00 premium_paid")
			})
		})
	}
}

// TestPremiumFreedDuringSettle: a held premium is canceled while settle queries the person's region for
// another request. Nobody has paid, so that request must not end as already paid.
func TestPremiumFreedDuringSettle(t *testing.T) {
	t.Parallel()
	withTaxOffice(t, func(c *cashier, home *homeCore) {
		first, second := c.newPremiumBill(), c.newPremiumBill()
		c.wantPayment(releasedPayment, first, "held")
		home.delay.Store(int64(200 * time.Millisecond))
		settled := make(chan client.BillResult, 1)
		go func() { settled <- c.send("settle", second) }()
		passTime(300 * time.Millisecond)
		c.want("reverse", first, reversedWhole)
		if r := <-settled; r.Result == client.ResultAlreadyPaid {
			c.wantSpent(0)
			c.t.Errorf("nobody has paid the premium, but the result is %s with %s in cash", r.Result, r.CashDue)
		}
	})
}

// TestPausedHomeDoesNotHideAPaidPremium: a request has expired, and another one has paid its premium.
func TestPausedHomeDoesNotHideAPaidPremium(t *testing.T) {
	t.Parallel()
	withTaxOffice(t, func(c *cashier, _ *homeCore) {
		expired := c.newPremiumBill()
		c.wantPayment(releasedPayment, expired, "held")
		c.SkipTime(time.Hour)
		c.want("settle?wait=5", c.newPremiumBill(), paidInFull)
		c.wantSpent(200_00)
		c.at = fuzhou
		c.put(&ledger.Pause{Region: fuzhou, By: "operator", Reason: "test"})
		c.at = shanghai
		if r := c.send("settle", expired); r.Result == client.ResultNotPaid {
			c.t.Errorf("relatives have paid the premium, but %s is due in cash (%s)", r.CashDue, r.Reason)
		}
	})
}

// TestNoCashForAPremiumThatIsNotDue: a subsidy covers the whole premium, so the message and the cash due
// must agree that nothing is collected.
func TestNoCashForAPremiumThatIsNotDue(t *testing.T) {
	t.Parallel()
	withTaxOffice(t, func(c *cashier, home *homeCore) {
		home.owesNothing.Store(true)
		r := c.send("settle", c.newPremiumBill())
		if !strings.Contains(r.Message, "Collect nothing") || r.CashDue != "0.00" {
			c.t.Errorf("the result is %s with %s in cash: %s", r.Result, r.CashDue, r.Message)
		}
	})
}

// TestCanceledPremiumMayBeGivenUp: the payer's region is unreachable when a hold is canceled. There is no
// other payment, so the cashier is not told to wait for one.
func TestCanceledPremiumMayBeGivenUp(t *testing.T) {
	t.Parallel()
	withTaxOffice(t, func(c *cashier, _ *homeCore) {
		const unpaid = "not_paid 200.00 0.00 0.00 "
		bill, premium := c.newBill(), c.newPremiumBill()
		paths := []string{c.wantPayment(releasedPayment, bill, "held"), c.wantPayment(releasedPayment, premium, "held")}
		lane := federation.Lane{From: shanghai, To: beijing}
		c.Bus.Cut(lane)
		for _, path := range paths {
			c.wantPayment(path+"/cancel", c.newAct(), "releasing")
		}
		c.want("settle", bill, unpaid+"releasing")
		c.want("settle", premium, "pending in_progress")
		c.Bus.Mend(lane)
		passTime(time.Minute)
		c.want("settle", premium, unpaid+"released")
	})
}

// TestGivingUpAPaidPremium: the cashier gives up during an outage and collects cash. The reversal is the
// only chance to learn that relatives have paid the premium under another bill ID.
func TestGivingUpAPaidPremium(t *testing.T) {
	t.Parallel()
	withTaxOffice(t, func(c *cashier, _ *homeCore) {
		c.want("settle?wait=5", c.newPremiumBill(), paidInFull)
		second := c.newPremiumBill()
		lane := federation.Lane{From: shanghai, To: fuzhou}
		c.Bus.Cut(lane)
		c.want("settle", second, "region_unreachable")
		c.Bus.Mend(lane)
		passTime(time.Minute)
		c.wantSpent(200_00)
		if r := c.send("reverse", second); r.OthersPaid == "0.00" && r.Reason == "" {
			c.t.Errorf("the premium was collected twice, but the result is only %s with 0.00 paid by others", r.Result)
		}
	})
}

// TestOnlyTheHomeLetsAPremiumBeCash: a mistake in the request must not hide that the premium is paid,
// whether through the gateway or in cash.
func TestOnlyTheHomeLetsAPremiumBeCash(t *testing.T) {
	t.Parallel()
	for _, at := range []federation.Region{fuzhou, shanghai} {
		for _, isCash := range []bool{false, true} {
			withTaxOffice(t, func(c *cashier, home *homeCore) {
				c.at = at
				settleMistakes := func(want string) {
					for _, request := range []object{
						changed(c.newPremiumBill(), "credential", object{"type": "e_credential", "holder_id_number": c.son.IDNumber}),
						changed(c.newPremiumBill(), "amount", "200.01"),
						changed(c.newPremiumBill(), "decide_within_seconds", 80000),
						changed(c.newPremiumBill(), "institution", object{"code": "T1", "kind": "tax"}),
					} {
						if r := c.send("settle", request); r.Result != want {
							c.t.Errorf("at %s, the result is %s (%s), want %s", at, r.Result, r.Reason, want)
						}
					}
					home.isSuspended.Store(true)
					defer home.isSuspended.Store(false)
					if r := c.send("settle", c.newPremiumBill()); r.Result != want {
						c.t.Errorf("at %s, a suspended person gets %s (%s), want %s", at, r.Result, r.Reason, want)
					}
				}
				settleMistakes(client.ResultNotPaid)
				if home.hasCash.Store(isCash); !isCash {
					c.want("settle?wait=5", c.newPremiumBill(), paidInFull)
				}
				settleMistakes(client.ResultAlreadyPaid)
				const unpaid = "not_paid 200.00 0.00 0.00 "
				patient := personBody(c.mother)
				c.want("settle", changed(c.newPremiumBill(), "beneficiary", changed(patient, "name", "Other")),
					unpaid+"identity_mismatch")
				c.want("settle", changed(c.newPremiumBill(), "beneficiary", changed(patient, "region", "440100")),
					unpaid+"invalid_region")
			})
		}
	}
}

// TestReleasedPaymentHidesNoCash: the person has paid in cash while a payment was held. That payment is
// canceled while the home responds to another request, which must neither pay nor ask for cash.
func TestReleasedPaymentHidesNoCash(t *testing.T) {
	t.Parallel()
	for after := time.Duration(0); after < 700*time.Millisecond; after += 100 * time.Millisecond {
		withTaxOffice(t, func(c *cashier, home *homeCore) {
			first := c.newPremiumBill()
			path := c.wantPayment(releasedPayment, first, "held")
			home.hasCash.Store(true)
			home.premiumDelay.Store(int64(300 * time.Millisecond))
			settled := make(chan client.BillResult, 1)
			second := c.newPremiumBill()
			go func() { settled <- c.send("settle", second) }()
			passTime(after)
			c.wantPayment(path+"/cancel", c.newAct(), "released")
			if r := <-settled; r.Result != client.ResultAlreadyPaid {
				c.t.Errorf("canceled after %s: the result is %s (%s)", after, r.Result, r.Reason)
			}
			c.wantSpent(0)
		})
	}
}
