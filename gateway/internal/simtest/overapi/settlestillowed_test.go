package overapi_test

import (
	"fmt"
	"testing"

	"gongji/gateway/internal/domain/refund"
	"gongji/gateway/internal/formats/wire/wirepb"
)

// TestShownDebtAfterAPartialPayout: operators have repaid 50.00, and a reversal then owes the other 150.00.
func TestShownDebtAfterAPartialPayout(t *testing.T) {
	t.Parallel()
	withCashier(t, func(c *cashier) {
		bill := c.newBill()
		id := c.want("settle?wait=5", bill, paidInFull).Payment.PaymentID
		c.failRefund(id, "50.00")
		c.settleDebt(refund.ID(id, 1))
		c.want("reverse", bill, "refund_failed 150.00 0.00")
		c.wantDebts("150.00")
		shown := c.search(c.at, &wirepb.Search{Word: fmt.Sprint(bill["request_id"])}).Payments[0]
		if shown.Next == nil {
			t.Errorf("150.00 is owed, and operators see no next step: %q", shown.Summary.EN)
		}
	})
}
