//go:build integration

package recovery_test

// This file restores a region whose own core system has the payer's account.

import (
	"testing"
	"time"

	"gongji/gateway/client"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/simtest/regiontest"
	"gongji/gateway/internal/simtest/restoretest"
)

// TestLostLocalRefundIsNotPaidOutToo: the restore loses the retry that has returned the money.
func TestLostLocalRefundIsNotPaidOutToo(t *testing.T) {
	t.Parallel()
	withOlderDebt(t, func(w *restoretest.LostRegion, _ client.PaymentRequest, failed client.Refund) {
		w.WantRefunded(beijing, failed.PaymentID, "part-again", 40_00)
		w.RecoverFully()
		alarms := w.OpenAlarms()
		confirmPayouts(w, "not paid out")
		w.WantSpent(beijing, 60_00, 0)
		if tryPayout(w, failed.RefundID) {
			t.Errorf("40.00 was refunded, and is paid out too; alarms %q", alarms)
		}
	})
}

// TestPayersRestoreRepeatsNoPaidOutRefund: the payer's region loses that the refund has failed.
func TestPayersRestoreRepeatsNoPaidOutRefund(t *testing.T) {
	t.Parallel()
	restoretest.Run(t, restoretest.InRecordedCore, true, func(w *restoretest.LostRegion) {
		id := w.Pay(shanghai, w.Child, "bill", "100.00")
		w.TakeBackup()
		rejectRefunds(w)
		failed, err := w.Refund(shanghai, id, "part", 40_00)
		w.Must(err)
		w.Skipped.Add(int64(48 * time.Hour))
		regiontest.PassTime(5 * time.Second)
		clearer := w.Regions[shanghai].Exchange.Clearer()
		plan, err := clearer.PlanSettlement(t.Context(), failed.RefundID, ledger.EndPaid, "2000-17")
		w.Must(err)
		w.Put(shanghai, plan)
		w.Rec.AnswerWith(nil)
		w.RecoverFully()
		regiontest.PassTime(10 * time.Minute)
		w.WantSpent(beijing, 100_00, 0)
	})
}
