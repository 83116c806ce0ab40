//go:build integration

package recovery_test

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
	"gongji/gateway/internal/simtest/restoretest"
)

// withOpenFirstLeg loses a payment of 100.00 for the niece, whose first leg is the father's and stays open in the core
// system. If abandoned, the response to that hold was lost. Otherwise, his limit is 40.00, and the capture fails.
func withOpenFirstLeg(
	t *testing.T, abandoned, confirmed bool, act func(w *restoretest.LostRegion, id string, retry func()),
) {
	t.Helper()
	restoretest.Run(t, restoretest.InRecordedCore, true, func(w *restoretest.LostRegion) {
		ctx := w.T.Context()
		first, err := w.Regions[beijing].MakeGrant(ctx, w.Father, w.Niece, func(g *client.GrantRequest) {
			if !abandoned {
				g.PerPaymentLimit = "40.00"
			}
		})
		_, _, ordered := w.Regions[fuzhou].Service.SetOrder(ctx, regiontest.RequestKey("order"),
			client.OrderRequest{Beneficiary: w.Niece.Person, Grants: []string{first}})
		w.Must(errors.Join(err, ordered))
		w.TakeBackup()
		w.Rec.AnswerWith(func(kind, ref string) error {
			switch {
			case kind != "hold":
				return adapters.ErrUnavailable
			case abandoned:
				_, _ = w.Sim.Hold(ctx, adapters.Call{Ref: ref}, regiontest.CorePersonOf(w.Father), 100_00, 0)
				return adapters.ErrUnknown
			}
			return nil
		})
		f := w.Regions[beijing].PaymentRequest(w.Niece, "visit-lost", "100.00")
		if confirmed {
			f.Confirm = client.ConfirmAuto
		}
		request := func() string {
			p, _, failed := w.Regions[beijing].Service.CreatePayment(ctx, regiontest.RequestKey("lost"), f)
			w.Must(failed)
			return p.PaymentID
		}
		id := request()
		w.RecoverFully()
		w.Rec.AnswerWith(nil)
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
			withOpenFirstLeg(t, c.abandoned, c.confirmed, func(w *restoretest.LostRegion, id string, retry func()) {
				confirm := func() {
					_, _, _ = w.Regions[beijing].Service.Confirm(w.T.Context(), regiontest.RequestKey("c"), id, nil, time.Second)
				}
				confirm()
				retry()
				confirm()
				passTime(3 * time.Minute)
				w.WantStatus(id, client.PaymentCaptured)
				w.WantSpent(beijing, c.father, 0)
				w.WantSpent(shanghai, 100_00-c.father, 0)
			})
		})
	}
}

// TestOpenLegOfLostPaymentIsReleasedWithoutARetry takes no money on a guess, and tells the operators.
func TestOpenLegOfLostPaymentIsReleasedWithoutARetry(t *testing.T) {
	t.Parallel()
	withOpenFirstLeg(t, true, true, func(w *restoretest.LostRegion, id string, retry func()) {
		w.Skipped.Add(int64(26 * time.Hour))
		passTime(3 * time.Minute)
		w.WantSpent(beijing, 0, 0)
		w.WantSpent(shanghai, 100_00, 0)
		if alarms := w.OpenAlarms(); !slices.Contains(alarms, "recovery_incomplete "+id) {
			w.T.Errorf("alarms %q", alarms)
		}
		retry()
		w.WantStatus(id, client.PaymentCaptured)
	})
}

func withPaymentLimit(limit string) func(*client.GrantRequest) {
	return func(g *client.GrantRequest) { g.PerPaymentLimit = limit }
}

func putFirst(w *restoretest.LostRegion, who regiontest.Person, grants ...string) {
	_, _, err := w.Regions[fuzhou].Service.SetOrder(w.T.Context(), regiontest.RequestKey("order"),
		client.OrderRequest{Beneficiary: who.Person, Grants: grants})
	w.Must(err)
}

