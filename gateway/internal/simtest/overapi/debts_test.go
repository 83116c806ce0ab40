package overapi_test

// These tests follow alarms about owed money until a refund or two operators end them.

import (
	"slices"
	"testing"

	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/refund"
	"gongji/gateway/internal/fsm/ledger"
)

// wantDebts compares the amounts of the open alarms, oldest first, and expects that one operator cannot resolve them.
func (c *cashier) wantDebts(want ...string) {
	c.t.Helper()
	var open []*ledger.AlarmRecord
	err := c.Regions[c.at].ReadState(func(v ledger.View) error {
		var failed error
		open, failed = v.OpenAlarms(len(want) + 1)
		return failed
	})
	var got []string
	for _, a := range open {
		got = append(got, a.Amount.String())
		out, _ := c.Regions[c.at].Put(c.t.Context(), &ledger.ResolveAlarm{What: a.What, ID: a.ID, Reason: "seen", By: "li"})
		if out.Code != code.WrongState {
			c.t.Errorf("one operator resolves %s: %+v", a.What, out)
		}
	}
	if err != nil || !slices.Equal(got, want) {
		c.t.Fatalf("got the debts %q, want %q: %v", got, want, err)
	}
}

func (c *cashier) wantRefund(paymentID, amount, want string) {
	c.t.Helper()
	c.wantPayment("/v1/payments/"+paymentID+"/refunds",
		object{"request_id": c.nextID("refund"), "amount": amount, "reason": "x"}, want)
}

// TestOwedMoneyNeedsTwoOperators: the alarm of a debt stays until the debt is settled.
func TestOwedMoneyNeedsTwoOperators(t *testing.T) {
	t.Parallel()
	for what, amount := range map[string]string{
		ledger.AlarmRefundFailed: "200.00", ledger.AlarmPaidTwice: "50.00", ledger.AlarmPremiumTwice: "0.00",
		ledger.AlarmPremiumOwed: "0.00",
	} {
		withCashier(t, func(c *cashier) {
			bill := c.newBill()
			id := c.want("settle?wait=5", bill, paidInFull).Payment.PaymentID
			switch what {
			case ledger.AlarmRefundFailed:
				c.core.refusesRefunds.Store(true)
				c.want("reverse", bill, "refund_failed 200.00 0.00")
				id = refund.ID(id, 1)
			case ledger.AlarmPaidTwice:
				c.put(&ledger.RaiseAlarm{What: what, ID: id, Amount: 50_00})
			default:
				c.put(&ledger.RaiseAlarm{What: what, ID: id})
			}
			c.wantDebts(amount)
			c.passDays(2)
			end := ledger.EndPaid
			if what != ledger.AlarmRefundFailed { // A payout only replaces a failed refund.
				end = ledger.EndWrittenOff
			}
			plan, err := c.Regions[c.at].Exchange.Clearer().PlanSettlement(c.t.Context(), id, end, "2000-17")
			if err != nil {
				c.t.Fatal(what, err)
			}
			c.put(plan)
			c.wantDebts()
		})
	}
}

// TestRefundsRepayDebts: a refund counts against one failed refund, and the last fen closes every alarm.
func TestRefundsRepayDebts(t *testing.T) {
	t.Parallel()
	withCashier(t, func(c *cashier) {
		bill := c.newBill()
		id := c.want("settle?wait=5", bill, paidInFull).Payment.PaymentID
		c.core.refusesRefunds.Store(true)
		c.wantRefund(id, "50.00", "failed")
		c.wantRefund(id, "30.00", "failed")
		c.core.refusesRefunds.Store(false)
		c.wantRefund(id, "20.00", "done")
		c.wantDebts("30.00", "30.00")
		c.wantRefund(id, "30.00", "done")
		c.wantDebts("30.00")
		c.put(&ledger.RaiseAlarm{What: ledger.AlarmPaidTwice, ID: id, Amount: 30_00})
		c.wantRefund(id, "30.00", "done")
		c.wantDebts()

		c.core.refusesRefunds.Store(true)
		c.want("reverse", bill, "refund_failed 120.00 0.00")
		c.wantRefund(id, "120.00", "failed")
		c.put(&ledger.RaiseAlarm{What: ledger.AlarmPremiumOwed, ID: id})
		c.wantDebts("120.00", "0.00")
		c.core.refusesRefunds.Store(false)
		c.wantRefund(id, "120.00", "done")
		c.wantDebts()
	})
}
