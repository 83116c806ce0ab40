package node_test

import (
	"bytes"
	"encoding/hex"
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"gongji/crypto"
	"gongji/crypto/sm/emm"
	"gongji/gateway/internal/audit/archive"
	"gongji/gateway/internal/domain/operator"
	"gongji/gateway/internal/fsm/auditlog"
)

// member is an operator with key and passphrase.
type member struct {
	name       string
	key        crypto.Private
	passphrase string
	card       operator.Registration
	token      string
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
	salt := bytes.Repeat([]byte{1}, operator.SaltSize)
	if p.card, err = operator.Enroll(suite, name, key.Public(), []byte(p.passphrase), salt, key.Sign); err != nil {
		t.Fatal(err)
	}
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

// TestDuties: every call of the operators' API requires a session and a duty, except those of the login (R-28, GB/T
// 22239).
func TestDuties(t *testing.T) {
	t.Parallel()
	p, people := newStaffedNode(t, "li", "audrey", "olga")
	for _, c := range []struct {
		method, path string
		may          string // names, and nobody else
	}{
		{"GET", "/admin/v1/status", "officer.one li audrey olga"},
		{"GET", "/admin/v1/books", "audrey"},
		{"GET", "/admin/v1/audit", "audrey"},
		{"GET", "/admin/v1/audit/log", "audrey"},
		{"GET", "/admin/v1/evidence?payment=p-310000-x", "audrey"},
		{"GET", "/admin/v1/trace?payment=p-310000-x", "officer.one li audrey olga"},
		{"GET", "/admin/v1/archives", "officer.one li audrey olga"},
		{"GET", "/admin/v1/decisions", "audrey"},
		{"POST", "/admin/v1/rules", "li"},
		{"POST", "/admin/v1/clock/acknowledge", "li"},
		{"GET", "/debug/pprof/", "li"},
		{"POST", "/admin/v1/standing", "li"},
		{"POST", "/admin/v1/operators/nobody/lock", "officer.one"},
		{"GET", "/admin/v1/operators", "officer.one li audrey olga"},
	} {
		for _, name := range []string{"officer.one", "li", "audrey", "olga"} {
			status, body := p.callAs(people[name], c.method, c.path, "")
			if may := strings.Contains(c.may, name); may == (status == http.StatusForbidden) {
				t.Errorf("%s %s by %s: %d %s", c.method, c.path, name, status, body)
			}
		}
		if status, body := p.callAs(nil, c.method, c.path, ""); status != http.StatusUnauthorized ||
			!strings.Contains(string(body), `"code":"unauthenticated"`) || !strings.Contains(string(body), "title_zh") {
			t.Errorf("%s %s by nobody: %d %s", c.method, c.path, status, body)
		}
	}
}

// TestLogin attacks the login. A challenge is good once, at one node and for one name. A stolen key is useless without
// the passphrase, and the passphrase without the key. A token is useless after the logout.
func TestLogin(t *testing.T) {
	t.Parallel()
	p, people := newStaffedNode(t, "li", "wang")
	li, wang := people["li"], people["wang"]
	c := p.newChallenge()
	if status, _ := p.answerChallenge(li, c, li.passphrase); status != http.StatusOK {
		t.Fatal(status)
	}
	refused := func(what string, status int, body []byte) {
		t.Helper()
		if status != http.StatusUnauthorized {
			t.Errorf("%s: %d %s", what, status, body)
		}
	}
	status, body := p.answerChallenge(li, c, li.passphrase)
	refused("a challenge again", status, body)
	c = p.newChallenge()
	c.Challenge[0] ^= 1
	status, body = p.answerChallenge(li, c, li.passphrase)
	refused("a challenge of one's own", status, body)
	c = p.newChallenge()
	c.Node = "310000-2"
	status, body = p.answerChallenge(li, c, li.passphrase)
	refused("signed for another node", status, body)
	imposter := *wang
	imposter.name = "li"
	for range 7 { // whoever lacks the key locks nobody out
		status, body = p.answerChallenge(&imposter, p.newChallenge(), li.passphrase)
		refused("another one's key", status, body)
	}
	status, body = p.answerChallenge(li, p.newChallenge(), "not the passphrase")
	refused("without the passphrase", status, body)
	p.logIn(li)
	p.want(li, http.MethodGet, "/admin/v1/whoami", "", http.StatusOK)
	p.want(li, http.MethodDelete, "/admin/v1/sessions", "", http.StatusNoContent)
	p.want(li, http.MethodGet, "/admin/v1/whoami", "", http.StatusUnauthorized)
	p.logIn(li)
	p.want(people["officer.one"], http.MethodPost, "/admin/v1/operators/li/lock", "", http.StatusNoContent)
	p.want(li, http.MethodGet, "/admin/v1/whoami", "", http.StatusUnauthorized)
}

// TestActsOfTwo: nobody can approve an own act, or one whose content was changed. An act is carried out once, and every
// call of two persons needs the second one.
func TestActsOfTwo(t *testing.T) {
	t.Parallel()
	p, people := newStaffedNode(t, "li", "wang", "olga")
	li, wang := people["li"], people["wang"]
	path := "/admin/v1/holds/h-310000-1-1/force-release"
	id, digest := p.propose(li, path, `{"reason":"the origin lost its log"}`)
	approve, word := "/admin/v1/acts/"+id+"/approve", `{"digest":"`+digest+`"}`
	p.want(li, http.MethodPost, approve, word, http.StatusForbidden)
	p.want(people["olga"], http.MethodPost, approve, word, http.StatusForbidden)
	p.want(people["officer.one"], http.MethodPost, approve, word, http.StatusForbidden)
	other := operator.Act{Method: "POST", Target: path, ContentType: "application/json", Body: []byte(`{"reason":"x"}`)}
	changed := other.Digest(emm.New())
	p.want(wang, http.MethodPost, approve, `{"digest":"`+hex.EncodeToString(changed[:])+`"}`, http.StatusConflict)
	var done struct {
		State  string
		Status int
	}
	answer := p.want(wang, http.MethodPost, approve, word, http.StatusOK)
	if err := json.Unmarshal(answer, &done); err != nil || done.State != "done" || done.Status != http.StatusNotFound {
		t.Errorf("%s", answer) // there is no such hold
	}
	p.want(wang, http.MethodPost, approve, word, http.StatusConflict)
	id, digest = p.propose(wang, path, `{"reason":"again"}`)
	p.want(li, http.MethodPost, "/admin/v1/acts/"+id+"/reject", `{"digest":"`+digest+`"}`, http.StatusOK)
	for path, status := range map[string]int{ // what a second person could not carry out either
		"/admin/v1/directory": http.StatusBadRequest, "/admin/v1/operators": http.StatusBadRequest,
		"/admin/v1/platforms": http.StatusUnprocessableEntity, "/admin/v1/keyring/none/destroy": http.StatusBadRequest,
	} {
		refusal := p.want(people["officer.one"], http.MethodPost, path, "{}", status)
		if !strings.Contains(string(refusal), `"code":"invalid_request"`) {
			t.Errorf("%s: %s", path, refusal)
		}
	}
	var list struct{ Acts []struct{ State string } }
	err := json.Unmarshal(p.want(li, http.MethodGet, "/admin/v1/acts", "", http.StatusOK), &list)
	states := map[string]int{}
	for _, a := range list.Acts {
		states[a.State]++
	}
	if err != nil || states["rejected"] != 1 || states["pending"] != 0 {
		t.Errorf("%+v, %v", list, err)
	}
}

// TestAuditOfOperators: the exported audit log can be verified, and has what operators did and were refused, each
// intention before its act.
func TestAuditOfOperators(t *testing.T) {
	t.Parallel()
	p, people := newStaffedNode(t, "li", "audrey")
	p.want(people["li"], http.MethodPost, "/admin/v1/clock/acknowledge", "", http.StatusNoContent)
	p.want(people["li"], http.MethodGet, "/admin/v1/books", "", http.StatusForbidden)
	var file []byte
	var seen []string
	until(t, "the log has a checkpoint behind the act", func() bool {
		file = p.want(people["audrey"], http.MethodGet, "/admin/v1/audit/log", "", http.StatusOK)
		seen = nil
		v := &archive.AuditVerifier{
			Hash: emm.New().Sum, Check: func(*auditlog.Checkpoint) error { return nil },
			Line: func(e *auditlog.Entry) {
				seen = append(seen, e.Line.Event+" "+e.Line.Operator+" "+e.Line.Object+" "+e.Line.Result)
			},
		}
		if err := v.VerifyFile("export", bytes.NewReader(file)); err != nil {
			t.Fatal(err)
		}
		all := strings.Join(seen, "\n")
		return strings.Contains(all, "operator_refused li GET /admin/v1/books refused") &&
			strings.Contains(all, "operator_act li POST /admin/v1/clock/acknowledge done")
	})
	all := strings.Join(seen, "\n")
	for _, line := range []string{
		"operator_put configuration officer.one done", "operator_put officer.one li done", "login li operator done",
		"act_proposed officer.one POST /admin/v1/operators intended",
		"operator_act li POST /admin/v1/clock/acknowledge intended",
	} {
		if !strings.Contains(all, line) {
			t.Errorf("%q is not in\n%s", line, all)
		}
	}
	if strings.Index(all, "acknowledge intended") > strings.Index(all, "acknowledge done") {
		t.Error("the intention stands behind the act")
	}
}
