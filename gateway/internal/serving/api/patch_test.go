package api_test

import (
	"fmt"
	"testing"

	"gongji/gateway/client"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/grant"
)

// changeOf is a change as a client writes it.
func changeOf[T interface {
	comparable
	String() string
}](v *T) client.Change {
	var none T
	switch {
	case v == nil:
		return client.Change{}
	case *v == none:
		return client.Remove()
	}
	return client.Set((*v).String())
}

func statusOf(p grant.Patch) string {
	if p.Status == nil {
		return ""
	}
	return string(*p.Status)
}

// TestNullsInPatch: a client whose library writes null for what it leaves out takes no limit away. Nulls remove
// where a patch does nothing else, and "remove" does it by name beside every other change.
func TestNullsInPatch(t *testing.T) {
	t.Parallel()
	e := newEnv(t, nil)
	gone := client.Remove()
	const others = `"valid_until":null,"per_payment_limit":null,"annual_limit":null`
	for i, c := range []struct {
		members             string
		until, once, yearly client.Change
		status              string
		refused             string // field of the problem; "/" for the whole body
	}{
		{members: `"status":"suspended","valid_from":null,` + others, status: "suspended"},
		{members: `"valid_from":"2026-12-01",` + others},
		{members: `"per_payment_limit":"5.00","valid_until":null,"annual_limit":null`, once: client.Set("5.00")},
		{members: `"per_payment_limit":null`, once: gone},
		{members: others, until: gone, once: gone, yearly: gone},
		{members: `"remove":["per_payment_limit"]`, once: gone},
		{members: `"remove":["annual_limit"],"status":null,"valid_from":null,` + others, yearly: gone},
		{members: `"remove":["valid_until"],"status":"active"`, until: gone, status: "active"},
		{members: `"remove":null,"annual_limit":null`, yearly: gone},
		{members: `"status":null,"valid_from":null,` + others, refused: "/"},
		{members: `"remove":[]`, refused: "/"},
		{members: `"remove":[],` + others, refused: "/"},
		{members: `"remove":["status"]`, refused: "/remove/0"},
		{members: `"remove":["annual_limit","annual_limit"]`, refused: "/remove/1"},
		{members: `"remove":["annual_limit"],"annual_limit":"5.00"`, refused: "/remove/0"},
		{members: `"remove":[null]`, refused: "/remove/0"},
		{members: `"remove":"annual_limit"`, refused: "/remove"},
	} {
		e.service.takeCalls()
		r := e.sendRequest(t, e.leader, "PATCH", "/v1/grants/g1", fmt.Sprintf(`{"request_id":"r-%d",%s}`, i, c.members))
		if c.refused != "" {
			if field := r.problem.Field; r.status != 400 || r.problem.Code != string(code.InvalidRequest) ||
				field != c.refused || len(e.service.takeCalls()) > 0 {
				t.Errorf("%s: %d %s", c.members, r.status, r.body)
			}
			continue
		}
		got, ok := e.service.last.(grant.Patch)
		if !ok || r.status != 200 || changeOf(got.ValidUntil) != c.until || changeOf(got.PerPaymentLimit) != c.once ||
			changeOf(got.AnnualLimit) != c.yearly || statusOf(got) != c.status {
			t.Errorf("%s: %d %s, the service is asked for %+v", c.members, r.status, r.body, got)
		}
	}
	for i, call := range []struct{ path, status string }{{"suspend", "suspended"}, {"resume", "active"}} {
		r := e.sendRequest(t, e.leader, "POST", "/v1/grants/g1/"+call.path, fmt.Sprintf(`{"request_id":"s-%d"}`, i))
		got, ok := e.service.last.(grant.Patch)
		if !ok || statusOf(got) != call.status || got.ValidUntil != nil || r.status != 200 {
			t.Errorf("%s: %d %s, the service is asked for %+v", call.path, r.status, r.body, e.service.last)
		}
	}
}
