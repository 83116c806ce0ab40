package api_test

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/santhosh-tekuri/jsonschema/v6"

	"gongji/consensus"
	"gongji/crypto/sm/emm"
	"gongji/gateway/client"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/grant"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/domain/payment"
	"gongji/gateway/internal/domain/person"
	"gongji/gateway/internal/domain/policy"
	"gongji/gateway/internal/fsm/access"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/serving/api"
)

const (
	region  = "110000"
	hotline = "010-12393"
)

// noon is noon in Beijing on 2026-11-20.
func noon() time.Time { return time.Date(2026, 11, 20, 4, 0, 0, 0, time.UTC) }

// idNumber makes an identity number with its check character.
func idNumber(first17 string) string {
	weights := []int{7, 9, 10, 5, 8, 4, 2, 1, 6, 3, 7, 9, 10, 5, 8, 4, 2}
	sum := 0
	for i, w := range weights {
		sum += w * int(first17[i]-'0')
	}
	return first17 + string("10X98765432"[sum%11])
}

var (
	payerNumber       = idNumber("11010119900307001")
	beneficiaryNumber = idNumber("35010219650101002")
)

const (
	payerName       = "张建国"
	beneficiaryName = "王秀英"
)

// fakeService answers everything with something that is well formed, and remembers what it was asked.
type fakeService struct {
	platformReports // nil: simtest/overapi tests these calls, on the real service

	mu    sync.Mutex
	calls []string
	keys  map[string]usedRequest // by platform and id
	spent map[[16]byte]uint64
	fail  error // of every call but Seen, Rules, Member and Ready

	last       any // the last form
	wait       time.Duration
	amount     *money.Amount
	caller     string
	ready      []string
	warned     []string
	list       int // things that a search returns at most
	spendFails error
	recovering bool
	block      chan struct{} // calls tell entered and wait for it, if it is not nil
	entered    chan struct{}
}

// SpendNonce takes a nonce once, as the log does.
func (d *fakeService) SpendNonce(_ context.Context, s access.RequestAuth) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	if attempt, known := d.spent[s.Nonce]; known && attempt != s.Attempt {
		return &api.Error{Code: code.StaleRequest}
	}
	d.spent[s.Nonce] = s.Attempt
	return d.spendFails
}

// keysOf knows some keys.
func keysOf(platforms ...api.Platform) func(id string) *api.Platform {
	known := map[string]*api.Platform{}
	for _, p := range platforms {
		known[p.KeyID] = &p
	}
	return func(id string) *api.Platform { return known[id] }
}

type platformReports interface {
	api.DayLists
	api.Notices
	api.Supervision
}

type usedRequest struct {
	digest   [32]byte
	kind, id string
}

var _ api.Service = (*fakeService)(nil)

func newFakeService() *fakeService {
	return &fakeService{keys: map[string]usedRequest{}, spent: map[[16]byte]uint64{}}
}

func (d *fakeService) recordCall(ctx context.Context, call string, form any) error {
	d.mu.Lock()
	d.calls = append(d.calls, call)
	d.last = form
	fail, block := d.fail, d.block
	d.mu.Unlock()
	if block != nil {
		d.entered <- struct{}{}
		select {
		case <-block:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	return fail
}

func (d *fakeService) rememberRequest(key ledger.Request, kind, id string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.keys[key.Platform+"/"+key.ID] = usedRequest{key.Digest, kind, id}
	d.caller = key.Platform
}

// isPlanted reports whether a test has made every call fail with this code, also those that never would.
func (d *fakeService) isPlanted(errCode string) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	if e, ok := errors.AsType[*api.Error](d.fail); ok {
		return string(e.Code) == errCode
	}
	r, ok := code.AsRefusal(d.fail)
	return ok && string(r.Code) == errCode
}

func (d *fakeService) takeCalls() []string {
	d.mu.Lock()
	defer d.mu.Unlock()
	c := d.calls
	d.calls = nil
	return c
}

func (d *fakeService) FindRequest(_ context.Context, key ledger.Request) (*ledger.RequestRecord, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	k, ok := d.keys[key.Platform+"/"+key.ID]
	if !ok {
		return nil, nil //nolint:nilnil // not used yet
	}
	if k.digest != key.Digest {
		return nil, &api.Error{Code: code.Conflict}
	}
	return &ledger.RequestRecord{Digest: k.digest, Result: k.kind, ID: k.id}, nil
}

func (d *fakeService) HasRequest(key ledger.Request) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	_, ok := d.keys[key.Platform+"/"+key.ID]
	return ok
}

