package overapi_test

// These tests reverse requests at limits, across changes of the leader, and after their payments were archived.

import (
	"bytes"
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"gongji/adapters"
	"gongji/adapters/adaptertest"
	"gongji/crypto/sm/emm"
	"gongji/federation"
	"gongji/gateway/client"
	"gongji/gateway/internal/domain/refund"
	"gongji/gateway/internal/fsm/access"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/serving/api"
	"gongji/gateway/internal/simtest/regiontest"
)

// TestReversalEndsAtTheRefundLimit: no further refund is possible, so the reversal has failed.
func TestReversalEndsAtTheRefundLimit(t *testing.T) {
	t.Parallel()
	withCashier(t, func(c *cashier) {
		bill := c.newBill()
		path := "/v1/payments/" + c.want("settle?wait=5", bill, paidInFull).Payment.PaymentID
		for range refund.Max {
			c.wantPayment(path+"/refunds", object{"request_id": c.nextID("part"), "amount": "0.25", "reason": "x"}, "done")
		}
		c.want("reverse", bill, "refund_failed 136.00 0.00")
		c.wantAlarm(ledger.AlarmRefundFailed)
	})
}

// TestReversalStaysFinal: the bill's next request is held. A retry of the earlier reversal, as after a restart
// of the platform, still gets a final result.
func TestReversalStaysFinal(t *testing.T) {
	t.Parallel()
	withCashier(t, func(c *cashier) {
		first := c.newBill()
		c.want("settle?wait=5", first, paidInFull)
		c.want("reverse", first, reversedWhole)
		c.wantPayment(releasedPayment, c.again(first), "held")
		c.want("reverse", first, reversedWhole)
	})
}

// TestReversalRefundsALocalPayerToo: a peer's outcome starts a refund that has a leg in this region.
func TestReversalRefundsALocalPayerToo(t *testing.T) {
	t.Parallel()
	withCashier(t, func(c *cashier) {
		daughter := regiontest.NewEmployee("310000", "Daughter", 3, 9000_00)
		aunt := regiontest.NewEmployee("350100", "Aunt", 4, 9000_00)
		c.openAccounts(daughter, aunt)
		local := c.makeGrant(daughter, c.mother, regiontest.WithLimit("50.00"))
		bill := changed(c.newBill(), "grants", []string{local, c.makeGrant(aunt, c.mother)})
		c.wantPayment(releasedPayment, bill, "held")
		lane := federation.Lane{From: shanghai, To: fuzhou}
		c.Bus.Cut(lane)
		c.want("settle", bill, paidInFull)
		c.want("reverse", bill, "pending in_progress")
		c.Bus.Mend(lane)
		passTime(time.Minute)
		if p := c.want("settle", bill, reversedWhole).Payment; len(p.Legs) != 2 || p.Refunded != "200.00" {
			c.t.Errorf("the payment is %s", paymentLine(*p))
		}
	})
}

// TestArchivedPaymentIsNotUnpaid: neither call says that an archived payment has taken nothing.
func TestArchivedPaymentIsNotUnpaid(t *testing.T) {
	t.Parallel()
	withOldPayment(t, func(y *years) {
		y.jumpTo(441)
		y.wantArchived(1)
		send := func(call string, request object) client.BillResult {
			_, r, _ := postJSON[client.BillResult](y.world, y.visit.Code, "/v1/payments/"+call, request)
			return r
		}
		old := y.paid[1].request
		for _, request := range []object{old, changed(old, "request_id", "again")} {
			if r := send("settle", request); r.Final && r.CashDue != "0.00" {
				y.t.Errorf("%s is due in cash", r.CashDue)
			}
		}
		short := object{"request_id": old["request_id"], "bill": old["bill"], "institution": old["institution"]}
		for _, request := range []object{old, short} {
			if r := send("reverse", request); r.Final {
				y.wantResponse(y.getPayment(y.paid[1].PaymentID, ""), http.StatusOK, `"refunded":"10.00"`)
			}
		}
	})
}

