package overapi_test

// These tests follow debts whose alarm was closed early, or has an amount from before the upgrade.

import (
	"testing"

	"gongji/gateway/internal/domain/refund"
	"gongji/gateway/internal/fsm/ledger"
)

// TestTwoFailedHalvesArePaidOutAsOne: operators follow the rejection of their payout. The older alarms
// already stand for the whole payment when the refund that replaces them fails.
func TestTwoFailedHalvesArePaidOutAsOne(t *testing.T) {
	t.Parallel()
	withCashier(t, func(c *cashier) {
		id := c.want("settle?wait=5", c.newBill(), paidInFull).Payment.PaymentID
		c.failRefund(id, "120.00")
		c.failRefund(id, "80.00")
		c.failRefund(id, "200.00")
		c.trySettling(refund.ID(id, 1), ledger.EndWrittenOff)
		c.trySettling(refund.ID(id, 2), ledger.EndWrittenOff)
		c.wantSpent(200_00)
		c.wantDebts("200.00")
	})
}

// TestWriteOffOfARepeatedAttemptLeavesTheReversalWhole: one refund of 100.00 fails twice, and then the
// reversal fails. Operators write off the repeated attempt, as its alarm says.
func TestWriteOffOfARepeatedAttemptLeavesTheReversalWhole(t *testing.T) {
	t.Parallel()
	withCashier(t, func(c *cashier) {
		bill := c.newBill()
		id := c.want("settle?wait=5", bill, paidInFull).Payment.PaymentID
		c.failRefund(id, "100.00")
		c.failRefund(id, "100.00")
		c.core.refusesRefunds.Store(true)
		c.want("reverse", bill, "refund_failed 200.00 0.00")
		c.trySettling(refund.ID(id, 2), ledger.EndWrittenOff)
		c.settleDebt(refund.ID(id, 1))
		c.want("reverse", bill, "refund_failed 100.00 0.00")
		c.wantDebts("100.00")
	})
}

// TestReversalRefundedBeforeTheUpgradeIsNotPaidOut: at the older format, a refund lowers no alarm.
func TestReversalRefundedBeforeTheUpgradeIsNotPaidOut(t *testing.T) {
	t.Parallel()
	for returned, owed := range map[string]int64{"200.00": 0, "150.00": 50_00} {
		t.Run(returned, func(t *testing.T) {
			t.Parallel()
			withBookkeeper(t, ledger.FormatBills, func(k *bookkeeper) {
				_, id := k.failReversal()
				k.wantRefund(id, returned, "done")
				k.put(&ledger.Upgrade{Format: ledger.FormatNewest})
				k.passDays(2)
				k.wantSpent(owed)
				clearer := k.Regions[k.at].Exchange.Clearer()
				plan, err := clearer.PlanSettlement(t.Context(), refund.ID(id, 1), ledger.EndPaid, "2000-17")
				if err == nil && plan.Item.Amount.Fen() > owed && k.trySettlingNow(refund.ID(id, 1), ledger.EndPaid) {
					t.Errorf("%s of 200.00 was refunded, and a payout of %s is accepted", returned, plan.Item.Amount)
				}
			})
		})
	}
}

// TestReversalResolvedBeforeTheUpgradeIsStillOwed: at the older format, one operator resolves the alarm.
func TestReversalResolvedBeforeTheUpgradeIsStillOwed(t *testing.T) {
	t.Parallel()
	withBookkeeper(t, ledger.FormatBills, func(k *bookkeeper) {
		bill, id := k.failReversal()
		k.put(&ledger.ResolveAlarm{What: ledger.AlarmRefundFailed, ID: refund.ID(id, 1), Reason: "seen", By: "li"})
		k.put(&ledger.Upgrade{Format: ledger.FormatNewest})
		k.want("reverse", bill, "refund_failed 200.00 0.00")
		k.wantSpent(200_00)
		if r := k.cashier.send("settle", k.again(bill)); !r.Final {
			t.Logf("the bill is %s (%s)", r.Result, r.Reason)
			k.wantDebts("200.00")
		}
	})
}
