package exchange_test

import (
	"context"
	"slices"
	"testing"
	"time"

	"gongji/adapters"
	"gongji/adapters/adaptertest"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/fsm/leader"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/simtest/regiontest"
)

// staleListCore lists the holds that were open earlier, and reports one that has ended as still open.
type staleListCore struct {
	*adaptertest.SimCore

	listed      []adapters.OpenHold
	lostRelease string
}

func (c staleListCore) OpenHolds(context.Context, string) ([]adapters.OpenHold, string, error) {
	return c.listed, "", nil
}

func (c staleListCore) Status(ctx context.Context, ref string) (adapters.Hold, error) {
	if ref == c.lostRelease {
		return adapters.Hold{State: adapters.HoldOpen, Held: 100_00}, nil
	}
	return c.SimCore.Status(ctx, ref)
}

// TestDayWithForgottenHolds: a hold that is open in the core system and unknown or ended here becomes open work.
// Holds under way, one that ends during the comparison, a virtual limit and the core system's own holds do not.
func TestDayWithForgottenHolds(t *testing.T) {
	withCoveredLimit(t, both, 1, func(w *limitRegion) {
		t := w.t
		ending, lost := w.payBill(t), w.payBill(t)
		w.payBill(t)
		payer := adapters.Person{IDType: w.payer.IDType, Number: w.payer.IDNumber, Name: w.payer.Name}
		for _, ref := range []string{"h-350100-unknown-1", "g-350100-unknown/v1", "own-1"} {
			if _, err := w.sim.Hold(t.Context(), adapters.Call{Ref: ref}, payer, 1_00, 0); err != nil {
				t.Fatal(err)
			}
		}
		early, _, err := w.sim.OpenHolds(t.Context(), "")
		regiontest.WantKinds(t, nil, err)
		w.decidePayment(t, ending, "60.00")
		w.decidePayment(t, lost, "")
		passTime(time.Second)
		r := w.fz.Exchange.Reconciler()
		for _, r.Core = range []adapters.Core{w.sim, staleListCore{w.sim, early, regiontest.HoldOf(lost.PaymentID)}} {
			found, failed := r.CompareCore(t.Context(), date.Of(time.Now()), nil)
			regiontest.WantKinds(t, found, failed)
		}
		alarms, err := leader.ReadState(t.Context(), r.Log, r.Ledger, func(v ledger.View) ([]*ledger.AlarmRecord, error) {
			return v.OpenAlarms(10)
		})
		var got []string
		for _, a := range alarms {
			got = append(got, a.What+" "+a.ID+" "+a.Amount.String())
		}
		want := []string{
			"hold_forgotten g-350100-unknown/v1 1.00", "hold_forgotten h-350100-unknown-1 1.00",
			"hold_forgotten " + regiontest.HoldOf(lost.PaymentID) + " 100.00",
		}
		if !slices.Equal(got, want) || err != nil {
			t.Errorf("got %q, %v, want %q", got, err, want)
		}
	})
}

// endlessListCore lists its open holds until the time is over.
type endlessListCore struct{ *adaptertest.SimCore }

func (endlessListCore) OpenHolds(ctx context.Context, _ string) ([]adapters.OpenHold, string, error) {
	<-ctx.Done()
	return nil, "", ctx.Err()
}

// TestLongListKeepsNoDayOpen: a day's result is stored even if the open holds use up the time.
func TestLongListKeepsNoDayOpen(t *testing.T) {
	withCoveredLimit(t, both, 1, func(w *limitRegion) {
		ctx, cancel := context.WithTimeout(w.t.Context(), time.Minute)
		defer cancel()
		r := w.fz.Exchange.Reconciler()
		r.Core = endlessListCore{w.sim}
		found, err := r.CompareCore(ctx, date.Of(time.Now()), nil)
		regiontest.WantKinds(w.t, found, err)
	})
}