// checkHome refuses a person of another region, as the service does.
func checkHome(p person.Person, field string) error {
	if p.Region == region {
		return nil
	}
	return &api.Error{Code: code.NotHomeRegion, Field: field + "/region", Region: p.Region}
}

func maskPerson(name, number, region string) client.MaskedPerson {
	return client.Person{IDNumber: number, Name: name, Region: region}.Masked()
}

func aPayment(id string) client.Payment {
	return client.Payment{
		PaymentID: id, Status: client.PaymentHeld, Amount: "200.00", Held: "120.00", Captured: "0.00", Refunded: "0.00",
		CashDue: "80.00", DecideBy: client.FormatTime(noon().Add(15 * time.Minute)),
		Legs: []client.Leg{{
			HoldID: "h1", GrantID: "g1", Payer: maskPerson(payerName, payerNumber, region), Region: region, Status: "placed",
			Amount: "120.00", Captured: "0.00", Refunded: "0.00", LimitedBy: "payment_limit",
		}},
		Declines: []client.Decline{},
	}
}

func aGrant(id string) client.Grant {
	return client.Grant{
		GrantID: id, Status: client.GrantActive, Hotline: hotline, Payer: maskPerson(payerName, payerNumber, region),
		Beneficiary: maskPerson(beneficiaryName, beneficiaryNumber, "350100"), Relation: "parent", Channel: "national_app",
		Consent:   client.Consent{Version: "2026-01", Digest: strings.Repeat("0", 64), Signature: "AAAA"},
		ValidFrom: "2026-11-01", Funding: "balance", Proofs: []client.Proof{},
	}
}

func (d *fakeService) CreatePayment(
	ctx context.Context, key ledger.Request, o payment.Order,
) (client.Payment, bool, error) {
	if err := o.Check(0); err != nil {
		return client.Payment{}, false, err
	}
	if err := d.recordCall(ctx, "CreatePayment", o); err != nil {
		return client.Payment{}, false, err
	}
	d.rememberRequest(key, ledger.RequestResultPayment, "p1")
	return aPayment("p1"), false, nil
}

func (d *fakeService) Quote(ctx context.Context, _ string, o payment.Order) (client.Payment, error) {
	if err := o.Check(0); err != nil {
		return client.Payment{}, err
	}
	p := aPayment("")
	p.DecideBy, p.Legs[0].HoldID = "", ""
	return p, d.recordCall(ctx, "Quote", o)
}

func bundleOf(id string) string {
	return `{"format":"gongji-evidence-v1","subject":"` + id + `","region":"110000","prepared":"2026-01-01T00:00:00Z",` +
		`"proofs":[],"receipts":[],"own_word":[],"key_id":"k","signature":"AA=="}`
}

func (d *fakeService) Trace(ctx context.Context, _, id string) (client.Trace, error) {
	good := true
	event := client.TraceEvent{Time: client.FormatTime(noon()), What: id, SignedBy: "350100", Verified: &good}
	return client.Trace{Events: []client.TraceEvent{event}}, d.recordCall(ctx, "Trace", id)
}

func (d *fakeService) Evidence(ctx context.Context, _, id string) ([]byte, error) {
	return []byte(bundleOf(id)), d.recordCall(ctx, "Evidence", id)
}

func (d *fakeService) Payment(ctx context.Context, id string) (client.Payment, error) {
	return aPayment(id), d.recordCall(ctx, "Payment", id)
}

func (*fakeService) PaymentsOfBill(context.Context, string, string) ([]api.BillPayment, error) {
	return nil, nil
}

// PaymentMaker answers with maker, or with the platform that the payment's id begins with: hospital.p1.
func (d *fakeService) PaymentMaker(_ context.Context, id string) (string, error) {
	maker, _, named := strings.Cut(id, ".")
	switch {
	case strings.HasSuffix(id, "none"):
		return "", &api.Error{Code: code.NotFound}
	case !named:
		return api.UnsignedPlatform, nil
	}
	return maker, nil
}

