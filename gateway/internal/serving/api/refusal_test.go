package api_test

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"testing"

	"gongji/consensus"
	"gongji/gateway/client"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/serving/api"
)

// refusalCase is a request that the server refuses without asking the service for anything that changes.
type refusalCase struct {
	name   string
	body   string
	code   code.Code
	status int
	field  string
}

// badCase makes cases from a body and one change.
func badCase(body func() document, pointer string, value any, code code.Code, field string) refusalCase {
	return refusalCase{
		name: fmt.Sprintf("%s=%v", pointer, value), body: body().set(pointer, value).String(), code: code, field: field,
	}
}

// formCases are the refusals that every body shares.
func formCases(body func() document) []refusalCase {
	whole := body().String()
	quoted := func(s string) string { return strings.Replace(whole, `{`, `{"surplus":"`+s+`",`, 1) }
	cases := []refusalCase{
		{name: "empty", body: ""},
		{name: "no JSON", body: "{"},
		{name: "half", body: whole[:len(whole)/2]},
		{name: "an array", body: "[" + whole + "]"},
		{name: "null", body: "null"},
		{name: "a number", body: "1"},
		{name: "bytes behind", body: whole + " x"},
		{name: "two documents", body: whole + whole},
		{name: "comma", body: strings.Replace(whole, "}", ",}", 1)},
		{name: "broken UTF-8", body: quoted("\xff\xfe")},
		{name: "overlong UTF-8", body: quoted("\xc0\xaf")},
		{name: "UTF-8 surrogate", body: quoted("\xed\xa0\x80")},
		{name: "lone surrogate", body: quoted(`\ud800`)},
		{name: "lone low surrogate", body: quoted(`\udc00`)},
		{name: "two high surrogates", body: quoted(`\ud800\ud800`)},
		{name: "bad escape", body: quoted(`\x`)},
		{name: "control character", body: quoted("\n")},
		{name: "two byte-order marks", body: "\ufeff\ufeff" + whole},
		{name: "unknown field", body: body().set("/surplus", 1).String(), field: "/surplus"},
		{name: "key twice", body: strings.Replace(whole, `{`, `{"request_id":"x",`, 1), field: "/request_id"},
		{name: "key twice, escaped", body: strings.Replace(whole, `{`, `{"request\u005fid":"x",`, 1), field: "/request_id"},
		{name: "unknown field of another case", body: body().set("/Request_id", "x").String()},
		{name: "100,000 levels", body: strings.Repeat("[", 32_000) + strings.Repeat("]", 32_000)},
		{name: "33 levels", body: body().set("/surplus", nestArrays(32)).String()},
	}
	for i := range cases {
		cases[i].code = code.InvalidRequest
	}
	for _, id := range []any{remove{}, nil, 1, "", strings.Repeat("x", 65), "a b", "a/b", "ü", "a\x00"} {
		cases = append(cases, badCase(body, "/request_id", id, code.InvalidRequest, "/request_id"))
	}
	return cases
}

func nestArrays(n int) any {
	if n == 0 {
		return 1
	}
	return []any{nestArrays(n - 1)}
}

