package overapi_test

import (
	"testing"
	"time"

	"gongji/gateway/internal/domain/refund"
	"gongji/gateway/internal/fsm/ledger"
)

// TestReasonFromBeforeTheUpgradeSettlesNoDebt: one operator's free text looks like a settlement. It
// blocks no refund and frees no premium, so two operators must still be able to record the payout.
func TestReasonFromBeforeTheUpgradeSettlesNoDebt(t *testing.T) {
	t.Parallel()
	for _, reason := range []string{"seen", "paid: transfer 17", "written_off: see the letter"} {
		t.Run(reason, func(t *testing.T) {
			t.Parallel()
			withBookkeeper(t, ledger.FormatBills, func(k *bookkeeper) {
				bill := k.newPremiumBill()
				id := k.want("settle?wait=5", bill, paidInFull).Payment.PaymentID
				k.core.refusesRefunds.Store(true)
				k.want("reverse", bill, "refund_failed 200.00 0.00")
				k.core.refusesRefunds.Store(false)
				k.put(&ledger.ResolveAlarm{What: ledger.AlarmRefundFailed, ID: refund.ID(id, 1), Reason: reason, By: "li"})
				k.put(&ledger.Upgrade{Format: ledger.FormatNewest})
				if !k.trySettling(id, ledger.EndPaid) {
					k.t.Error("the payout cannot be recorded")
				}
				passTime(time.Minute)
				if r := k.cashier.send("settle?wait=5", k.newPremiumBill()); !r.Final {
					k.t.Errorf("no work is open, but the premium is %s (%s)", r.Result, r.Reason)
				}
				k.wantRefund(id, "200.00", "wrong_state")
			})
		})
	}
}
