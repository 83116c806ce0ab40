package overapi_test

import (
	"testing"

	"gongji/gateway/internal/domain/refund"
	"gongji/gateway/internal/fsm/ledger"
)

// TestOldReasonHidesNoDebtBesideAnother: a refund of 50.00 and then the reversal have failed. One operator
// has dismissed only the reversal's alarm, so all 200.00 are still owed.
func TestOldReasonHidesNoDebtBesideAnother(t *testing.T) {
	t.Parallel()
	for _, reason := range []string{"seen", "paid: transfer 17"} {
		t.Run(reason, func(t *testing.T) {
			t.Parallel()
			withBookkeeper(t, ledger.FormatBills, func(k *bookkeeper) {
				bill := k.newBill()
				id := k.want("settle?wait=5", bill, paidInFull).Payment.PaymentID
				k.failRefund(id, "50.00")
				k.core.refusesRefunds.Store(true)
				k.want("reverse", bill, "refund_failed 200.00 0.00")
				k.core.refusesRefunds.Store(false)
				k.put(&ledger.ResolveAlarm{What: ledger.AlarmRefundFailed, ID: refund.ID(id, 2), Reason: reason, By: "li"})
				k.put(&ledger.Upgrade{Format: ledger.FormatNewest})
				k.wantDebts("50.00", "150.00")
			})
		})
	}
}
