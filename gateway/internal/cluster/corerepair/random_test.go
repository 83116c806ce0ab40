package corerepair_test

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"gongji/adapters"
	"gongji/adapters/adaptertest"
	"gongji/federation"
	"gongji/gateway/client"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/simtest/regiontest"
)

var losses = flag.Int("losses", 12, "number of random losses")

const families = 4

// chance makes the random choices of one run.
type chance struct {
	*world
	*rand.Rand

	held []string
}

func (c *chance) amount(most money.Amount) money.Amount {
	return 1 + money.Amount(c.Int64N(most.Fen()))
}

// act does one thing that platforms, owners or the agency do.
func (c *chance) act() {
	family := c.IntN(families)
	payer := c.payers[family]
	switch roll := c.IntN(20); {
	case roll < 7:
		if id := c.tryHold([]federation.Region{beijing, shanghai}[c.IntN(2)], family, c.amount(300_00)); id != "" {
			c.held = append(c.held, id)
		}
	case roll < 13 && len(c.held) > 0:
		c.decide()
	case roll < 16 && len(c.payments) > 0:
		p := c.readPayment(c.payments[c.IntN(len(c.payments))])
		if left := c.parse(p.Captured) - c.parse(p.Refunded); left > 0 {
			c.refund(p.PaymentID, []money.Amount{left, c.amount(left)}[c.IntN(2)])
		}
	case roll == 16:
		c.core.Spend(regiontest.CorePersonOf(payer), c.key().ID, c.amount(opening).Fen())
	case roll == 17:
		_, _, _ = c.leaderOf(beijing).Service.CreateTopUp(c.t.Context(), c.key(), c.grants[family|1], c.amount(200_00))
	case roll == 18:
		_, _, _ = c.leaderOf(beijing).Service.CreateMandate(c.t.Context(), c.key(), c.grants[family],
			client.MandateRequest{Purpose: "resident_premium"})
	case c.IntN(3) == 0:
		c.setStatus(payer, adapters.StatusTerminated)
	}
	passTime(time.Duration(c.IntN(400)) * time.Millisecond)
}

func (c *chance) decide() {
	id := c.held[0]
	c.held = c.held[1:]
	held := c.parse(c.readPayment(id).Held)
	if held == 0 || c.IntN(4) == 0 {
		c.cancel(id)
		return
	}
	c.confirm(id, []money.Amount{held, c.amount(held)}[c.IntN(2)])
}

func (c *chance) actFor(steps int) {
	for range steps {
		c.act()
	}
}

// listPremiums returns the payment that each patient's premium is registered under.
func (c *chance) listPremiums() map[int]string {
	refs := map[int]string{}
	for i, p := range c.patients {
		if ref := c.core.PremiumRef(regiontest.CorePersonOf(p), adapters.PremiumResident, 2001); ref != "" {
			refs[i] = ref
		}
	}
	return refs
}

// repairUnderFaults changes the leader and lets owners spend during the repair.
func (c *chance) repairUnderFaults(since time.Time) {
	c.approve(since)
	faults := adaptertest.Some(c.IntN(2) * 20)
	faults.LateMax = 2 * time.Second
	c.core.SetFaults(faults)
	c.core.intercept(func(string, string) error {
		<-time.After(300 * time.Millisecond)
		return nil
	})
	passTime(5 * time.Second)
	for range 4 {
		passTime(time.Duration(c.IntN(1000)) * time.Millisecond)
		if c.loss().IsRepairing() && !c.isStopped() {
			c.t.Error("the region works during the repair")
		}
		if c.IntN(3) == 0 {
			c.changeLeader()
		}
		c.core.Spend(regiontest.CorePersonOf(c.payers[c.IntN(families)]), c.key().ID, c.amount(opening/2).Fen())
	}
	c.awaitRepair()
	c.core.SetFaults(adaptertest.Faults{})
	c.core.intercept(nil)
	passTime(5 * time.Minute)
}

// TestRandomLoss: the core system returns to a random earlier moment under load. Afterward each account is as if
// nothing had been lost, or an alarm names the exact difference.
func TestRandomLoss(t *testing.T) {
	t.Parallel()
	for seed := range uint64(*losses) { //nolint:gosec // It is not negative.
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			t.Parallel()
			claims := adapters.Capabilities{RemembersRefusals: seed%4 != 1, ReleaseIsFinal: seed%4 != 2}
			withWorld(t, adaptertest.SimOptions{Seed: seed, Claims: claims}, families, func(w *world) {
				playLoss(&chance{world: w, Rand: rand.New(rand.NewPCG(seed, 46))}) //nolint:gosec // It must be repeatable.
			})
		})
	}
}

func playLoss(c *chance) {
	first := date.Of(time.Now())
	c.actFor(c.IntN(40))
	backup, since := c.backUp()
	c.actFor(10 + c.IntN(50))
	if c.IntN(2) == 0 {
		c.SkipDays(1)
	}
	premiums := c.listPremiums()
	c.core.Restore(backup)
	if c.IntN(2) == 0 { // An owner finds more money than expected.
		c.core.Spend(regiontest.CorePersonOf(c.payers[c.IntN(families)]), c.key().ID, opening)
	}
	c.actFor(c.IntN(10))
	passTime(11 * time.Second)
	if c.isStopped() {
		c.changeLeader()
		if c.tryHold(shanghai, 0, 1_00) != "" || !c.isStopped() {
			c.t.Error("the next leader does not stop")
		}
	}
	c.repairUnderFaults(since)
	if c.IntN(4) == 0 { // The same backup is restored again.
		c.core.Restore(backup)
		c.repairUnderFaults(since)
	}
	c.t.Log("alarms:", c.wantAccounts(), "premiums:", len(premiums))
	c.wantDaysAgree(first)
	for i, ref := range premiums {
		if got := c.listPremiums()[i]; got != ref {
			c.t.Errorf("premium %d is registered under %q, want %q", i, got, ref)
		}
	}
	c.refundAll(since)
	c.wantDaysAgree(first)
}

// refundAll repairs the rest after the agency has reopened and credited the accounts. Every payment is then refunded.
func (c *chance) refundAll(since time.Time) {
	for _, id := range c.held {
		c.cancel(id)
	}
	for _, payer := range c.payers {
		c.setStatus(payer, adapters.StatusNormal)
		c.core.Credit(regiontest.CorePersonOf(payer), c.key().ID, 4*opening)
	}
	c.repair(since)
	for _, item := range c.openItems() { // Only a hold that lost a race with its owner's spending stays unrepaired.
		if found, err := c.core.Status(c.t.Context(), item.HoldID()); item.Kind == ledger.IrregularCoreLoss {
			if c.must(err); found.Captured == 0 && found.State != adapters.HoldRefused {
				c.t.Errorf("%+v is not repaired", item)
			}
			c.settle(item)
		}
	}
	passTime(5 * time.Minute)
	for _, id := range c.payments {
		p := c.readPayment(id)
		if left := c.parse(p.Captured) - c.parse(p.Refunded); left > 0 {
			if r := c.refund(id, left); r.Status != "done" {
				c.t.Errorf("the refund of %s is %+v", id, r)
			}
		}
	}
	passTime(time.Minute)
	if n := c.wantAccounts(); n > 0 || c.isStopped() {
		c.t.Errorf("the alarms are %v, and the loss is %+v", c.alarms(ledger.AlarmCoreLacks), c.loss())
	}
}