// personCases are the refusals of one person of a body.
func personCases(body func() document, at string) []refusalCase {
	return []refusalCase{
		badCase(body, at, remove{}, code.InvalidRequest, at),
		badCase(body, at, nil, code.InvalidRequest, at),
		badCase(body, at, "x", code.InvalidRequest, at),
		badCase(body, at+"/id_type", remove{}, code.InvalidRequest, at+"/id_type"),
		badCase(body, at+"/id_type", "02", code.NotSupported, at+"/id_type"),
		badCase(body, at+"/id_type", "14", code.InvalidIDNumber, at+"/id_number"), // the code of birth certificates
		badCase(body, at+"/id_type", 1, code.InvalidRequest, at+"/id_type"),
		badCase(body, at+"/id_number", remove{}, code.InvalidRequest, at+"/id_number"),
		badCase(body, at+"/id_number", 110101199003070011, code.InvalidRequest, at+"/id_number"),
		badCase(body, at+"/id_number", "", code.InvalidIDNumber, at+"/id_number"),
		badCase(body, at+"/id_number", "110101199003070012", code.InvalidIDNumber, at+"/id_number"),
		badCase(body, at+"/id_number", "11010119900307", code.InvalidIDNumber, at+"/id_number"),
		badCase(body, at+"/id_number", idNumber("11010119900230001"), code.InvalidIDNumber, at+"/id_number"),
		badCase(body, at+"/name", remove{}, code.InvalidRequest, at+"/name"),
		badCase(body, at+"/name", "", code.InvalidRequest, at+"/name"),
		badCase(body, at+"/name", "a\u0000b", code.InvalidRequest, at+"/name"),
		badCase(body, at+"/name", strings.Repeat("张", 51), code.InvalidRequest, at+"/name"),
		badCase(body, at+"/region", remove{}, code.InvalidRequest, at+"/region"),
		badCase(body, at+"/region", 110000, code.InvalidRequest, at+"/region"),
		badCase(body, at+"/region", "11000", code.InvalidRegion, at+"/region"),
		badCase(body, at+"/region", "11000x", code.InvalidRegion, at+"/region"),
		badCase(body, at+"/region", "990000", code.InvalidRegion, at+"/region"),
		badCase(body, at+"/phone", "1", code.InvalidRequest, at+"/phone"),
	}
}

// amountCases are the refusals of one field of money.
func amountCases(body func() document, at string, zero bool) []refusalCase {
	values := []any{
		1, 1.5, true,
		[]any{},
		"", "1", "1.0", "1.000", "01.00", "-1.00", "+1.00", "1,00", " 1.00", "1.00 ", "1e2", "1e2.00",
		".50", "NaN", "1000000000000.00", "１.00", "0x1.00",
	}
	if !zero {
		values = append(values, "0.00")
	}
	var cases []refusalCase
	for _, v := range values {
		cases = append(cases, badCase(body, at, v, code.InvalidAmount, at))
	}
	return cases
}

