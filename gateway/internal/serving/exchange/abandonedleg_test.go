//go:build integration

package exchange_test

import (
	"errors"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"gongji/adapters"
	"gongji/gateway/client"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/fsm/ledger"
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

func withPaymentLimit(limit string) func(*client.GrantRequest) {
	return func(g *client.GrantRequest) { g.PerPaymentLimit = limit }
}

func (w *lostRegion) putFirst(who regiontest.Person, grants ...string) {
	_, _, err := w.Regions[fuzhou].Service.SetOrder(w.t.Context(), regiontest.RequestKey("order"),
		client.OrderRequest{Beneficiary: who.Person, Grants: grants})
	w.must(err)
}

// TestAbandonedLegBesideAPartialPayment: the father's hold of 30.00 was given up. The aunt pays 60.00 of 100.00,
// and the patient pays the rest in cash.
func TestAbandonedLegBesideAPartialPayment(t *testing.T) {
	runLostRegion(t, inRecordedCore, true, func(w *lostRegion) {
		ctx, home := w.t.Context(), w.Regions[beijing]
		_, _, err := home.Service.RevokeGrant(ctx, regiontest.RequestKey("revoke"), w.toChild)
		w.must(err)
		first, err := home.MakeGrant(ctx, w.father, w.child, withPaymentLimit("30.00"))
		_, second := w.Regions[shanghai].MakeGrant(ctx, w.aunt, w.child, withPaymentLimit("60.00"))
		w.must(errors.Join(err, second))
		w.putFirst(w.child, first)
		w.takeBackup()
		w.rec.answerWith(func(kind, ref string) error {
			if kind != "hold" {
				return adapters.ErrUnavailable
			}
			_, _ = w.sim.Hold(ctx, adapters.Call{Ref: ref}, corePersonOf(w.father), 30_00, 0)
			return adapters.ErrUnknown
		})
		f := home.PaymentRequest(w.child, "visit-lost", "100.00")
		f.Confirm, f.AllowPartial = client.ConfirmAuto, new(true)
		request := func() client.Payment {
			p, _, failed := w.Regions[beijing].Service.CreatePayment(ctx, regiontest.RequestKey("lost"), f)
			w.must(failed)
			return p
		}
		if p := request(); p.Captured != "60.00" {
			w.t.Fatalf("setup: %+v", p)
		}
		w.recoverFully()
		w.rec.answerWith(nil)
		passTime(time.Minute)
		request()
		passTime(3 * time.Minute)
		if p := request(); p.Captured != "60.00" {
			w.t.Errorf("the platform was told 60.00, but %s is captured; alarms %q", p.Captured, w.openAlarms())
		}
		w.wantSpent(beijing, 0, 0)
	})
}

// TestRetryCapturesTwoOpenLegs: the platform was told that the payment is being captured, which is final.
func TestRetryCapturesTwoOpenLegs(t *testing.T) {
	runLostRegion(t, inRecordedCore, true, func(w *lostRegion) {
		ctx := w.t.Context()
		kin, first := w.addFamily(withPaymentLimit("40.00"))
		w.createGrant(beijing, w.father, kin)
		w.putFirst(kin, first)
		w.takeBackup()
		w.rec.answerWith(func(kind, _ string) error {
			if kind != "hold" {
				return adapters.ErrUnavailable
			}
			return nil
		})
		p, err := w.request(beijing, kin, "lost", "100.00")
		if err != nil || p.Status != client.PaymentCapturing || len(p.Legs) != 2 {
			w.t.Fatalf("setup: %+v, %v", p, err)
		}
		w.recoverFully()
		w.rec.answerWith(nil)
		_, err = w.request(beijing, kin, "lost", "100.00")
		w.must(err)
		passTime(time.Minute)
		if p, err = w.Regions[beijing].Service.Payment(ctx, p.PaymentID); err != nil || p.Captured != "100.00" {
			w.t.Errorf("%s, %s captured, %v; alarms %q", p.Status, p.Captured, err, w.openAlarms())
		}
	})
}

// TestReleasedAbandonedLegDoesNotCancel: the abandoned hold was released, and the aunt holds the whole amount.
func TestReleasedAbandonedLegDoesNotCancel(t *testing.T) {
	runLostRegion(t, inRecordedCore, true, func(w *lostRegion) {
		ctx := w.t.Context()
		first, err := w.Regions[beijing].MakeGrant(ctx, w.father, w.niece)
		w.must(err)
		w.putFirst(w.niece, first)
		w.takeBackup()
		w.rec.answerWith(func(kind, ref string) error {
			if kind != "hold" {
				return nil
			}
			_, _ = w.sim.Hold(ctx, adapters.Call{Ref: ref}, corePersonOf(w.father), 100_00, 0)
			return adapters.ErrUnknown
		})
		f := w.Regions[beijing].PaymentRequest(w.niece, "visit-lost", "100.00")
		p, _, err := w.Regions[beijing].Service.CreatePayment(ctx, regiontest.RequestKey("lost"), f)
		w.must(err)
		w.rec.answerWith(nil)
		passTime(20 * time.Second)
		w.wantStatus(p.PaymentID, client.PaymentHeld)
		w.wantSpent(beijing, 0, 0)
		w.recoverFully()
		p, _, err = w.Regions[beijing].Service.CreatePayment(ctx, regiontest.RequestKey("lost"), f)
		if err != nil || p.Status != client.PaymentHeld {
			w.t.Errorf("nobody has cancelled, but it is %s, %v; alarms %q", p.Status, err, w.openAlarms())
		}
	})
}

// TestLostAutomaticConfirmationRaisesAnAlarm: the backup has the request, and the platform was told that it is
// being captured. No source shows that, so the holds are released.
func TestLostAutomaticConfirmationRaisesAnAlarm(t *testing.T) {
	t.Parallel()
	runLostRegion(t, inRecordedCore, true, func(w *lostRegion) {
		backUp := sync.OnceFunc(func() { w.backup = w.Regions[beijing].Group.Backup() })
		w.rec.answerWith(func(kind, _ string) error {
			if kind != "hold" {
				return adapters.ErrUnavailable
			}
			backUp()
			return nil
		})
		told, err := w.request(beijing, w.child, "lost", "100.00")
		if err != nil || told.Status != client.PaymentCapturing {
			w.t.Fatalf("setup: %+v, %v", told, err)
		}
		w.recoverWithHealthyCore()
		w.wantStatus(told.PaymentID, client.PaymentDeclined)
		w.wantIncomplete(told.PaymentID)
	})
}

// TestLostConfirmationBesideAReleasedLeg: the last leg was given up and released, which is no cancellation.
func TestLostConfirmationBesideAReleasedLeg(t *testing.T) {
	t.Parallel()
	runLostRegion(t, inRecordedCore, true, func(w *lostRegion) {
		kin, first := w.addFamily(withPaymentLimit("60.00"))
		w.createGrant(beijing, w.father, kin)
		w.putFirst(kin, first)
		backUp := sync.OnceFunc(func() { w.backup = w.Regions[beijing].Group.Backup() })
		w.rec.answerWith(func(kind, ref string) error {
			switch {
			case kind == "capture":
				return adapters.ErrUnavailable
			case kind == "hold" && strings.HasSuffix(ref, "-2"):
				backUp()
				_, _ = w.sim.Hold(w.t.Context(), adapters.Call{Ref: ref}, corePersonOf(w.father), 40_00, 0)
				return adapters.ErrUnknown
			}
			return nil
		})
		told, err := w.request(beijing, kin, "lost", "100.00")
		if err != nil || told.Status != client.PaymentCapturing || told.CashDue != "40.00" {
			w.t.Fatalf("setup: %+v, %v", told, err)
		}
		passTime(20 * time.Second)
		w.recoverWithHealthyCore()
		w.wantIncomplete(told.PaymentID)
	})
}

// TestHeldPaymentWithoutItsBookLeg: only the aunt's hold is recovered. If it is for less than the request, the
// father's may be lost. A refund may then repeat one of his leg, so it waits for the operators.
func TestHeldPaymentWithoutItsBookLeg(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		fatherFirst          bool
		share                money.Amount // what the father can still give
		auntsLimit, wantHeld string
	}{
		"first leg": {true, 60_00, "100.00", "40.00"}, "last leg": {false, 100_00, "60.00", "60.00"},
		"declined leg": {true, 0, "100.00", "100.00"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			runLostRegion(t, inBook, true, func(w *lostRegion) {
				w.letFatherShare(c.share + 100_00)
				w.pay(beijing, w.son, "earlier", "100.00")
				first, err := w.Regions[shanghai].MakeGrant(w.t.Context(), w.aunt, w.child, withPaymentLimit(c.auntsLimit))
				if w.must(err); c.fatherFirst {
					first = w.toChild
				}
				w.putFirst(w.child, first)
				w.takeBackup()
				f := w.Regions[beijing].PaymentRequest(w.child, "visit", "100.00")
				told := w.sendPayment("lost", f)
				w.recoverFully()
				if p := w.sendPayment("lost", f); told.Held != "100.00" || p.Held != c.wantHeld {
					w.t.Fatalf("%s was held, and then %s", told.Held, p.Held)
				}
				w.confirmAmount(beijing, told.PaymentID, nil)
				if c.wantHeld != told.Held {
					_, err = w.refund(beijing, told.PaymentID, "early", 10_00)
					w.wantCode(err, code.PossibleDuplicate)
					w.put(beijing,
						&ledger.ResolveAlarm{What: ledger.AlarmRecoveryIncomplete, ID: told.PaymentID, Reason: "checked", By: "li"})
				}
				w.wantRefunded(beijing, told.PaymentID, "back", 10_00)
				w.wantAlarms()
			})
		})
	}
}