// endBill sends a signed call to a node. The result is empty after an error.
func (r *region) endBill(node int, s signedRequest) client.BillResult {
	q := httptest.NewRequestWithContext(r.t.Context(), s.method, s.target, bytes.NewReader([]byte(s.body)))
	q.Header = s.header.Clone()
	rec := httptest.NewRecorder()
	r.servers[node].ServeHTTP(rec, q)
	var out client.BillResult
	if rec.Code != http.StatusOK || json.Unmarshal(rec.Body.Bytes(), &out) != nil {
		return client.BillResult{Reason: rec.Body.String()}
	}
	return out
}

// TestSignedBillsAcrossLeaders: the leader changes at several points of each call, and the retry at the
// next leader ends the bill. A call may write several commands under one nonce, but it cannot be replayed.
func TestSignedBillsAcrossLeaders(t *testing.T) {
	t.Parallel()
	core := &refusingCore{SimCore: adaptertest.NewCore(0, time.Now, adaptertest.Faults{})}
	slow := &regiontest.SlowCore{Core: core}
	config := regiontest.Config{Nodes: 3, Cores: map[federation.Region]adapters.Core{beijing: slow}}
	withFederation(t, config, func(w *world) {
		c := &cashier{
			world: w, at: shanghai, core: core,
			son:    regiontest.NewEmployee("110000", "Son", 1, 0),
			mother: regiontest.NewResident("350100", "Mother", 2),
		}
		core.AddPerson(regiontest.CorePersonOf(c.son), adapters.Account{
			Scheme: adapters.SchemeEmployee, Status: 1, Balance: sonsBalance, Opening: sonsBalance, Year: 2000,
		})
		w.openAccounts(c.mother)
		w.makeGrant(c.son, c.mother)
		slow.Delay.Store(int64(100 * time.Millisecond))
		r := newSigningRegion(w)
		node := 0
		end := func(call string, bill object, after time.Duration, want string) {
			path, interrupted := "/v1/payments/"+call, make(chan client.BillResult, 1)
			signed, old := r.signRequest("POST", path, bill, time.Now()), node
			go func() { interrupted <- r.endBill(old, signed) }()
			passTime(after)
			node = (node + 1) % len(r.servers)
			r.setLeader(node)
			retry := r.signRequest("POST", path, bill, time.Now())
			first, got := <-interrupted, r.endBill(node, retry)
			if got.Result != want || first.Final && first.Result != want {
				w.t.Fatalf("%s after %s: got %q and then %+v, want %s", call, after, first.Result, got, want)
			}
			if _, problem, _ := r.sendRequest(node, retry); problem != stale {
				w.t.Errorf("%s after %s: the replay got %q", call, after, problem)
			}
		}
		for after := time.Duration(0); after < 400*time.Millisecond; after += 90 * time.Millisecond {
			bill := c.newBill()
			end("settle?wait=5", bill, after, client.ResultPaid)
			c.wantSpent(200_00)
			end("reverse", bill, after, client.ResultReversed)
			c.wantSpent(0)
			bill = c.newBill()
			end("settle", changed(bill, "purpose", "emergency"), after, client.ResultPaid)
			end("reverse", bill, after, client.ResultReversed)
			c.wantSpent(0)
		}
		declined := changed(c.newBill(), "grants", []string{"g-110000-unknown"})
		if got := r.endBill(node, r.signRequest("POST", "/v1/payments/settle", declined, time.Now())); !got.Final {
			w.t.Errorf("a declined bill has not ended in one call: %+v", got)
		}
	})
}

// newSigningRegion gives each of Shanghai's nodes an API that accepts only signed requests.
func newSigningRegion(w *world) *region {
	w.t.Helper()
	key, err := emm.New().Generate()
	if err != nil {
		w.t.Fatal(err)
	}
	r := &region{Region: w.Regions[shanghai], t: w.t, key: key}
	r.putCommand(&access.RegisterPlatform{Platform: access.PlatformKey{
		ID: "k-1", Platform: "hospital", Region: string(shanghai), Public: key.Public(), Roles: []string{"all"},
	}})
	for _, n := range r.Nodes {
		registry := prometheus.NewRegistry()
		server, err := api.New(api.Deps{
			Region: string(shanghai), Service: n.Service.Service, Log: n.Log, Hasher: emm.New(), Clock: time.Now,
			Keys: r.platformKeys(n), Logger: n.Logger(), Metrics: registry, Gatherer: registry,
		})
		if err != nil {
			w.t.Fatal(err)
		}
		r.servers = append(r.servers, server)
	}
	r.setLeader(0)
	return r
}
