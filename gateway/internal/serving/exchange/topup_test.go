package exchange_test

import (
	"fmt"
	"sync"
	"testing"
	"time"

	"gongji/adapters"
	"gongji/adapters/adaptertest"
	"gongji/gateway/client"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/simtest/regiontest"
)

func (w *limitRegion) topUp(id string, amount money.Amount) (client.TopUp, error) {
	t, _, err := w.fz.Service.CreateTopUp(w.t.Context(), regiontest.RequestKey(id), w.grant, amount)
	return t, err
}

// wantTopUp makes or repeats a top-up, and compares its status followed by its code.
func (w *limitRegion) wantTopUp(id string, amount money.Amount, want string) {
	w.t.Helper()
	if t, err := w.topUp(id, amount); err != nil || t.Status+t.Code != want {
		w.t.Fatalf("%+v, %v; want %s", t, err, want)
	}
}

// sumTopUps returns the sum of the top-ups that are done, and checks that it is the grant's limit.
func (w *limitRegion) sumTopUps() money.Amount {
	w.t.Helper()
	list, err := w.fz.Service.TopUps(w.t.Context(), w.grant)
	w.must(err)
	var sum money.Amount
	for _, t := range list.TopUps {
		amount, failed := money.Parse(t.Amount)
		if w.must(failed); t.Status == client.TopUpRequested {
			w.t.Fatalf("still requested: %+v", t)
		} else if t.Status == client.TopUpDone {
			sum += amount
		}
	}
	if g, err := w.fz.Service.Grant(w.t.Context(), w.grant); err != nil || g.Limit != sum.String() {
		w.t.Fatalf("%+v, %v; want the limit %s", g, err, sum)
	}
	return sum
}

// silenceHolds makes the core system give no response to holds.
func (w *limitRegion) silenceHolds() {
	w.rec.AnswerWith(func(kind, _ string) error {
		if kind == "hold" {
			return adapters.ErrUnknown
		}
		return nil
	})
}

// TestTopUpsInCore: concurrent top-ups fill the wallet up to the account's limits and no further. The core
// system holds their sum, and agrees with the log.
func TestTopUpsInCore(t *testing.T) {
	withCoveredLimit(t, both, 1, func(w *limitRegion) {
		w.sim.SetFaults(adaptertest.Faults{SlowAfter: 1000, SlowMax: 20 * time.Millisecond})
		var group sync.WaitGroup
		for i := range 30 {
			group.Go(func() { _, _ = w.topUp(fmt.Sprint("t", i), 100_00) })
		}
		group.Wait()
		w.sim.SetFaults(adaptertest.Faults{})
		w.wantAmounts(3000_00, 3000_00, 5000_00) // Fuzhou keeps 2000.00 in the account
		w.decidePayment(w.t, w.payBill(w.t), "60.00")
		w.wantAmounts(w.sumTopUps()-60_00, 2940_00, 4940_00)
		w.revoke()
		w.wantAmounts(0, 0, 4940_00)
		w.wantAlarms(0)
		found, err := w.fz.Exchange.Reconciler().CompareCore(w.t.Context(), date.Of(time.Now()), nil)
		regiontest.WantKinds(w.t, found, err)
	})
}

// TestRequestedTopUp: a top-up cannot be spent until the core system holds all of it. It survives a change of
// leader. It fails if the core system holds only a part or the grant ends, and nothing stays held for it.
func TestRequestedTopUp(t *testing.T) {
	withCoveredLimit(t, both, 3, func(w *limitRegion) {
		w.silenceHolds()
		w.wantTopUp("slow", 500_00, "requested")
		w.wantAmounts(1000_00, 1000_00, 5000_00)
		w.fz.Group.SetLeader(1)
		w.rec.AnswerWith(nil)
		passTime(time.Minute)
		w.fz.Group.SetLeader(0)
		w.wantAmounts(1500_00, 1500_00, 5000_00)
		w.wantTopUp("slow", 500_00, "done")

		w.silenceHolds()
		w.wantTopUp("partial", 500_00, "requested")
		w.spendAllBut(2100_00)
		w.rec.AnswerWith(nil)
		passTime(time.Minute)
		w.wantTopUp("partial", 500_00, "failed"+"balance_insufficient")
		w.wantAmounts(1500_00, 1500_00, 3600_00)

		w.silenceHolds()
		w.wantTopUp("revoked", 100_00, "requested")
		w.revoke()
		w.rec.AnswerWith(nil)
		passTime(time.Minute)
		w.wantTopUp("revoked", 100_00, "failed"+"grant_not_active")
		w.wantAmounts(0, 0, 3600_00)
		w.sumTopUps()
		w.wantAlarms(0)
	})
}

// TestTopUpsUnderFaults: calls are lost, late and doubled, and leaders change. Afterwards the core system holds
// exactly the top-ups that are done, less what was paid.
func TestTopUpsUnderFaults(t *testing.T) {
	withCoveredLimit(t, twoOnly, 3, func(w *limitRegion) {
		w.sim.SetFaults(adaptertest.Some(40))
		var made []client.Payment
		for n := range 2 * ledger.CoverHoldsMax {
			_, _ = w.topUp(fmt.Sprint("t", n), 11_00)
			p, err := w.fz.MakePayment(w.t.Context(), w.kin, fmt.Sprint("v", n), "30.00")
			if err == nil && p.Status == client.PaymentHeld {
				made = append(made, w.decidePayment(w.t, p, "7.00"))
			}
			for _, node := range []int{n % 3, 0} {
				w.fz.Group.SetLeader(node)
				passTime(100 * time.Millisecond)
			}
		}
		w.sim.SetFaults(adaptertest.Faults{})
		passTime(20 * time.Minute)
		w.sim.RunPending()
		var paid money.Amount
		for _, p := range made {
			captured, err := money.Parse(w.readPayment(w.t, p).Captured)
			w.must(err)
			paid += captured
		}
		sum := w.sumTopUps()
		if w.wantAmounts(sum-paid, sum-paid, 5000_00-paid); sum == 1000_00 || paid == 0 {
			w.t.Errorf("top-ups of %s, payments of %s", sum, paid)
		}
	})
}