func (d *fakeService) SearchPayments(
	ctx context.Context, who api.Searcher, f client.PaymentSearch,
) ([]client.Payment, string, error) {
	d.mu.Lock()
	d.caller = who.Platform
	list := make([]client.Payment, 0, d.list)
	next := ""
	for i := range d.list {
		if len(list) == f.Limit {
			next = "more"
			break
		}
		list = append(list, aPayment(fmt.Sprint("p", i)))
	}
	d.mu.Unlock()
	return list, next, d.recordCall(ctx, "SearchPayments", f)
}

func (d *fakeService) Confirm(
	ctx context.Context, key ledger.Request, id string, amount *money.Amount, wait time.Duration,
) (client.Payment, bool, error) {
	if err := d.recordCall(ctx, "Confirm", id); err != nil {
		return client.Payment{}, false, err
	}
	d.mu.Lock()
	d.amount, d.wait = amount, wait
	d.mu.Unlock()
	d.rememberRequest(key, ledger.RequestResultPayment, id)
	return aPayment(id), false, nil
}

func (d *fakeService) Cancel(ctx context.Context, key ledger.Request, id string) (client.Payment, bool,
	error,
) {
	if err := d.recordCall(ctx, "Cancel", id); err != nil {
		return client.Payment{}, false, err
	}
	d.rememberRequest(key, ledger.RequestResultPayment, id)
	return aPayment(id), false, nil
}

func (d *fakeService) Settle(ctx context.Context, r *api.BillRequest, _ time.Duration) (api.BillOutcome, error) {
	return aBillOutcome(r, client.ResultPaid), d.recordCall(ctx, "Settle", r)
}

func (d *fakeService) Reverse(ctx context.Context, r *api.BillRequest) (api.BillOutcome, error) {
	return aBillOutcome(r, client.ResultReversed), d.recordCall(ctx, "Reverse", r)
}

func aBillOutcome(r *api.BillRequest, result string) api.BillOutcome {
	return api.BillOutcome{BillResult: client.BillResult{
		RequestID: r.Key.ID, BillID: r.Order.Bill.ID, Result: result, Final: true, Message: "m", MessageZH: "m",
		Payment: new(aPayment("p-110000-1")),
	}}
}

func (d *fakeService) Complete(
	ctx context.Context, key ledger.Request, id string, f payment.OrderChange,
) (client.Payment, bool, error) {
	if err := d.recordCall(ctx, "Complete", f); err != nil {
		return client.Payment{}, false, err
	}
	d.rememberRequest(key, ledger.RequestResultPayment, id)
	return aPayment(id), false, nil
}

func (d *fakeService) CreateGrant(
	ctx context.Context, key ledger.Request, r grant.Request,
) (client.Grant, bool, error) {
	if err := checkHome(r.Payer, "/payer"); err != nil {
		return client.Grant{}, false, err
	}
	if err := d.recordCall(ctx, "CreateGrant", r); err != nil {
		return client.Grant{}, false, err
	}
	d.rememberRequest(key, ledger.RequestResultGrant, "g1")
	return aGrant("g1"), false, nil
}

func (d *fakeService) Grant(ctx context.Context, id string) (client.Grant, error) {
	if id == "g-elsewhere" {
		return client.Grant{}, &api.Error{Code: code.NotHomeRegion, Region: "350100"}
	}
	return aGrant(id), d.recordCall(ctx, "Grant", id)
}

func (d *fakeService) CurrentGrantID(_ context.Context, id string) (string, error) { return id, nil }

// IsGrantMaker knows the maker by what the grant's id begins with: hospital.g1.
func (d *fakeService) IsGrantMaker(_ context.Context, id string, platforms []string) (bool, error) {
	maker, _, named := strings.Cut(id, ".")
	if strings.HasSuffix(id, "none") {
		return false, &api.Error{Code: code.NotFound}
	}
	return !named || slices.Contains(platforms, maker), nil
}

func (d *fakeService) SearchGrants(
	ctx context.Context, who person.Person, role string, _ int, _ string,
) ([]client.Grant, string, error) {
	if role == client.RolePayer {
		if err := checkHome(who, "/payer"); err != nil {
			return nil, "", err
		}
	}
	return []client.Grant{}, "", d.recordCall(ctx, "SearchGrants", who)
}

