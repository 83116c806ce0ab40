package grantimport_test

import (
	"testing"

	"gongji/gateway/client/admin"
	"gongji/gateway/internal/fsm/ledger"
)

// TestExcessOfAnotherMonthIsAnAlarm: the payer has accepted 500.00 of March. The 200.00 of April are other money.
func TestExcessOfAnotherMonthIsAnAlarm(t *testing.T) {
	inBothStores(t, func(w *world) {
		row := func(asOf, inMonth, inYear string) admin.GrantRow {
			return newRow(w.payer, w.mother, func(r *admin.GrantRow) {
				r.AsOf, r.MonthlyLimit, r.UsedMonth, r.UsedYear = asOf, "1000.00", inMonth, inYear
			})
		}
		id := w.wantImport("imported", row("2000-03-09", "100.00", "100.00"))
		w.wantPaid(w.mother, "800.00", "800.00")
		march := row("2000-03-09", "700.00", "700.00")
		w.wantResults("corrected", w.sendCorrection(w.approveCorrection(march), march))
		w.wantAlarms("correction_excess 500.00")
		w.put(&ledger.ResolveAlarm{What: ledger.AlarmCorrectionExcess, ID: id, Reason: "accepted", By: "li"})
		w.passUntil("2000-04-03")
		w.wantPaid(w.mother, "800.00", "800.00")
		w.wantCorrection("corrected", "monthly_limit 200.00", row("2000-04-02", "400.00", "1100.00"))
		w.wantAlarms("correction_excess 700.00")
	})
}

// TestQuotaExcessAfterAnAcceptedOneIsAnAlarm: the payer has accepted 500.00 above the limit for one payment. Later
// payments exceed the quota by 300.00.
func TestQuotaExcessAfterAnAcceptedOneIsAnAlarm(t *testing.T) {
	inBothStores(t, func(w *world) {
		single := func(r *admin.GrantRow) { r.PerPaymentLimit = "300.00" }
		w.acceptExcess(newRow(w.payer, w.mother, usedInYear("100.00")),
			newRow(w.payer, w.mother, usedInYear("100.00"), single))
		w.wantPaid(w.mother, "300.00", "300.00")
		w.wantCorrection("corrected", "annual_quota 300.00", newRow(w.payer, w.mother, usedInYear("5200.00"), single))
		w.wantAlarms("correction_excess 800.00")
	})
}
