//go:build integration

package node_test

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"gongji/crypto/sm/emm"
	"gongji/gateway/client"
	"gongji/gateway/config"
	"gongji/gateway/internal/domain/money"
)

// counter is a cashier's counter. Every call uses a new client, as if the program had restarted.
type counter struct {
	t      *testing.T
	nodes  []*testNode // those that run
	leader string
	key    *caller
	family household
	// intercept replaces the delivery of the next call of settle. The program then crashes.
	intercept func(r *http.Request)
	crash     context.CancelFunc
	told      map[string]client.Settlement // the final result of each bill
}

func (c *counter) RoundTrip(r *http.Request) (*http.Response, error) {
	if do := c.intercept; do != nil && strings.HasSuffix(r.URL.Path, "/settle") {
		c.intercept = nil
		do(r)
		c.crash()
		return nil, errors.New("the response is lost")
	}
	response, err := handlerTransport(c.nodes).RoundTrip(r)
	if err == nil {
		c.leader = response.Header.Get("Gongji-Leader")
		if response.StatusCode == http.StatusTooManyRequests {
			response.Header.Set("Retry-After", "3600") // so that the cashier gets a result while the limit applies
		}
	}
	return response, err
}

func (c *counter) connect() *client.Client {
	var nodes []string
	for _, p := range c.nodes {
		nodes = append(nodes, "http://"+p.cfg.NodeID)
	}
	gateway, err := client.New(client.Options{
		Nodes: nodes, HTTP: &http.Client{Transport: c}, AllowPlaintext: true,
		Sign: c.key.signMessage, Hash: func(b []byte) [32]byte { return emm.New().Sum(b) },
	})
	if err != nil {
		c.t.Fatal(err)
	}
	return gateway
}

func (c *counter) settle(bill client.PaymentRequest) client.Settlement {
	var ctx context.Context
	ctx, c.crash = context.WithCancel(c.t.Context())
	defer c.crash()
	s := c.connect().Settle(ctx, bill)
	if s.State != client.Pending {
		c.told[bill.Bill.ID] = s
	}
	return s
}

// expect settles a bill again while it is pending for another reason, and wants this result.
func (c *counter) expect(bill client.PaymentRequest, state client.SettlementState, reason string) {
	c.t.Helper()
	until(c.t, bill.Bill.ID+" is "+string(state)+" "+reason, func() bool {
		s := c.settle(bill)
		fits := s.State == state && s.Reason == reason
		if !fits && s.State != client.Pending {
			c.t.Fatalf("%s: %+v", bill.Bill.ID, s)
		}
		return fits
	})
}

func (c *counter) newBill(id string) client.PaymentRequest {
	bill := c.family.newBill(id)
	bill.Bill.Total, bill.Bill.SelfBorne, bill.Confirm = bill.Amount, bill.Amount, client.ConfirmAuto
	return bill
}

// deliver sends an intercepted request to its node, and drops the response.
func (c *counter) deliver(r *http.Request) {
	if response, err := handlerTransport(c.nodes).RoundTrip(r.WithContext(c.t.Context())); err == nil {
		_ = response.Body.Close()
	}
}

// loseResponse starts a new bill, whose first request is carried out without a response.
func (c *counter) loseResponse(id string) client.PaymentRequest {
	c.t.Helper()
	bill := c.newBill(id)
	c.intercept = c.deliver
	c.expect(bill, client.Pending, "no_response")
	return bill
}

func (c *counter) operate(path, body string) {
	c.t.Helper()
	until(c.t, path, func() bool {
		return slices.ContainsFunc(c.nodes, func(p *testNode) bool {
			r := httptest.NewRequest(http.MethodPost, "/admin/v1/"+path, strings.NewReader(body))
			r.Header.Set("Gongji-Reason", "test")
			r.Header.Set("Content-Type", "application/json")
			w := httptest.NewRecorder()
			p.node.Admin().ServeHTTP(w, r)
			return w.Code/100 == 2
		})
	})
}

