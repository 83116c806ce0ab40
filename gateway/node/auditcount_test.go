//go:build integration && !race

package node_test

import (
	"encoding/json"
	"maps"
	"net/http"
	"net/http/httptest"
	"regexp"
	"slices"
	"strconv"
	"testing"

	"gongji/gateway/client/admin"
	"gongji/gateway/internal/audit/auditevent"
)

// TestAuditCounterEqualsAuditLog: gongji_audit_events_total counts each event of the audit log once,
// whether a node queued its line, a call waited for it, or Apply wrote it. A restart counts no old line again.
func TestAuditCounterEqualsAuditLog(t *testing.T) {
	t.Parallel()
	// Apply writes the logins and the lines of the approval requests.
	p, people := newStaffedNode(t, "li", "wang", "audrey", "olga")
	for range 2 {
		q := httptest.NewRequestWithContext(t.Context(), http.MethodPost, "/admin/v1/pauses/310000", nil)
		q.Header.Set("Authorization", "Bearer "+people["li"].token)
		q.Header.Set(admin.ReasonHeader, "drill")
		p.node.Admin().ServeHTTP(httptest.NewRecorder(), q)
	}
	p.want(people["olga"], http.MethodPost, "/admin/v1/keys/rotate", "", http.StatusForbidden)
	until(t, "an operator is locked out", func() bool {
		p.answerChallenge(people["wang"], p.newChallenge(), "not the passphrase")
		return countLoggedEvents(t, p, people["audrey"])["operator_locked_out"] > 0
	})

	var logged, counted map[string]int
	defer func() { t.Logf("logged: %v\ncounted: %v", logged, counted) }()
	until(t, "the counters equal the log", func() bool { // Queued lines reach the log after a second.
		logged, counted = countLoggedEvents(t, p, people["audrey"]), readAuditCounters(p)
		delete(logged, "operator_read") // Each search queues another one.
		delete(counted, "operator_read")
		return maps.Equal(logged, counted)
	})
	if counted["paused"] != 2 || counted["operator_locked_out"] != 1 || counted["operator_refused"] != 1 {
		t.Error("the counters lack events of this test")
	}
	for event := range logged {
		if !slices.Contains(auditevent.Names(), event) {
			t.Errorf("add the event %s to auditevent/table.go", event)
		}
	}

	p.stop()
	startAll(t, p)
	if counted = readAuditCounters(p); counted["paused"]+counted["login"] != 0 {
		t.Error("the node counted old events after its restart")
	}
}

// countLoggedEvents returns how often each event is in the audit log.
func countLoggedEvents(t *testing.T, p *testNode, auditor *member) map[string]int {
	t.Helper()
	var page struct{ Lines []admin.AuditLine }
	if err := json.Unmarshal(p.want(auditor, http.MethodPost, "/admin/v1/audit/search", "{}", 200), &page); err != nil {
		t.Fatal(err)
	}
	counts := map[string]int{}
	for _, l := range page.Lines {
		counts[l.Event] += max(l.Count, 1)
	}
	return counts
}

// readAuditCounters returns the series of gongji_audit_events_total that are not zero, by event.
func readAuditCounters(p *testNode) map[string]int {
	counts, series := map[string]int{}, regexp.MustCompile(`gongji_audit_events_total\{event="(\w+)"\} ([1-9]\d*)`)
	for _, m := range series.FindAllStringSubmatch(string(p.askAPI("/metrics")), -1) {
		counts[m[1]] = must(strconv.Atoi(m[2]))
	}
	return counts
}
