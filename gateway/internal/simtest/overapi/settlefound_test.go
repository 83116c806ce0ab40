package overapi_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"gongji/federation"
	"gongji/gateway/client"
	"gongji/gateway/client/admin"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/formats/wire/wirepb"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
	"gongji/gateway/internal/simtest/regiontest"
)

func (c *cashier) search(at federation.Region, ask *wirepb.Search) admin.Findings {
	c.t.Helper()
	found, err := c.Regions[at].Service.FindPayments(c.t.Context(), ask, "")
	if err != nil {
		c.t.Fatal(err)
	}
	return found
}

// wantShown checks that operators find a response by its bill and by its request ID.
func (c *cashier) wantShown(told client.BillResult) {
	c.t.Helper()
	for _, word := range []string{told.BillID, told.RequestID} {
		shown := c.listShown(word)
		if len(shown) != 1 {
			c.t.Fatalf("%s finds %+v", word, shown)
		}
		r := shown[0]
		if r.RequestID != told.RequestID || r.Result != told.Result || r.Final != told.Final || r.Reason != told.Reason ||
			r.RelativesPaid != told.RelativesPaid || r.CashDue != told.CashDue || r.Message.ZH != told.MessageZH {
			c.t.Errorf("operators see %+v, but the platform got %+v", r, told)
		}
	}
}

func listSteps(c *admin.Case) string {
	var all []string
	for _, m := range c.Milestones {
		all = append(all, m.What.EN)
	}
	return strings.Join(all, " ")
}

// TestOperatorsSeeWhatThePlatformGot: the result leads, whatever has become of the money.
func TestOperatorsSeeWhatThePlatformGot(t *testing.T) {
	t.Parallel()
	withCashier(t, func(c *cashier) {
		bill := c.newBill()
		c.wantShown(c.want("settle", bill, "paid 0.00 200.00"))
		reversed := c.want("reverse", bill, "reversed 0.00 0.00")
		c.wantShown(reversed)
		ask := &wirepb.Search{Payments: []string{reversed.Payment.PaymentID}}
		here, home := c.search(c.at, ask).Payments[0], c.search(beijing, ask).Payments[0]
		if steps := listSteps(&here); !strings.Contains(steps, "confirmed automatically") ||
			!strings.Contains(steps, "accepted the refund") || !strings.Contains(listSteps(&home), "was refunded") {
			t.Errorf("the visit region says %q, and the payer's region %q", steps, listSteps(&home))
		}
		if home.Result.Final || home.Result.Result != admin.ResultUnknown {
			t.Errorf("the payer's region claims %+v", home.Result)
		}

		bill = c.newBill()
		c.want("settle", bill, "paid 0.00 200.00")
		c.core.refusesRefunds.Store(true)
		c.wantShown(c.want("reverse", bill, "refund_failed 200.00 0.00"))

		c.core.refusesCaptures.Store(true)
		short := c.want("settle", c.newBill(), "paid 0.00 200.00")
		passTime(time.Second)
		c.wantShown(short)
	})
}

// TestRequestsWithoutPaymentsAreFound: they are found as long as their IDs are kept, and not longer.
func TestRequestsWithoutPaymentsAreFound(t *testing.T) {
	t.Parallel()
	withCashier(t, func(c *cashier) {
		c.wantShown(c.want("reverse", c.newBill(), "reversed 0.00 0.00"))
		stranger := c.paymentBody(c.at, regiontest.NewResident("350100", "Stranger", 9), "200.00")
		rejected := c.want("settle", stranger, "not_paid 200.00 0.00 0.00 identity_mismatch")
		c.wantShown(rejected)
		if found := c.search(c.at, &wirepb.Search{Word: rejected.BillID, Institution: "H1"}); len(found.Requests) > 0 {
			t.Errorf("the filter is ignored: %+v", found)
		}
		if found := c.search(beijing, &wirepb.Search{Word: rejected.BillID}); len(found.Requests) > 0 {
			t.Errorf("a peer sees %+v", found)
		}

		c.ahead.Add(int64((ledger.RequestDays + 1) * 24 * time.Hour))
		passTime(time.Minute)
		err := c.Regions[c.at].ReadState(func(v ledger.View) error {
			if keys := state.Keys(v.State, []byte{state.KeyClosedByBill}, "", 1); len(keys) > 0 {
				return fmt.Errorf("the index keeps %q", keys)
			}
			return nil
		})
		if err != nil {
			t.Error(err)
		}
	})
}

// TestSearchHasPages: the pages of a search have each payment once, in the visit region and at a peer.
func TestSearchHasPages(t *testing.T) {
	t.Parallel()
	withCashier(t, func(c *cashier) {
		const count = 45
		var last client.BillResult
		for range count {
			last = c.want("settle", c.paymentBody(c.at, c.mother, "1.00"), "paid 0.00 1.00")
		}
		for _, at := range []federation.Region{c.at, beijing, "350100"} {
			ask := &wirepb.Search{Institution: last.Payment.Institution.Code, Day: date.Of(time.Now()).String()}
			seen, rows := map[string]bool{}, 0
			for range 3 {
				found := c.search(at, ask)
				for _, p := range found.Payments {
					seen[p.PaymentID], rows = true, rows+1
				}
				ask.Before = found.Next
			}
			if len(seen) != count || rows != count || ask.GetBefore() != "" {
				t.Errorf("%s shows %d payments in %d rows, and continues at %q", at, len(seen), rows, ask.GetBefore())
			}
		}
	})
}
