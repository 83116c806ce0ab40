//go:build integration && linux

package runbook_test

// This file acts as the platforms, and judges the money from outside.

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"path/filepath"
	"regexp"
	"strings"
	"time"

	"gongji/gateway/client"
	"gongji/gateway/command"
	"gongji/internal/midnight"
	"gongji/testnet/check"
	"gongji/testnet/cores"
	"gongji/testnet/topology"
)

// person is a synthetic insured person.
type person struct{ number, name, region string }

func (p person) json() string {
	return fmt.Sprintf(`{"id_type":"01","id_number":%q,"name":%q,"region":%q}`, p.number, p.name, p.region)
}

func (f *federation) now() time.Time { return time.Now().Add(f.ahead) }

func (f *federation) today() string { return f.now().In(topology.Beijing()).Format(time.DateOnly) }

// findLastingDay returns today, for a setting that is valid only on the day that it names.
func (f *federation) findLastingDay() string {
	midnight.Avoid(f.now)
	return f.today()
}

func (f *federation) newRequestID() string {
	return fmt.Sprint("request-", f.requests.Add(1))
}

// hospitalKey returns the key of a region's first platform.
func (f *federation) hospitalKey(r *region) string {
	if f.isOld {
		return f.path("hospital.pem")
	}
	return f.path(r.code, "hospital")
}

// callWithKey begins a call to Beijing that is signed with another key, over the hospital's TLS connection.
func (f *federation) callWithKey(key string, n node) string {
	return fmt.Sprintf("gateway platforms call --key %s --url %s --ca %s --tls-cert %s.crt --tls-key %[4]s.key",
		key, n.api, f.path(trustedCAs), filepath.Join(f.hospitalKey(f.beijing), "hospital"))
}

// call is gateway platforms call. It runs in this process, so that it signs by the nodes' clock.
func (f *federation) call(r *region, method, path, body string, response any) error {
	return f.callWithin(f.t.Context(), r, method, path, body, response)
}

func (f *federation) callWithin(ctx context.Context, r *region, method, path, body string, response any) error {
	key := f.hospitalKey(r)
	if strings.HasPrefix(path, "/v1/grants") {
		if key = f.path(r.code, "app"); f.isOld {
			key = f.path("app.pem")
		}
	}
	args := []string{"platforms", "call", "--key", key, method, path}
	if body != "" {
		name := fmt.Sprintf("body-%d.json", f.bodies.Add(1)) // A load may call at the same time.
		f.write(name, body)
		args = append(args, f.path(name))
	}
	for _, n := range r.nodes {
		args = append(args, "--url", n.api)
	}
	var out bytes.Buffer
	program := command.Program{Stdout: &out, Stderr: &out, Now: f.now}
	if err := program.Run(ctx, args); err != nil {
		return fmt.Errorf("%s %s in %s: %w", method, path, r.code, err)
	}
	return json.Unmarshal(out.Bytes(), response)
}

// awaitError sends a request until its error has a text. The request must not succeed. Each attempt is short, because
// the command would retry a temporary error for half a minute.
func (f *federation) awaitError(r *region, method, path, body, text string) {
	f.t.Helper()
	await(f.t, "the error "+text, func() error {
		ctx, cancel := context.WithTimeout(f.t.Context(), time.Second)
		defer cancel()
		var response json.RawMessage
		err := f.callWithin(ctx, r, method, path, body, &response)
		if err == nil {
			f.t.Fatalf("want the error %s: %s", text, response)
		}
		if strings.Contains(err.Error(), text) {
			return nil
		}
		return err
	})
}

// grant lets a relative use the account of a region's payer.
func (f *federation) grant(r *region, relation string, beneficiary person) string {
	f.t.Helper()
	var commitment struct {
		Digest string `json:"digest"`
	}
	await(f.t, "the commitment", func() error { return f.call(r, http.MethodGet, "/v1/commitment", "", &commitment) })
	body := fmt.Sprintf(`{"request_id":%q,"relation":%q,"channel":"portal","proofs":[],"valid_from":%q,"payer":%s,
		"beneficiary":%s,"consent":{"version":"2026-01","signature":"c2lnbmVk","digest":%q}}`,
		f.newRequestID(), relation, f.today(), r.payer.json(), beneficiary.json(), commitment.Digest)
	var g client.Grant
	await(f.t, "a grant", func() error { return f.call(r, http.MethodPost, "/v1/grants", body, &g) })
	must(f.t, f.journal.AddGrant(r.code, g.GrantID, client.Person{IDNumber: r.payer.number}))
	return g.GrantID
}