func grantCases() []refusalCase {
	counter := func() document {
		return grantBody().set("/channel", "counter").set("/clerk_id", "c-1").set("/scan_digest", strings.Repeat("ab", 32))
	}
	virtual := func() document { return grantBody().set("/funding", "virtual_limit").set("/limit", "1.00") }
	cases := formCases(grantBody)
	cases = append(cases, personCases(grantBody, "/payer")...)
	cases = append(cases, personCases(grantBody, "/beneficiary")...)
	cases = append(cases, amountCases(grantBody, "/per_payment_limit", false)...)
	cases = append(cases, amountCases(grantBody, "/annual_limit", false)...)
	cases = append(cases,
		badCase(grantBody, "/relation", remove{}, code.InvalidRequest, "/relation"),
		badCase(grantBody, "/relation", 1, code.InvalidRequest, "/relation"),
		badCase(grantBody, "/relation", "cousin", code.InvalidRelation, "/relation"),
		badCase(grantBody, "/relation", "Parent", code.InvalidRelation, "/relation"),
		badCase(grantBody, "/beneficiary", personJSON(payerName, payerNumber, region), code.InvalidRelation,
			"/beneficiary/id_number"),
		badCase(grantBody, "/channel", "email", code.InvalidRequest, "/channel"),
		badCase(grantBody, "/channel", remove{}, code.InvalidRequest, "/channel"),
		badCase(grantBody, "/channel", "counter", code.InvalidRequest, "/clerk_id"),
		badCase(grantBody, "/clerk_id", "c-1", code.InvalidRequest, "/clerk_id"),
		badCase(counter, "/scan_digest", remove{}, code.InvalidRequest, "/scan_digest"),
		badCase(counter, "/scan_digest", "ab", code.InvalidRequest, "/scan_digest"),
		badCase(counter, "/clerk_id", "", code.InvalidRequest, "/clerk_id"),
		badCase(grantBody, "/consent", remove{}, code.InvalidRequest, "/consent"),
		badCase(grantBody, "/consent/version", remove{}, code.InvalidRequest, "/consent/version"),
		badCase(grantBody, "/consent/digest", 1, code.InvalidRequest, "/consent/digest"),
		badCase(grantBody, "/consent/signature", remove{}, code.InvalidRequest, "/consent/signature"),
		badCase(grantBody, "/consent/signature", "", code.InvalidRequest, "/consent/signature"),
		badCase(grantBody, "/consent/signature", "!", code.InvalidRequest, "/consent/signature"),
		badCase(grantBody, "/consent/signature", "abc", code.InvalidRequest, "/consent/signature"),
		badCase(grantBody, "/consent/place", "x", code.InvalidRequest, "/consent/place"),
		badCase(grantBody, "/proofs", remove{}, code.InvalidRequest, "/proofs"),
		badCase(grantBody, "/proofs", "x", code.InvalidRequest, "/proofs"),
		badCase(grantBody, "/proofs", []any{"x"}, code.InvalidRequest, "/proofs/0"),
		badCase(grantBody, "/proofs", []any{nil}, code.InvalidRequest, "/proofs/0"),
		badCase(grantBody, "/proofs/0/digest", "0f", code.InvalidRequest, "/proofs/0/digest"),
		badCase(grantBody, "/proofs/0/digest", strings.Repeat("0g", 32), code.InvalidRequest, "/proofs/0/digest"),
		badCase(grantBody, "/proofs/0/kind", remove{}, code.InvalidRequest, "/proofs/0/kind"),
		badCase(grantBody, "/proofs/0/page", 1, code.InvalidRequest, "/proofs/0/page"),
		badCase(grantBody, "/valid_from", remove{}, code.InvalidRequest, "/valid_from"),
		badCase(grantBody, "/valid_from", "2026-11-31", code.InvalidRequest, "/valid_from"),
		badCase(grantBody, "/valid_from", "2026-1-1", code.InvalidRequest, "/valid_from"),
		badCase(grantBody, "/valid_from", "2026-11-01T00:00:00+08:00", code.InvalidRequest, "/valid_from"),
		badCase(grantBody, "/valid_until", "2026-10-31", code.InvalidRequest, "/valid_until"),
		badCase(grantBody, "/valid_until", "2026-11-19", code.InvalidRequest, "/valid_until"),
		badCase(grantBody, "/valid_until", "soon", code.InvalidRequest, "/valid_until"),
		badCase(grantBody, "/valid_until", 1, code.InvalidRequest, "/valid_until"),
		badCase(grantBody, "/funding", "cash", code.InvalidRequest, "/funding"),
		badCase(grantBody, "/limit", "1.00", code.InvalidRequest, "/limit"),
		badCase(virtual, "/limit", "0.00", code.InvalidAmount, "/limit"),
		badCase(virtual, "/limit", 1, code.InvalidAmount, "/limit"),
		badCase(grantBody, "/payer/region", "310000", code.NotHomeRegion, "/payer/region"),
	)
	return cases
}

func paymentCases() []refusalCase {
	cases := formCases(paymentBody)
	for _, text := range []string{"\xff", `\ud800`, `\udc00x`, "\xed\xa0\x80", "\n"} {
		cases = append(cases, refusalCase{
			name: fmt.Sprintf("visit_id %q", text), code: code.InvalidRequest,
			body: strings.Replace(paymentBody().String(), "v-1", text, 1),
		})
	}
	return append(cases, valueCases()...)
}

