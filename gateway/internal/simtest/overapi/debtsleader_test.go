package overapi_test

// These tests change the leaders while a refund fails, and while operators record its payout.

import (
	"context"
	"sync/atomic"
	"testing"
	"time"

	"gongji/adapters"
	"gongji/adapters/adaptertest"
	"gongji/federation"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/refund"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/simtest/regiontest"
)

// stallingCore never responds to its first refund call, and lets the test decide when that call arrives.
type stallingCore struct {
	*refusingCore

	first atomic.Pointer[func(context.Context) error]
}

// Capabilities makes the gateway void a rejected refund, because refusingCore does not remember its rejections.
func (c *stallingCore) Capabilities() adapters.Capabilities {
	all := c.refusingCore.Capabilities()
	all.RemembersRefusals = false
	return all
}

func (c *stallingCore) Refund(ctx context.Context, call adapters.Call, hold string, amount int64) error {
	arrive := func(later context.Context) error { return c.SimCore.Refund(later, call, hold, amount) }
	if c.first.CompareAndSwap(nil, &arrive) {
		<-ctx.Done()
		return ctx.Err()
	}
	return c.refusingCore.Refund(ctx, call, hold, amount)
}

// withStalledRefund pays 200.00 in regions of three nodes. A refund of 50.00 then waits for the core system.
func withStalledRefund(t *testing.T, act func(c *cashier, paymentID string, arrive func(context.Context) error)) {
	t.Helper()
	core := &refusingCore{SimCore: adaptertest.NewCore(0, time.Now, adaptertest.Faults{})}
	stalling, ahead := &stallingCore{refusingCore: core}, new(atomic.Int64)
	config := regiontest.Config{
		Nodes: 3, Cores: map[federation.Region]adapters.Core{beijing: stalling}, Clock: clockAhead(ahead),
	}
	withFederation(t, config, func(w *world) {
		c := &cashier{
			world: w, at: shanghai, core: core, ahead: ahead,
			son: regiontest.NewEmployee("110000", "Son", 1, 0), mother: regiontest.NewResident("350100", "Mother", 2),
		}
		core.AddPerson(regiontest.CorePersonOf(c.son), adapters.Account{
			Scheme: adapters.SchemeEmployee, Status: 1, Balance: sonsBalance, Opening: sonsBalance, Year: 2000,
		})
		w.openAccounts(c.mother)
		w.makeGrant(c.son, c.mother)
		id := c.want("settle?wait=5", c.newBill(), paidInFull).Payment.PaymentID
		c.put(&ledger.CreateRefund{Request: ledger.Request{Platform: "hospital", ID: "part"}, PaymentID: id, Amount: 50_00})
		passTime(500 * time.Millisecond)
		arrive := stalling.first.Load()
		if arrive == nil {
			t.Fatal("the core system has no refund call")
		}
		act(c, id, *arrive)
	})
}

// changeLeader makes a node the leader of a region, and waits until it has resent its messages and calls.
func (c *cashier) changeLeader(at federation.Region, node int) {
	c.Regions[at].Group.SetLeader(node)
	passTime(30 * time.Second)
}

// TestPayoutAcrossLeaders: the payer's next leader gets a rejection, and the old leader's call arrives
// after the payout. Every leader of the visit region receives the same payout.
func TestPayoutAcrossLeaders(t *testing.T) {
	t.Parallel()
	withStalledRefund(t, func(c *cashier, id string, arrive func(context.Context) error) {
		visit := c.Regions[shanghai]
		c.core.refusesRefunds.Store(true)
		visit.Group.SetLeader(-1) // The failure is reported while the visit region has no leader.
		c.changeLeader(beijing, 1)
		c.changeLeader(shanghai, 0)
		c.core.refusesRefunds.Store(false)
		c.wantDebts("50.00")
		c.passDays(2)
		plan, err := visit.Exchange.Clearer().PlanSettlement(c.t.Context(), refund.ID(id, 1), ledger.EndPaid, "2000-17")
		if err != nil {
			c.t.Fatal(err)
		}
		for i, want := range []code.Code{"", code.WrongState, code.WrongState} {
			next := (i + 1) % len(visit.Nodes)
			c.changeLeader(shanghai, next)
			out, err := visit.Nodes[next].Vault.Propose(c.t.Context(), visit.Nodes[next].Log, plan)
			if err != nil || out.Code != want {
				c.t.Fatalf("payout %d gets %+v, want %q: %v", i+1, out, want, err)
			}
		}
		if arrive(c.t.Context()) == nil {
			c.t.Error("the old leader's call is accepted after the payout")
		}
		c.wantDebts()
		c.wantRefund(id, "50.00", string(code.WrongState))
		c.wantSpent(200_00)
	})
}

// TestRefundOfAnOldLeaderIsNoDebt: the old leader's call has returned the money, although the next leader
// gets a rejection.
func TestRefundOfAnOldLeaderIsNoDebt(t *testing.T) {
	t.Parallel()
	withStalledRefund(t, func(c *cashier, id string, arrive func(context.Context) error) {
		if err := arrive(c.t.Context()); err != nil {
			c.t.Fatal(err)
		}
		c.core.refusesRefunds.Store(true)
		c.changeLeader(beijing, 1)
		c.wantDebts()
		if c.trySettling(refund.ID(id, 1), ledger.EndPaid) {
			c.t.Error("a refund that has succeeded is paid out")
		}
		c.wantSpent(150_00)
	})
}