// bill returns a new request for a payment at a region's hospital. confirm is auto or manual.
func (f *federation) bill(at *region, patient person, amount, confirm string) string {
	return fmt.Sprintf(`{"request_id":%q,"visit_id":%[1]q,"amount":%q,"confirm":%q,"purpose":"outpatient","beneficiary":%s,
		"credential":{"type":"e_credential","holder_id_number":%q},"institution":{"code":"H%s00001","kind":"hospital"},
		"visit_date":%q,"bill":{"id":%[1]q,"total":%[2]q,"fund_paid":"0.00","self_borne":%[2]q}}`,
		f.newRequestID(), amount, confirm, patient.json(), patient.number, at.code, f.today())
}

// send sends a request for a payment, and records the response in the journal.
func (f *federation) send(at *region, bill string) (client.Payment, error) {
	var p client.Payment
	if err := f.call(at, http.MethodPost, "/v1/payments", bill, &p); err != nil {
		return p, err
	}
	return p, f.journal.AddPayment(at.code, &p)
}

// pay sends a request as a platform does, again and again, until the payment has the wanted status. Any other final
// status fails the test.
func (f *federation) pay(at *region, bill, want string) client.Payment {
	f.t.Helper()
	var p client.Payment
	await(f.t, "a payment in "+at.code, func() error {
		var err error
		if p.PaymentID == "" {
			p, err = f.send(at, bill)
		} else if err = f.call(at, http.MethodGet, "/v1/payments/"+p.PaymentID, "", &p); err == nil {
			err = f.journal.AddPayment(at.code, &p)
		}
		if err != nil || p.Status == want {
			return err
		}
		if p.Status != "requested" && p.Status != "capturing" {
			f.t.Fatalf("want a payment that is %s in %s: %+v", want, at.code, p)
		}
		return fmt.Errorf("%+v", p)
	})
	return p
}

// verify follows every procedure: each region gets another leader, each region's hospital is paid from each other
// region, and all invariants hold.
func (f *federation) verify(procedure string) {
	f.t.Helper()
	f.t.Logf("%s: verifying after %s", time.Now().Format(time.TimeOnly), procedure)
	for _, r := range f.regions {
		f.changeLeader(r)
	}
	for _, r := range f.regions {
		f.awaitLinks(r)
	}
	for _, at := range f.regions {
		for _, home := range f.regions {
			if at != home {
				f.pay(at, f.bill(at, home.child, "10.00", "auto"), "captured")
			}
		}
	}
	f.checkInvariants()
}

// laxFailure is what the status of a lax region reports after its upgrade.
var laxFailure = regexp.MustCompile(`FAIL +(platforms|safe) `)

// awaitLinks waits until a region's leader has heard from all its peers, and gateway status finds no failure.
func (f *federation) awaitLinks(r *region) {
	f.t.Helper()
	await(f.t, "the links of "+r.code, func() error {
		out, err := f.try("", f.as(operator, r.nodes[0], "gateway status"))
		if f.isLax && strings.Count(out, "FAIL ") == len(laxFailure.FindAllString(out, -1)) && laxFailure.MatchString(out) {
			err = nil
		}
		if err == nil && strings.Count(out, "/ reachable") < len(f.regions)-1 {
			err = fmt.Errorf("not all are reachable:\n%s", out)
		}
		return err
	})
}

func (f *federation) readCore(ctx context.Context) (*check.CoreBook, error) {
	return cores.ReadBook(ctx, f.database)
}

// checkInvariants runs the testnet's check. It has no login, so a proxy adds the auditor's session.
func (f *federation) checkInvariants() {
	f.t.Helper()
	books := check.Federation{
		TempDir: f.dir, Now: f.now, Journal: f.path("responses.jsonl"),
	}
	if f.database.Connection() != "" || f.database.Book != nil {
		books.Cores = map[string]func(context.Context) (*check.CoreBook, error){f.beijing.code: f.readCore}
	}
	addresses, transport := map[string]string{}, f.newTransport()
	defer transport.CloseIdleConnections()
	for _, r := range f.regions {
		listed := check.Region{Code: r.code}
		for _, n := range r.nodes {
			target, err := url.Parse(n.admin)
			must(f.t, err)
			token := strings.TrimSpace(readFile(f.t, f.sessionFile(auditor, n)))
			proxy := httptest.NewServer(&httputil.ReverseProxy{Transport: transport, Rewrite: func(q *httputil.ProxyRequest) {
				q.SetURL(target)
				q.Out.Header.Set("Authorization", "Bearer "+token)
			}})
			f.t.Cleanup(proxy.Close)
			listed.Nodes, addresses[n.id] = append(listed.Nodes, n.id), proxy.URL
		}
		books.Regions = append(books.Regions, listed)
	}
	source := check.NewHTTP(books.Regions, addresses)
	defer source.Close()
	books.Source = source
	report, err := check.UntilQuiet(f.t.Context(), books)
	must(f.t, err)
	if !report.OK() || len(report.Incomplete) > 0 {
		f.t.Fatalf("the invariants do not hold: %v %v", report.Texts(), report.Incomplete)
	}
}
