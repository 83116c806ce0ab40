package node_test

// This file has the operators of a region, who log in and call the admin API.

import (
	"bytes"
	"crypto/pbkdf2"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"io"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"gongji/crypto"
	"gongji/crypto/sm/emm"
	"gongji/gateway/client/admin"
	"gongji/gateway/command"
	"gongji/gateway/internal/audit/archive"
	"gongji/gateway/internal/domain/operator"
	"gongji/gateway/internal/fsm/auditlog"
	"gongji/internal/freeport"
)

// member is an operator with key and passphrase.
type member struct {
	name       string
	key        crypto.Private
	passphrase string
	card       operator.Registration
	token      string
	reason     string // sent with each call
}

// enrolled keeps each member for all tests, because hashing a passphrase takes long.
var enrolled sync.Map

func newMember(t testing.TB, name string) *member {
	t.Helper()
	if known, ok := enrolled.Load(name); ok {
		return new(known.(member))
	}
	suite := emm.New()
	key, err := suite.Generate()
	if err != nil {
		t.Fatal(err)
	}
	p := &member{name: name, key: key, passphrase: "passphrase of " + name}
	// Each login repeats the hash, so the registration has the fewest iterations that a node accepts.
	salt := bytes.Repeat([]byte{1}, operator.SaltSize)
	p.card = operator.Registration{Name: name, Public: key.Public(), Salt: salt, Iterations: operator.IterationsMin}
	p.card.Hash = must(pbkdf2.Key(suite.Hash, p.passphrase, salt, p.card.Iterations, crypto.HashSize))
	p.card.Signature = must(key.Sign(p.card.Message()))
	enrolled.Store(name, *p)
	return p
}

// callAs calls the operators' API in the session of an operator, or without one if who is nil; over the network if the
// node has a client for it.
func (p *testNode) callAs(who *member, method, path, body string) (int, []byte) {
	p.f.t.Helper()
	q := httptest.NewRequestWithContext(p.f.t.Context(), method, path, strings.NewReader(body))
	if who != nil {
		q.Header.Set("Authorization", "Bearer "+who.token)
		q.Header.Set("Gongji-Reason", who.reason)
	}
	if body != "" {
		q.Header.Set("Content-Type", "application/json")
	}
	if p.web != nil {
		return p.callOverTLS(q)
	}
	w := httptest.NewRecorder()
	p.node.Admin().ServeHTTP(w, q)
	return w.Code, w.Body.Bytes()
}

// loginChallenge is what a node sends to be signed.
type loginChallenge struct {
	Challenge    []byte
	Node, Region string
}

func (p *testNode) newChallenge() loginChallenge {
	p.f.t.Helper()
	status, body := p.postWithinRate("/admin/v1/challenges", "")
	var c loginChallenge
	if err := json.Unmarshal(body, &c); status != http.StatusOK || err != nil {
		p.f.t.Fatalf("%d %s", status, body)
	}
	return c
}

func (p *testNode) answerChallenge(who *member, c loginChallenge, passphrase string) (int, []byte) {
	p.f.t.Helper()
	signature, err := who.key.Sign(operator.LoginMessage(c.Region, c.Node, who.name, c.Challenge))
	if err != nil {
		p.f.t.Fatal(err)
	}
	body, err := json.Marshal(map[string]any{
		"name": who.name, "challenge": c.Challenge, "signature": signature, "passphrase": passphrase,
	})
	if err != nil {
		p.f.t.Fatal(err)
	}
	return p.postWithinRate("/admin/v1/sessions", string(body))
}

// postWithinRate posts a request, and repeats it while the rate of logins is exceeded.
func (p *testNode) postWithinRate(path, body string) (int, []byte) {
	p.f.t.Helper()
	var status int
	var answer []byte
	until(p.f.t, "the rate of logins allows it", func() bool {
		status, answer = p.callAs(nil, http.MethodPost, path, body)
		return status != http.StatusTooManyRequests
	})
	return status, answer
}

func (p *testNode) logIn(who *member) {
	p.f.t.Helper()
	var in struct{ Token string }
	until(p.f.t, who.name+" is logged in", func() bool { // the first officers come in when the node leads
		status, body := p.answerChallenge(who, p.newChallenge(), who.passphrase)
		return status == http.StatusOK && json.Unmarshal(body, &in) == nil
	})
	who.token = in.Token
}

// want makes a call and checks the status. It repeats the call while the region has no leader.
func (p *testNode) want(who *member, method, path, body string, status int) []byte {
	p.f.t.Helper()
	var got int
	var answer []byte
	until(p.f.t, "there is a leader for "+path, func() bool {
		got, answer = p.callAs(who, method, path, body)
		return got != http.StatusServiceUnavailable
	})
	if got != status {
		p.f.t.Fatalf("%s %s: %d %s, want %d", method, path, got, answer, status)
	}
	return answer
}

// staffRoles has the roles of the staff whom the two security officers can admit.
var staffRoles = map[string]string{"li": "operator", "wang": "operator", "audrey": "auditor", "olga": "observer"}

// newStaffedNode returns a running node that requires sessions, with its officers and the named staff.
func newStaffedNode(t testing.TB, staff ...string) (*testNode, map[string]*member) {
	t.Helper()
	f := newTestbed(t, shanghai)
	places := f.newNodes(shanghai, 1, newInsured(shanghai, 1, "郑一", "100.00"))
	return places[0], f.startWithStaff(places, staff...)
}

