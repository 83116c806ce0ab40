package overapi_test

// These tests check that a debt that has ended is not paid a second time.

import (
	"testing"
	"time"

	"gongji/gateway/client"
	"gongji/gateway/internal/domain/refund"
	"gongji/gateway/internal/fsm/ledger"
)

// failReversal returns a paid request whose reversal could not refund it, and the ID of its payment.
func (c *cashier) failReversal() (object, string) {
	c.t.Helper()
	bill := c.newBill()
	id := c.want("settle?wait=5", bill, paidInFull).Payment.PaymentID
	c.core.refusesRefunds.Store(true)
	defer c.core.refusesRefunds.Store(false)
	c.want("reverse", bill, "refund_failed 200.00 0.00")
	return bill, id
}

// settleDebt records that the payer has received the money of an alarm in another way.
func (c *cashier) settleDebt(id string) {
	c.t.Helper()
	c.passDays(2)
	plan, err := c.Regions[c.at].Exchange.Clearer().PlanSettlement(c.t.Context(), id, ledger.EndPaid, "2000-17")
	if err != nil {
		c.t.Fatal(err)
	}
	c.put(plan)
}

// TestSettledDebtIsNotRefundedToo: two operators have repaid a failed refund in another way. The platform
// then refunds relatives_paid, as its manual says.
func TestSettledDebtIsNotRefundedToo(t *testing.T) {
	t.Parallel()
	withCashier(t, func(c *cashier) {
		_, id := c.failReversal()
		c.settleDebt(refund.ID(id, 1))
		c.wantDebts()
		request := object{"request_id": "retry", "amount": "200.00", "reason": "the reversal has failed"}
		postJSON[client.Refund](c.world, c.at, "/v1/payments/"+id+"/refunds", request)
		c.wantSpent(200_00)
	})
}

// TestBillEndsAfterItsDebtIsSettled: no refund will follow, so the bill's next request must not wait for one.
func TestBillEndsAfterItsDebtIsSettled(t *testing.T) {
	t.Parallel()
	withCashier(t, func(c *cashier) {
		bill, id := c.failReversal()
		c.settleDebt(refund.ID(id, 1))
		passTime(time.Minute)
		if r := c.send("settle", c.again(bill)); !r.Final {
			c.t.Errorf("no work is open, but the bill is %s (%s)", r.Result, r.Reason)
		}
	})
}

// TestDebtRepaidBeforeTheUpgradeIsNotOwed: a failed refund was repeated successfully at the older format.
func TestDebtRepaidBeforeTheUpgradeIsNotOwed(t *testing.T) {
	t.Parallel()
	withBookkeeper(t, ledger.FormatBills, func(k *bookkeeper) {
		id := k.want("settle?wait=5", k.newBill(), paidInFull).Payment.PaymentID
		path, part := "/v1/payments/"+id+"/refunds", object{"request_id": "part", "amount": "50.00", "reason": "returned"}
		k.core.refusesRefunds.Store(true)
		k.wantPayment(path, part, "failed")
		k.core.refusesRefunds.Store(false)
		k.wantPayment(path, changed(part, "request_id", "part-again"), "done")
		k.wantSpent(150_00)
		k.put(&ledger.Upgrade{Format: ledger.FormatNewest})
		k.wantDebts()
	})
}

// TestHomeKeepsTheDebtOfAnotherRegionsPremium: the person's home has the alarm, but not the payment.
func TestHomeKeepsTheDebtOfAnotherRegionsPremium(t *testing.T) {
	t.Parallel()
	withTaxOffice(t, func(c *cashier, _ *homeCore) {
		id := c.want("settle?wait=5", c.newPremiumBill(), paidInFull).Payment.PaymentID
		c.at = fuzhou
		c.put(&ledger.RaiseAlarm{What: ledger.AlarmPremiumTwice, ID: id, Peer: shanghai})
		c.wantDebts("0.00")
	})
}

// TestOneRefundThatFailsTwiceIsOwedOnce: a reversal and its repeated refund fail for the same money. The
// debts cannot exceed what the payment has kept.
func TestOneRefundThatFailsTwiceIsOwedOnce(t *testing.T) {
	t.Parallel()
	withCashier(t, func(c *cashier) {
		_, id := c.failReversal()
		c.core.refusesRefunds.Store(true)
		retry := object{"request_id": "retry", "amount": "200.00", "reason": "the reversal has failed"}
		c.wantPayment("/v1/payments/"+id+"/refunds", retry, "failed")
		c.wantDebts("200.00")
	})
}
