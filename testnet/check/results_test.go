package check_test

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"testing"

	"gongji/gateway/client"
	"gongji/testnet/check"
)

// tellResult records a final result of the request that has paid p1.
func (c *cleared) tellResult(result, cash string) {
	c.must(c.journal.AddResult(origin, &client.BillResult{RequestID: "first", Result: result, Final: true, CashDue: cash}))
}

// addReversal adds a refund of p1 that has the payment's own request ID.
func (c *cleared) addReversal(id string) {
	c.add(origin, client.AuditLine{
		Refund: &client.AuditRefund{ID: id, PaymentID: "p1", RequestID: "first", State: "requested", Amount: 300},
	})
}

// TestResultsStayTrue (R-45, I-8) changes what settle and reverse have said about a request that has taken money.
func TestResultsStayTrue(t *testing.T) {
	const kept, different = "p1 has kept money", "two different results"
	tellEmergency := func(c *cleared) {
		c.must(c.journal.AddPayment(origin, &client.Payment{
			PaymentID: "p1", RequestID: "first", Status: "declined", Amount: "200.00", CompletableUntil: paidOn,
		}))
	}
	runTamperings(t, check.Responses, []tampering{
		{"paid again", "", func(c *cleared) { c.tellResult("paid", "100.00"); c.tellResult("paid", "100.00") }},
		{"other cash", different, func(c *cleared) { c.tellResult("paid", "100.00"); c.tellResult("paid", "0.00") }},
		{"other result", different, func(c *cleared) { c.tellResult("already_paid", "0.00"); c.tellResult("paid", "0.00") }},
		{"pending", "", func(c *cleared) {
			c.must(c.journal.AddResult(origin, &client.BillResult{RequestID: "first", Result: "pending"}))
		}},
		{"not paid", kept, func(c *cleared) { c.tellResult("not_paid", "200.00") }},
		{"already paid", kept, func(c *cleared) { c.tellResult("already_paid", "0.00") }},
		{"reversed", kept, func(c *cleared) { c.tellResult("reversed", "") }},
		{"settled during the reversal", "", func(c *cleared) { c.tellResult("reversed", "0.00") }},
		{"reversed with an alarm", "", func(c *cleared) {
			c.tellResult("paid", "100.00")
			c.tellResult("reversed", "")
			c.raise("capture_failed", "p1", true)
		}},
		{"refund has failed", "", func(c *cleared) { c.tellResult("paid", "100.00"); c.tellResult("refund_failed", "") }},
		{"completed emergency", "", func(c *cleared) { tellEmergency(c); c.tellResult("not_paid", "200.00") }},
		{"reversed emergency", kept, func(c *cleared) { tellEmergency(c); c.tellResult("reversed", "") }},
		{"refund of a reversal", "", func(c *cleared) {
			c.addReversal("r1-1")
			c.must(c.journal.AddRefund(origin,
				&client.Refund{RefundID: "r1-1", PaymentID: "p1", RequestID: "first", Status: "requested", Amount: "3.00"}))
		}},
		{"reversal refunds twice", "twice", func(c *cleared) { c.addReversal("r1-1"); c.addReversal("r1-2") }},
		{"platform settles", kept, func(c *cleared) {
			c.dialResult("not_paid").Settle(c.t.Context(), client.PaymentRequest{RequestID: "first"})
		}},
		{"platform reverses", kept, func(c *cleared) {
			c.dialResult("reversed").Reverse(c.t.Context(), client.PaymentRequest{RequestID: "first"})
		}},
	})
}

// dialResult returns a platform whose region responds to everything with one final result.
func (c *cleared) dialResult(result string) *check.Platform {
	region := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Gongji-Call", r.Header.Get("Gongji-Call"))
		w.Header().Set("Content-Type", "application/json")
		_, _ = fmt.Fprintf(w, `{"request_id":"first","result":%q,"final":true}`, result)
	}))
	c.t.Cleanup(region.Close)
	direct, err := client.New(client.Options{Nodes: []string{region.URL}})
	c.must(err)
	return c.journal.Record(origin, direct)
}