// valueCases are those that a payment and a quote share.
func valueCases() []refusalCase {
	cases := personCases(paymentBody, "/beneficiary")
	cases = append(cases, amountCases(paymentBody, "/amount", false)...)
	for _, field := range []string{"/bill/total", "/bill/fund_paid", "/bill/self_borne", "/bill/own_account_paid"} {
		cases = append(cases, amountCases(paymentBody, field, true)...)
	}
	for _, field := range []string{
		"/beneficiary", "/credential", "/institution", "/purpose", "/visit_id", "/visit_date", "/bill", "/amount",
		"/credential/type", "/credential/holder_id_number", "/institution/code", "/institution/kind", "/bill/id",
		"/bill/total",
		"/bill/fund_paid", "/bill/self_borne",
	} {
		cases = append(cases, badCase(paymentBody, field, remove{}, code.InvalidRequest, field))
	}
	const invalid = code.InvalidRequest
	cases = append(cases,
		badCase(paymentBody, "/insured_year", 2027, invalid, "/insured_year"), // not a premium
		badCase(paymentBody, "/insured_year", "2027", invalid, "/insured_year"),
		badCase(paymentBody, "/credential/type", "passport", invalid, "/credential/type"),
		badCase(paymentBody, "/credential/remote_use", "true", invalid, "/credential/remote_use"),
		badCase(paymentBody, "/credential/holder_id_number", "1", code.InvalidIDNumber, "/credential/holder_id_number"),
		badCase(paymentBody, "/credential/photo", "x", invalid, "/credential/photo"),
		badCase(paymentBody, "/institution/kind", "school", invalid, "/institution/kind"),
		badCase(paymentBody, "/institution/code", "", invalid, "/institution/code"),
		badCase(paymentBody, "/institution/code", strings.Repeat("x", 129), invalid, "/institution/code"),
		badCase(paymentBody, "/purpose", "holiday", invalid, "/purpose"),
		badCase(paymentBody, "/purpose", "Outpatient", invalid, "/purpose"),
		badCase(paymentBody, "/visit_id", "", invalid, "/visit_id"),
		badCase(paymentBody, "/visit_id", 1, invalid, "/visit_id"),
		badCase(paymentBody, "/visit_id", "a\tb", invalid, "/visit_id"),
		badCase(paymentBody, "/visit_date", "2026-11-21", invalid, "/visit_date"),
		badCase(paymentBody, "/visit_date", "2025-10-15", invalid, "/visit_date"),
		badCase(paymentBody, "/visit_date", "2026-02-29", invalid, "/visit_date"),
		badCase(paymentBody, "/bill/total", "500.01", code.InvalidAmount, "/bill/total"),
		badCase(paymentBody, "/bill/own_account_paid", "200.01", code.InvalidAmount, "/bill/own_account_paid"),
		badCase(paymentBody, "/bill/paid", "x", invalid, "/bill/paid"),
		badCase(paymentBody, "/allow_partial", "yes", invalid, "/allow_partial"),
		badCase(paymentBody, "/allow_partial", 1, invalid, "/allow_partial"),
		badCase(paymentBody, "/confirm", "later", invalid, "/confirm"),
		badCase(paymentBody, "/confirm", "", invalid, "/confirm"),
		badCase(paymentBody, "/decide_within_seconds", 4, invalid, "/decide_within_seconds"),
		badCase(paymentBody, "/decide_within_seconds", 0, invalid, "/decide_within_seconds"),
		badCase(paymentBody, "/decide_within_seconds", -5, invalid, "/decide_within_seconds"),
		badCase(paymentBody, "/decide_within_seconds", 901, invalid, "/decide_within_seconds"),
		badCase(paymentBody, "/decide_within_seconds", 5.5, invalid, "/decide_within_seconds"),
		badCase(paymentBody, "/decide_within_seconds", 1e300, invalid, "/decide_within_seconds"),
		badCase(paymentBody, "/decide_within_seconds", "900", invalid, "/decide_within_seconds"),
		badCase(paymentBody, "/grants", []any{}, invalid, "/grants"),
		badCase(paymentBody, "/grants", []any{"g1", "g1"}, invalid, "/grants/1"),
		badCase(paymentBody, "/grants", []any{1}, invalid, "/grants/0"),
		badCase(paymentBody, "/grants", []any{nil}, invalid, "/grants/0"),
		badCase(paymentBody, "/grants", []any{"a b"}, invalid, "/grants/0"),
		badCase(paymentBody, "/grants", "g1", invalid, "/grants"),
		// The 422s that need nothing but the request.
		badCase(paymentBody, "/credential/type", "kin_account", code.KinAccount, "/credential/type"),
		badCase(paymentBody, "/purpose", "public_health", code.PurposeForbidden, "/purpose"),
		badCase(paymentBody, "/purpose", "fitness", code.PurposeForbidden, "/purpose"),
		badCase(paymentBody, "/purpose", "wellness", code.PurposeForbidden, "/purpose"),
		badCase(paymentBody, "/amount", "200.01", code.AmountExceedsSelfBorne, "/amount"),
		badCase(paymentBody, "/bill/own_account_paid", "0.01", code.AmountExceedsSelfBorne, "/amount"),
	)
	return cases
}

