package api_test

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"gongji/gateway/client"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/serving/api"
)

// TestRecoveringRegionNeverSaysThatNothingWasPaid: the request may have been carried out before the restore, and
// a payment that is not found may still be recovered.
func TestRecoveringRegionNeverSaysThatNothingWasPaid(t *testing.T) {
	t.Parallel()
	const recovering, payment = string(code.RegionRecovering), "/v1/payments/p-310000-1"
	rejected := &api.Error{Code: code.RegionRecovering, Outcome: client.OutcomeNone}
	missing := &api.Error{Code: code.NotFound}
	for _, c := range []struct {
		fail                 error
		recovering           bool
		method, target, body string
		code, outcome        string
	}{
		{rejected, true, http.MethodPost, "/v1/payments", paymentBody().String(), recovering, client.OutcomeUnknown},
		{missing, true, http.MethodPost, payment + "/cancel", `{"request_id":"a"}`, recovering, client.OutcomeUnknown},
		{missing, true, http.MethodGet, payment, "", recovering, client.OutcomeNone},
		{missing, false, http.MethodGet, payment, "", "not_found", client.OutcomeNone},
	} {
		e := newEnv(t, nil)
		e.service.fail, e.service.recovering = c.fail, c.recovering
		for _, node := range []*httptest.Server{e.leader, e.follower} {
			r := e.sendRequest(t, node, c.method, c.target, c.body)
			advised := r.header.Get("Retry-After") == "5" && strings.Contains(r.problem.Detail, "do not treat it as failed")
			if r.problem.Code != c.code || r.problem.Outcome != c.outcome || advised != c.recovering {
				t.Errorf("%s %s: %v %s", c.method, c.target, r.header, r.body)
			}
		}
	}
}
