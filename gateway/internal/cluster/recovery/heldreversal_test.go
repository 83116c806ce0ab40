//go:build integration

package recovery_test

// This file follows a reversal to its end after a restore has lost a payout.

import (
	"errors"
	"slices"
	"testing"
	"time"

	"gongji/adapters"
	"gongji/gateway/client"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/simtest/regiontest"
	"gongji/gateway/internal/simtest/restoretest"
)

// TestHeldReversalKeepsTheRestOwed: operators record the lost payout of 40.00 again.
func TestHeldReversalKeepsTheRestOwed(t *testing.T) {
	t.Parallel()
	withOlderDebt(t, func(w *restoretest.LostRegion, bill client.PaymentRequest, failed client.Refund) {
		recordPayout(w, failed.RefundID)
		w.RecoverFully()
		if s := connectCashier(w).Reverse(w.T.Context(), bill); s.Final {
			w.T.Fatalf("the reversal gets %+v", s)
		}
		recordPayout(w, failed.RefundID)
		confirmPayouts(w, "paid out")
		s := connectCashier(w).Reverse(w.T.Context(), bill)
		w.WantSpent(beijing, 100_00, 0)
		if !slices.Contains(w.OpenAlarms(), ledger.AlarmRefundFailed+" "+failed.PaymentID) {
			w.T.Fatalf("60.00 is owed, but the alarms are %q, and the reversal gets %+v", w.OpenAlarms(), s)
		}
		recordPayout(w, failed.PaymentID)
		wantDebtAlarms(w)
		if s = connectCashier(w).Reverse(w.T.Context(), bill); !s.Final || s.RelativesPaid != "0.00" {
			w.T.Errorf("all is repaid, but the reversal gets %+v", s)
		}
	})
}

// TestHeldReversalEndsAfterItsCheck: nothing was paid out.
func TestHeldReversalEndsAfterItsCheck(t *testing.T) {
	t.Parallel()
	withOlderDebt(t, func(w *restoretest.LostRegion, bill client.PaymentRequest, _ client.Refund) {
		w.RecoverFully()
		if s := connectCashier(w).Reverse(w.T.Context(), bill); s.Final {
			w.T.Fatalf("the reversal gets %+v", s)
		}
		if s := connectCashier(w).Settle(w.T.Context(), bill); s.Final {
			w.T.Errorf("a late settle gets %+v", s)
		}
		confirmPayouts(w, "not paid out")
		if s := connectCashier(w).Reverse(w.T.Context(), bill); !s.Final {
			w.T.Errorf("the reversal gets %+v", s)
		}
		w.WantSpent(beijing, 0, 0)
		w.WantAlarms()
	})
}

// TestWriteOffDoesNotEndAHeldReversal: the reversal's own refund has yet to begin, and then fails.
func TestWriteOffDoesNotEndAHeldReversal(t *testing.T) {
	t.Parallel()
	withOlderDebt(t, func(w *restoretest.LostRegion, bill client.PaymentRequest, failed client.Refund) {
		w.RecoverFully()
		if s := connectCashier(w).Reverse(w.T.Context(), bill); s.Final {
			w.T.Fatalf("the reversal gets %+v", s)
		}
		rejectRefunds(w)
		plan, err := w.Regions[beijing].Exchange.Clearer().PlanSettlement(
			w.T.Context(), failed.RefundID, ledger.EndWrittenOff, "2000-17")
		w.Must(err)
		w.Put(beijing, plan)
		confirmPayouts(w, "not paid out")
		if s := connectCashier(w).Reverse(w.T.Context(), bill); s.RelativesPaid != "100.00" {
			w.T.Errorf("100.00 is still owed, but the reversal gets %+v", s)
		}
		bill.RequestID += "-again"
		if s := connectCashier(w).Settle(w.T.Context(), bill); s.Final {
			w.T.Errorf("100.00 is still owed, but a new request gets %+v", s)
		}
	})
}

// TestPayoutLostWithTheEndOfItsRefund: the backup has the refund, but not its failure or the payout.
func TestPayoutLostWithTheEndOfItsRefund(t *testing.T) {
	t.Parallel()
	restoretest.Run(t, restoretest.InRecordedCore, true, func(w *restoretest.LostRegion) {
		bill := newCashierBill(w, w.Son)
		id := wantSettled(w, bill, client.ResultPaid).Payment.PaymentID
		answer := func(err error) {
			w.Rec.AnswerWith(func(kind, _ string) error {
				if kind == "refund" {
					return err
				}
				return nil
			})
		}
		answer(errors.New("no response"))
		failed, err := w.Refund(beijing, id, "part", 40_00)
		w.Must(err)
		w.TakeBackup()
		answer(&adapters.RefusedError{Reason: adapters.ReasonStatus})
		regiontest.PassTime(2 * time.Minute)
		w.WantAlarms(ledger.AlarmRefundFailed + " " + failed.RefundID)
		recordPayout(w, failed.RefundID)
		w.RecoverFully()
		regiontest.PassTime(2 * time.Minute)
		wantDebtAlarms(w, "payouts_unknown 1", "refund_failed "+failed.RefundID, "refund_waits "+failed.RefundID)
		answer(nil)
		_, err = w.Refund(beijing, id, "part-again", 40_00)
		w.WantCode(err, code.PossibleDuplicate)
		w.WantSpent(beijing, 100_00, 0)
	})
}