// TestAbandonedLegBesideAPartialPayment: the father's hold of 30.00 was given up. The aunt pays 60.00 of 100.00,
// and the patient pays the rest in cash.
func TestAbandonedLegBesideAPartialPayment(t *testing.T) {
	restoretest.Run(t, restoretest.InRecordedCore, true, func(w *restoretest.LostRegion) {
		ctx, home := w.T.Context(), w.Regions[beijing]
		_, _, err := home.Service.RevokeGrant(ctx, regiontest.RequestKey("revoke"), w.ToChild)
		w.Must(err)
		first, err := home.MakeGrant(ctx, w.Father, w.Child, withPaymentLimit("30.00"))
		_, second := w.Regions[shanghai].MakeGrant(ctx, w.Aunt, w.Child, withPaymentLimit("60.00"))
		w.Must(errors.Join(err, second))
		putFirst(w, w.Child, first)
		w.TakeBackup()
		w.Rec.AnswerWith(func(kind, ref string) error {
			if kind != "hold" {
				return adapters.ErrUnavailable
			}
			_, _ = w.Sim.Hold(ctx, adapters.Call{Ref: ref}, regiontest.CorePersonOf(w.Father), 30_00, 0)
			return adapters.ErrUnknown
		})
		f := home.PaymentRequest(w.Child, "visit-lost", "100.00")
		f.Confirm, f.AllowPartial = client.ConfirmAuto, new(true)
		request := func() client.Payment {
			p, _, failed := w.Regions[beijing].Service.CreatePayment(ctx, regiontest.RequestKey("lost"), f)
			w.Must(failed)
			return p
		}
		if p := request(); p.Captured != "60.00" {
			w.T.Fatalf("setup: %+v", p)
		}
		w.RecoverFully()
		w.Rec.AnswerWith(nil)
		passTime(time.Minute)
		request()
		passTime(3 * time.Minute)
		if p := request(); p.Captured != "60.00" {
			w.T.Errorf("the platform was told 60.00, but %s is captured; alarms %q", p.Captured, w.OpenAlarms())
		}
		w.WantSpent(beijing, 0, 0)
	})
}

// TestRetryCapturesTwoOpenLegs: the platform was told that the payment is being captured, which is final.
func TestRetryCapturesTwoOpenLegs(t *testing.T) {
	restoretest.Run(t, restoretest.InRecordedCore, true, func(w *restoretest.LostRegion) {
		ctx := w.T.Context()
		kin, first := w.AddFamily(withPaymentLimit("40.00"))
		w.CreateGrant(beijing, w.Father, kin)
		putFirst(w, kin, first)
		w.TakeBackup()
		w.Rec.AnswerWith(func(kind, _ string) error {
			if kind != "hold" {
				return adapters.ErrUnavailable
			}
			return nil
		})
		p, err := w.Request(beijing, kin, "lost", "100.00")
		if err != nil || p.Status != client.PaymentCapturing || len(p.Legs) != 2 {
			w.T.Fatalf("setup: %+v, %v", p, err)
		}
		w.RecoverFully()
		w.Rec.AnswerWith(nil)
		_, err = w.Request(beijing, kin, "lost", "100.00")
		w.Must(err)
		passTime(time.Minute)
		if p, err = w.Regions[beijing].Service.Payment(ctx, p.PaymentID); err != nil || p.Captured != "100.00" {
			w.T.Errorf("%s, %s captured, %v; alarms %q", p.Status, p.Captured, err, w.OpenAlarms())
		}
	})
}

// TestReleasedAbandonedLegDoesNotCancel: the abandoned hold was released, and the aunt holds the whole amount.
func TestReleasedAbandonedLegDoesNotCancel(t *testing.T) {
	restoretest.Run(t, restoretest.InRecordedCore, true, func(w *restoretest.LostRegion) {
		ctx := w.T.Context()
		first, err := w.Regions[beijing].MakeGrant(ctx, w.Father, w.Niece)
		w.Must(err)
		putFirst(w, w.Niece, first)
		w.TakeBackup()
		w.Rec.AnswerWith(func(kind, ref string) error {
			if kind != "hold" {
				return nil
			}
			_, _ = w.Sim.Hold(ctx, adapters.Call{Ref: ref}, regiontest.CorePersonOf(w.Father), 100_00, 0)
			return adapters.ErrUnknown
		})
		f := w.Regions[beijing].PaymentRequest(w.Niece, "visit-lost", "100.00")
		p, _, err := w.Regions[beijing].Service.CreatePayment(ctx, regiontest.RequestKey("lost"), f)
		w.Must(err)
		w.Rec.AnswerWith(nil)
		passTime(20 * time.Second)
		w.WantStatus(p.PaymentID, client.PaymentHeld)
		w.WantSpent(beijing, 0, 0)
		w.RecoverFully()
		p, _, err = w.Regions[beijing].Service.CreatePayment(ctx, regiontest.RequestKey("lost"), f)
		if err != nil || p.Status != client.PaymentHeld {
			w.T.Errorf("nobody has cancelled, but it is %s, %v; alarms %q", p.Status, err, w.OpenAlarms())
		}
	})
}

