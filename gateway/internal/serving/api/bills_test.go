package api_test

import (
	"testing"

	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/serving/api"
)

// TestBillCallsCheckTheirKey: a key settles and reverses only for its own institutions. A signed call
// works once even if it has changed nothing, because a copy of a pending call could pay later.
func TestBillCallsCheckTheirKey(t *testing.T) {
	t.Parallel()
	a := &authEnv{writer: newKey(t, "k-writer"), reader: newKey(t, "k-other")}
	a.env = newEnv(t, func(d *api.Deps) {
		other := a.reader.platform(t, "hospital", api.RolePayments)
		other.Institutions = []string{"H-other"}
		d.Keys = keysOf(a.writer.platform(t, "hospital", api.RolePayments), other)
	})
	body := paymentBody().String()
	for _, line := range []string{"POST /v1/payments/settle", "POST /v1/payments/reverse"} {
		a.service.takeCalls()
		a.wantCode(t, a.leader, request{line, body, a.freshHeaders(t, a.reader, line, body)}, code.Forbidden)
		if calls := a.service.takeCalls(); len(calls) > 0 {
			t.Errorf("%s for another institution has called %q", line, calls)
		}
		spent := len(a.service.spent)
		a.wantCode(t, a.leader, request{line, body, a.freshHeaders(t, a.writer, line, body)}, "")
		if len(a.service.spent) != spent+1 {
			t.Errorf("the nonce of %s is not in the log", line)
		}
	}
}