// TestSettleAgainstFaults: whatever happens between two calls, the cash that the cashier was told to collect
// and the captures add up to each bill.
func TestSettleAgainstFaults(t *testing.T) {
	t.Parallel()
	payer, child := newInsured(shanghai, 1, "郑一", "2530.00"), newInsured(shanghai, 2, "郑二", "0.00")
	child.Scheme = "390"
	oldKey, newKey, slowKey := newCaller(t, "k-old"), newCaller(t, "k-new"), newCaller(t, "k-slow")
	c := &counter{
		t: t, nodes: newTestbed(t, shanghai).newNodes(shanghai, 3, payer, child), key: oldKey,
		family: household{child: personOf(shanghai, child)}, told: map[string]client.Settlement{},
	}
	for _, p := range c.nodes {
		for _, k := range []*caller{oldKey, newKey, slowKey} {
			p.cfg.Platforms = append(p.cfg.Platforms, config.Platform{
				KeyID: k.id, Platform: "hospital", Public: k.public(), Roles: []string{"payments", "grants"},
			})
		}
		p.cfg.Platforms[2].RatePerSecond = 1
	}
	startAll(t, c.nodes...)
	until(t, "the region has its keys", func() bool {
		_, err := c.connect().Commitment(t.Context())
		return err == nil
	})
	c.expect(c.newBill("no grant"), client.NotPaid, "no_active_grant")
	c.family.createGrant(t, c.connect(), personOf(shanghai, payer))

	c.expect(c.loseResponse("lost hold"), client.Paid, "")
	c.expect(c.newBill("lost hold"), client.Pending, "amount_exceeds_self_borne") // already_paid under another ID

	// An attempt arrives only after its retry was rejected.
	var late *http.Request
	bill := c.newBill("late attempt")
	c.intercept = func(r *http.Request) { late = r }
	c.expect(bill, client.Pending, "no_response")
	c.operate("pauses/310000", "")
	c.expect(bill, client.NotPaid, "region_pair_closed")
	c.operate("pauses/310000/reopen", "")
	c.deliver(late)
	found, err := c.connect().SearchPayments(t.Context(), client.PaymentSearch{RequestID: bill.RequestID})
	if err != nil || len(found.Payments) != 0 {
		t.Fatalf("the late attempt has a payment: %+v, %v", found, err)
	}

	bill = c.loseResponse("rotated key")
	c.operate("platforms/k-old/revoke", `{"reason": "rotated"}`)
	c.expect(bill, client.Pending, "unauthenticated")
	c.key = slowKey
	until(t, "the key is over its rate", func() bool {
		s := c.settle(bill)
		if s.State == client.NotPaid {
			t.Fatalf("%+v", s)
		}
		return s.Reason == "rate_limited"
	})
	c.key = newKey
	c.expect(bill, client.Paid, "")

	bill = c.loseResponse("new leader")
	leader := slices.IndexFunc(c.nodes, func(p *testNode) bool { return "http://"+p.cfg.NodeID == c.leader })
	c.nodes[leader].stop()
	c.nodes = slices.Delete(c.nodes, leader, leader+1)
	c.expect(bill, client.Paid, "")

	for i, limit := range []string{"", "", "annual_quota"} { // The payer's quota covers only a part of the last one.
		c.expect(c.loseResponse(fmt.Sprint("lost result ", i)), client.Paid, limit)
	}
	c.checkBills()
}

func (c *counter) checkBills() {
	c.t.Helper()
	for id, told := range c.told {
		var found client.PaymentList
		var err error
		until(c.t, id+" has no open capture", func() bool {
			found, err = c.connect().SearchPayments(c.t.Context(), client.PaymentSearch{BillID: id})
			return !slices.ContainsFunc(found.Payments, func(p client.Payment) bool {
				return p.Status == client.PaymentCapturing
			})
		})
		sum, failed := money.Parse(told.CashDue)
		for _, p := range found.Payments {
			captured, wrong := money.Parse(p.Captured)
			sum, failed = sum+captured, errors.Join(failed, wrong)
		}
		if err != nil || failed != nil || sum.String() != "300.00" {
			c.t.Errorf("%s: cash and captures add up to %s (%v, %v)", id, sum, err, failed)
		}
	}
}
