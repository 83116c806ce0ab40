package overapi_test

// These tests follow a payment, its bill and the books after operators have settled a debt.

import (
	"testing"
	"time"

	"gongji/federation"
	"gongji/gateway/client"
	"gongji/gateway/internal/domain/refund"
	"gongji/gateway/internal/fsm/ledger"
)

// trySettling reports whether two operators can end a debt in the given way, once it is old enough for a payout.
func (c *cashier) trySettling(id, end string) bool {
	c.t.Helper()
	c.passDays(2)
	return c.trySettlingNow(id, end)
}

func (c *cashier) passDays(days int64) {
	passTime(time.Second)
	c.ahead.Add(days * int64(24*time.Hour))
	passTime(5 * time.Second)
}

func (c *cashier) trySettlingNow(id, end string) bool {
	c.t.Helper()
	plan, err := c.Regions[c.at].Exchange.Clearer().PlanSettlement(c.t.Context(), id, end, "2000-17")
	if err != nil {
		return false
	}
	out, err := c.Regions[c.at].Put(c.t.Context(), plan)
	return err == nil && out.Code == ""
}

// failRefund requests a refund that the payer's core system rejects.
func (c *cashier) failRefund(paymentID, amount string) {
	c.t.Helper()
	c.core.refusesRefunds.Store(true)
	defer c.core.refusesRefunds.Store(false)
	c.wantRefund(paymentID, amount, "failed")
}

// tryRefund requests a refund, whatever its result.
func (c *cashier) tryRefund(paymentID, amount string) {
	c.t.Helper()
	postJSON[client.Refund](c.world, c.at, "/v1/payments/"+paymentID+"/refunds",
		object{"request_id": c.nextID("refund"), "amount": amount, "reason": "x"})
}

// TestDebtIsNotSettledDuringItsRefund: the repeated refund waits for the payer's region.
func TestDebtIsNotSettledDuringItsRefund(t *testing.T) {
	t.Parallel()
	withCashier(t, func(c *cashier) {
		_, id := c.failReversal()
		lane := federation.Lane{From: shanghai, To: beijing}
		c.Bus.Cut(lane)
		c.tryRefund(id, "200.00")
		isPaid := c.trySettling(refund.ID(id, 1), ledger.EndPaid)
		c.Bus.Mend(lane)
		passTime(5 * time.Minute)
		if isPaid {
			c.wantDebts()
			c.wantSpent(200_00)
		}
	})
}

// TestSettledExcessIsNotRefundedToo: operators repay a bill's second payment through the bank, which they
// may do only after its refund has failed.
func TestSettledExcessIsNotRefundedToo(t *testing.T) {
	t.Parallel()
	withCashier(t, func(c *cashier) {
		id := c.want("settle?wait=5", c.newBill(), paidInFull).Payment.PaymentID
		c.put(&ledger.RaiseAlarm{What: ledger.AlarmPaidTwice, ID: id, Amount: 200_00})
		if c.trySettling(id, ledger.EndPaid) {
			t.Error("the excess is paid out before any refund")
		}
		c.failRefund(id, "200.00")
		c.settleDebt(refund.ID(id, 1))
		c.wantDebts()
		c.tryRefund(id, "200.00")
		c.wantSpent(200_00)
	})
}

// TestDebtNeverExceedsWhatIsKept: a refund and the reversal fail, and then 150.00 of 200.00 goes back.
func TestDebtNeverExceedsWhatIsKept(t *testing.T) {
	t.Parallel()
	withCashier(t, func(c *cashier) {
		bill := c.newBill()
		id := c.want("settle?wait=5", bill, paidInFull).Payment.PaymentID
		c.failRefund(id, "50.00")
		c.core.refusesRefunds.Store(true)
		c.want("reverse", bill, "refund_failed 200.00 0.00")
		c.core.refusesRefunds.Store(false)
		c.wantDebts("50.00", "150.00")
		c.wantRefund(id, "150.00", "done")
		c.wantSpent(50_00)
		c.wantDebts("50.00")
	})
}

// TestDebtFromBeforeTheUpgradeIsPaidOnce: at the older format, each failed attempt has its own alarm.
func TestDebtFromBeforeTheUpgradeIsPaidOnce(t *testing.T) {
	t.Parallel()
	withBookkeeper(t, ledger.FormatBills, func(k *bookkeeper) {
		id := k.want("settle?wait=5", k.newBill(), paidInFull).Payment.PaymentID
		k.failRefund(id, "200.00")
		k.failRefund(id, "200.00")
		k.put(&ledger.Upgrade{Format: ledger.FormatNewest})
		k.settleDebt(refund.ID(id, 1))
		if k.trySettling(refund.ID(id, 2), ledger.EndPaid) {
			k.t.Error("operators have repaid 400.00 of a payment of 200.00")
		}
	})
}

// TestWriteOffOfARepeatedFailureKeepsTheBillPaid: one refund of 50.00 succeeds at its third attempt.
// Nothing is owed, so operators write off any alarm that is left. Relatives still pay 150.00 of the bill.
func TestWriteOffOfARepeatedFailureKeepsTheBillPaid(t *testing.T) {
	t.Parallel()
	withCashier(t, func(c *cashier) {
		bill := c.newBill()
		id := c.want("settle?wait=5", bill, paidInFull).Payment.PaymentID
		c.failRefund(id, "50.00")
		c.failRefund(id, "50.00")
		c.wantRefund(id, "50.00", "done")
		c.trySettling(refund.ID(id, 2), ledger.EndWrittenOff)
		c.wantSpent(150_00)
		c.want("settle", changed(c.again(bill), "amount", "100.00"),
			"already_paid 0.00 0.00 150.00 amount_exceeds_self_borne")
	})
}

