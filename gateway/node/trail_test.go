//go:build !race

package node_test

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"gongji/gateway/client"
	"gongji/gateway/command"
)

// TestBothRegionsShowAPaymentsDay: operators and auditors of both regions see the business day. The platform's
// bundle has no clearing.
func TestBothRegionsShowAPaymentsDay(t *testing.T) {
	t.Parallel()
	f := newTestbed(t, beijing, shanghai)
	payer, child := newInsured(shanghai, 921, "郑一", "5000.00"), newInsured(shanghai, 922, "郑二", "0.00")
	family := &household{payer: personOf(shanghai, payer), child: personOf(shanghai, child)}
	home, visit := f.newNodes(shanghai, 1, payer, child)[0], f.newNodes(beijing, 1)[0]
	startAll(t, home, visit)
	family.createGrant(t, dial(t, home), family.payer)
	var paid client.Payment
	until(t, "it is held", func() bool {
		bill := family.newBill(client.NewRequestID())
		bill.Institution.Code, bill.Amount = "H11000000001", "3.00"
		var err error
		paid, err = dial(t, visit).CreatePayment(t.Context(), bill)
		return err == nil && paid.Status == client.PaymentHeld
	})
	id := paid.PaymentID
	if _, err := dial(t, visit).Confirm(t.Context(), id, client.Confirmation{RequestID: "c"}, time.Second); err != nil {
		t.Fatal(err)
	}
	for _, at := range []*testNode{visit, home} {
		server := httptest.NewServer(at.node.Admin())
		until(t, "the payment has its day", func() bool {
			var out strings.Builder
			p := command.Program{Stdout: &out, Stderr: &out}
			err := p.Run(t.Context(), []string{"payment", "show", id, "--reason", "x", "--admin", server.URL})
			return err == nil && strings.Contains(out.String(), "The capture of ¥3.00 counts in the business day")
		})
		server.Close()
		for query, want := range map[string]bool{"": false, "&clearing=true": true} {
			status, body := at.askAdmin(http.MethodGet, "/admin/v1/evidence?payment="+id+query)
			if status != http.StatusOK || strings.Contains(string(body), `"clearing":`) != want {
				t.Errorf("%q: %d %s", query, status, body)
			}
		}
	}
	if status, _ := home.askAdmin(http.MethodGet, "/admin/v1/evidence?clearing=no&payment="+id); status != 400 {
		t.Errorf("a mistyped parameter gets %d", status)
	}
	if data, err := dial(t, visit).Evidence(t.Context(), id); err != nil || strings.Contains(string(data), `"clearing":`) {
		t.Errorf("%v: %s", err, data)
	}
}
