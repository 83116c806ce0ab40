package api_test

import (
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"gongji/consensus"
	"gongji/gateway/internal/formats/national"
	"gongji/gateway/internal/serving/api"
)

// newVendor returns an app whose key has all roles and the named switches.
func newVendor(t *testing.T, names ...string) *app {
	t.Helper()
	switches, err := national.ParseSwitches(names)
	if err != nil {
		t.Fatal(err)
	}
	a := newApp(t, api.RoleAll)
	a.platform.National.Dialect.Switches = switches
	return a
}

func omitOperation(members national.Object) { delete(members, "operation") }

// post sends an envelope through the follower.
func (a *app) post(operation, envelope string) reply {
	a.t.Helper()
	return a.sendRequest(a.t, a.follower, "POST", "/national/v1/"+operation, envelope)
}

// ask calls an operation that the envelope names, and returns the HTTP status and the verified data.
func (a *app) ask(operation string, data map[string]any) (int, national.Object) {
	a.t.Helper()
	request := a.sealRequest(operation, data, nil)
	r := a.post(operation, request)
	_, result := a.openAnswer(r, request)
	return r.status, result
}

// TestNationalInputSwitches checks that each switch accepts its own kind of input, and that the others do not.
func TestNationalInputSwitches(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name, operation, field string
		data                   document
	}{
		{"empty_lists", "createGrant", "/proofs", grantBody().set("/proofs", []any{})},
		{"string_scalars", "createPayment", "/decide_within_seconds", paymentBody().set("/decide_within_seconds", "900")},
		{"string_scalars", "createPayment", "/credential/remote_use", paymentBody().set("/credential/remote_use", "true")},
	} {
		if status, data := newVendor(t, c.name).ask(c.operation, c.data); status != http.StatusCreated {
			t.Errorf("%s with %s: %d %v", c.field, c.name, status, data)
		}
		others := slices.DeleteFunc(national.SwitchNames(), func(name string) bool { return name == c.name })
		if _, data := newVendor(t, others...).ask(c.operation, c.data); data["field"] != c.field {
			t.Errorf("%s without %s: %v", c.field, c.name, data)
		}
	}
	a := newVendor(t, "string_scalars")
	if _, data := a.ask("createPayment", paymentBody().set("/allow_partial", "yes")); data["field"] != "/allow_partial" {
		t.Errorf("a word as a boolean: %v", data)
	}
	a.ask("createPayment", paymentBody().set("/visit_id", "7"))
	retry := paymentBody().set("/visit_id", "7").set("/allow_partial", "true").set("/decide_within_seconds", "900")
	if status, data := a.ask("createPayment", retry); status != http.StatusOK {
		t.Errorf("a retry with strings: %d %v", status, data)
	}
}

func TestNationalLocalTimes(t *testing.T) {
	t.Parallel()
	for name, want := range map[string]string{
		"local_times": "2026-11-20 12:15:00", "empty_lists": "2026-11-20T12:15:00.000+08:00",
	} {
		a := newVendor(t, name)
		if _, data := a.ask("getPayment", document{"payment_id": "p1"}); data["decide_by"] != want {
			t.Errorf("%s: decide_by is %v", name, data["decide_by"])
		}
	}
}

// TestNationalNumericCode checks that decisions have status 200, and that an unknown outcome never has it.
func TestNationalNumericCode(t *testing.T) {
	t.Parallel()
	a := newVendor(t, "numeric_code")
	check := func(data document, status, code int) {
		t.Helper()
		request := a.sealRequest("createPayment", data, nil)
		r := a.post("createPayment", request)
		a.openAnswer(r, request)
		var got struct{ Code int }
		if err := json.Unmarshal(r.body, &got); err != nil || r.status != status || got.Code != code {
			t.Errorf("got %d %s, want status %d and code %d", r.status, r.body, status, code)
		}
	}
	check(paymentBody(), 200, 0)
	check(paymentBody().set("/amount", "1.00"), 200, 409)
	check(paymentBody().set("/amount", remove{}), 200, 400)
	a.service.fail = consensus.ErrUnknown
	check(paymentBody().set("/request_id", "p-2"), 504, 504)
}

