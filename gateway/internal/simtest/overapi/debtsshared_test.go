package overapi_test

// These tests record a payout for an alarm whose money another alarm or another refund also stands for.

import (
	"testing"

	"gongji/gateway/internal/domain/refund"
	"gongji/gateway/internal/fsm/ledger"
)

// TestRepeatedRefundIsNotPaidOutToo: one refund of 50.00 succeeds at its third attempt, and operators try
// to record that as the payment of the alarm that is left. A reversal must still return the other 150.00.
func TestRepeatedRefundIsNotPaidOutToo(t *testing.T) {
	t.Parallel()
	withCashier(t, func(c *cashier) {
		bill := c.newBill()
		id := c.want("settle?wait=5", bill, paidInFull).Payment.PaymentID
		c.failRefund(id, "50.00")
		c.failRefund(id, "50.00")
		c.wantRefund(id, "50.00", "done")
		c.trySettling(refund.ID(id, 2), ledger.EndPaid)
		c.want("reverse", bill, reversedWhole)
		c.wantSpent(0)
		c.wantDebts()
	})
}

// TestFailedReversalIsPaidOutAfterARepeatedRefund: after a reversal, all that is left is owed.
func TestFailedReversalIsPaidOutAfterARepeatedRefund(t *testing.T) {
	t.Parallel()
	withCashier(t, func(c *cashier) {
		bill := c.newBill()
		id := c.want("settle?wait=5", bill, paidInFull).Payment.PaymentID
		c.failRefund(id, "100.00")
		c.failRefund(id, "100.00")
		c.wantRefund(id, "100.00", "done")
		c.core.refusesRefunds.Store(true)
		c.want("reverse", bill, "refund_failed 100.00 0.00")
		c.settleDebt(refund.ID(id, 2))
		c.wantDebts()
		c.want("reverse", bill, reversedWhole)
	})
}

// TestSecondPremiumIsReturnedOnce: operators try to repay a second premium through the bank, in the visit
// region or at the person's home. The tax office then refunds it.
func TestSecondPremiumIsReturnedOnce(t *testing.T) {
	t.Parallel()
	for _, isAtHome := range []bool{false, true} {
		withTaxOffice(t, func(c *cashier, _ *homeCore) {
			id := c.want("settle?wait=5", c.newPremiumBill(), paidInFull).Payment.PaymentID
			if isAtHome {
				c.at = fuzhou
			}
			c.put(&ledger.RaiseAlarm{What: ledger.AlarmPremiumTwice, ID: id, Peer: shanghai})
			var paidOut int64
			if c.trySettling(id, ledger.EndPaid) {
				paidOut = 200_00
			}
			c.at = shanghai
			c.tryRefund(id, "200.00")
			c.wantSpent(paidOut)
		})
	}
}

// TestDebtWithTwoAlarmsIsPaidOutOnce: the refund that an alarm asks for fails, and has its own alarm.
// Operators pay out every alarm that lets them, in either order.
func TestDebtWithTwoAlarmsIsPaidOutOnce(t *testing.T) {
	t.Parallel()
	for _, debt := range []struct {
		alarm  ledger.RaiseAlarm
		refund string
	}{
		{ledger.RaiseAlarm{What: ledger.AlarmPremiumOwed}, "200.00"},
		{ledger.RaiseAlarm{What: ledger.AlarmPaidTwice, Amount: 50_00}, "50.00"},
	} {
		for first := range 2 {
			withCashier(t, func(c *cashier) {
				id := c.want("settle?wait=5", c.newBill(), paidInFull).Payment.PaymentID
				c.put(&ledger.RaiseAlarm{What: debt.alarm.What, ID: id, Amount: debt.alarm.Amount})
				c.failRefund(id, debt.refund)
				ids := []string{id, refund.ID(id, 1)}
				if c.trySettling(ids[first], ledger.EndPaid) == c.trySettling(ids[1-first], ledger.EndPaid) {
					c.t.Errorf("%s: beginning with %s, the payer is repaid twice or never", debt.alarm.What, ids[first])
				}
				c.wantDebts()
			})
		}
	}
}

// TestPartlyRepaidReversalStillCounts: operators have repaid 50.00, and 150.00 is still owed.
func TestPartlyRepaidReversalStillCounts(t *testing.T) {
	t.Parallel()
	withBookkeeper(t, 0, func(k *bookkeeper) {
		bill := k.named("part")
		id := k.want("settle?wait=5", bill, paidInFull).Payment.PaymentID
		k.failRefund(id, "50.00")
		k.core.refusesRefunds.Store(true)
		k.want("reverse", bill, "refund_failed 200.00 0.00")
		k.settleDebt(refund.ID(id, 1))
		k.want("reverse", bill, "refund_failed 150.00 0.00")
		k.wantDifference(bookRows(bookDay, "part,0,0,0"))
		k.settleDebt(refund.ID(id, 2))
		k.wantFindings(bookRows(bookDay, "part,0,0,0"))
	})
}

