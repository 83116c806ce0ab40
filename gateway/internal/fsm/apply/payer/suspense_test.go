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
	f, p, failed := ledgertest.WithReturn(ledgertest.AtFormat(t, ledger.FormatFirst))
	f.Back(failed, refund.CallRefund, adapters.ReasonClosed, true)
	f.Upgrade()
	f.Back(failed, refund.CallRefund, adapters.ReasonClosed, true)
	wantReturn(f, failed, refund.ReturnFailed, 0)

	id := f.Refunds(p, "60.00")
	f.Back(id, refund.CallRefund, adapters.ReasonClosed, false)
	wantReturn(f, id, refund.ReturnVoiding, refund.CallVoid)
	f.Back(id, refund.CallVoid, "", false)
	f.WantRefund(id, "done 60.00; 110000 done 60.00")
	f.WantSuspense(beijing, 60_00)
}
