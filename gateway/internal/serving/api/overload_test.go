package api_test

import (
	"net/http"
	"strings"
	"sync/atomic"
	"testing"

	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/serving/api"
)

// TestExcessIsRejectedBeforeItsSignature: while a platform's queue is full, its new payments get 429 without a
// verification. Its retries and confirmations, and the payments of others, are still served.
func TestExcessIsRejectedBeforeItsSignature(t *testing.T) {
	t.Parallel()
	var full atomic.Bool
	a := &authEnv{writer: newKey(t, "k-writer"), reader: newKey(t, "k-quiet")}
	a.env = newEnv(t, func(d *api.Deps) {
		d.Keys = keysOf(a.writer.platform(t, "hospital", api.RoleAll), a.reader.platform(t, "quiet", api.RoleAll))
		d.RejectsPayments = func(platform string) bool { return full.Load() && platform == "hospital" }
	})
	const create, confirm = "POST /v1/payments", "POST /v1/payments/hospital.p1/confirm"
	signed := func(k key, line, body string) request { return request{line, body, a.freshHeaders(t, k, line, body)} }
	known, fresh := paymentBody().String(), paymentBody().set("/request_id", "fresh").String()
	a.wantCode(t, a.leader, signed(a.writer, create, known), "")

	full.Store(true)
	a.service.takeCalls()
	forged := signed(a.writer, create, known).headers
	r := a.sendRequest(t, a.follower, "POST", "/v1/payments", fresh, forged...)
	if r.status != http.StatusTooManyRequests || r.header.Get("Retry-After") != "1" || r.problem.Region != region ||
		len(a.service.takeCalls()) > 0 {
		t.Errorf("%d %s", r.status, r.body)
	}
	a.wantCode(t, a.leader, request{create, known, signed(a.writer, create, fresh).headers}, code.Unauthenticated)
	a.wantCode(t, a.leader, signed(a.writer, create, known), "")
	a.wantCode(t, a.leader, signed(a.writer, confirm, `{"request_id":"c1"}`), "")
	a.wantCode(t, a.leader, signed(a.reader, create, fresh), "")
	if got := a.server.ListWarnings(); len(got) != 1 || !strings.Contains(got[0], "region "+region) {
		t.Errorf("the warnings are %q", got)
	}
	const counted = `gongji_overload_rejections_total{slow_region="other"} 1`
	if metrics := a.sendRequest(t, a.leader, "GET", "/metrics", "").body; !strings.Contains(string(metrics), counted) {
		t.Errorf("the metrics lack %s", counted)
	}
}

// TestNewPaymentsLeaveRateForEnds: a key that has used up its rate can still confirm, cancel and refund, but
// only within a limit.
func TestNewPaymentsLeaveRateForEnds(t *testing.T) {
	t.Parallel()
	a := &authEnv{writer: newKey(t, "k-writer")}
	a.env = newEnv(t, func(d *api.Deps) {
		p := a.writer.platform(t, "hospital", api.RoleAll)
		p.RatePerSecond = 2
		d.Keys = keysOf(p)
	})
	const payment = "POST /v1/payments/hospital.p1/"
	for i, step := range []struct {
		line string
		body document
		want code.Code
	}{
		{"POST /v1/payments", paymentBody(), ""},
		{"POST /v1/payments", paymentBody(), ""},
		{"POST /v1/payments", paymentBody(), code.RateLimited},
		{"POST /v1/payments/settle", paymentBody(), code.RateLimited},
		{payment + "confirm", document{}, ""},
		{payment + "cancel", document{}, ""},
		{payment + "refunds", document{"amount": "1.00", "reason": "returned"}, ""},
		{"POST /v1/payments/reverse", paymentBody(), ""},
		{payment + "confirm", document{}, code.RateLimited},
	} {
		a.service.takeCalls()
		body := step.body.set("/request_id", nonce(i)).String()
		a.wantCode(t, a.leader, request{step.line, body, a.freshHeaders(t, a.writer, step.line, body)}, step.want)
	}
}

// TestFullNodeStillConfirms: a confirmation gets a slot when other requests have taken all of theirs.
func TestFullNodeStillConfirms(t *testing.T) {
	t.Parallel()
	const slots = 4
	e := newEnv(t, func(d *api.Deps) { d.ConcurrentMax = slots })
	e.service.block, e.service.entered = make(chan struct{}), make(chan struct{}, 8*slots)
	statuses := make(chan int, slots+1)
	send := func(method, target, body string) { statuses <- e.sendRequest(t, e.leader, method, target, body).status }
	for range slots {
		go send("GET", "/v1/payments/p1", "")
		<-e.service.entered
	}
	if send("POST", "/v1/payments", paymentBody().String()); <-statuses != http.StatusTooManyRequests {
		t.Error("a new payment got a slot")
	}
	go send("POST", "/v1/payments/p1/confirm", `{"request_id":"c1"}`)
	select {
	case <-e.service.entered:
	case status := <-statuses:
		t.Errorf("the confirmation got %d", status)
		statuses <- http.StatusOK
	}
	close(e.service.block)
	for range slots + 1 {
		if status := <-statuses; status != http.StatusOK {
			t.Errorf("a request that had a slot got %d", status)
		}
	}
}
