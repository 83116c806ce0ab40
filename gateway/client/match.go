package client

// This file checks that a response belongs to its request. A faulty proxy can hand a client the response to somebody
// else's request. A gateway returns the Gongji-Call of each request. The IDs and dates are compared too, because a
// proxy can also mix up the bodies alone.

import (
	"cmp"
	"encoding/json"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"gongji/internal/bilingual"
)

const headerCall = "Gongji-Call"

// errForeign: the response belongs to another request. It counts as lost, and none of it is shown to the caller.
var errForeign = bilingual.Parenthesized.Errorf(
	"%w: the response belongs to another request; check the proxies between the client and the gateway",
	"响应不属于本次请求，请检查途经的代理", ErrAnswer)

// errNoEcho: nothing shows that a successful response belongs to the request. It counts as lost too.
var errNoEcho = bilingual.Parenthesized.Errorf(
	"%w: the response lacks the header Gongji-Call; check that the proxies pass it on in both directions",
	"响应缺少 Gongji-Call 头，请确认途经的代理双向转发该头", ErrAnswer)

// subject has the members by which a request or a response says what it is about.
type subject struct {
	PaymentID string `json:"payment_id"`
	RefundID  string `json:"refund_id"`
	GrantID   string `json:"grant_id"`
	RequestID string `json:"request_id"`
	VisitID   string `json:"visit_id"`
	BillID    string `json:"bill_id"`
	Created   string `json:"created"` // of a request: the day
}

// noID stands for an id that the response must not have.
const noID = "/"

// subjectOf returns what the response to a request must be about. Empty members can have any value.
func subjectOf(method string, target *url.URL, body []byte) subject {
	var sent subject
	_ = json.Unmarshal(body, &sent) // what is missing or has another type is not compared
	want := subject{VisitID: sent.VisitID, BillID: sent.BillID, Created: target.Query().Get("day")}
	segments := append(strings.Split(strings.TrimPrefix(target.Path, "/v1/"), "/"), "", "", "")
	kind, id, part := segments[0], segments[1], segments[2]
	if kind == "payments" && (id == "settle" || id == "reverse") {
		id = ""
	}
	if method == http.MethodPost && (id == "" || part == "refunds" || part == "top-ups") {
		want.RequestID = sent.RequestID
	}
	if id == "search" {
		id = ""
	}
	switch {
	case kind == "grants":
		want.GrantID, want.PaymentID = id, noID
	case kind == "payments" && part == "refunds":
		want.PaymentID, want.RefundID, want.GrantID = id, segments[3], noID
	case kind == "payments":
		want.PaymentID, want.RefundID, want.GrantID = id, noID, noID
	case kind == "quotes":
		want.PaymentID, want.RequestID = noID, ""
	}
	return want
}

// contradicts reports whether got is about something else.
func (s *subject) contradicts(got *subject) bool {
	differ := func(a, b string) bool { return a != "" && b != "" && a != b }
	return differ(s.PaymentID, got.PaymentID) || differ(s.RefundID, got.RefundID) || differ(s.GrantID, got.GrantID) ||
		differ(s.RequestID, got.RequestID) || differ(s.VisitID, got.VisitID) || differ(s.BillID, got.BillID) ||
		got.Created != "" && !strings.HasPrefix(got.Created, strings.TrimSpace(s.Created))
}

// checkDocument checks that a successful response under /v1 is whole, and is about what was requested.
func checkDocument(r *http.Request, body, response []byte) error {
	var got struct {
		subject

		Evidence string          `json:"subject"` // the payment of a bundle
		Payments []subject       `json:"payments"`
		Refunds  []subject       `json:"refunds"`
		Mandates []subject       `json:"mandates"`
		TopUps   []subject       `json:"top_ups"`
		Grants   json.RawMessage `json:"grants"` // an order has only their ids
	}
	if json.Unmarshal(response, &got) != nil && !json.Valid(response) {
		return bilingual.Parenthesized.Errorf("%w: the response is not complete JSON", "响应不是完整的 JSON", ErrAnswer)
	}
	got.PaymentID = cmp.Or(got.PaymentID, got.Evidence)
	var grants []subject
	_ = json.Unmarshal(got.Grants, &grants)
	want := subjectOf(r.Method, r.URL, body)
	items := slices.Concat([]subject{got.subject}, got.Payments, got.Refunds, got.Mandates, got.TopUps, grants)
	for _, item := range items {
		if want.contradicts(&item) {
			return errForeign
		}
	}
	return nil
}

// lacksList reports whether a document lacks the list of its type.
func lacksList(document any) bool {
	switch d := document.(type) {
	case PaymentList:
		return d.Payments == nil
	case RefundList:
		return d.Refunds == nil
	case GrantList:
		return d.Grants == nil
	case TopUpList:
		return d.TopUps == nil
	case MandateList:
		return d.Mandates == nil
	case Statement:
		return d.Entries == nil
	case NoticeList:
		return d.Notices == nil
	}
	return false
}

// checkEcho reports whether a response belongs to its request. A gateway returns Gongji-Call with every response under
// /v1, except for the 401 by which it rejects a connection. Another error response without it is a proxy's, for which
// checkEcho returns no error.
func checkEcho(r *http.Request, response *http.Response) (bool, error) {
	switch echo := response.Header.Get(headerCall); {
	case echo == r.Header.Get(headerCall), echo == "" && !strings.HasPrefix(r.URL.Path, "/v1/"):
		return true, nil
	case echo != "":
		return false, errForeign
	case isSuccess(response.StatusCode):
		return false, errNoEcho
	}
	return response.StatusCode == http.StatusUnauthorized, nil
}
