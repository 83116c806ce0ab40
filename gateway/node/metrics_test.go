//go:build !race

package node_test

import (
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"gongji/gateway/config"
	"gongji/gateway/internal/audit/auditevent"
)

// TestSeriesFromTheStart: each event and reason that the source names has its series before it happens.
func TestSeriesFromTheStart(t *testing.T) {
	t.Parallel()
	p := newTestbed(t, beijing, shanghai).newNodes(beijing, 1)[0]
	p.cfg.Adapter = config.Default().Adapter
	p.cfg.Adapter.Kind, p.cfg.Adapter.REST.URL = config.AdapterREST, serveIdleCore(t)
	startAll(t, p)
	until(t, "the peer is known", func() bool { return strings.Contains(string(p.askAPI("/metrics")), `home="310000"`) })
	text := string(p.askAPI("/metrics"))
	find := func(folder, pattern string) []string {
		return sourceWords(t, pattern, slices.DeleteFunc(must(filepath.Glob(folder+"/*.go")), func(file string) bool {
			return strings.HasSuffix(file, "_test.go")
		})...)
	}
	for _, c := range []struct {
		metric, list string
		words        []string
	}{
		{"audit_events_total", "auditwriter", auditevent.Names()},
		{"alarms_total", "exchange", find("../internal/fsm/ledger", `\bAlarm\w+ += "(\w+)"`)},
		{"messages_refused_total", "exchange", find("../internal/fsm/ledger", `\bViolation\w+ += "(\w+)"`)},
		{"messages_refused_total", "exchange", find("../internal/serving/exchange", `\brefused\w+ += "(\w+)"`)},
		{"(parcels|directories)_refused_total", "exchange", find("../../federation", ` Refusal = "(\w+)"`)},
		{"core_call_seconds_count", "core", find("../../adapters/rest", `(?:callCon\w+|moveMoney)\(ctx, "(.+?)"`)},
		{"api_refused_total", "api", find("../internal/serving/api",
			`(?:(?:wrong\(|claimRefusal\{|return )code\.\w+, |wrong\(|auditRefusal\("\w+", )"(\w+)"`)},
	} {
		if len(c.words) < 10 {
			t.Errorf("%s: the search finds only %q", c.metric, c.words)
		}
		series := strings.Join(regexp.MustCompile(`gongji_`+c.metric+`\{.*`).FindAllString(text, -1), "")
		for _, word := range c.words {
			if !strings.Contains(series, `"`+word+`"`) {
				t.Errorf("gongji_%s has no series for %q: add it to %s/metrics.go", c.metric, word, c.list)
			}
		}
	}
}
