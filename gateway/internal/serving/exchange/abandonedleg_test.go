package exchange_test

import (
	"errors"
	"slices"
	"testing"
	"time"

	"gongji/adapters"
	"gongji/gateway/client"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/simtest/regiontest"
)

// withOpenFirstLeg loses a payment of 100.00 for the niece, whose first leg is the father's and stays open in the core
// system. If abandoned, the response to that hold was lost. Otherwise, his limit is 40.00, and the capture fails.
func withOpenFirstLeg(t *testing.T, abandoned, confirmed bool, act func(w *lostRegion, id string, retry func())) {
	t.Helper()
	runLostRegion(t, inRecordedCore, true, func(w *lostRegion) {
		ctx := w.t.Context()
		first, err := w.Regions[beijing].MakeGrant(ctx, w.father, w.niece, func(g *client.GrantRequest) {
			if !abandoned {
				g.PerPaymentLimit = "40.00"
			}
		})
		_, _, ordered := w.Regions[fuzhou].Service.SetOrder(ctx, regiontest.RequestKey("order"),
			client.OrderRequest{Beneficiary: w.niece.Person, Grants: []string{first}})
		w.must(errors.Join(err, ordered))
		w.takeBackup()
		w.rec.answerWith(func(kind, ref string) error {
			switch {
			case kind != "hold":
				return adapters.ErrUnavailable
			case abandoned:
				_, _ = w.sim.Hold(ctx, adapters.Call{Ref: ref}, corePersonOf(w.father), 100_00, 0)
				return adapters.ErrUnknown
			}
			return nil
		})
		f := w.Regions[beijing].PaymentRequest(w.niece, "visit-lost", "100.00")
		if confirmed {
			f.Confirm = client.ConfirmAuto
		}
		request := func() string {
			p, _, failed := w.Regions[beijing].Service.CreatePayment(ctx, regiontest.RequestKey("lost"), f)
			w.must(failed)
			return p.PaymentID
		}
		id := request()
		w.recoverFully()
		w.rec.answerWith(nil)
		passTime(time.Minute)
		act(w, id, func() { request() })
	})
}

// TestOpenLegOfLostPaymentWaitsForTheRetry: no source shows whether the first leg was given up.
func TestOpenLegOfLostPaymentWaitsForTheRetry(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		abandoned, confirmed bool
		father               money.Amount
	}{
		"abandoned": {true, true, 0}, "abandoned and held": {true, false, 0},
		"needed": {false, true, 40_00}, "needed and held": {false, false, 40_00},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			withOpenFirstLeg(t, c.abandoned, c.confirmed, func(w *lostRegion, id string, retry func()) {
				confirm := func() {
					_, _, _ = w.Regions[beijing].Service.Confirm(w.t.Context(), regiontest.RequestKey("c"), id, nil, time.Second)
				}
				confirm()
				retry()
				confirm()
				passTime(3 * time.Minute)
				w.wantStatus(id, client.PaymentCaptured)
				w.wantSpent(beijing, c.father, 0)
				w.wantSpent(shanghai, 100_00-c.father, 0)
			})
		})
	}
}

// TestOpenLegOfLostPaymentIsReleasedWithoutARetry takes no money on a guess, and tells the operators.
func TestOpenLegOfLostPaymentIsReleasedWithoutARetry(t *testing.T) {
	t.Parallel()
	withOpenFirstLeg(t, true, true, func(w *lostRegion, id string, retry func()) {
		w.skipped.Add(int64(26 * time.Hour))
		passTime(3 * time.Minute)
		w.wantSpent(beijing, 0, 0)
		w.wantSpent(shanghai, 100_00, 0)
		if alarms := w.openAlarms(); !slices.Contains(alarms, "recovery_incomplete "+id) {
			w.t.Errorf("alarms %q", alarms)
		}
		retry()
		w.wantStatus(id, client.PaymentCaptured)
	})
}
