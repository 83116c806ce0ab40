package grantimport_test

import (
	"testing"
	"time"

	"gongji/gateway/client"
	"gongji/gateway/internal/fsm/ledger"
)

// TestExcessIsAnAlarmAfterThePayerHasRepairedTheLimit: the wrong file had 5,000.00 for 500.00. The payer has noticed
// the payment of 800.00, and set the right limit before the right file came.
func TestExcessIsAnAlarmAfterThePayerHasRepairedTheLimit(t *testing.T) {
	inBothStores(t, func(w *world) {
		id := w.wantImport("imported", newRow(w.payer, w.mother, annualLimit("5000.00"), usedInYear("100.00")))
		w.wantPaid(w.mother, "800.00", "800.00")
		w.setAnnualLimit(id, 500_00)
		row := newRow(w.payer, w.mother, annualLimit("500.00"), usedInYear("100.00"))
		w.wantResults("corrected", w.sendCorrection(w.approveCorrection(row), row))
		w.wantAlarms("correction_excess 400.00")
	})
}

// TestExcessAfterARefundedOneIsAnAlarm: the first excess has been refunded, and its alarm resolved.
func TestExcessAfterARefundedOneIsAnAlarm(t *testing.T) {
	inBothStores(t, func(w *world) {
		correct := func(used string) {
			row := newRow(w.payer, w.mother, annualLimit("1000.00"), usedInYear(used))
			w.wantResults("corrected", w.sendCorrection(w.approveCorrection(row), row))
		}
		id := w.wantImport("imported", newRow(w.payer, w.mother, annualLimit("1000.00"), usedInYear("100.00")))
		paid := w.wantPaid(w.mother, "800.00", "800.00")
		correct("700.00")
		w.wantAlarms("correction_excess 500.00")
		_, _, err := w.Regions[shanghai].Service.CreateRefund(
			w.t.Context(), w.newKey(), paid.PaymentID, client.RefundRequest{}, 500_00)
		w.must(err)
		w.wait(time.Second)
		w.put(&ledger.ResolveAlarm{What: ledger.AlarmCorrectionExcess, ID: id, Reason: "refunded", By: "li"})
		correct("1000.00") // The remaining 300.00 are now beyond the limit too.
		w.wantAlarms("correction_excess 800.00")
	})
}

// TestExcessAfterThePayerHasSetAnotherLimit: the payer has raised a limit that was too low.
func TestExcessAfterThePayerHasSetAnotherLimit(t *testing.T) {
	inBothStores(t, func(w *world) {
		id := w.wantImport("imported", newRow(w.payer, w.mother, annualLimit("500.00"), usedInYear("100.00")))
		w.setAnnualLimit(id, 1000_00)
		w.wantPaid(w.mother, "800.00", "800.00")
		row := newRow(w.payer, w.mother, annualLimit("1000.00"), usedInYear("500.00"))
		w.wantResults("corrected", w.sendCorrection(w.approveCorrection(row), row))
		w.wantAlarms("correction_excess 300.00")
	})
}

// TestExcessAfterThePayerHasLoweredTheLimit: the payer's limit is still higher than that of the right file.
func TestExcessAfterThePayerHasLoweredTheLimit(t *testing.T) {
	inBothStores(t, func(w *world) {
		id := w.wantImport("imported", newRow(w.payer, w.mother, annualLimit("5000.00"), usedInYear("100.00")))
		w.wantPaid(w.mother, "800.00", "800.00")
		w.setAnnualLimit(id, 600_00)
		row := newRow(w.payer, w.mother, annualLimit("500.00"), usedInYear("100.00"))
		w.wantResults("corrected", w.sendCorrection(w.approveCorrection(row), row))
		w.wantAlarms("correction_excess 300.00")
	})
}

// TestExcessIsAtMostWhatWasPaid: every correction increases the old system's spending, and nothing is refunded.
func TestExcessIsAtMostWhatWasPaid(t *testing.T) {
	inBothStores(t, func(w *world) {
		w.wantImport("imported", newRow(w.payer, w.mother, annualLimit("1000.00"), usedInYear("100.00")))
		w.wantPaid(w.mother, "800.00", "800.00")
		for _, used := range []string{"1000.00", "1500.00"} {
			row := newRow(w.payer, w.mother, annualLimit("1000.00"), usedInYear(used))
			w.wantResults("corrected", w.sendCorrection(w.approveCorrection(row), row))
			w.wantAlarms("correction_excess 800.00")
		}
	})
}
