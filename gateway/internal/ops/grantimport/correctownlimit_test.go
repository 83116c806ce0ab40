package grantimport_test

import (
	"testing"

	"gongji/gateway/client/admin"
)

// TestExcessOverThePayersAndTheFilesLimitIsAnAlarm: the payer's limit is older than the payment, and 1,800.00 exceed
// both limits.
func TestExcessOverThePayersAndTheFilesLimitIsAnAlarm(t *testing.T) {
	inBothStores(t, func(w *world) {
		id := w.wantImport("imported", newRow(w.payer, w.mother, annualLimit("1000.00"), usedInYear("100.00")))
		w.setAnnualLimit(id, 900_00)
		w.wantPaid(w.mother, "800.00", "800.00")
		row := newRow(w.payer, w.mother, annualLimit("1000.00"), usedInYear("1000.00"))
		w.wantResults("corrected", w.sendCorrection(w.approveCorrection(row), row))
		w.wantAlarms("correction_excess 800.00")
	})
}

// TestLimitThatThePayerHasSetBackIsNoExcess: the payer had raised the limit for one bill.
func TestLimitThatThePayerHasSetBackIsNoExcess(t *testing.T) {
	inBothStores(t, func(w *world) {
		id := w.wantImport("imported", newRow(w.payer, w.mother, annualLimit("500.00"), usedInYear("100.00")))
		w.setAnnualLimit(id, 2000_00)
		w.wantPaid(w.mother, "800.00", "800.00")
		w.setAnnualLimit(id, 500_00)
		row := newRow(w.payer, w.mother, annualLimit("500.00"), usedInYear("50.00"))
		w.wantResults("corrected", w.sendCorrection(w.approveCorrection(row), row))
		w.wantAlarms("")
	})
}

// TestOldSystemsExcessOfAnotherYearIsNoAlarm: the gateway has paid nothing in 2000, and kept the limit in 2001.
func TestOldSystemsExcessOfAnotherYearIsNoAlarm(t *testing.T) {
	inBothStores(t, func(w *world) {
		w.passUntil("2000-12-20")
		asOf := func(r *admin.GrantRow) { r.AsOf = "2000-12-19" }
		w.wantImport("imported", newRow(w.payer, w.mother, asOf, annualLimit("1000.00"), usedInYear("100.00")))
		w.passUntil("2001-01-04")
		w.wantPaid(w.mother, "300.00", "300.00")
		row := newRow(w.payer, w.mother, asOf, annualLimit("1000.00"), usedInYear("1200.00"))
		w.wantResults("corrected", w.sendCorrection(w.approveCorrection(row), row))
		w.wantAlarms("")
	})
}
