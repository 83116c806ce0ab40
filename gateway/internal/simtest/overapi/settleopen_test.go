package overapi_test

import (
	"testing"
	"time"
)

// TestExpiredRequestWaitsForAnotherWindow: no cash is due while another request holds the money for the bill.
func TestExpiredRequestWaitsForAnotherWindow(t *testing.T) {
	t.Parallel()
	withCashier(t, func(c *cashier) {
		expired := changed(c.newBill(), "decide_within_seconds", 60)
		c.wantPayment(releasedPayment, expired, "held")
		passTime(2 * time.Minute)
		other := c.again(expired)
		c.wantPayment(releasedPayment, other, "held")
		c.want("settle", expired, awaitsAnother)
		c.want("settle?wait=5", other, paidInFull)
		c.want("settle", expired, paidByAnother)
		c.wantSpent(200_00)
	})
}