func (d *fakeService) onGrant(
	ctx context.Context, call string, key ledger.Request, id string, form any,
) (client.Grant, bool, error) {
	if err := d.recordCall(ctx, call, form); err != nil {
		return client.Grant{}, false, err
	}
	d.mu.Lock()
	_, replay := d.keys[key.Platform+"/"+key.ID]
	d.mu.Unlock()
	d.rememberRequest(key, ledger.RequestResultGrant, id)
	return aGrant(id), replay, nil
}

func (d *fakeService) PatchGrant(
	ctx context.Context, key ledger.Request, id string, f grant.Patch,
) (client.Grant, bool, error) {
	return d.onGrant(ctx, "PatchGrant", key, id, f)
}

func (d *fakeService) RevokeGrant(ctx context.Context, key ledger.Request, id string) (client.Grant, bool,
	error,
) {
	return d.onGrant(ctx, "RevokeGrant", key, id, id)
}

func (d *fakeService) AcceptGrant(ctx context.Context, key ledger.Request, id string) (client.Grant, bool,
	error,
) {
	return d.onGrant(ctx, "AcceptGrant", key, id, id)
}

func (d *fakeService) RenounceGrant(
	ctx context.Context, key ledger.Request, id string,
) (client.Grant, bool, error) {
	return d.onGrant(ctx, "RenounceGrant", key, id, id)
}

func (d *fakeService) SetOrder(
	ctx context.Context, key ledger.Request, beneficiary person.Person, grants []string,
) (client.Order, bool, error) {
	if err := checkHome(beneficiary, "/beneficiary"); err != nil {
		return client.Order{}, false, err
	}
	if err := d.recordCall(ctx, "SetOrder", grants); err != nil {
		return client.Order{}, false, err
	}
	d.mu.Lock()
	_, replay := d.keys[key.Platform+"/"+key.ID]
	d.mu.Unlock()
	d.rememberRequest(key, ledger.RequestResultOrder, "")
	return client.Order{Beneficiary: maskPerson(beneficiaryName, beneficiaryNumber, region), Grants: grants}, replay, nil
}

func aMandate(id string) client.Mandate {
	return client.Mandate{
		MandateID: id, GrantID: "g1", Purpose: "resident_premium", Status: client.MandateActive, MaxAmount: "400.00",
		Results: []client.PremiumResult{{
			Year: 2027, Status: client.PremiumPaid, Amount: "400.00", PaymentID: "p1", Time: client.FormatTime(noon()),
		}},
	}
}

func (d *fakeService) CreateMandate(
	ctx context.Context, key ledger.Request, _ string, purpose policy.Purpose, most money.Amount,
) (client.Mandate, bool, error) {
	if err := d.recordCall(ctx, "CreateMandate", string(purpose)+" "+most.String()); err != nil {
		return client.Mandate{}, false, err
	}
	d.rememberRequest(key, ledger.RequestResultMandate, "m1")
	return aMandate("m1"), false, nil
}

func (d *fakeService) Mandate(ctx context.Context, id string) (client.Mandate, error) {
	return aMandate(id), d.recordCall(ctx, "Mandate", id)
}

func (d *fakeService) Mandates(ctx context.Context, grantID string) (client.MandateList, error) {
	ended := client.Mandate{
		MandateID: "m2", GrantID: grantID, Purpose: "ltc_premium", Status: client.MandateEnded,
		Results: []client.PremiumResult{},
	}
	return client.MandateList{Mandates: []client.Mandate{aMandate("m1"), ended}}, d.recordCall(ctx, "Mandates", grantID)
}

func (d *fakeService) EndMandates(
	ctx context.Context, key ledger.Request, grantID, mandateID string,
) (client.MandateList, bool, error) {
	if err := d.recordCall(ctx, "EndMandates", mandateID); err != nil {
		return client.MandateList{}, false, err
	}
	d.rememberRequest(key, ledger.RequestResultMandates, grantID)
	return client.MandateList{Mandates: []client.Mandate{}}, false, nil
}

func (d *fakeService) Commitment(ctx context.Context) (client.Commitment, error) {
	c := client.Commitment{Version: "2026-01", Digest: strings.Repeat("a", 64), Text: "I consent.", TextZH: "本人同意。"}
	return c, d.recordCall(ctx, "Commitment", nil)
}

