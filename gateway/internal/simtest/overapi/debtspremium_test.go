package overapi_test

// This test follows a premium after operators have ended the debt of its reversal.

import (
	"testing"

	"gongji/federation"
	"gongji/gateway/internal/domain/refund"
	"gongji/gateway/internal/fsm/ledger"
)

// TestPremiumBillEndsAfterItsDebt: no refund will follow, so the premium's next request must not wait.
func TestPremiumBillEndsAfterItsDebt(t *testing.T) {
	t.Parallel()
	for _, at := range []federation.Region{fuzhou, shanghai} {
		for _, end := range []string{ledger.EndPaid, ledger.EndWrittenOff} {
			t.Run(string(at)+" "+end, func(t *testing.T) {
				t.Parallel()
				withTaxOffice(t, func(c *cashier, _ *homeCore) {
					c.at = at
					bill := c.newPremiumBill()
					id := c.want("settle?wait=5", bill, paidInFull).Payment.PaymentID
					c.core.refusesRefunds.Store(true)
					c.want("reverse", bill, "refund_failed 200.00 0.00")
					c.core.refusesRefunds.Store(false)
					if !c.trySettling(refund.ID(id, 1), end) {
						c.t.Fatal("the debt cannot be ended")
					}
					c.passDays(3)
					c.wantDebts()
					for name, request := range map[string]object{"same": c.again(bill), "new": c.newPremiumBill()} {
						if r := c.send("settle?wait=5", request); !r.Final {
							c.t.Errorf("no work is open, but the %s bill is %s (%s): %s", name, r.Result, r.Reason, r.Message)
						}
					}
				})
			})
		}
	}
}
