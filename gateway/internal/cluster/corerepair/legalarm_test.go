package corerepair_test

import (
	"testing"

	"gongji/gateway/internal/domain/refund"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/serving/search"
)

// TestRefundLegAlarmLeadsToItsPayment: the alarm recovery_incomplete suggests "gateway payment show" with its ID.
func TestRefundLegAlarmLeadsToItsPayment(t *testing.T) {
	t.Parallel()
	withRememberingCore(t, func(w *world) {
		id := w.loseCaptureUnderRefund(false)
		alarm := ledger.RefundLegID(refund.ID(id, 1), "h"+id[1:]+"-1")
		if got := search.PaymentOf(alarm); got != id {
			w.t.Errorf("payment show %s looks for %q, want %q", alarm, got, id)
		}
		if word := refund.ID(id, 1) + "/" + w.payers[0].IDNumber; search.PaymentOf(word) != "" {
			w.t.Errorf("%s counts as an ID, so it would not be masked", word)
		}
	})
}
