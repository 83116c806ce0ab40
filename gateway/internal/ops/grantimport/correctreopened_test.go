package grantimport_test

import (
	"testing"
	"time"

	"gongji/gateway/client"
	"gongji/gateway/client/admin"
	"gongji/gateway/internal/fsm/ledger"
)

// acceptExcess pays 800.00 under the wrong row. A correction shows an excess of 500.00, which the payer accepts.
func (w *world) acceptExcess(wrong, better admin.GrantRow) {
	w.t.Helper()
	id := w.wantImport("imported", wrong)
	w.wantPaid(w.mother, "800.00", "800.00")
	w.wantResults("corrected", w.sendCorrection(w.approveCorrection(better), better))
	w.wantAlarms("correction_excess 500.00")
	w.put(&ledger.ResolveAlarm{What: ledger.AlarmCorrectionExcess, ID: id, Reason: "accepted", By: "li"})
	w.wantAlarms("")
}

func TestUnchangedQuotaExcessStaysResolved(t *testing.T) {
	inBothStores(t, func(w *world) {
		w.acceptExcess(newRow(w.payer, w.mother, usedInYear("100.00")), newRow(w.payer, w.mother, usedInYear("5700.00")))
		row := newRow(w.payer, w.mother, usedInYear("5700.00"), annualLimit("9000.00"))
		w.wantResults("corrected", w.sendCorrection(w.approveCorrection(row), row))
		w.wantAlarms("")
	})
}

func TestImportWithoutSpendingLeavesQuotaExcessResolved(t *testing.T) {
	inBothStores(t, func(w *world) {
		w.acceptExcess(newRow(w.payer, w.mother, usedInYear("100.00")), newRow(w.payer, w.mother, usedInYear("5700.00")))
		w.wantImport("imported", newRow(w.payer, w.child, otherReference, usedInYear("0.00")))
		w.wantAlarms("")
	})
}

func TestSmallerWalletExcessStaysResolved(t *testing.T) {
	inBothStores(t, func(w *world) {
		w.acceptExcess(newRow(w.payer, w.mother, wallet("1000.00")), newRow(w.payer, w.mother, wallet("300.00")))
		row := newRow(w.payer, w.mother, wallet("600.00"))
		w.wantResults("corrected", w.sendCorrection(w.approveCorrection(row), row))
		w.wantAlarms("")
	})
}

// TestOpenAlarmShowsANewExcessAfterARefund: the first 500.00 are refunded, but the alarm is not yet resolved. If it
// stays unchanged, operators resolve it as refunded, and miss the other 300.00.
func TestOpenAlarmShowsANewExcessAfterARefund(t *testing.T) {
	inBothStores(t, func(w *world) {
		w.wantImport("imported", newRow(w.payer, w.mother, annualLimit("1000.00"), usedInYear("100.00")))
		paid := w.wantPaid(w.mother, "800.00", "800.00")
		row := newRow(w.payer, w.mother, annualLimit("1000.00"), usedInYear("700.00"))
		w.wantResults("corrected", w.sendCorrection(w.approveCorrection(row), row))
		w.wantAlarms("correction_excess 500.00")
		_, _, err := w.Regions[shanghai].Service.CreateRefund(
			w.t.Context(), w.newKey(), paid.PaymentID, client.RefundRequest{}, 500_00)
		w.must(err)
		w.wait(time.Second)
		row = newRow(w.payer, w.mother, annualLimit("1000.00"), usedInYear("1000.00"))
		w.wantResults("corrected", w.sendCorrection(w.approveCorrection(row), row))
		w.wantAlarms("correction_excess 800.00")
	})
}