func (*fakeService) Rules(context.Context) (client.Rules, error) {
	return client.Rules{
		AnnualShare: "0.60", RetainedFloor: "0.00", DecideWithinSecondsMax: 900, Hotline: hotline,
		VisitLimits: map[string]string{"outpatient": "500.00"},
		Purposes:    []string{"outpatient"}, Relations: []string{"parent"},
	}, nil
}

func (d *fakeService) Info(context.Context) (client.Info, error) {
	return client.Info{Region: region, Recovering: d.recovering, Incomplete: d.recovering}, nil
}

func (*fakeService) ResolveRegion(r, field string) (string, error) {
	if r != "110000" && r != "310000" && r != "350100" {
		return "", code.Refuse(code.InvalidRegion, field)
	}
	return r, nil
}

func (d *fakeService) Ready() ([]string, []string) { return d.ready, d.warned }

// fakeLog knows who leads, and carries what is asked to a handler.
type fakeLog struct {
	consensus.Log // a nil pointer: the server calls no other method

	mu     sync.Mutex
	leader bool
	id     string
	ask    func(ctx context.Context, request []byte) ([]byte, error)
}

func (l *fakeLog) Leadership() (consensus.Leadership, <-chan struct{}) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return consensus.Leadership{Leader: l.leader, LeaderID: l.id}, nil
}

func (l *fakeLog) Ask(ctx context.Context, request []byte) ([]byte, error) {
	l.mu.Lock()
	ask := l.ask
	l.mu.Unlock()
	if ask == nil {
		return nil, consensus.ErrNoLeader
	}
	return ask(ctx, request)
}

// env is a region of two nodes: the leader and a follower, each with its server.
type env struct {
	service          *fakeService
	leader, follower *httptest.Server
	leaderLog        *fakeLog
	followerLog      *fakeLog
	server           *api.Server
	logs             *safeBuffer
	spec             *spec
	deps             api.Deps
	addresses        map[string]string
}

type safeBuffer struct {
	mu sync.Mutex
	b  bytes.Buffer
}

func (s *safeBuffer) Write(p []byte) (int, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.b.Write(p)
}

func (s *safeBuffer) String() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.b.String()
}

func newEnv(t testing.TB, change func(*api.Deps)) *env {
	t.Helper()
	e := &env{
		service: newFakeService(), logs: &safeBuffer{}, spec: readSpec(t),
		addresses: map[string]string{"110000-1": "http://127.0.0.1:18001"},
	}
	e.leaderLog = &fakeLog{leader: true, id: "110000-1"}
	e.followerLog = &fakeLog{id: "110000-1"}
	build := func(log consensus.Log) (*api.Server, *httptest.Server) {
		registry := prometheus.NewRegistry()
		deps := api.Deps{
			Region: region, Service: e.service, Log: log, Hasher: emm.New(), UnsignedAllowed: true, Clock: noon,
			Addresses: func(id string) string { return e.addresses[id] }, Keys: keysOf(), Attempt: rand.Uint64,
			Logger:  slog.New(slog.NewJSONHandler(e.logs, &slog.HandlerOptions{Level: slog.LevelDebug})),
			Metrics: registry, Gatherer: registry,
		}
		if change != nil {
			change(&deps)
		}
		face, err := api.New(deps)
		if err != nil {
			t.Fatal(err)
		}
		server := httptest.NewUnstartedServer(nil)
		server.Config = face.HTTPServer()
		server.Start()
		t.Cleanup(server.Close)
		e.deps = deps
		return face, server
	}
	e.server, e.leader = build(e.leaderLog)
	_, e.follower = build(e.followerLog)
	e.followerLog.ask = func(ctx context.Context, request []byte) ([]byte, error) {
		return e.server.LogHandler()(ctx, request), nil
	}
	return e
}

// nameLeader changes where the leader is said to be; the faces share the table.
func (e *env) nameLeader(address string) { e.addresses["110000-1"] = address }

// reply is an answer, read and held against the OpenAPI document.
type reply struct {
	status  int
	header  http.Header
	body    []byte
	problem client.Problem
}

