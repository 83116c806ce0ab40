package overapi_test

import (
	"strings"
	"testing"
	"time"

	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/simtest/regiontest"
)

func (c *cashier) newEmergency() object {
	return changed(changed(c.newBill(), "purpose", "emergency"), "grants", []string{"g-110000-unknown"})
}

// withWrongPatient returns a new request for a bill, which is rejected before it becomes a payment.
func (c *cashier) withWrongPatient(bill object) object {
	stranger := c.paymentBody(c.at, regiontest.NewResident("350100", "Stranger", 9), "200.00")
	return changed(c.again(bill), "beneficiary", stranger["beneficiary"])
}

const wrongCredential = "not_paid 200.00 0.00 0.00 credential_mismatch"

func (c *cashier) wantNoCashShown(requestID string) {
	c.t.Helper()
	if r := c.listShown(requestID)[0]; strings.Contains(r.Title.EN, "Cash due") {
		c.t.Errorf("operators see %q (%s)", r.Title.EN, r.Message.EN)
	}
}

// TestShownCompletionOfAPart: the payment's own completion pays its cash due, however large the bill is.
func TestShownCompletionOfAPart(t *testing.T) {
	t.Parallel()
	withCashier(t, func(c *cashier) {
		told := c.want("settle", changed(c.newEmergency(), "amount", "100.00"), "not_paid 100.00 0.00 0.00 no_active_grant")
		path := "/v1/payments/" + told.Payment.PaymentID
		c.wantPayment(path+"/complete", c.newAct(), "held")
		c.wantPayment(path+"/confirm", c.newAct(), "captured")
		c.wantSpent(100_00)
		c.wantNoCashShown(told.RequestID)
	})
}

// TestShownRejectionBeforeACompletion: an older payment can pay the bill after a request was rejected.
func TestShownRejectionBeforeACompletion(t *testing.T) {
	t.Parallel()
	withCashier(t, func(c *cashier) {
		bill := c.newEmergency()
		first := c.want("settle", bill, "not_paid 200.00 0.00 0.00 no_active_grant")
		passTime(time.Minute)
		told := c.want("settle", c.withWrongPatient(bill), wrongCredential)
		passTime(time.Minute)
		path := "/v1/payments/" + first.Payment.PaymentID
		c.wantPayment(path+"/complete", c.newAct(), "held")
		c.wantPayment(path+"/confirm", c.newAct(), "captured")
		c.wantSpent(200_00)
		c.wantNoCashShown(told.RequestID)
	})
}

// TestShownRejectionInRecovery: the restore may have lost the corrected request, which has paid the bill.
func TestShownRejectionInRecovery(t *testing.T) {
	t.Parallel()
	withCashier(t, func(c *cashier) {
		bill := c.withWrongPatient(c.newBill())
		told := c.want("settle", bill, wrongCredential)
		generation := uint64(time.Now().Unix())
		c.put(&ledger.Restored{})
		c.put(&ledger.BeginRecovery{Generation: generation, Epoch: generation})
		c.wantNoCashShown(told.RequestID)
	})
}
