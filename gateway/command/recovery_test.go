package command_test

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"

	"gongji/gateway/client/admin"
	"gongji/gateway/command"
)

// newReport returns the report of a recovery that has begun, with a peer in each of the states.
func newReport(core string, peers ...string) admin.Recovery {
	newSource := func(region int, state string) admin.RecoverySource {
		return admin.RecoverySource{
			Region: strconv.Itoa(region), State: state, Status: admin.Judgement{Why: admin.Words{ZH: "-", EN: state}},
		}
	}
	r := admin.Recovery{
		State: admin.RecoveryState{Stage: admin.RecoveryComparing, MayFinish: core == admin.SourceDone},
		Core:  new(newSource(110000, core)),
	}
	for i, state := range peers {
		if r.Peers = append(r.Peers, newSource(300000+i, state)); state != admin.SourceDone {
			r.State.Uncompared++
		}
	}
	return r
}

// serveReports responds with one report after the other, and then repeats the last. An empty report stands for a node
// that is still starting.
func serveReports(t *testing.T, reports ...admin.Recovery) string {
	t.Helper()
	var calls atomic.Int32
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		r := reports[min(int(calls.Add(1)), len(reports))-1]
		if r.State.Stage == "" {
			w.WriteHeader(http.StatusServiceUnavailable)
		} else if err := json.NewEncoder(w).Encode(r); err != nil {
			t.Error(err)
		}
	}))
	t.Cleanup(s.Close)
	return s.URL
}

// TestRecoveryShowWaitsAndTellsScriptsWhetherToFinish.
func TestRecoveryShowWaitsAndTellsScriptsWhetherToFinish(t *testing.T) {
	t.Parallel()
	const done, reading, away = admin.SourceDone, admin.SourceReading, admin.SourceUnreachable
	restored := admin.Recovery{State: admin.RecoveryState{Stage: admin.RecoveryRestored}}
	for name, c := range map[string]struct {
		wait    string
		status  int
		reports []admin.Recovery
	}{
		"all compared": {"1h", 0, []admin.Recovery{{}, newReport(reading, away), newReport(done, done)}},
		"differences":  {"1h", 3, []admin.Recovery{newReport(done, admin.SourceDifferences, done)}},
		"not begun":    {"1h", 1, []admin.Recovery{restored}},
		"peer away":    {"1ms", 3, []admin.Recovery{newReport(done, away)}},
		"core away":    {"1ms", 1, []admin.Recovery{newReport(away, done)}},
		"no waiting":   {"0", 0, []admin.Recovery{newReport(away, away)}},
		"bad duration": {"-1s", 2, []admin.Recovery{restored}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			out, _, err := run(t, "recovery", "show", "-o", "json", "--wait="+c.wait, "--admin", serveReports(t, c.reports...))
			if command.Status(err) != c.status || c.status != command.StatusUsage && !json.Valid([]byte(out)) {
				t.Errorf("want status %d: %v: %s", c.status, err, out)
			}
		})
	}
}

// TestRecoveryShowSaysWhomItWaitsFor: a peer that needs its operators is named during the wait, not after it.
func TestRecoveryShowSaysWhomItWaitsFor(t *testing.T) {
	t.Parallel()
	waiting := newReport(admin.SourceDone, admin.SourceOperators)
	waiting.Tasks = []admin.RecoveryTask{{
		Code: admin.SourceOperators, Regions: []string{"300000"},
		What: admin.Words{ZH: "请执行 gateway links resume 110000。", EN: "Ask them to run gateway links resume 110000."},
	}}
	url := serveReports(t, waiting, newReport(admin.SourceDone, admin.SourceDone))
	_, errs, err := run(t, "recovery", "show", "--wait=1h", "--lang=en", "--admin", url)
	if err != nil || !strings.Contains(errs, "300000: Ask them to run gateway links resume 110000.\n") {
		t.Errorf("%v: %s", err, errs)
	}
}

// TestRecoveryShowCountsThePeersThatItLeavesOut: the report on 399 peers stays short.
func TestRecoveryShowCountsThePeersThatItLeavesOut(t *testing.T) {
	t.Parallel()
	states := strings.Fields("differences " + strings.Repeat("unreachable ", 98) + strings.Repeat("done ", 300))
	url := serveReports(t, newReport(admin.SourceDone, states...))
	out, _, err := run(t, "recovery", "show", "--admin", url)
	if err != nil || strings.Count(out, "\n") > 40 || !strings.Contains(out, "300000") ||
		!strings.Contains(out, "79 more") || !strings.Contains(out, "300 more") {
		t.Errorf("%v: %s", err, out)
	}
	if out, _, err = run(t, "recovery", "show", "--all", "--admin", url); err != nil || !strings.Contains(out, "300398") {
		t.Errorf("%v: %s", err, out)
	}
}
