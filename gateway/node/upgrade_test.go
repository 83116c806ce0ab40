//go:build integration && !race

package node_test

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"gongji/gateway/config"
)

func (p *testNode) saysOnPage(path, text string) bool {
	w := httptest.NewRecorder()
	p.node.Admin().ServeHTTP(w, httptest.NewRequestWithContext(p.f.t.Context(), http.MethodGet, path, http.NoBody))
	return strings.Contains(w.Body.String(), text)
}

// TestEffectsVersion: it rises only when all members announce it. Until then what is new is refused.
func TestEffectsVersion(t *testing.T) {
	t.Parallel()
	nodes := newTestbed(t, beijing).newNodes(beijing, 3)
	last := nodes[2]
	last.cfg.Upgrade.Hold = true
	startAll(t, nodes...)
	checkHeld := func() {
		t.Helper()
		until(t, "the member is named", func() bool {
			return nodes[0].saysOnPage("/readyz", "start "+last.cfg.NodeID+" with")
		})
		w := httptest.NewRecorder()
		q := httptest.NewRequestWithContext(t.Context(), http.MethodPost, "/admin/v1/notices/withdraw",
			strings.NewReader(allowBody))
		q.Header.Set("Content-Type", "application/json")
		nodes[0].node.Admin().ServeHTTP(w, q)
		if w.Code != http.StatusConflict || !strings.Contains(w.Body.String(), "after all nodes of the region are upgraded") {
			t.Fatalf("a new command: %d %s", w.Code, w.Body)
		}
		if status, body := nodes[0].askAdmin(http.MethodPost, "/admin/v1/life-events"); status == http.StatusOK ||
			!strings.Contains(string(body), "data format 7") {
			t.Fatalf("a life event: %d %s", status, body)
		}
		_, body := nodes[0].askAdmin(http.MethodPost, "/admin/v1/grants/rows")
		if !strings.Contains(string(body), "format 12") {
			t.Fatalf("an import of grants: %s", body)
		}
	}
	restartOthers := func(without ...string) {
		for _, p := range nodes[:2] {
			p.stop()
			p.cfg.Upgrade.Without = without
		}
		startAll(t, nodes[:2]...)
	}
	checkHeld()
	last.stop()
	restartOthers() // one that is away may have any program
	checkHeld()
	restartOthers(last.cfg.NodeID)
	until(t, "the version rises", func() bool { return nodes[0].saysOnPage("/metrics", "\ngongji_effects_version 16\n") })
}

const allowBody = `{"platform":"hospital","url":"https://his.example/"}`

// TestActsBesideRelease: two persons can act before the effects version increased, and only once.
func TestActsBesideRelease(t *testing.T) {
	t.Parallel()
	f := newTestbed(t, beijing)
	p := f.newNodes(beijing, 1)[0]
	p.cfg.Upgrade.Hold = true
	key := newCaller(t, "key-1")
	p.cfg.Platforms = []config.Platform{{KeyID: key.id, Platform: "hospital", Public: key.public(), Role: "platform"}}
	people := f.startWithStaff([]*testNode{p}, "li") // each is admitted by an act
	one, two := people["officer.one"], people["officer.two"]
	p.want(one, http.MethodPost, "/admin/v1/operators/li/lock", "", http.StatusNoContent)
	id, digest := p.propose(one, "/admin/v1/operators/li/unlock", "")
	approval, body := "/admin/v1/acts/"+id+"/approve", `{"digest":"`+digest+`"}`
	p.want(one, http.MethodPost, approval, body, http.StatusForbidden)
	shown := string(p.want(two, http.MethodGet, "/admin/v1/acts/"+id, "", http.StatusOK))
	if !strings.Contains(shown, "unlock the operator li") {
		t.Errorf("an act without a stored command has no summary: %s", shown)
	}
	if a := p.approve(two, id, digest); a.Status != http.StatusNoContent || a.State != "done" {
		t.Errorf("%+v", a)
	}
	p.logIn(people["li"])
	p.want(two, http.MethodPost, approval, body, http.StatusConflict)
	p.want(one, http.MethodPost, "/admin/v1/notices/allow", allowBody, http.StatusConflict)
}
