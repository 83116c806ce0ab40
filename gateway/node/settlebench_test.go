//go:build unix && !race

package node_test

// This file measures what settle costs.

import (
	"encoding/json"
	"errors"
	"net/http"
	"slices"
	"sync"
	"testing"
	"time"

	"gongji/federation"
	"gongji/gateway/client"
	"gongji/gateway/config"
)

const (
	settleCashiers = 8  // pay at the same time, each for one family
	settleBills    = 25 // of each cashier in one turn
)

// BenchmarkSettleCPU compares the processor time of a settled bill with that of a payment with "confirm": "auto". Two
// regions have three nodes each. Requests are signed, the payer is in the other region, and both calls wait until the
// capture has ended. The time includes the client's, but no TLS and no Kafka.
//
// An iteration has four turns, and settle has the middle two, so that a growing state slows both equally.
func BenchmarkSettleCPU(b *testing.B) {
	families := startSignedFamilies(b)
	auto := func(h *household, bill client.PaymentRequest) (*client.Payment, error) {
		bill.Confirm = client.ConfirmAuto
		p, err := h.sh.CreatePayment(b.Context(), bill)
		return &p, err
	}
	settle := func(h *household, bill client.PaymentRequest) (*client.Payment, error) {
		request := client.Request{Method: http.MethodPost, Path: "/v1/payments/settle?wait=5", Body: bill}
		a, err := h.sh.Do(b.Context(), request)
		var r client.BillResult
		err = errors.Join(err, json.Unmarshal(a.Body, &r))
		return r.Payment, err
	}
	measureTurn(b, families, auto) // These two turns warm up the nodes.
	measureTurn(b, families, settle)
	var ofAuto, ofSettle time.Duration
	for b.Loop() {
		ofAuto += measureTurn(b, families, auto)
		ofSettle += measureTurn(b, families, settle)
		ofSettle += measureTurn(b, families, settle)
		ofAuto += measureTurn(b, families, auto)
	}
	bills := float64(b.N * 2 * settleCashiers * settleBills)
	b.ReportMetric(float64(ofAuto.Microseconds())/bills, "auto-µs/bill")
	b.ReportMetric(float64(ofSettle.Microseconds())/bills, "settle-µs/bill")
	b.ReportMetric(ofSettle.Seconds()/ofAuto.Seconds(), "settle/auto")
}

// measureTurn returns the processor time that the bills of one turn have taken.
func measureTurn(
	b *testing.B, families []*household, pay func(*household, client.PaymentRequest) (*client.Payment, error),
) time.Duration {
	b.Helper()
	before := readProcessorTime(b)
	var cashiers sync.WaitGroup
	for _, h := range families {
		cashiers.Go(func() {
			for range settleBills {
				bill := h.newBill(client.NewRequestID())
				bill.Amount = "0.10"
				if p, err := pay(h, bill); err != nil || p == nil || p.Status != client.PaymentCaptured {
					b.Errorf("the payment is not captured: %+v, %v", p, err)
					return
				}
			}
		})
	}
	cashiers.Wait()
	return readProcessorTime(b) - before
}

// startSignedFamilies starts two regions, and returns families whose payer is in Beijing and whose child in Shanghai.
func startSignedFamilies(b *testing.B) []*household {
	b.Helper()
	people := map[federation.Region][]config.Person{}
	for i := range settleCashiers {
		child := newInsured(shanghai, i, "司徒乙", "0.00")
		child.Scheme = "390"
		people[shanghai] = append(people[shanghai], child)
		people[beijing] = append(people[beijing], newInsured(beijing, i, "欧阳甲", "50000.00"))
	}
	f := newTestbed(b, beijing, shanghai)
	key := newCaller(b, "k-bench")
	bj := f.newNodes(beijing, 3, people[beijing]...)
	sh := f.newNodes(shanghai, 3, people[shanghai]...)
	all := slices.Concat(bj, sh)
	for _, p := range all {
		setTuning(p)
		p.cfg.Unsigned = false
		p.cfg.Platforms = []config.Platform{
			{KeyID: key.id, Platform: "hospital", Public: key.public(), Roles: []string{"payments", "grants"}},
		}
	}
	startAll(b, all...)
	atHome := dialSigned(b, key, bj)
	atVisit := dialSigned(b, key, sh)
	families := make([]*household, 0, settleCashiers)
	for i, child := range people[shanghai] {
		h := &household{sh: atVisit, payer: personOf(beijing, people[beijing][i]), child: personOf(shanghai, child)}
		h.createGrant(b, atHome, h.payer)
		until(b, "the child's region has the grant", func() bool {
			quote, err := atVisit.Quote(b.Context(), h.newBill("quote"))
			return err == nil && quote.Held != "0.00"
		})
		families = append(families, h)
	}
	return families
}

// dialSigned returns a client that signs its requests, once the region has its key.
func dialSigned(b *testing.B, key *caller, places []*testNode) *client.Client {
	b.Helper()
	options := client.Options{
		HTTP: &http.Client{Transport: handlerTransport(places)}, Sign: key.signMessage, AllowPlaintext: true,
	}
	for _, p := range places {
		options.Nodes = append(options.Nodes, "http://"+p.cfg.NodeID)
	}
	c, err := client.New(options)
	if err != nil {
		b.Fatal(err)
	}
	until(b, "the region has its keys", func() bool {
		_, failed := c.Commitment(b.Context())
		return failed == nil
	})
	return c
}
