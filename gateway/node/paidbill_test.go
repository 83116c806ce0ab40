//go:build integration && !race

package node_test

import (
	"net/http"
	"testing"

	"gongji/crypto/sm/emm"
	"gongji/gateway/client"
)

func (c *caller) connectTo(p *testNode) *client.Client {
	gateway, err := client.New(client.Options{
		Nodes: []string{"http://" + p.cfg.NodeID}, HTTP: &http.Client{Transport: handlerTransport{p}},
		AllowPlaintext: true,
		Sign:           c.signMessage, Hash: func(b []byte) [32]byte { return emm.New().Sum(b) },
	})
	p.f.require(err)
	return gateway
}

// newWholeBill asks for the whole share of the child in newPaidRegion.
func newWholeBill(id string) client.PaymentRequest {
	m := household{child: personOf(shanghai, newInsured(shanghai, 2, "郑二", "0.00"))}
	bill := m.newBill(id)
	bill.Bill.Total, bill.Bill.SelfBorne = bill.Amount, bill.Amount
	return bill
}

// TestSettleBillThatAnotherPlatformPaid: the counter's bill is pending, and its hold ends. The patient
// pays the bill in an app. The counter must not collect it too.
func TestSettleBillThatAnotherPlatformPaid(t *testing.T) {
	t.Parallel()
	p, all, _ := newPaidRegion(t)
	counter, app, bill := all[0].connectTo(p), all[1].connectTo(p), newWholeBill("shared")
	held, err := counter.CreatePayment(t.Context(), bill)
	p.f.require(err)
	_, err = counter.Cancel(t.Context(), held.PaymentID, client.NewRequestID()) // in place of its expiry
	p.f.require(err)
	if s := app.Settle(t.Context(), newWholeBill("shared")); s.State != client.Paid || s.CashDue != "0.00" {
		t.Fatalf("%+v", s)
	}
	if s := counter.Settle(t.Context(), bill); s.State != client.Pending || s.Result != client.ResultAlreadyPaid {
		t.Errorf("the app has paid 300.00, but the bill is %s (%s) with %s in cash", s.State, s.Reason, s.CashDue)
	}
}

// TestPaidBillWithAnotherMistake: no other rejection of a second request hides that the bill is paid.
func TestPaidBillWithAnotherMistake(t *testing.T) {
	t.Parallel()
	p, all, _ := newPaidRegion(t)
	counter, again := all[0].connectTo(p), newWholeBill("paid")
	again.Credential.Type = "kin_account"
	later := again
	later.RequestID = client.NewRequestID()
	for _, c := range []struct {
		bill client.PaymentRequest
		want string
	}{{again, client.ResultNotPaid}, {newWholeBill("paid"), client.ResultPaid}, {later, client.ResultAlreadyPaid}} {
		if s := counter.Settle(t.Context(), c.bill); s.Result != c.want {
			t.Errorf("%+v, want %s", s, c.want)
		}
	}
}

// TestHeldBillIsNotCalledPaid: a cashier must not collect bill_paid, so it must not count money that can
// still be released.
func TestHeldBillIsNotCalledPaid(t *testing.T) {
	t.Parallel()
	p, all, _ := newPaidRegion(t)
	counter := all[0].connectTo(p)
	held, err := counter.CreatePayment(t.Context(), newWholeBill("abandoned"))
	p.f.require(err)
	_, told := all[0].sendBill(p, "/v1/payments", func(b *client.PaymentRequest) { *b = newWholeBill("abandoned") })
	ended, err := counter.Cancel(t.Context(), held.PaymentID, client.NewRequestID()) // in place of its expiry
	p.f.require(err)
	if told.Code != "amount_exceeds_self_borne" || told.BillPaid != "" {
		t.Errorf("%s is captured, but the cashier was told bill_paid %q: %s", ended.Captured, told.BillPaid, told.Detail)
	}
}
