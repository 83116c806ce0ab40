//go:build integration

package recovery_test

// This file restores a region that has lost the rejected capture of a local payment.

import (
	"slices"
	"strings"
	"testing"
	"time"

	"gongji/adapters"
	"gongji/gateway/client"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/simtest/regiontest"
	"gongji/gateway/internal/simtest/restoretest"
)

// holdBill holds a bill in Beijing, and returns the payment's ID.
func holdBill(w *restoretest.LostRegion, bill client.PaymentRequest) string {
	w.T.Helper()
	held, err := connectCashier(w).CreatePayment(w.T.Context(), bill)
	w.Must(err)
	return held.PaymentID
}

// confirmReleasedHold confirms an amount after the core system has released the first hold on its own. That system
// rejects the capture, and remembers the rejection.
func confirmReleasedHold(w *restoretest.LostRegion, id, amount string) {
	w.T.Helper()
	w.Must(w.Sim.Release(w.T.Context(), adapters.Call{Ref: "by hand"}, regiontest.HoldOf(id)))
	_, err := connectCashier(w).Confirm(w.T.Context(), id, client.Confirmation{RequestID: "confirm", Amount: amount},
		5*time.Second)
	w.Must(err)
	passTime(time.Minute)
	if p := w.ReadPayment(id); p.Shortfall == "" {
		w.T.Fatalf("%+v", p)
	}
}

// recoverNextDay recovers Beijing when its peers would follow another recovery without their operators. It resolves the
// alarms that such a long loss always raises.
func recoverNextDay(w *restoretest.LostRegion) {
	w.T.Helper()
	w.Skipped.Add(int64(25 * time.Hour))
	w.RecoverFully()
	for _, alarm := range w.OpenAlarms() {
		what, id, _ := strings.Cut(alarm, " ")
		if what == ledger.AlarmDaysUnchecked || what == ledger.AlarmPayoutsUnknown {
			w.Put(beijing, &ledger.ResolveAlarm{What: what, ID: id, Reason: "checked", By: "li"})
		}
	}
}

// TestLostOwnShortfallIsRebuilt: the region still owes the hospital, and the patient owes nothing. That survives
// a second restore of the same backup.
func TestLostOwnShortfallIsRebuilt(t *testing.T) {
	t.Parallel()
	for _, kind := range []string{restoretest.InPlainCore, restoretest.InCoreWithNotes} {
		for _, inBackup := range []string{"nothing", "held"} {
			t.Run(kind+"/"+inBackup, func(t *testing.T) {
				t.Parallel()
				restoretest.Run(t, kind, true, func(w *restoretest.LostRegion) {
					w.TakeBackup()
					bill := newCashierBill(w, w.Son)
					id := holdBill(w, bill)
					if inBackup == "held" {
						w.TakeBackup()
					}
					confirmReleasedHold(w, id, "100.00")
					for range 2 {
						recoverNextDay(w)
						w.WantAlarms("shortfall " + id)
						again := bill
						again.RequestID = "again"
						wantSettlement(w, again, client.Pending)
						s := connectCashier(w).Settle(w.T.Context(), bill)
						if s.State != client.Paid || s.CashDue != "0.00" || w.ReadPayment(id).Shortfall != "100.00" {
							w.T.Errorf("the paid request now gets %+v", s)
						}
						w.WantSpent(beijing, 0, 0)
					}
				})
			})
		}
	}
}

// TestLostOwnShortfallBeforeAPeersLeg: the first leg was not given up, so its amount is not due in cash.
func TestLostOwnShortfallBeforeAPeersLeg(t *testing.T) {
	t.Parallel()
	restoretest.With(t, true, true, func(w *restoretest.LostRegion) {
		kin, _ := w.AddFamily(func(g *client.GrantRequest) { g.AnnualLimit = "40.00" })
		w.CreateGrant(shanghai, w.Aunt, kin)
		w.TakeBackup()
		bill := newCashierBill(w, kin)
		id := holdBill(w, bill)
		confirmReleasedHold(w, id, "100.00")
		w.RecoverFully()
		w.WantAlarms("shortfall " + id)
		s := connectCashier(w).Settle(w.T.Context(), bill)
		if s.State != client.Paid || s.CashDue != "0.00" || w.ReadPayment(id).Shortfall != "40.00" {
			w.T.Errorf("the paid request now gets %+v", s)
		}
		w.WantSpent(shanghai, 60_00, 0)
	})
}

// TestUnprovenShortfallWaitsForOperators: the core system does not show what was confirmed, so an alarm names
// the payment, and the request has no final result until that alarm is resolved.
func TestUnprovenShortfallWaitsForOperators(t *testing.T) {
	t.Parallel()
	for name, lose := range map[string]func(*restoretest.LostRegion, client.PaymentRequest, string){
		"partly confirmed": func(w *restoretest.LostRegion, _ client.PaymentRequest, id string) {
			confirmReleasedHold(w, id, "70.00")
		},
		"every capture is rejected": func(w *restoretest.LostRegion, bill client.PaymentRequest, _ string) {
			confirmWithShortfall(w, bill, "100.00")
		},
		"no response": func(w *restoretest.LostRegion, _ client.PaymentRequest, id string) {
			confirmReleasedHold(w, id, "100.00")
			w.Rec.AnswerWith(func(string, string) error { return adapters.ErrUnknown })
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			restoretest.Run(t, restoretest.InRecordedCore, true, func(w *restoretest.LostRegion) {
				w.TakeBackup()
				bill := newCashierBill(w, w.Son)
				id := holdBill(w, bill)
				lose(w, bill, id)
				w.RecoverFully()
				passTime(time.Minute)
				w.WantAlarms("recovery_incomplete " + id)
				wantSettlement(w, bill, client.Pending)
				w.Put(beijing, &ledger.ResolveAlarm{What: ledger.AlarmRecoveryIncomplete, ID: id, Reason: "checked", By: "li"})
				wantSettlement(w, bill, client.NotPaid)
			})
		})
	}
}

// TestLostCancellationIsNoShortfall, unless the core system forgets rejections, so that nobody can know.
func TestLostCancellationIsNoShortfall(t *testing.T) {
	t.Parallel()
	for _, forgets := range []bool{false, true} {
		restoretest.Run(t, restoretest.InRecordedCore, true, func(w *restoretest.LostRegion) {
			w.Rec.ForgetsRefusals.Store(forgets)
			w.TakeBackup()
			bill := newCashierBill(w, w.Son)
			id := holdBill(w, bill)
			_, _, err := w.Regions[beijing].Service.Cancel(w.T.Context(), regiontest.RequestKey("cancel"), id)
			w.Must(err)
			for range 2 {
				recoverNextDay(w)
				w.WantSpent(beijing, 0, 0)
				if forgets {
					w.WantAlarms("recovery_incomplete " + id)
					wantSettlement(w, bill, client.Pending)
					continue
				}
				w.WantAlarms()
				wantSettlement(w, bill, client.NotPaid)
			}
			if calls := w.Rec.CallsOf(regiontest.HoldOf(id)); slices.Contains(calls, "capture/c") == forgets {
				w.T.Errorf("the core system has received %q", calls)
			}
		})
	}
}
