//go:build integration

package alerts_test

// This file records what nodes show, and has promtool judge it.

import (
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
)

const shipped = "../../../../deploy/monitoring/"

type object = map[string]any

// recording is what a Prometheus would have stored, and what its queries have to return.
type recording struct {
	minutes int
	series  map[string][]string // a value for each minute
	queries []object
}

func readText(path string) string { return string(must(os.ReadFile(path))) }

// scrape records a node's metrics with the labels of its target. With few peers, no counter may appear later.
func (w *world) scrape(m *machine) {
	text := "up 0\n"
	if m.node != nil {
		text = "up 1\n" + m.askAdmin(http.MethodGet, "/metrics", "")
	}
	first, counts := m.counters == nil, false
	if first {
		m.counters = map[string]bool{}
	}
	target := fmt.Sprintf(`{job="gongji",region=%q,instance=%q,`, m.cfg.Region, m.cfg.NodeID)
	for line := range strings.Lines(text) {
		series, value := line[:strings.LastIndexByte(line, ' ')], line[strings.LastIndexByte(line, ' ')+1:len(line)-1]
		if line[0] == '#' {
			counts = value == "counter" || value == "histogram"
			continue
		}
		if counts && !m.counters[series] {
			if m.counters[series] = true; !first && !w.manyPeers {
				w.t.Errorf("%s is born with its first event", series)
			}
		}
		if m.deps.FS == nil && series == "consensus_disk_used_ratio" {
			continue // how full the tester's disk is
		}
		name, labels, _ := strings.Cut(strings.TrimSuffix(series, "}"), "{")
		key := name + target + labels + "}"
		w.series[key] = append(w.markGap(w.series[key]), value)
	}
}

// markGap fills up the minutes in which a series was absent.
func (r *recording) markGap(values []string) []string {
	for len(values) < r.minutes {
		values = append(values, "stale")
	}
	return values
}

// expectQuery notes that a query returns the value 1 for just these sets of labels now.
func (r *recording) expectQuery(query string, labels ...string) {
	samples := []object{}
	for _, l := range labels {
		samples = append(samples, object{"labels": l, "value": 1})
	}
	r.queries = append(r.queries, object{"expr": query, "eval_time": fmt.Sprint(r.minutes-1, "m"), "exp_samples": samples})
}

// expectAfter lets minutes pass. Then these alerts have to fire and no other, each written as "bj NodeDown down".
func (w *world) expectAfter(minutes int, alerts ...string) {
	for range minutes {
		w.passMinute()
	}
	var labels []string
	for _, alert := range alerts {
		words := strings.Fields(alert)
		region := map[string]*machine{"bj": w.bj, "sh": w.sh}[words[0]].cfg.Region
		labels = append(labels, fmt.Sprintf(`{region=%q,alertname="Gongji%s",cause=%q}`, region, words[1], words[2]))
	}
	w.expectQuery(`group by (region, alertname, cause) (ALERTS{alertstate="firing"})`, labels...)
}

// play runs a story in virtual time, and then promtool on the metrics that rules and queries name.
func play(t *testing.T, nodes int, story func(w *world)) {
	var w *world
	synctest.Test(t, func(t *testing.T) {
		w = newWorld(t, nodes)
		story(w)
	})
	rules, named := must(filepath.Abs(shipped+"alerts.yaml")), map[string]bool{}
	for _, word := range regexp.MustCompile(`\w+`).FindAllString(readText(rules)+fmt.Sprint(w.queries), -1) {
		named[word] = true
	}
	var input []object
	for series, values := range w.series {
		// Most series are of calls that no story makes; reading them would be most of promtool's work.
		unused := strings.Contains(series, `operation="`) && !strings.Contains(series, `"createPayment"`) &&
			!slices.ContainsFunc(values, func(v string) bool { return v != "0" && v != "stale" })
		if name, _, _ := strings.Cut(series, "{"); named[name] && !unused {
			input = append(input, object{"series": series, "values": strings.Join(w.markGap(values), " ")})
		}
	}
	file := filepath.Join(t.TempDir(), "test.json")
	check(os.WriteFile(file, must(json.Marshal(object{
		"rule_files": []string{rules},
		"tests":      []object{{"interval": "1m", "input_series": input, "promql_expr_test": w.queries}},
	})), 0o600))
	if out, err := exec.CommandContext(t.Context(), "promtool", "test", "rules", file).CombinedOutput(); err != nil {
		t.Errorf("promtool (.ci/monitoring fetches it): %v\n%s", err, out)
	}
}

func lintMetrics(t *testing.T, text string) {
	lint := exec.CommandContext(t.Context(), "promtool", "check", "metrics")
	lint.Stdin = strings.NewReader(text)
	if out, err := lint.CombinedOutput(); err != nil {
		t.Errorf("promtool check metrics: %v\n%s", err, out)
	}
}

// expectDashboards notes that every query of every panel has data.
func (w *world) expectDashboards() {
	variables := strings.NewReplacer("$region", string(beijing), "$peer", ".+", "$__rate_interval", "1h")
	for _, file := range []string{"region.json", "neighbours.json"} {
		var board struct {
			Panels []struct{ Targets []struct{ Expr string } }
		}
		check(json.Unmarshal([]byte(readText(shipped+file)), &board))
		for _, panel := range board.Panels {
			for _, target := range panel.Targets {
				w.expectQuery("group(("+variables.Replace(target.Expr)+") >= 0)", "{}")
			}
		}
	}
}