func (e *env) sendRequest(t testing.TB, server *httptest.Server, method, target, body string, header ...string) reply {
	t.Helper()
	req, err := http.NewRequestWithContext(t.Context(), method, server.URL+target, strings.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}
	for i := 0; i+1 < len(header); i += 2 {
		req.Header.Set(header[i], header[i+1])
	}
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		t.Fatal(err)
	}
	data, err := io.ReadAll(resp.Body)
	if err != nil {
		t.Fatal(err)
	}
	if err := resp.Body.Close(); err != nil {
		t.Error(err)
	}
	r := reply{status: resp.StatusCode, header: resp.Header, body: data}
	if method != http.MethodHead {
		e.spec.checkReply(t, method, target, r)
	}
	if r.status >= 400 && strings.HasPrefix(r.header.Get("Content-Type"), "application/problem+json") {
		if err := json.Unmarshal(data, &r.problem); err != nil {
			t.Fatal(err)
		}
		if r.problem.Status != r.status || r.problem.Origin != region {
			t.Errorf("problem %+v with status %d", r.problem, r.status)
		}
		if !e.service.isPlanted(r.problem.Code) {
			e.spec.checkRefusal(t, method, target, r)
		}
	}
	return r
}

// closeBody closes what a test has read.
func closeBody(t testing.TB, c io.Closer) {
	t.Helper()
	if err := c.Close(); err != nil {
		t.Error(err)
	}
}

// spec is the OpenAPI document, with its schemas compiled when they are needed.
type spec struct {
	doc      map[string]any
	compiler *jsonschema.Compiler
	mu       sync.Mutex // The compiler is not safe for concurrent use.
}

func readSpec(t testing.TB) *spec {
	t.Helper()
	data, err := os.ReadFile("openapi.json")
	if err != nil {
		t.Fatal(err)
	}
	doc, err := jsonschema.UnmarshalJSON(bytes.NewReader(data))
	if err != nil {
		t.Fatal(err)
	}
	s := &spec{doc: doc.(map[string]any), compiler: jsonschema.NewCompiler()}
	s.compiler.AssertFormat()
	// Narrower than RFC 3339. The document has no pattern for it: generated Python would apply that to a datetime.
	s.compiler.RegisterFormat(&jsonschema.Format{Name: "date-time", Validate: func(v any) error {
		_, wrong := time.Parse("2006-01-02T15:04:05.000+08:00", fmt.Sprint(v))
		return wrong
	}})
	if err := s.compiler.AddResource("openapi.json", doc); err != nil {
		t.Fatal(err)
	}
	return s
}

// lookUp walks down the document.
func (s *spec) lookUp(keys ...string) map[string]any {
	here := s.doc
	for _, k := range keys {
		next, ok := here[k].(map[string]any)
		if !ok {
			return nil
		}
		here = s.resolve(next)
	}
	return here
}

// resolve follows a reference. What stands beside it replaces what its target says.
func (s *spec) resolve(o map[string]any) map[string]any {
	ref, ok := o["$ref"].(string)
	if !ok {
		return o
	}
	target := maps.Clone(s.lookUp(strings.Split(ref, "/")[1:]...))
	maps.Copy(target, o)
	return target
}

// checkRefusal wants the code of a problem listed at its call, and Retry-After where the document has it.
func (s *spec) checkRefusal(t testing.TB, method, target string, r reply) {
	t.Helper()
	call := []string{"paths", s.pathTemplate(target), strings.ToLower(method), "responses"}
	if !strings.HasPrefix(target, "/v1/") || s.lookUp(call...) == nil {
		return
	}
	listed := s.lookUp(append(call, fmt.Sprint(r.status))...)
	if !strings.Contains(fmt.Sprint(listed["description"]), "`"+r.problem.Code+"`") {
		t.Errorf("%s %s: the document does not list %d %s", method, target, r.status, r.problem.Code)
	}
	headers, _ := listed["headers"].(map[string]any)
	if got := r.header.Get("Retry-After"); (headers["Retry-After"] != nil) != (got != "") {
		t.Errorf("%s %s: %d with Retry-After %q is not as in the document", method, target, r.status, got)
	}
}

// pathTemplate finds the path of the document that a request's path fits; one without parameters goes first.
func (s *spec) pathTemplate(path string) string {
	path, _, _ = strings.Cut(path, "?")
	if s.lookUp("paths", path) != nil {
		return path
	}
	want := strings.Split(path, "/")
	for candidate := range s.lookUp("paths") {
		parts := strings.Split(candidate, "/")
		fits := len(parts) == len(want)
		for i := 0; fits && i < len(parts); i++ {
			fits = strings.HasPrefix(parts[i], "{") || parts[i] == want[i]
		}
		if fits {
			return candidate
		}
	}
	return ""
}

