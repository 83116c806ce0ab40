package api_test

import (
	"context"
	"net/http"
	"slices"
	"strings"
	"testing"

	"gongji/gateway/client"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/serving/api"
)

func aRefund(id string) client.Refund {
	return client.Refund{
		RefundID: id, PaymentID: "p1", Status: client.RefundRequested, Amount: "80.00", Reason: "cancelled visit",
		Created: client.FormatTime(noon()), Code: "core_unavailable",
		Legs: []client.RefundLeg{{
			HoldID: "h1", GrantID: "g1", Region: region, Amount: "80.00", Status: client.RefundRequested,
			Code: "core_unavailable",
		}},
	}
}

func (d *fakeService) CreateRefund(
	ctx context.Context, key ledger.Request, paymentID string, amount money.Amount, reason string,
) (client.Refund, bool, error) {
	if err := d.recordCall(ctx, "CreateRefund "+paymentID, reason); err != nil {
		return client.Refund{}, false, err
	}
	d.mu.Lock()
	d.amount = &amount
	d.mu.Unlock()
	d.rememberRequest(key, ledger.RequestResultRefund, "r1")
	return aRefund("r1"), false, nil
}

func (d *fakeService) Refund(ctx context.Context, id string) (client.Refund, error) {
	r := aRefund(id)
	if strings.Contains(id, ".") {
		r.PaymentID = id
	}
	return r, d.recordCall(ctx, "Refund "+id, id)
}

func (d *fakeService) Refunds(ctx context.Context, paymentID string) ([]client.Refund, error) {
	if paymentID != "p1" {
		return []client.Refund{}, d.recordCall(ctx, "Refunds "+paymentID, paymentID)
	}
	return []client.Refund{aRefund("r1"), aRefund("r2")}, d.recordCall(ctx, "Refunds "+paymentID, paymentID)
}

func refundBody() document {
	return document{"request_id": "rf-1", "amount": "80.00", "reason": "取消就诊 cancelled"}
}

// TestRefunds: 201 with the refund; the repeat answers with it as it is now; progress by list and by id, and no
// refund under another payment's path.
func TestRefunds(t *testing.T) {
	t.Parallel()
	e := newEnv(t, nil)
	const target = "/v1/payments/p1/refunds"
	r := e.sendRequest(t, e.follower, "POST", target, refundBody().String())
	if r.status != http.StatusCreated || e.service.last != "取消就诊 cancelled" || e.service.amount.Fen() != 8000 {
		t.Errorf("%d %s: %#v", r.status, r.body, e.service.last)
	}
	e.service.takeCalls()
	r = e.sendRequest(t, e.leader, "POST", target, refundBody().String())
	if r.status != http.StatusOK || r.header.Get("Idempotent-Replay") != "true" ||
		!slices.Equal(e.service.takeCalls(), []string{"Refund r1"}) {
		t.Errorf("repeat: %d %s", r.status, r.body)
	}
	r = e.sendRequest(t, e.leader, "POST", target, refundBody().set("/amount", "81.00").String())
	if r.problem.Code != string(code.Conflict) {
		t.Errorf("other content: %d %s", r.status, r.body)
	}
	r = e.sendRequest(t, e.leader, "GET", target, "")
	if r.status != http.StatusOK || strings.Count(string(r.body), `"refund_id"`) != 2 {
		t.Errorf("list: %d %s", r.status, r.body)
	}
	if r = e.sendRequest(t, e.leader, "GET", "/v1/payments/p2/refunds", ""); !strings.Contains(string(r.body),
		`"refunds":[]`) {
		t.Errorf("empty list: %d %s", r.status, r.body)
	}
	if r = e.sendRequest(t, e.leader, "GET", target+"/r2", ""); r.status != http.StatusOK {
		t.Errorf("read: %d %s", r.status, r.body)
	}
	for _, missing := range []string{
		"/v1/payments/p2/refunds/r2", target + "/" + strings.Repeat("r", 65), "/v1/payments/a%20b/refunds/r2",
		"/v1/payments/a%20b/refunds",
	} {
		if r = e.sendRequest(t, e.leader, "GET", missing, ""); r.problem.Code != string(code.NotFound) {
			t.Errorf("%s: %d %s", missing, r.status, r.body)
		}
	}
}

// TestRefundForm: what a refund may not be; the service is not asked.
func TestRefundForm(t *testing.T) {
	t.Parallel()
	e := newEnv(t, nil)
	for name, c := range map[string]struct {
		body document
		code code.Code
	}{
		"no request id": {refundBody().set("/request_id", remove{}), code.InvalidRequest},
		"no amount":     {refundBody().set("/amount", remove{}), code.InvalidRequest},
		"no reason":     {refundBody().set("/reason", remove{}), code.InvalidRequest},
		"empty reason":  {refundBody().set("/reason", ""), code.InvalidRequest},
		"unknown field": {refundBody().set("/surplus", 1), code.InvalidRequest},
		"nothing":       {refundBody().set("/amount", "0.00"), code.InvalidAmount},
		"a number":      {refundBody().set("/amount", 80), code.InvalidAmount},
		"three places":  {refundBody().set("/amount", "0.001"), code.InvalidAmount},
		"long reason":   {refundBody().set("/reason", strings.Repeat("退", 201)), code.InvalidRequest},
		"names a person": {
			refundBody().set("/reason", "wrong: "+beneficiaryNumber+"."), code.InvalidRequest,
		},
	} {
		r := e.sendRequest(t, e.leader, "POST", "/v1/payments/p1/refunds", c.body.String())
		if r.problem.Code != string(c.code) || strings.Contains(string(r.body), beneficiaryNumber) {
			t.Errorf("%s: %d %s", name, r.status, r.body)
		}
	}
	if calls := e.service.takeCalls(); len(calls) > 0 {
		t.Errorf("asked %v", calls)
	}
	longest := refundBody().set("/reason", strings.Repeat("退", 200))
	if r := e.sendRequest(t, e.leader, "POST", "/v1/payments/p1/refunds",
		longest.String()); r.status != http.StatusCreated {
		t.Errorf("200 characters: %d %s", r.status, r.body)
	}
	e.service.fail = &api.Error{Code: code.RefundExceedsCaptured, Field: "/amount"}
	again := refundBody().set("/request_id", "rf-2")
	if r := e.sendRequest(t, e.leader, "POST", "/v1/payments/p1/refunds", again.String()); r.status != 422 {
		t.Errorf("too much: %d %s", r.status, r.body)
	}
	if strings.Contains(e.logs.String(), "取消就诊") {
		t.Error("the reason stands in the log")
	}
}