// TestNationalUnnamedOperation checks that a request without an operation has only the effect that its sender meant
//
func TestNationalUnnamedOperation(t *testing.T) {
	t.Parallel()
	a := newVendor(t, "optional_operation", "empty_lists")
	act := document{"payment_id": "p1", "request_id": "c-1"}
	named := document{"payment_id": "p1", "request_id": "c-2", "operation": "cancelPayment"}
	for _, c := range []struct {
		path   string
		data   document
		status int
	}{
		{"createPayment", paymentBody(), 201},
		{"quote", paymentBody().set("/request_id", remove{}), 200},
		{"quote", paymentBody(), 400},
		{"settlePayment", paymentBody(), 400},
		{"reversePayment", paymentBody(), 400},
		{"settlePayment", paymentBody().set("/operation", "settlePayment").set("/wait", 5), 200},
		{"reversePayment", paymentBody().set("/operation", "settlePayment"), 401},
		{"reversePayment", paymentBody().set("/operation", "reversePayment"), 200},
		{"getPayment", document{"payment_id": "p1"}, 200},
		{"confirmPayment", act, 200},
		{"cancelPayment", act, 400},
		{"completePayment", act, 400},
		{"confirmPayment", named, 401},
		{"cancelPayment", named, 200},
		{"revokeGrant", document{"grant_id": "g1", "request_id": "r-1"}, 400},
		{"setNoticeAddresses", document{"request_id": "p-9"}, 400}, // This is also the data of a search.
	} {
		request := a.sealRequest("", c.data, omitOperation)
		r := a.post(c.path, request)
		if done := len(a.service.takeCalls()) > 0; r.status != c.status || done != (c.status < 400) {
			t.Errorf("%s %v: status %d, performed %t", c.path, c.data, r.status, done)
		}
		if r = a.post("confirmPayment", request); r.status != 401 || len(a.service.takeCalls()) > 0 {
			t.Errorf("a copy of %s as a confirmation: status %d", c.path, r.status)
		}
	}
	stripped := strings.Replace(a.sealRequest("cancelPayment", act, nil), `"operation":"cancelPayment",`, "", 1)
	if r := a.post("confirmPayment", stripped); r.problem.Code != "unauthenticated" {
		t.Errorf("after the operation was removed: %d %s", r.status, r.body)
	}
	a = newVendor(t)
	if r := a.post("confirmPayment", a.sealRequest("", act, omitOperation)); r.problem.Code != "invalid_request" {
		t.Errorf("without the switch: %d %s", r.status, r.body)
	}
}

// TestNationalBoundKey checks that a key with a client certificate needs no operation, and that a copy of its envelope
// is useless without the certificate.
func TestNationalBoundKey(t *testing.T) {
	t.Parallel()
	a := newVendor(t, "optional_operation")
	a.platform.CertSubject = "CN=app"
	request := a.sealRequest("", document{"payment_id": "p1", "request_id": "c-1"}, omitOperation)
	if r := a.post("confirmPayment", request); r.status != 401 || len(a.service.takeCalls()) > 0 {
		t.Errorf("a copy without the certificate: %d %s", r.status, r.body)
	}
	if status := a.postWithCertificate("cancelPayment", request, "app"); status != 200 {
		t.Errorf("the original: %d", status)
	}
	for _, operation := range []string{"settlePayment", "reversePayment"} {
		if status := a.postWithCertificate(operation, a.sealRequest("", paymentBody(), omitOperation), "app"); status != 400 {
			t.Errorf("%s without its name: %d", operation, status)
		}
	}
}

// TestNationalReachesEveryOperation checks that the parameters in the path and the query of every operation can be sent
// in the data of an envelope.
func TestNationalReachesEveryOperation(t *testing.T) {
	t.Parallel()
	a := newVendor(t, national.SwitchAll)
	for _, op := range api.Operations() {
		if op.ID == "getDailyBill" || op.ID == "getCertificate" {
			continue
		}
		data := document{"unknown_member": "1"}
		for segment := range strings.SplitSeq(op.Path, "/") {
			if name, ok := strings.CutPrefix(segment, "{"); ok {
				data[strings.TrimSuffix(name, "}")] = name[:1] + "1"
			}
		}
		a.platform.Roles = slices.DeleteFunc(api.Roles(), func(r api.Role) bool { return !r.May(op) })
		// The operation's own form rejects the request, so it names a field. A failure of the envelope names none.
		if _, got := a.ask(op.ID, data); got["code"] != "invalid_request" || got["field"] == nil {
			t.Errorf("%s: %v", op.ID, got)
		}
	}
	a.platform.Roles = []api.Role{api.RoleAll}
	if _, got := a.ask("listPayments", document{"day": "2026-11-20", "limit": "0"}); got["field"] != "/limit" {
		t.Errorf("a query parameter: %v", got)
	}
}

// postWithCertificate sends an envelope over a connection with a verified client certificate, and returns the status.
func (a *app) postWithCertificate(operation, envelope, name string) int {
	r := httptest.NewRequestWithContext(a.t.Context(), "POST", "/national/v1/"+operation, strings.NewReader(envelope))
	chain := []*x509.Certificate{{Subject: pkix.Name{CommonName: name}}}
	r.TLS = &tls.ConnectionState{PeerCertificates: chain, VerifiedChains: [][]*x509.Certificate{chain}}
	w := httptest.NewRecorder()
	a.leader.Config.Handler.ServeHTTP(w, r)
	return w.Code
}
