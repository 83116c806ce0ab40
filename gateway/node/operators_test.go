//go:build integration && !race

package node_test

import (
	"encoding/hex"
	"encoding/json"
	"net/http"
	"strings"
	"testing"

	"gongji/crypto/sm/emm"
	"gongji/gateway/internal/domain/operator"
)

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
