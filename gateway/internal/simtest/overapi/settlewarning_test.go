package overapi_test

import (
	"strings"
	"testing"
	"time"

	"gongji/federation"
	"gongji/gateway/client"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/fsm/ledger"
)

func (c *cashier) wantCashShown(told client.BillResult) {
	c.t.Helper()
	if r := c.listShown(told.RequestID)[0]; !strings.Contains(r.Title.EN, "Cash due ¥"+told.CashDue) {
		c.t.Errorf("nothing has changed.\nplatform: %s\noperator: %s", told.Message, r.Title.EN)
	}
}

// TestShownRejectionAfterAnEqualChange: one half is refunded, and the corrected request pays the other.
func TestShownRejectionAfterAnEqualChange(t *testing.T) {
	t.Parallel()
	withCashier(t, func(c *cashier) {
		half := changed(c.newBill(), "amount", "100.00")
		first := c.want("settle?wait=5", half, "paid 0.00 100.00")
		told := c.want("settle", c.withWrongPatient(half), "not_paid 100.00 0.00 100.00 credential_mismatch")
		passTime(time.Minute)
		c.want("settle?wait=5", c.again(half), "paid 0.00 100.00")
		c.tryRefund(first.Payment.PaymentID, "100.00")
		passTime(time.Minute)
		c.wantSpent(100_00)
		c.wantNoCashShown(told.RequestID)
	})
}

// TestShownRejectionBesideAnEarlierBill: another patient's earlier bill has the same ID, and pays nothing.
func TestShownRejectionBesideAnEarlierBill(t *testing.T) {
	t.Parallel()
	withCashier(t, func(c *cashier) {
		first := c.paymentBody(c.at, c.newPatient(), "200.00")
		c.want("settle?wait=5", first, paidInFull)
		passTime(time.Minute)
		next := changed(withBillID(c.paymentBody(c.at, c.mother, "600.00"), first["visit_id"]), "amount", "200.00")
		c.wantCashShown(c.want("settle", c.withWrongPatient(next), wrongCredential))
	})
}

// TestShownReusedBillIDThatIsPaidInPart: the result has already counted the bill's own earlier payment.
func TestShownReusedBillIDThatIsPaidInPart(t *testing.T) {
	t.Parallel()
	withCashier(t, func(c *cashier) {
		first := c.newBill()
		c.want("settle?wait=5", first, paidInFull)
		large := withBillID(c.paymentBody(c.at, c.newPatient(), "600.00"), first["visit_id"])
		c.want("settle?wait=5", changed(large, "amount", "400.00"), "paid 0.00 400.00")
		passTime(time.Minute)
		rest := changed(c.again(large), "amount", "200.00")
		c.wantCashShown(c.want("settle", rest, "not_paid 200.00 0.00 400.00 bill_id_reused"))
	})
}

// TestShownResultOfAVisitAfterARestore: a silent peer keeps the recovery incomplete, but the restore cannot
// have lost a request for a visit of a later day.
func TestShownResultOfAVisitAfterARestore(t *testing.T) {
	t.Parallel()
	withCashier(t, func(c *cashier) {
		for peer := range c.Regions {
			if peer != c.at {
				c.Bus.Cut(federation.Lane{From: peer, To: c.at})
			}
		}
		region := c.Regions[c.at]
		c.put(&ledger.Restored{})
		c.put(&ledger.BeginRecovery{Generation: 1, Epoch: region.Exchange.NewEpoch()})
		passTime(time.Minute)
		c.put(&ledger.FinishRecovery{Generation: 1})
		c.SkipTime(48 * time.Hour)
		if h := region.Ledger.InForce().History; h.InRecovery() || len(h.Unsettled) == 0 {
			c.t.Fatalf("the history is %+v", h)
		}
		bill := changed(c.newBill(), "visit_date", date.Of(region.Service.Now()).String())
		c.wantCashShown(c.want("settle", c.withWrongPatient(bill), wrongCredential))
	})
}
