package grantimport_test

import (
	"testing"
	"time"

	"gongji/gateway/client"
	"gongji/gateway/client/admin"
	"gongji/gateway/internal/fsm/ledger"
)

// refundFirstExcess pays 800.00 under the wrong row. A correction shows an excess of 500.00, which is refunded and
// resolved.
func (w *world) refundFirstExcess(wrong, better admin.GrantRow) {
	w.t.Helper()
	id := w.wantImport("imported", wrong)
	paid := w.wantPaid(w.mother, "800.00", "800.00")
	w.wantResults("corrected", w.sendCorrection(w.approveCorrection(better), better))
	w.wantAlarms("correction_excess 500.00")
	_, _, err := w.Regions[shanghai].Service.CreateRefund(
		w.t.Context(), w.newKey(), paid.PaymentID, client.RefundRequest{}, 500_00)
	w.must(err)
	w.wait(time.Second)
	w.put(&ledger.ResolveAlarm{What: ledger.AlarmCorrectionExcess, ID: id, Reason: "refunded", By: "li"})
	w.wantAlarms("")
}

// TestEndedBindingAfterARefundedExcessIsAnAlarm: the remaining 300.00 were paid for a former relative.
func TestEndedBindingAfterARefundedExcessIsAnAlarm(t *testing.T) {
	inBothStores(t, func(w *world) {
		w.refundFirstExcess(newRow(w.payer, w.mother, annualLimit("1000.00"), usedInYear("100.00")),
			newRow(w.payer, w.mother, annualLimit("1000.00"), usedInYear("700.00")))
		w.wantCorrection("corrected", "status 300.00",
			newRow(w.payer, w.mother, annualLimit("1000.00"), usedInYear("700.00"), revoked))
		w.wantAlarms("correction_excess 800.00")
	})
}

// TestWalletExcessAfterARefundedOneIsAnAlarm: the wallet was empty, so the remaining 300.00 are an excess too.
func TestWalletExcessAfterARefundedOneIsAnAlarm(t *testing.T) {
	inBothStores(t, func(w *world) {
		w.refundFirstExcess(newRow(w.payer, w.mother, wallet("1000.00")), newRow(w.payer, w.mother, wallet("300.00")))
		w.wantCorrection("corrected", "wallet_left 300.00", newRow(w.payer, w.mother, wallet("0.00")))
		w.wantAlarms("correction_excess 800.00")
	})
}

// TestQuotaExcessAfterARefundedOneIsAnAlarm: the old system has used the whole quota of 6,000.00.
func TestQuotaExcessAfterARefundedOneIsAnAlarm(t *testing.T) {
	inBothStores(t, func(w *world) {
		w.refundFirstExcess(newRow(w.payer, w.mother, usedInYear("100.00")),
			newRow(w.payer, w.mother, usedInYear("5700.00")))
		w.wantCorrection("corrected", "annual_quota 300.00", newRow(w.payer, w.mother, usedInYear("6000.00")))
		w.wantAlarms("correction_excess 800.00")
	})
}

// TestExcessIsAnAlarmAfterThePayerHasSetALowerLimit: the wrong file had 5,000.00 for 500.00. The payer has noticed the
// payment of 800.00, and set 400.00. The right file would still have refused 400.00 of it.
func TestExcessIsAnAlarmAfterThePayerHasSetALowerLimit(t *testing.T) {
	inBothStores(t, func(w *world) {
		id := w.wantImport("imported", newRow(w.payer, w.mother, annualLimit("5000.00"), usedInYear("100.00")))
		w.wantPaid(w.mother, "800.00", "800.00")
		w.setAnnualLimit(id, 400_00)
		row := newRow(w.payer, w.mother, annualLimit("500.00"), usedInYear("100.00"))
		w.wantResults("corrected", w.sendCorrection(w.approveCorrection(row), row))
		w.wantAlarms("correction_excess 400.00")
	})
}

// TestExcessOfTwoCorrectionsCountsOnce: 1,000.00 are used of 500.00, whether one file says so or two.
func TestExcessOfTwoCorrectionsCountsOnce(t *testing.T) {
	inBothStores(t, func(w *world) {
		id := w.wantImport("imported", newRow(w.payer, w.mother, annualLimit("5000.00"), usedInYear("100.00")))
		w.wantPaid(w.mother, "800.00", "800.00")
		w.setAnnualLimit(id, 500_00)
		for _, limit := range []string{"5000.00", "500.00"} {
			row := newRow(w.payer, w.mother, annualLimit(limit), usedInYear("200.00"))
			w.wantResults("corrected", w.sendCorrection(w.approveCorrection(row), row))
		}
		w.wantAlarms("correction_excess 500.00")
	})
}