func patchBody() document {
	return document{"request_id": "c-1", "valid_from": "2026-11-01", "valid_until": nil, "status": "suspended"}
}

func patchCases() []refusalCase {
	only := func(key string, value any) refusalCase {
		return refusalCase{
			name: fmt.Sprintf("only %s=%v", key, value), body: document{"request_id": "c-1", key: value}.String(),
			code: code.InvalidRequest,
		}
	}
	cases := formCases(patchBody)
	cases = append(cases, amountCases(patchBody, "/per_payment_limit", false)...)
	cases = append(cases, amountCases(patchBody, "/annual_limit", false)...)
	return append(cases,
		refusalCase{name: "nothing", body: `{"request_id":"c-1"}`, code: code.InvalidRequest},
		only("valid_from", nil), only("status", nil), only("funding", "balance"), only("relation", "parent"),
		badCase(patchBody, "/status", "revoked", code.InvalidRequest, "/status"),
		badCase(patchBody, "/status", 1, code.InvalidRequest, "/status"),
		badCase(patchBody, "/valid_from", "x", code.InvalidRequest, "/valid_from"),
		badCase(patchBody, "/valid_until", "2026-10-31", code.InvalidRequest, "/valid_until"),
		badCase(patchBody, "/valid_until", "2026-11-19", code.InvalidRequest, "/valid_until"),
		badCase(patchBody, "/valid_until", "", code.InvalidRequest, "/valid_until"),
	)
}

func orderBody() document {
	return document{
		"request_id": "o-1", "beneficiary": personJSON(beneficiaryName, beneficiaryNumber, region),
		"grants": []any{"g1", "g2"},
	}
}

func orderCases() []refusalCase {
	const invalid = code.InvalidRequest
	return append(append(formCases(orderBody), personCases(orderBody, "/beneficiary")...),
		badCase(orderBody, "/grants", remove{}, invalid, "/grants"),
		badCase(orderBody, "/grants", nil, invalid, "/grants"),
		badCase(orderBody, "/grants", []any{"g1", "g2", "g1"}, invalid, "/grants/2"),
		badCase(orderBody, "/grants", []any{1}, invalid, "/grants/0"),
		badCase(orderBody, "/beneficiary/region", "350100", code.NotHomeRegion, "/beneficiary/region"),
	)
}

func confirmCases() []refusalCase {
	body := func() document { return document{"request_id": "k-1", "amount": "1.00"} }
	return append(formCases(body), amountCases(body, "/amount", false)...)
}

func actCases() []refusalCase {
	body := func() document { return document{"request_id": "a-1"} }
	return append(formCases(body), badCase(body, "/amount", "1.00", code.InvalidRequest, "/amount"))
}

func completeCases() []refusalCase {
	body := func() document {
		return document{"request_id": "k-1", "confirm": "auto", "decide_within_seconds": 900, "grants": []any{"g1", "g2"}}
	}
	const invalid = code.InvalidRequest
	return append(formCases(body),
		badCase(body, "/amount", "1.00", invalid, "/amount"),
		badCase(body, "/confirm", "later", invalid, "/confirm"),
		badCase(body, "/confirm", true, invalid, "/confirm"),
		badCase(body, "/decide_within_seconds", 4, invalid, "/decide_within_seconds"),
		badCase(body, "/decide_within_seconds", 901, invalid, "/decide_within_seconds"),
		badCase(body, "/decide_within_seconds", "900", invalid, "/decide_within_seconds"),
		badCase(body, "/grants", []any{}, invalid, "/grants"),
		badCase(body, "/grants", []any{"g1", "g1"}, invalid, "/grants/1"),
	)
}