// checkReply holds an answer against what the document says of it.
func (s *spec) checkReply(t testing.TB, method, target string, r reply) {
	t.Helper()
	if r.header.Get("Gongji-Leader") == "" {
		t.Errorf("%s %s: no Gongji-Leader", method, target)
	}
	kind, _, _ := strings.Cut(r.header.Get("Content-Type"), ";")
	schema := "#/components/schemas/Problem"
	if op := s.lookUp("paths", s.pathTemplate(target), strings.ToLower(method)); op != nil {
		responses, _ := op["responses"].(map[string]any)
		status := fmt.Sprint(r.status)
		if responses[status] == nil {
			status = "default"
		}
		media := s.lookUp("paths", s.pathTemplate(target), strings.ToLower(method), "responses", status, "content", kind,
			"schema")
		if media == nil {
			t.Errorf("%s %s: %d %s is not in the document: %s", method, target, r.status, kind, r.body)
			return
		}
		ref, ok := media["$ref"].(string)
		if !ok {
			return // text, or the document itself
		}
		schema = ref
	} else if kind != "application/problem+json" {
		t.Errorf("%s %s: %d %s of an unknown operation", method, target, r.status, kind)
	}
	if err := s.validate(schema, r.body); err != nil {
		t.Errorf("%s %s: %d: %v\n%s", method, target, r.status, err, r.body)
	}
}

func (s *spec) validate(ref string, body []byte) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	compiled, err := s.compiler.Compile("openapi.json" + ref)
	if err != nil {
		return err
	}
	value, err := jsonschema.UnmarshalJSON(bytes.NewReader(body))
	if err != nil {
		return errors.Join(errors.New("not JSON"), err)
	}
	return compiled.Validate(value)
}

// document is a JSON body that tests take apart.
type document map[string]any

func personJSON(name, number, region string) map[string]any {
	return map[string]any{"id_type": "01", "id_number": number, "name": name, "region": region}
}

func grantBody() document {
	return document{
		"request_id": "g-1", "payer": personJSON(payerName, payerNumber, region),
		"beneficiary": personJSON(beneficiaryName, beneficiaryNumber, "350100"),
		"relation":    "parent", "channel": "national_app",
		"consent": map[string]any{
			"version": "2026-01", "digest": strings.Repeat("a", 64), "signature": "c2lnbmF0dXJl",
		},
		"proofs":     []any{map[string]any{"kind": "household_register", "digest": strings.Repeat("0f", 32)}},
		"valid_from": "2026-11-01", "valid_until": "2027-10-31", "per_payment_limit": "300.00", "annual_limit": "1000.00",
		"funding": "balance",
	}
}

func paymentBody() document {
	return document{
		"request_id":  "p-1",
		"beneficiary": personJSON(beneficiaryName, beneficiaryNumber, "350100"),
		"credential": map[string]any{
			"type": "e_credential", "holder_id_number": beneficiaryNumber, "remote_use": true,
		},
		"institution": map[string]any{"code": "H11010100001", "kind": "hospital"},
		"purpose":     "outpatient", "visit_id": "v-1", "visit_date": "2026-11-20",
		"bill": map[string]any{
			"id": "b-1", "total": "500.00", "fund_paid": "300.00", "self_borne": "200.00", "own_account_paid": "0.00",
		},
		"amount": "200.00", "allow_partial": true, "confirm": "manual", "decide_within_seconds": 900,
		"grants": []any{"g1", "g2"},
	}
}

// remove is the value with which set takes a member away.
type remove struct{}

// set changes or adds the member that a pointer names.
func (d document) set(pointer string, value any) document {
	keys := strings.Split(strings.TrimPrefix(pointer, "/"), "/")
	here := map[string]any(d)
	for _, k := range keys[:len(keys)-1] {
		if list, ok := here[k].([]any); ok {
			here = list[0].(map[string]any)
			continue
		}
		if k == "0" {
			continue
		}
		here = here[k].(map[string]any)
	}
	last := keys[len(keys)-1]
	if _, gone := value.(remove); gone {
		delete(here, last)
	} else {
		here[last] = value
	}
	return d
}

func (d document) String() string {
	b, err := json.Marshal(d)
	if err != nil {
		panic(err)
	}
	return string(b)
}