// TestLostAutomaticConfirmationRaisesAnAlarm: the backup has the request, and the platform was told that it is
// being captured. No source shows that, so the holds are released.
func TestLostAutomaticConfirmationRaisesAnAlarm(t *testing.T) {
	t.Parallel()
	restoretest.Run(t, restoretest.InRecordedCore, true, func(w *restoretest.LostRegion) {
		backUp := sync.OnceFunc(func() { w.Backup = w.Regions[beijing].Group.Backup() })
		w.Rec.AnswerWith(func(kind, _ string) error {
			if kind != "hold" {
				return adapters.ErrUnavailable
			}
			backUp()
			return nil
		})
		told, err := w.Request(beijing, w.Child, "lost", "100.00")
		if err != nil || told.Status != client.PaymentCapturing {
			w.T.Fatalf("setup: %+v, %v", told, err)
		}
		recoverWithHealthyCore(w)
		w.WantStatus(told.PaymentID, client.PaymentDeclined)
		wantIncomplete(w, told.PaymentID)
	})
}

// TestLostConfirmationBesideAReleasedLeg: the last leg was given up and released, which is no cancellation.
func TestLostConfirmationBesideAReleasedLeg(t *testing.T) {
	t.Parallel()
	restoretest.Run(t, restoretest.InRecordedCore, true, func(w *restoretest.LostRegion) {
		kin, first := w.AddFamily(withPaymentLimit("60.00"))
		w.CreateGrant(beijing, w.Father, kin)
		putFirst(w, kin, first)
		backUp := sync.OnceFunc(func() { w.Backup = w.Regions[beijing].Group.Backup() })
		w.Rec.AnswerWith(func(kind, ref string) error {
			switch {
			case kind == "capture":
				return adapters.ErrUnavailable
			case kind == "hold" && strings.HasSuffix(ref, "-2"):
				backUp()
				_, _ = w.Sim.Hold(w.T.Context(), adapters.Call{Ref: ref}, regiontest.CorePersonOf(w.Father), 40_00, 0)
				return adapters.ErrUnknown
			}
			return nil
		})
		told, err := w.Request(beijing, kin, "lost", "100.00")
		if err != nil || told.Status != client.PaymentCapturing || told.CashDue != "40.00" {
			w.T.Fatalf("setup: %+v, %v", told, err)
		}
		passTime(20 * time.Second)
		recoverWithHealthyCore(w)
		wantIncomplete(w, told.PaymentID)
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
			restoretest.Run(t, restoretest.InBook, true, func(w *restoretest.LostRegion) {
				letFatherShare(w, c.share+100_00)
				w.Pay(beijing, w.Son, "earlier", "100.00")
				first, err := w.Regions[shanghai].MakeGrant(w.T.Context(), w.Aunt, w.Child, withPaymentLimit(c.auntsLimit))
				if w.Must(err); c.fatherFirst {
					first = w.ToChild
				}
				putFirst(w, w.Child, first)
				w.TakeBackup()
				f := w.Regions[beijing].PaymentRequest(w.Child, "visit", "100.00")
				told := sendPayment(w, "lost", f)
				w.RecoverFully()
				if p := sendPayment(w, "lost", f); told.Held != "100.00" || p.Held != c.wantHeld {
					w.T.Fatalf("%s was held, and then %s", told.Held, p.Held)
				}
				confirmAmount(w, beijing, told.PaymentID, nil)
				if c.wantHeld != told.Held {
					_, err = w.Refund(beijing, told.PaymentID, "early", 10_00)
					w.WantCode(err, code.PossibleDuplicate)
					w.Put(beijing,
						&ledger.ResolveAlarm{What: ledger.AlarmRecoveryIncomplete, ID: told.PaymentID, Reason: "checked", By: "li"})
				}
				w.WantRefunded(beijing, told.PaymentID, "back", 10_00)
				w.WantAlarms()
			})
		})
	}
}
