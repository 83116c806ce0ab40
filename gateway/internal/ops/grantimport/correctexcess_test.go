package grantimport_test

import (
	"testing"

	"gongji/gateway/client/admin"
)

// TestMovedSpendingIsNoExcess: the first file had the used amount in the wrong row. The quota has never been exceeded.
func TestMovedSpendingIsNoExcess(t *testing.T) {
	inBothStores(t, func(w *world) {
		w.wantImport("imported,imported", newRow(w.payer, w.mother, usedInYear("0.00")),
			newRow(w.payer, w.child, otherReference, usedInYear("4000.00")))
		w.wantPaid(w.mother, "800.00", "800.00")
		rows := []admin.GrantRow{
			newRow(w.payer, w.mother, usedInYear("4000.00")), newRow(w.payer, w.child, otherReference, usedInYear("0.00")),
		}
		w.wantResults("corrected,corrected", w.sendCorrection(w.approveCorrection(rows...), rows...))
		w.wantAccount(w.payer, "balance 9200.00, held 0.00, quota 4800.00")
		w.wantAlarms("")
	})
}

// TestPayersLaterLimitIsNoExcess: December's payment was within every limit of its time, and of both files.
func TestPayersLaterLimitIsNoExcess(t *testing.T) {
	inBothStores(t, func(w *world) {
		w.passUntil("2000-12-20")
		asOf := func(r *admin.GrantRow) { r.AsOf = "2000-12-19" }
		id := w.wantImport("imported", newRow(w.payer, w.mother, asOf, annualLimit("1000.00"), usedInYear("100.00")))
		w.wantPaid(w.mother, "800.00", "800.00")
		w.passUntil("2001-01-04")
		w.setAnnualLimit(id, 200_00)
		w.wantCorrection("corrected", "", newRow(w.payer, w.mother, asOf, annualLimit("1000.00"), usedInYear("50.00")))
		w.wantAlarms("")
	})
}

// TestPaymentBeyondItsCorrectedLimitIsAnAlarm: the payer had allowed 100.00 for each payment.
func TestPaymentBeyondItsCorrectedLimitIsAnAlarm(t *testing.T) {
	inBothStores(t, func(w *world) {
		w.wantImport("imported", newRow(w.payer, w.mother))
		w.wantPaid(w.mother, "800.00", "800.00")
		row := newRow(w.payer, w.mother, func(r *admin.GrantRow) { r.PerPaymentLimit = "100.00" })
		w.wantResults("corrected", w.sendCorrection(w.approveCorrection(row), row))
		w.wantAlarms("correction_excess 700.00")
	})
}

// TestDryRunShowsTheExcessOfLastYear: the request counts only the rows with an excess, so its approver is not warned.
func TestDryRunShowsTheExcessOfLastYear(t *testing.T) {
	inBothStores(t, func(w *world) {
		w.passUntil("2000-12-20")
		asOf := func(r *admin.GrantRow) { r.AsOf = "2000-12-19" }
		w.wantImport("imported", newRow(w.payer, w.mother, asOf, annualLimit("1000.00"), usedInYear("100.00")))
		w.wantPaid(w.mother, "800.00", "800.00")
		w.passUntil("2001-01-04")
		row := newRow(w.payer, w.mother, asOf, annualLimit("1000.00"), usedInYear("1000.00"))
		if w.sendCorrection("", row)[0].Excess == "" {
			w.t.Error("the dry run shows no excess, but the correction raises correction_excess with 800.00")
		}
	})
}