func grantSearchCases() []refusalCase {
	body := func() document { return document{"payer": personJSON(payerName, payerNumber, region), "limit": 10} }
	const invalid = code.InvalidRequest
	return append(personCases(body, "/payer")[2:], // without a payer it is nobody
		refusalCase{name: "nobody", body: `{}`, code: invalid},
		badCase(body, "/beneficiary", personJSON(payerName, payerNumber, region), invalid, ""),
		badCase(body, "/limit", 0, invalid, "/limit"),
		badCase(body, "/limit", 1001, invalid, "/limit"),
		badCase(body, "/limit", "10", invalid, "/limit"),
		badCase(body, "/cursor", 1, invalid, "/cursor"),
		badCase(body, "/cursor", "", invalid, "/cursor"),
		badCase(body, "/surplus", 1, invalid, "/surplus"),
		badCase(body, "/payer/region", "310000", code.NotHomeRegion, "/payer/region"),
	)
}

func paymentSearchCases() []refusalCase {
	body := func() document { return document{"visit_id": "v-1"} }
	const invalid = code.InvalidRequest
	return []refusalCase{
		{name: "nothing", body: `{}`, code: invalid, field: "/request_id"},
		badCase(body, "/bill_id", "b-1", invalid, ""),
		badCase(body, "/visit_id", 1, invalid, "/visit_id"),
		badCase(body, "/visit_id", "", invalid, "/visit_id"),
		badCase(body, "/limit", 1001, invalid, "/limit"),
		badCase(body, "/surplus", 1, invalid, "/surplus"),
		{name: "bad request_id", body: `{"request_id":"a b"}`, code: invalid, field: "/request_id"},
	}
}

// TestRefusals: every refusal that the server decides has its own code, status and field, and nothing was asked of the
// service, on the leader and through another node.
func TestRefusals(t *testing.T) {
	t.Parallel()
	tables := []struct {
		name, method, target string
		cases                []refusalCase
	}{
		{"grant", http.MethodPost, "/v1/grants", grantCases()},
		{"patch", http.MethodPatch, "/v1/grants/g1", patchCases()},
		{"accept", http.MethodPost, "/v1/grants/g1/accept", actCases()},
		{"renounce", http.MethodPost, "/v1/grants/g1/renounce", actCases()},
		{"order", http.MethodPut, "/v1/beneficiaries/order", orderCases()},
		{"search grants", http.MethodPost, "/v1/grants/search", grantSearchCases()},
		{"payment", http.MethodPost, "/v1/payments", paymentCases()},
		{"quote", http.MethodPost, "/v1/quotes", valueCases()},
		{"search payments", http.MethodPost, "/v1/payments/search", paymentSearchCases()},
		{"confirm", http.MethodPost, "/v1/payments/p1/confirm", confirmCases()},
		{"statement", http.MethodPost, "/v1/statements", statementCases()},
		{"quota", http.MethodPost, "/v1/quotas", quotaCases()},
		{"complete", http.MethodPost, "/v1/payments/p1/complete", completeCases()},
		{"cancel", http.MethodPost, "/v1/payments/p1/cancel", actCases()},
	}
	for _, table := range tables {
		t.Run(table.name, func(t *testing.T) {
			t.Parallel()
			e := newEnv(t, nil)
			for _, c := range table.cases {
				t.Run(c.name, func(t *testing.T) {
					e.wantRefusal(t, table.method, table.target, c)
				})
			}
		})
	}
}

