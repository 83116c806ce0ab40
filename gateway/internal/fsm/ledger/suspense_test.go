package ledger_test

import (
	"testing"

	"gongji/adapters"
	"gongji/gateway/internal/domain/refund"
	"gongji/gateway/internal/fsm/ledger"
)

// TestSuspenseNeedsAFinalRefusal: a refund that failed before the upgrade stays failed. After the upgrade,
// the money goes into suspense only when the core system has voided the reference.
func TestSuspenseNeedsAFinalRefusal(t *testing.T) {
	t.Parallel()
	f, p, failed := withReturn(t)
	f.back(failed, refund.CallRefund, adapters.ReasonClosed, true)
	f.must(beijing, &ledger.Upgrade{Format: ledger.FormatWallet})
	f.back(failed, refund.CallRefund, adapters.ReasonClosed, true)
	f.wantReturn(failed, refund.ReturnFailed, 0)

	id := f.refunds(p, "60.00")
	f.back(id, refund.CallRefund, adapters.ReasonClosed, false)
	f.wantReturn(id, refund.ReturnVoiding, refund.CallVoid)
	f.back(id, refund.CallVoid, "", false)
	f.wantRefund(id, "done 60.00; 110000 done 60.00")
	var items []ledger.Irregular
	err := f.view(beijing).OpenIrregulars(func(i *ledger.Irregular) bool {
		items = append(items, *i)
		return true
	})
	if err != nil || len(items) != 1 || items[0].Kind != ledger.IrregularSuspense || items[0].Amount != 60_00 {
		t.Errorf("%+v, %v", items, err)
	}
}