// startWithStaff starts the nodes of a region with two officers and the named staff, who are all logged in at the
// first node. A login hashes the passphrase, so a test names only the staff whom it needs.
func (f *testbed) startWithStaff(places []*testNode, staff ...string) map[string]*member {
	f.t.Helper()
	one, two := newMember(f.t, "officer.one"), newMember(f.t, "officer.two")
	people := map[string]*member{one.name: one, two.name: two}
	file := filepath.Join(f.dir, places[0].cfg.Region+"-operators.json")
	f.writeJSON(file, map[string]any{"officers": []any{
		map[string]any{"registration": one.card, "role": "security_officer"},
		map[string]any{"registration": two.card, "role": "security_officer"},
	}})
	for _, p := range places {
		p.cfg.Operators.None, p.cfg.Operators.File = false, file
	}
	startAll(f.t, places...)
	p := places[0]
	p.logIn(one)
	p.logIn(two)
	for _, name := range staff {
		people[name] = newMember(f.t, name)
		card, err := json.Marshal(map[string]any{"registration": people[name].card, "role": staffRoles[name]})
		if err != nil {
			f.t.Fatal(err)
		}
		id, digest := p.propose(one, "/admin/v1/operators", string(card))
		p.approve(two, id, digest)
		p.logIn(people[name])
	}
	return people
}

// actResult is the result of an act.
type actResult struct {
	State  string
	Status int
	Result string
}

// approve approves an act as the second person. The approval must be accepted.
func (p *testNode) approve(who *member, id, digest string) actResult {
	p.f.t.Helper()
	var a actResult
	answer := p.want(who, http.MethodPost, "/admin/v1/acts/"+id+"/approve", `{"digest":"`+digest+`"}`, http.StatusOK)
	if err := json.Unmarshal(answer, &a); err != nil {
		p.f.t.Fatal(err)
	}
	return a
}

// propose makes the first call of an act of two persons.
func (p *testNode) propose(who *member, path, body string) (string, string) {
	p.f.t.Helper()
	var act struct{ ID, Digest string }
	answer := p.want(who, http.MethodPost, path, body, http.StatusAccepted)
	if err := json.Unmarshal(answer, &act); err != nil {
		p.f.t.Fatal(err)
	}
	return act.ID, act.Digest
}

// callOverTLS sends a request to the operators' listener of a running node.
func (p *testNode) callOverTLS(q *http.Request) (int, []byte) {
	p.f.t.Helper()
	q.URL.Scheme, q.URL.Host, q.RequestURI = "https", p.cfg.Listen.Admin, ""
	answer, err := p.web.Do(q)
	if err != nil {
		return 0, []byte(err.Error()) // it does not listen yet, or not to this client
	}
	defer func() { _ = answer.Body.Close() }()
	body, err := io.ReadAll(answer.Body)
	if err != nil {
		p.f.t.Fatal(err)
	}
	return answer.StatusCode, body
}

// serveOverTLS lets nodes serve their operators over TLS, and only with a client certificate.
func (f *testbed) serveOverTLS(places ...*testNode) {
	f.t.Helper()
	ca := newAuthority(f.t, f.dir)
	pool := x509.NewCertPool()
	pool.AddCert(ca.cert)
	certificate, err := tls.LoadX509KeyPair(ca.issueFiles(f.t, "console"))
	if err != nil {
		f.t.Fatal(err)
	}
	good := &tls.Config{Certificates: []tls.Certificate{certificate}, RootCAs: pool, MinVersion: tls.VersionTLS13}
	for _, p := range places {
		p.deps.Silent = false
		p.cfg.Listen.API, p.cfg.Listen.Admin = freeport.Addr(f.t), freeport.Addr(f.t)
		p.cfg.AdminTLS.CertFile, p.cfg.AdminTLS.KeyFile = ca.issueFiles(f.t, p.cfg.NodeID)
		p.cfg.AdminTLS.ClientCAFile = filepath.Join(f.dir, "ca.crt")
		p.web = &http.Client{Transport: &http.Transport{TLSClientConfig: good, DisableKeepAlives: true}}
	}
}

// auditLines returns some lines of the audit log, as an auditor exports it.
func (p *testNode) auditLines(auditor *member, about func(*auditlog.Line) bool) []auditlog.Line {
	p.f.t.Helper()
	file := p.want(auditor, http.MethodGet, "/admin/v1/audit/log", "", http.StatusOK)
	var out []auditlog.Line
	v := &archive.AuditVerifier{
		Hash: emm.New().Sum, Check: func(*auditlog.Checkpoint) error { return nil },
		Line: func(e *auditlog.Entry) {
			if about(&e.Line) {
				out = append(out, e.Line)
			}
		},
	}
	if err := v.VerifyFile("export", bytes.NewReader(file)); err != nil {
		p.f.t.Fatal(err)
	}
	return out
}

// awaitStatus waits until gateway status prints a text and ends with an exit status.
func (p *testNode) awaitStatus(who *member, exit int, text string) {
	p.f.t.Helper()
	var out strings.Builder
	defer func() { p.f.t.Log(out.String()) }()
	until(p.f.t, "the status says "+text, func() bool {
		out.Reset()
		var s admin.Status
		code, body := p.callAs(who, http.MethodGet, "/admin/v1/status?core=ask", "")
		return code == http.StatusOK && json.Unmarshal(body, &s) == nil &&
			command.Status((&command.Program{Stdout: &out}).ReportStatus(s)) == exit && strings.Contains(out.String(), text)
	})
}