// wantRefusal sends a case to both nodes.
func (e *env) wantRefusal(t *testing.T, method, target string, c refusalCase) {
	t.Helper()
	status := c.status
	if status == 0 {
		status = c.code.Status()
	}
	r := e.sendRequest(t, e.leader, method, target, c.body)
	p := r.problem
	if p.Code != string(c.code) || r.status != status {
		t.Fatalf("got %d %s at %q, want %d %s: %s", r.status, p.Code, p.Field, status, c.code, r.body)
	}
	if c.field != "" && p.Field != c.field {
		t.Errorf("field %q, want %q", p.Field, c.field)
	}
	if p.Outcome != client.OutcomeNone || p.Retryable || p.TitleZH == "" || p.Detail == "" || p.DetailZH == "" {
		t.Errorf("incomplete problem: %s", r.body)
	}
	if want := method == http.MethodPost && target == "/v1/grants" && status < 500; (p.Hotline == hotline) != want {
		t.Errorf("hotline %q", p.Hotline)
	}
	if c.code == code.NotHomeRegion && p.Region == "" {
		t.Error("421 without the right region")
	}
	if calls := e.service.takeCalls(); len(calls) > 0 {
		t.Errorf("the service was asked: %v", calls)
	}
	if through := e.sendRequest(t, e.follower, method, target, c.body); string(through.body) != string(r.body) {
		t.Errorf("another node answers otherwise:\n%s\n%s", r.body, through.body)
	}
}

// TestPaths: what is unknown is a problem too.
func TestPaths(t *testing.T) {
	t.Parallel()
	e := newEnv(t, nil)
	for _, c := range []struct{ method, target string }{
		{http.MethodGet, "/"},
		{http.MethodGet, "/v1"},
		{http.MethodGet, "/v2/rules"},
		{http.MethodGet, "/v1/grants"},
		{http.MethodGet, "/v1/rules/"},
		{http.MethodGet, "/v1//rules"},
		{http.MethodGet, "/v1/x/../rules"},
		{http.MethodPut, "/v1/payments"},
		{http.MethodDelete, "/v1/rules"},
		{http.MethodPost, "/healthz"},
		{http.MethodOptions, "/v1/rules"},
		{"BREW", "/v1/rules"},
		{http.MethodGet, "/v1/grants/a%2Fb/x"},
		{http.MethodGet, "/v1/grants/a%20b"},
		{http.MethodGet, "/v1/payments/" + strings.Repeat("a", 65)},
		{http.MethodGet, "/v1/payments/%00"},
		{http.MethodPost, "/v1/payments/p1"},
	} {
		for _, server := range []*struct {
			name string
			f    func() reply
		}{
			{"leader", func() reply { return e.sendRequest(t, e.leader, c.method, c.target, "") }},
			{"follower", func() reply { return e.sendRequest(t, e.follower, c.method, c.target, "") }},
		} {
			if r := server.f(); r.status != http.StatusNotFound || r.problem.Code != string(code.NotFound) {
				t.Errorf("%s %s at the %s: %d %s", c.method, c.target, server.name, r.status, r.body)
			}
		}
	}
	if calls := e.service.takeCalls(); len(calls) > 0 {
		t.Errorf("the service was asked: %v", calls)
	}
}

// TestQuery: wait and request_id of the query.
func TestQuery(t *testing.T) {
	t.Parallel()
	e := newEnv(t, nil)
	for _, wait := range []string{"-1", "31", "5s", "1.5", "", "100", "1&wait=2", "%20", "０"} {
		r := e.sendRequest(t, e.leader, http.MethodPost, "/v1/payments/p1/confirm?wait="+wait, `{"request_id":"w"}`)
		if r.status != 400 || r.problem.Field != "/wait" {
			t.Errorf("wait %q: %d %s", wait, r.status, r.body)
		}
	}
	for _, query := range []string{
		"", "?request_id=", "?request_id=a%20b", "?request_id=a&request_id=a", "?request_id=" + strings.Repeat("a", 65),
	} {
		r := e.sendRequest(t, e.leader, http.MethodDelete, "/v1/grants/g1"+query, "")
		if r.status != 400 || r.problem.Field != "/request_id" {
			t.Errorf("delete %q: %d %s", query, r.status, r.body)
		}
	}
	if r := e.sendRequest(t, e.leader, http.MethodDelete, "/v1/grants/g1?request_id=a",
		`{"request_id":"a"}`); r.status != 400 {
		t.Errorf("a DELETE with a body: %d", r.status)
	}
	if calls := e.service.takeCalls(); len(calls) > 0 {
		t.Errorf("the service was asked: %v", calls)
	}
}