// TestPartThatFailsTwiceIsPaidOutOnce: only the platform knows that both attempts are for the same money.
// Whichever alarm operators write off, the other one stands for the whole refund.
func TestPartThatFailsTwiceIsPaidOutOnce(t *testing.T) {
	t.Parallel()
	for kept := 1; kept <= 2; kept++ {
		withCashier(t, func(c *cashier) {
			id := c.want("settle?wait=5", c.newBill(), paidInFull).Payment.PaymentID
			c.failRefund(id, "150.00")
			c.failRefund(id, "150.00")
			if c.trySettling(refund.ID(id, 1), ledger.EndPaid) || c.trySettling(refund.ID(id, 2), ledger.EndPaid) {
				c.t.Fatal("a payout is accepted while two alarms may stand for its money")
			}
			c.trySettling(refund.ID(id, 3-kept), ledger.EndWrittenOff)
			c.wantDebts("150.00")
			c.settleDebt(refund.ID(id, kept))
			c.wantDebts()
		})
	}
}

// TestTwoFailedPartsArePaidOutAsOne: operators follow the rejection, and the payer gets both parts.
func TestTwoFailedPartsArePaidOutAsOne(t *testing.T) {
	t.Parallel()
	withCashier(t, func(c *cashier) {
		id := c.want("settle?wait=5", c.newBill(), paidInFull).Payment.PaymentID
		c.failRefund(id, "100.00")
		c.failRefund(id, "80.00")
		c.failRefund(id, "180.00")
		c.trySettling(refund.ID(id, 1), ledger.EndWrittenOff)
		c.trySettling(refund.ID(id, 2), ledger.EndWrittenOff)
		c.wantDebts("180.00")
		c.settleDebt(refund.ID(id, 3))
		c.wantDebts()
	})
}

// TestRefundRepeatedInPartsIsNotPaidOutToo: a refund of 50.00 fails twice, and then succeeds in two parts.
func TestRefundRepeatedInPartsIsNotPaidOutToo(t *testing.T) {
	t.Parallel()
	withCashier(t, func(c *cashier) {
		id := c.want("settle?wait=5", c.newBill(), paidInFull).Payment.PaymentID
		c.failRefund(id, "50.00")
		c.failRefund(id, "50.00")
		c.wantRefund(id, "20.00", "done")
		c.wantRefund(id, "30.00", "done")
		if c.trySettling(refund.ID(id, 2), ledger.EndPaid) {
			c.t.Error("the payer gets 100.00 for a refund of 50.00")
		}
	})
}

// TestPayoutWaitsForTheSecondDay: otherwise a short lost interval could hide both a debt and its payout.
func TestPayoutWaitsForTheSecondDay(t *testing.T) {
	t.Parallel()
	withCashier(t, func(c *cashier) {
		_, id := c.failReversal()
		for day := range 3 {
			if isPaid := c.trySettlingNow(refund.ID(id, 1), ledger.EndPaid); isPaid != (day == 2) {
				c.t.Fatalf("%d days after the failure, the payout is accepted: %v", day, isPaid)
			}
			c.passDays(1)
		}
	})
}

// TestReversalEndsWithItsLastAlarm: writing off an older attempt leaves the reversal's debt whole.
func TestReversalEndsWithItsLastAlarm(t *testing.T) {
	t.Parallel()
	withCashier(t, func(c *cashier) {
		bill := c.newBill()
		id := c.want("settle?wait=5", bill, paidInFull).Payment.PaymentID
		c.failRefund(id, "50.00")
		c.core.refusesRefunds.Store(true)
		c.want("reverse", bill, "refund_failed 200.00 0.00")
		c.trySettling(refund.ID(id, 1), ledger.EndWrittenOff)
		c.wantDebts("200.00")
		if r := c.send("settle", c.again(bill)); r.Final {
			c.t.Errorf("200.00 is still owed, but the bill is %s", r.Result)
		}
		c.trySettling(refund.ID(id, 2), ledger.EndWrittenOff)
		if r := c.send("settle", c.again(bill)); !r.Final {
			c.t.Errorf("no work is open, but the bill is %s (%s)", r.Result, r.Reason)
		}
	})
}
