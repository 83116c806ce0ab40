package corerepair_test

import (
	"testing"
	"time"

	"gongji/adapters"
	"gongji/gateway/internal/fsm/ledger"
)

// TestRepairAfterARestoreReopensNoReturnedItem: a restore loses the item that a repair has made of a
// refund, and the recovery finds its return. Another refund of the hold waits during the next repair.
func TestRepairAfterARestoreReopensNoReturnedItem(t *testing.T) {
	t.Parallel()
	claims := adapters.Capabilities{NativeHolds: true, RemembersRefusals: true, ReleaseIsFinal: true}
	withCore(t, claims, func(c *faultyCore) adapters.Core { return refundingCore{c} }, func(w *world) {
		id := w.loseCaptureUnderRefund(false)
		w.setStatus(w.payers[0], adapters.StatusSuspended)
		w.repair(time.Time{})
		passTime(10 * time.Minute)
		w.setStatus(w.payers[0], adapters.StatusNormal)
		own := w.home.Group.Backup()
		w.repair(time.Time{})
		w.wantRefundCredited(id)

		w.restoreGateway(own)
		w.beginRecovery()
		w.finishRecovery()
		w.approve(time.Time{}) // The restored alarm core_lacks asks for this repair.
		w.refund(id, 50_00)
		w.awaitRepair()
		passTime(10 * time.Minute)
		for _, item := range w.openItems() {
			w.t.Errorf("the item %s of %s is open, and the alarms are %v", item.ID, item.Amount, w.listAlarms())
			_, err := w.home.Put(w.t.Context(), &ledger.SettleIrregular{Item: item, End: ledger.EndReturned})
			w.must(err)
		}
		passTime(time.Minute)
		w.wantBalance(opening - 250_00)
		w.wantAccounts()
	})
}
