//go:build integration

package recovery_test

// This file refunds payments that are older than a restore, which may have lost the payout of a failed refund.

import (
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"gongji/adapters"
	"gongji/gateway/client"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/simtest/regiontest"
	"gongji/gateway/internal/simtest/restoretest"
)

// withOlderDebt takes a backup in which a refund of 40.00 has failed, for a payment of 100.00.
func withOlderDebt(t *testing.T, act func(*restoretest.LostRegion, client.PaymentRequest, client.Refund)) {
	t.Helper()
	restoretest.Run(t, restoretest.InRecordedCore, true, func(w *restoretest.LostRegion) {
		bill := newCashierBill(w, w.Son)
		id := wantSettled(w, bill, client.ResultPaid).Payment.PaymentID
		rejectRefunds(w)
		failed, err := w.Refund(beijing, id, "part", 40_00)
		w.Must(err)
		w.TakeBackup()
		w.WantAlarms(ledger.AlarmRefundFailed + " " + failed.RefundID)
		w.Rec.AnswerWith(nil)
		act(w, bill, failed)
	})
}

// confirmPayouts resolves the alarm of the last restore.
func confirmPayouts(w *restoretest.LostRegion, reason string) {
	w.T.Helper()
	w.Put(beijing, &ledger.ResolveAlarm{
		What: ledger.AlarmPayoutsUnknown, ID: strconv.FormatUint(w.Restores, 10), Reason: reason, By: "li",
	})
}

// wantDebtAlarms compares the open alarms, except those about the days that a restore has lost.
func wantDebtAlarms(w *restoretest.LostRegion, want ...string) {
	w.T.Helper()
	isAboutDays := func(alarm string) bool { return strings.HasPrefix(alarm, ledger.AlarmDaysUnchecked) }
	got := slices.DeleteFunc(w.OpenAlarms(), isAboutDays)
	if slices.Sort(got); !slices.Equal(got, want) {
		w.T.Fatalf("alarms %q, want %q", got, want)
	}
}

// recordPayout waits until a debt is old enough, and records its payout.
func recordPayout(w *restoretest.LostRegion, id string) {
	w.T.Helper()
	w.Skipped.Add(int64(48 * time.Hour))
	regiontest.PassTime(5 * time.Second)
	plan, err := w.Regions[beijing].Exchange.Clearer().PlanSettlement(w.T.Context(), id, ledger.EndPaid, "2000-17")
	w.Must(err)
	w.Put(beijing, plan)
}

// TestLostPayoutIsNotRefundedToo: the restore loses that operators have repaid a failed refund.
func TestLostPayoutIsNotRefundedToo(t *testing.T) {
	t.Parallel()
	withOlderDebt(t, func(w *restoretest.LostRegion, bill client.PaymentRequest, failed client.Refund) {
		recordPayout(w, failed.RefundID)
		w.RecoverFully()
		wantDebtAlarms(w, "payouts_unknown 1", "refund_failed "+failed.RefundID)
		_, err := w.Refund(beijing, failed.PaymentID, "part-again", 40_00)
		w.WantSpent(beijing, 100_00, 0)
		w.WantCode(err, code.PossibleDuplicate)
		if s := connectCashier(w).Reverse(w.T.Context(), bill); s.Final || s.Reason != "possible_duplicate" {
			w.T.Errorf("the reversal gets %+v", s)
		}
		recordPayout(w, failed.RefundID)
		confirmPayouts(w, "paid out")
		if s := connectCashier(w).Reverse(w.T.Context(), bill); s.RelativesPaid != "60.00" {
			w.T.Errorf("60.00 is still owed, but the reversal gets %+v", s)
		}
		w.WantSpent(beijing, 100_00, 0)
	})
}

// TestOlderDebtIsRefundedAfterItsCheck: nothing was paid out. Each restore needs its own check.
func TestOlderDebtIsRefundedAfterItsCheck(t *testing.T) {
	t.Parallel()
	withOlderDebt(t, func(w *restoretest.LostRegion, _ client.PaymentRequest, failed client.Refund) {
		for range 2 {
			w.RestoreBeijing()
			w.Begin()
			w.Finish()
			_, err := w.Refund(beijing, failed.PaymentID, "part-again", 40_00)
			w.WantCode(err, code.PossibleDuplicate)
			confirmPayouts(w, "not paid out")
			w.TakeBackup()
		}
		w.WantRefunded(beijing, failed.PaymentID, "part-again", 40_00)
		w.WantSpent(beijing, 60_00, 0)
		w.WantAlarms()
	})
}

// TestPayoutLostWithItsFailedRefund: the backup has neither the failed refund nor its payout. A second
// restore, which loses almost nothing, does not end the doubt.
func TestPayoutLostWithItsFailedRefund(t *testing.T) {
	t.Parallel()
	restoretest.Run(t, restoretest.InRecordedCore, true, func(w *restoretest.LostRegion) {
		bill := newCashierBill(w, w.Son)
		id := wantSettled(w, bill, client.ResultPaid).Payment.PaymentID
		w.TakeBackup()
		rejectRefunds(w)
		failed, err := w.Refund(beijing, id, "part", 40_00)
		w.Must(err)
		recordPayout(w, failed.RefundID)
		w.Rec.AnswerWith(nil)
		for range 2 {
			w.RecoverFully()
			for _, request := range []string{"part", "part-again"} {
				_, err = w.Refund(beijing, id, request, 40_00)
				w.WantCode(err, code.PossibleDuplicate)
			}
			w.Skipped.Add(int64(25 * time.Hour)) // Peers follow only one recovery a day by themselves.
			w.TakeBackup()
		}
		if s := connectCashier(w).Reverse(w.T.Context(), bill); s.Final {
			w.T.Errorf("the reversal gets %+v", s)
		}
		w.WantSpent(beijing, 100_00, 0)
		wantDebtAlarms(w, "payouts_unknown 1")
		w.WantRefunded(beijing, w.Pay(beijing, w.Son, "newer", "10.00"), "newer-back", 10_00)
		w.Put(beijing, &ledger.ResolveAlarm{What: ledger.AlarmPayoutsUnknown, ID: "1", Reason: "reclaimed", By: "li"})
		if s := connectCashier(w).Reverse(w.T.Context(), bill); !s.Final {
			w.T.Errorf("the reversal gets %+v", s)
		}
		w.WantSpent(beijing, 0, 0)
	})
}

func rejectRefunds(w *restoretest.LostRegion) {
	w.Rec.AnswerWith(func(kind, _ string) error {
		if kind == "refund" {
			return &adapters.RefusedError{Reason: adapters.ReasonStatus}
		}
		return nil
	})
}
