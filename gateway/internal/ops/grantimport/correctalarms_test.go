package grantimport_test

import (
	"fmt"
	"strings"
	"testing"

	"gongji/gateway/client/admin"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/ops/grantimport"
	"gongji/gateway/internal/simtest/regiontest"
)

// TestQuotaExcessUnderAnotherGrantIsAnAlarm: the corrected row shows that the payer's quota was used up before the
// gateway paid 800.00 for another relative.
func TestQuotaExcessUnderAnotherGrantIsAnAlarm(t *testing.T) {
	inBothStores(t, func(w *world) {
		w.wantImport("imported,imported", newRow(w.payer, w.mother), newRow(w.payer, w.child, otherReference))
		w.wantPaid(w.mother, "800.00", "800.00")
		w.wantCorrection("corrected", "annual_quota 800.00", newRow(w.payer, w.child, otherReference, usedInYear("6000.00")))
		w.wantAlarms("correction_excess 800.00")
	})
}

func otherReference(r *admin.GrantRow) { r.ConsentReference = "CN-8" }

// TestExcessOfLastYearIsAnAlarm: the right file comes in January, and shows that December's payment exceeded the limit.
func TestExcessOfLastYearIsAnAlarm(t *testing.T) {
	inBothStores(t, func(w *world) {
		w.passUntil("2000-12-20")
		asOf := func(r *admin.GrantRow) { r.AsOf = "2000-12-19" }
		w.wantImport("imported", newRow(w.payer, w.mother, asOf, annualLimit("1000.00"), usedInYear("100.00")))
		w.wantPaid(w.mother, "800.00", "800.00")
		w.passUntil("2001-01-04")
		row := newRow(w.payer, w.mother, asOf, annualLimit("1000.00"), usedInYear("1000.00"))
		w.wantResults("corrected", w.sendCorrection(w.approveCorrection(row), row))
		w.wantAlarms("correction_excess 800.00")
	})
}

// TestUnapprovedRowChangesNothing: its spending would take the quota of another relative.
func TestUnapprovedRowChangesNothing(t *testing.T) {
	inBothStores(t, func(w *world) {
		late := regiontest.NewResident("110000", "张小雪", 5)
		w.wantImport("imported", newRow(w.payer, w.mother))
		row := newRow(w.payer, late, otherReference, usedInYear("6000.00"))
		c := &ledger.ApproveImport{
			ID: "i-1", Parts: make([]ledger.ImportPart, 1), IsCorrection: true,
			Correction: &ledger.ReviewedCorrection{Rejected: 1},
		}
		if r := w.sendCorrection("", row)[0]; r.State != admin.GrantRejected {
			w.t.Fatalf("%+v", r)
		}
		w.put(c)
		w.sendCorrection(c.ID, row)
		w.wantAccount(w.payer, "balance 10000.00, held 0.00, quota 0.00")
		w.wantPaid(w.mother, "80.00", "80.00")
	})
}

func (w *world) sumPlanned(row admin.GrantRow) string {
	w.t.Helper()
	sums, _ := grantimport.SumChanges([]admin.GrantChange{*w.sendCorrection("", row)[0].Planned})
	return fmt.Sprint(sums)
}

// TestSumsHaveTheSpendingOfNewRows, which takes 6,000.00 of the payer's quota.
func TestSumsHaveTheSpendingOfNewRows(t *testing.T) {
	inBothStores(t, func(w *world) {
		if sums := w.sumPlanned(newRow(w.payer, w.mother, usedInYear("6000.00"))); !strings.Contains(sums, "600000") {
			w.t.Errorf("the sums are %s", sums)
		}
	})
}

// TestRejectedRowReopensTheAlarm: the file has only some rows on purpose, so its alarm is resolved after the approval.
// The run then rejects a row.
func TestRejectedRowReopensTheAlarm(t *testing.T) {
	inBothStores(t, func(w *world) {
		w.wantImport("imported,imported", newRow(w.payer, w.mother, wallet("100.00")),
			newRow(w.payer, w.child, otherReference, wallet("100.00")))
		rows := []admin.GrantRow{
			newRow(w.payer, w.mother, wallet("6000.00")), newRow(w.payer, w.child, otherReference, wallet("6000.00")),
		}
		for _, r := range w.sendCorrection("", rows...) {
			w.approved["i-1"] = append(w.approved["i-1"], *r.Planned)
		}
		w.put(&ledger.ApproveImport{
			ID: "i-1", Parts: make([]ledger.ImportPart, 1), IsCorrection: true,
			Correction: &ledger.ReviewedCorrection{Absent: 1},
		})
		w.put(&ledger.ResolveAlarm{What: ledger.AlarmCorrectionIncomplete, ID: "i-1", Reason: "only some rows", By: "li"})
		w.wantAlarms("")
		w.wantResults("corrected,rejected balance_insufficient", w.sendCorrection("i-1", rows...))
		w.wantAlarms("correction_incomplete 0.00")
	})
}
