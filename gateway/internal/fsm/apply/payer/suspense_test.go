package payer_test

import (
	"testing"

	"gongji/adapters"
	"gongji/gateway/internal/domain/refund"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/simtest/ledgertest"
)

// TestSuspenseNeedsAFinalRefusal: a refund that failed before the upgrade stays failed. After the upgrade,
// the money goes into suspense only when the core system has voided the reference.
func TestSuspenseNeedsAFinalRefusal(t *testing.T) {
	t.Parallel()
	f, p, failed := ledgertest.WithReturn(t)
	f.Back(failed, refund.CallRefund, adapters.ReasonClosed, true)
	f.Must(beijing, &ledger.Upgrade{Format: ledger.FormatWallet})
	f.Back(failed, refund.CallRefund, adapters.ReasonClosed, true)
	wantReturn(f, failed, refund.ReturnFailed, 0)

	id := f.Refunds(p, "60.00")
	f.Back(id, refund.CallRefund, adapters.ReasonClosed, false)
	wantReturn(f, id, refund.ReturnVoiding, refund.CallVoid)
	f.Back(id, refund.CallVoid, "", false)
	f.WantRefund(id, "done 60.00; 110000 done 60.00")
	var items []ledger.Irregular
	err := f.View(beijing).OpenIrregulars(func(i *ledger.Irregular) bool {
		items = append(items, *i)
		return true
	})
	if err != nil || len(items) != 1 || items[0].Kind != ledger.IrregularSuspense || items[0].Amount != 60_00 {
		t.Errorf("%+v, %v", items, err)
	}
}
