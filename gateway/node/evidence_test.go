package node_test

import (
	"bytes"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"gongji/crypto/sm/emm"
	"gongji/gateway/client"
	"gongji/gateway/config"
	"gongji/gateway/internal/audit/evidence"
	"gongji/gateway/internal/simtest/regiontest"
)

// signMessage signs a message, for the client.
func (c *caller) signMessage(message []byte) (string, []byte, error) {
	sig, err := c.key.Sign(message)
	return c.id, sig, err
}

// sendSigned sends a signed request and returns status and body.
func (c *caller) sendSigned(p *testNode, method, target, body string) (int, []byte) {
	c.t.Helper()
	r := httptest.NewRequestWithContext(c.t.Context(), method, target, strings.NewReader(body))
	r.Header = c.signedHeaders(method, target, body)
	w := httptest.NewRecorder()
	p.node.Handler().ServeHTTP(w, r)
	return w.Code, w.Body.Bytes()
}

// newSigningRegion starts a region with two hospitals and a third platform that may only read statements. The
// household's client signs for the first hospital.
func newSigningRegion(t *testing.T) (*testNode, []*caller, *household) {
	t.Helper()
	f := newTestbed(t, shanghai)
	payer, child := newInsured(shanghai, 1, "郑一", "5000.00"), newInsured(shanghai, 2, "郑二", "0.00")
	child.Scheme = "390"
	p := f.newNodes(shanghai, 1, payer, child)[0]
	p.cfg.Unsigned = false
	var all []*caller
	for _, name := range []string{"first", "second", "till"} {
		c := newCaller(t, "k-"+name)
		roles := map[bool][]string{true: {"statements"}, false: {"all"}}[name == "till"]
		p.cfg.Platforms = append(p.cfg.Platforms, config.Platform{
			KeyID: c.id, Platform: name, Public: c.public(), Roles: roles,
		})
		all = append(all, c)
	}
	startAll(t, p)
	until(t, "the region has its rules and keys", func() bool {
		status, _ := all[0].sendSigned(p, http.MethodGet, "/v1/commitment", "")
		return status == http.StatusOK
	})
	signed, err := client.New(client.Options{
		Nodes: []string{"http://" + p.cfg.NodeID}, HTTP: &http.Client{Transport: handlerTransport{p}},
		AllowPlaintext: true,
		Sign:           all[0].signMessage, Hash: func(b []byte) [32]byte { return emm.New().Sum(b) },
	})
	if err != nil {
		t.Fatal(err)
	}
	m := &household{sh: signed, payer: personOf(shanghai, payer), child: personOf(shanghai, child)}
	m.createGrant(t, signed, m.payer)
	return p, all, m
}

// newPaidRegion also returns the ID of a payment of the first hospital.
func newPaidRegion(t *testing.T) (*testNode, []*caller, string) {
	t.Helper()
	p, all, m := newSigningRegion(t)
	paid, err := m.sh.CreatePayment(t.Context(), m.newBill("visit"))
	if err != nil || paid.Status != client.PaymentHeld {
		t.Fatalf("%+v, %v", paid, err)
	}
	return p, all, paid.PaymentID
}

// TestEvidenceOverHTTP: a platform reads evidence and trace of its own payments; to another platform they do not exist,
// and a role without the duty is refused, each with its problem. The bundle has the request as the platform signed it,
// without anybody's identity.
func TestEvidenceOverHTTP(t *testing.T) {
	t.Parallel()
	p, all, id := newPaidRegion(t)
	for _, what := range []string{"evidence", "trace"} {
		target := "/v1/payments/" + id + "/" + what
		for _, x := range []struct {
			c      *caller
			target string
			status int
			code   string
		}{
			{all[0], target, http.StatusOK, ""},
			{all[1], target, http.StatusNotFound, "not_found"},
			{all[2], target, http.StatusForbidden, "forbidden"},
			{all[0], "/v1/payments/p-310000-none/" + what, http.StatusNotFound, "not_found"},
			{newCaller(t, "k-unknown"), target, http.StatusUnauthorized, "unauthenticated"},
		} {
			if status, code := x.c.call(p, http.MethodGet, x.target, ""); status != x.status || code != x.code {
				t.Errorf("%s by %s: %d %s, want %d %s", x.target, x.c.id, status, code, x.status, x.code)
			}
		}
	}
	_, data := all[0].sendSigned(p, http.MethodGet, "/v1/payments/"+id+"/evidence", "")
	dirs, err := evidence.NewDirectories(p.f.keys.Directory)
	if err != nil {
		t.Fatal(err)
	}
	v := &evidence.Verifier{
		Sealer: p.f.keys.Regions[shanghai].Sealer, Directories: dirs,
		Platforms: map[string][]byte{all[0].id: all[0].key.Public()},
	}
	report, err := v.Verify(data)
	if err != nil || report.Requests != 1 || !strings.Contains(fmt.Sprint(report.Lines), "platform first asked 310000") {
		t.Errorf("%+v, %v", report, err)
	}
	if bytes.Contains(data, []byte("郑")) || bytes.Contains(data, []byte(regiontest.IdentityNumber(string(shanghai), 2))) {
		t.Error("a person stands in the bundle")
	}
}

