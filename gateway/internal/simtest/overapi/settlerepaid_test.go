package overapi_test

import (
	"fmt"
	"strings"
	"testing"

	"gongji/gateway/internal/domain/refund"
	"gongji/gateway/internal/formats/wire/wirepb"
)

// TestShownPayoutEndsAFailedRefund: no refund can follow it, and nobody must repay the money again.
func TestShownPayoutEndsAFailedRefund(t *testing.T) {
	t.Parallel()
	withCashier(t, func(c *cashier) {
		bill, id := c.failReversal()
		c.settleDebt(refund.ID(id, 1))
		shown := c.search(c.at, &wirepb.Search{Word: fmt.Sprint(bill["request_id"])}).Payments[0]
		if shown.Next != nil || !strings.Contains(shown.Summary.EN, "repaid 200.00 yuan in another way") {
			t.Errorf("operators see %q, and the next step %+v", shown.Summary.EN, shown.Next)
		}
	})
}