// TestRefundAfterAWriteOffCountsOnce: the refund returns what was written off, so 150.00 stays paid.
func TestRefundAfterAWriteOffCountsOnce(t *testing.T) {
	t.Parallel()
	withCashier(t, func(c *cashier) {
		bill := c.newBill()
		id := c.want("settle?wait=5", bill, paidInFull).Payment.PaymentID
		c.failRefund(id, "50.00")
		if !c.trySettling(refund.ID(id, 1), ledger.EndWrittenOff) {
			c.t.Fatal("the debt cannot be written off")
		}
		c.wantRefund(id, "50.00", "done")
		c.want("settle", c.again(bill), "already_paid 0.00 0.00 150.00 amount_exceeds_self_borne")
	})
}

// TestReversalEndsAfterItsDebtIsRepaid: the payer has the money, and no refund can begin.
func TestReversalEndsAfterItsDebtIsRepaid(t *testing.T) {
	t.Parallel()
	withCashier(t, func(c *cashier) {
		bill, id := c.failReversal()
		c.settleDebt(refund.ID(id, 1))
		c.want("reverse", bill, reversedWhole)
	})
}

// TestBooksAreRightAfterARepaidDebt: the payer was repaid, and the bill's next request has asked for cash.
func TestBooksAreRightAfterARepaidDebt(t *testing.T) {
	t.Parallel()
	withBookkeeper(t, 0, func(k *bookkeeper) {
		bill := k.named("repaid")
		id := k.want("settle?wait=5", bill, paidInFull).Payment.PaymentID
		k.core.refusesRefunds.Store(true)
		k.want("reverse", bill, "refund_failed 200.00 0.00")
		k.settleDebt(refund.ID(id, 1))
		k.send("settle", k.again(bill), "not_paid")
		k.wantFindings(bookRows(bookDay, "repaid,200,200,0"))
	})
}

// TestBooksOfTheDayOfAnUndoneCancellationAreRight: a bill that is paid again keeps its day, so the next day's
// books rightly lack it.
func TestBooksOfTheDayOfAnUndoneCancellationAreRight(t *testing.T) {
	t.Parallel()
	withBookkeeper(t, 0, func(k *bookkeeper) {
		bill := k.pay("again")
		k.send("reverse", bill, "reversed")
		k.jumpTo(9 * time.Hour)
		k.send("settle", k.again(bill), "paid")
		k.pay("today")
		k.jumpTo(33 * time.Hour)
		k.wantFindings(bookRows(bookDay, "again,200,0,200"))
		k.wantNoAdvice(bookRows(nextBookDay, "today,200,0,200"), "^Bill")
	})
}

// TestBillPaidAgainAfterItsDayWasReconciled: the gateway and the next day's books are the same as after an
// undone cancellation. Only the first day's books show the cash, so the command asks for them.
func TestBillPaidAgainAfterItsDayWasReconciled(t *testing.T) {
	t.Parallel()
	withBookkeeper(t, 0, func(k *bookkeeper) {
		bill := k.pay("again")
		k.send("reverse", bill, "reversed")
		k.jumpTo(9 * time.Hour)
		k.wantFindings(bookRows(bookDay, "again,200,200,0"))
		k.send("settle", k.again(bill), "paid")
		k.wantSpent(200_00)
		k.wantFindings(bookRows(nextBookDay, "cash,80,80,0"), "note .*"+bookDay+". Compare the books of that day")
		k.wantDifference(bookRows(bookDay, "again,200,200,0"))
	})
}

// TestOlderRefundHidesNoPayment: a bill is canceled and settled again two days later. Its next cancellation
// never reaches the gateway.
func TestOlderRefundHidesNoPayment(t *testing.T) {
	t.Parallel()
	withBookkeeper(t, 0, func(k *bookkeeper) {
		bill := k.pay("moved")
		k.jumpTo(33 * time.Hour)
		k.send("reverse", bill, "reversed")
		k.send("settle", k.again(bill), "paid")
		k.wantSpent(200_00)
		k.wantDifference(bookRows("2000-01-03", "moved,0,0,0"))
	})
}

// TestPaymentIDProvesARowOfAnotherDay: a request of the evening first reaches the gateway after midnight.
func TestPaymentIDProvesARowOfAnotherDay(t *testing.T) {
	t.Parallel()
	withBookkeeper(t, 0, func(k *bookkeeper) {
		bill := k.named("late")
		k.jumpTo(10 * time.Minute)
		id := k.want("settle?wait=5", bill, paidInFull).Payment.PaymentID
		k.wantFindingsOf(bookHeadings + ",payment_id\n" +
			bookRows(bookDay, "late,200,0,200,"+id) + bookRows(nextBookDay, "cash,80,80,0,"))
	})
}

// TestBooksMayLackARepaidBill: like any reversed bill, one whose payer was repaid needs no row.
func TestBooksMayLackARepaidBill(t *testing.T) {
	t.Parallel()
	withBookkeeper(t, 0, func(k *bookkeeper) {
		_, id := k.failReversal()
		k.settleDebt(refund.ID(id, 1))
		k.wantFindings(bookRows(bookDay, "cash,80,80,0"))
	})
}