// TestEvidenceOfSettleAndReverse: the paths of these calls name no payment, although they begin like those
// that do.
func TestEvidenceOfSettleAndReverse(t *testing.T) {
	t.Parallel()
	p, all, m := newSigningRegion(t)
	v := &evidence.Verifier{
		Sealer: p.f.keys.Regions[shanghai].Sealer, Directories: must(evidence.NewDirectories(p.f.keys.Directory)),
	}
	direct, held, declined := m.newBill("direct"), m.newBill("held"), m.newBill("declined")
	must(m.sh.CreatePayment(t.Context(), held))
	declined.Amount, declined.AllowPartial = "6000.00", new(false)
	declined.Bill.Total, declined.Bill.FundPaid, declined.Bill.SelfBorne = "6000.00", "0.00", "6000.00"
	for _, bill := range []client.PaymentRequest{direct, held, declined} {
		for _, call := range []string{"settle", "reverse"} {
			var result client.BillResult
			until(t, call+" has a final result", func() bool {
				_, body := all[0].sendSigned(p, http.MethodPost, "/v1/payments/"+call, string(must(json.Marshal(bill))))
				return json.Unmarshal(body, &result) == nil && result.Final
			})
			_, data := all[0].sendSigned(p, http.MethodGet, "/v1/payments/"+result.Payment.PaymentID+"/evidence", "")
			report, err := v.Verify(data)
			if err != nil || !strings.Contains(fmt.Sprint(report.Lines), "(POST /v1/payments/"+call+")") {
				t.Errorf("%s of %s: %+v, %v", call, bill.VisitID, report, err)
			}
		}
	}
}

// TestEvidenceOfOperators: operators read evidence and trace of whatever the region knows; an unknown thing, a missing
// name and a wrong number are problems in both languages.
func TestEvidenceOfOperators(t *testing.T) {
	t.Parallel()
	p, _, id := newPaidRegion(t)
	for _, x := range []struct {
		path, code string
		status     int
	}{
		{"/admin/v1/evidence?payment=" + id, "", http.StatusOK},
		{"/admin/v1/evidence?payment=" + id + "&opening=true", "", http.StatusOK},
		{"/admin/v1/trace?payment=" + id, "", http.StatusOK},
		{"/admin/v1/archives", "", http.StatusOK},
		{"/admin/v1/evidence?payment=p-310000-none", "not_found", http.StatusNotFound},
		{"/admin/v1/trace?payment=p-310000-none", "not_found", http.StatusNotFound},
		{"/admin/v1/evidence", "invalid_request", http.StatusBadRequest},
		{"/admin/v1/archives?from=x", "invalid_request", http.StatusBadRequest},
	} {
		status, body := p.askAdmin(http.MethodGet, x.path)
		var problem struct {
			Code    string `json:"code"`
			TitleZH string `json:"title_zh"`
		}
		if err := json.Unmarshal(body, &problem); err != nil {
			t.Fatalf("%s: %s", x.path, body)
		}
		if status != x.status || problem.Code != x.code || (x.code != "") != (problem.TitleZH != "") {
			t.Errorf("%s: %d %s", x.path, status, body)
		}
	}
	until(t, "the reading is in the audit log", func() bool {
		return strings.Contains(string(p.f.log.bytes()), "evidence_read")
	})
}

// TestRequestNotKept: a signed request whose address could contain a person is carried out but not kept as evidence,
// and an audit line says so.
func TestRequestNotKept(t *testing.T) {
	t.Parallel()
	p, all, id := newPaidRegion(t)
	status, body := all[0].sendSigned(p, http.MethodPost, "/v1/payments/"+id+"/cancel?x=%E9%83%91", `{"request_id":"c-1"}`)
	if status != http.StatusOK {
		t.Fatalf("%d %s", status, body)
	}
	_, data := all[0].sendSigned(p, http.MethodGet, "/v1/payments/"+id+"/evidence", "")
	if strings.Count(string(data), `"target":`) != 1 || bytes.Contains(data, []byte("%E9")) {
		t.Errorf("%s", data)
	}
	until(t, "it is told", func() bool { return strings.Contains(string(p.f.log.bytes()), "request_not_kept") })
}