// TestTraceAndEvidence are read byte for byte as the service gives them, and take no body.
func TestTraceAndEvidence(t *testing.T) {
	t.Parallel()
	e := newEnv(t, nil)
	r := e.sendRequest(t, e.follower, http.MethodGet, "/v1/payments/p1/trace", "")
	if r.status != http.StatusOK || !strings.Contains(string(r.body), `"what":"p1"`) ||
		!strings.Contains(string(r.body), `"verified":true`) {
		t.Errorf("trace: %d %s", r.status, r.body)
	}
	r = e.sendRequest(t, e.follower, http.MethodGet, "/v1/payments/p1/evidence", "")
	if r.status != http.StatusOK || strings.TrimSuffix(string(r.body), "\n") != bundleOf("p1") {
		t.Errorf("evidence: %d %s", r.status, r.body)
	}
	for _, target := range []string{"/v1/payments/p1/trace", "/v1/payments/p1/evidence"} {
		if r := e.sendRequest(t, e.follower, http.MethodGet, target, `{"a":1}`); r.status != http.StatusBadRequest {
			t.Errorf("%s with a body: %d", target, r.status)
		}
	}
}

// TestDeskErrors: what the service and the log answer becomes a problem that says what to do next.
func TestDeskErrors(t *testing.T) {
	e := newEnv(t, nil)
	for _, c := range []struct {
		name           string
		fail           error
		code           string
		status         int
		write, reading string // outcomes
	}{
		{"refusal", &api.Error{Code: code.WrongState}, "wrong_state", 409, "none", "none"},
		{
			"policy", fmt.Errorf("x: %w", code.Refuse(code.DuplicateGrant, "/payer")),
			"duplicate_grant", 409, "none", "none",
		},
		{"no leader", consensus.ErrNoLeader, "no_leader", 503, "none", "none"},
		{"stopped", consensus.ErrStopped, "no_leader", 503, "none", "none"},
		{"busy", consensus.ErrBusy, "rate_limited", 429, "none", "none"},
		{"too large", consensus.ErrTooLarge, "invalid_request", 413, "none", "none"},
		{"unknown", fmt.Errorf("x: %w", consensus.ErrUnknown), "timeout", 504, "unknown", "none"},
		{"deadline", context.DeadlineExceeded, "timeout", 504, "unknown", "none"},
		{"done", &api.Error{Code: code.Timeout, Outcome: client.OutcomeDone}, "timeout", 504, "done", "done"},
		{"fault", errors.New("disk full"), "internal", 500, "unknown", "none"},
	} {
		t.Run(c.name, func(t *testing.T) {
			e.service.fail = c.fail
			for _, call := range []struct{ method, target, body, outcome string }{
				{http.MethodPost, "/v1/payments", paymentBody().String(), c.write},
				{http.MethodGet, "/v1/payments/p1", "", c.reading},
				{http.MethodPost, "/v1/quotes", paymentBody().String(), c.reading},
			} {
				for _, server := range []string{"leader", "follower"} {
					at := e.leader
					if server == "follower" {
						at = e.follower
					}
					r := e.sendRequest(t, at, call.method, call.target, call.body)
					if r.status != c.status || r.problem.Code != c.code || r.problem.Outcome != call.outcome {
						t.Errorf("%s %s at the %s: %d %s", call.method, call.target, server, r.status, r.body)
					}
				}
			}
		})
	}
}
