package grantimport_test

import (
	"testing"
	"time"

	"gongji/federation"
	"gongji/gateway/internal/fsm/ledger"
)

// TestRejectedRowCanShowAnExcess: the row creates no grant, but its spending counts in the quota.
func TestRejectedRowCanShowAnExcess(t *testing.T) {
	inBothStores(t, func(w *world) {
		_, err := w.home.MakeGrant(w.t.Context(), w.payer, w.mother)
		w.must(err)
		w.wait(time.Second)
		w.wantPaid(w.mother, "800.00", "800.00")
		w.sendFile(newRow(w.payer, w.mother, usedInYear("6000.00")), newRow(w.payer, w.child, otherReference))
		w.wantAlarms("correction_excess 800.00")
	})
}

// TestWaitingRowRaisesItsExcessOnce: its spending was counted when the file was first sent.
func TestWaitingRowRaisesItsExcessOnce(t *testing.T) {
	inBothStores(t, func(w *world) {
		id := w.wantImport("imported", newRow(w.payer, w.child, otherReference))
		w.wantPaid(w.child, "800.00", "800.00")
		lane := federation.Lane{From: beijing, To: shanghai}
		row := newRow(w.payer, w.mother, usedInYear("5500.00"))
		w.Bus.Cut(lane)
		w.sendFile(row)
		w.wantAlarms("correction_excess 300.00")
		w.put(&ledger.ResolveAlarm{What: ledger.AlarmCorrectionExcess, ID: id, Reason: "accepted", By: "li"})
		w.Bus.Mend(lane)
		w.wait(time.Minute)
		w.wantImport("imported", row)
		w.wantAlarms("")
	})
}
