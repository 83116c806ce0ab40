//go:build !race

package node_test

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus"

	"gongji/gateway/config"
)

const manual = "../../docs/operations/"

// TestManual: the operators' manual has every metric, and names no metric that the program does not have.
func TestManual(t *testing.T) {
	t.Parallel()
	p := newTestbed(t, beijing).newNodes(beijing, 1)[0]
	p.cfg.Adapter = config.Default().Adapter
	p.cfg.Adapter.Kind, p.cfg.Adapter.REST.URL = config.AdapterREST, "http://127.0.0.1:1"
	p.start()

	metrics := metricNames(p.node.Metrics())
	alarms := readText(t, manual+"alarms.md")
	checkWords(t, "alarms.md or health.md", alarms+readText(t, manual+"health.md"), metrics, 60)

	pages, err := filepath.Glob(manual + "*.md")
	if err != nil || len(pages) < 10 {
		t.Fatalf("%d pages: %v", len(pages), err)
	}
	metrics = append(metrics, sourceWords(t, `"(gongji_\w+)"`, "host/monitor.go")...)
	known := strings.Join(metrics, "\n") + "\n"
	for _, page := range pages {
		for _, name := range regexp.MustCompile(`\b(gongji|consensus)_[a-z_]+`).FindAllString(readText(t, page), -1) {
			if !strings.Contains(known, strings.TrimSuffix(name, "_count")+"\n") {
				t.Errorf("%s names the metric %s, which does not exist", page, name)
			}
		}
	}
}

func readText(t testing.TB, path string) string {
	t.Helper()
	data, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return string(data)
}

// checkWords reports words that are not on a page as code. If there are fewer words than least, the search for them is
// broken.
func checkWords(t *testing.T, name, page string, words []string, least int) {
	t.Helper()
	if len(words) < least {
		t.Errorf("only %d of at least %d words for %s: %q", len(words), least, name, words)
	}
	for _, word := range words {
		if !strings.Contains(page, "`"+word+"`") && !strings.Contains(page, "`"+word+"{") &&
			!strings.Contains(page, "`"+word+"_count{") {
			t.Errorf("%s does not have %s", name, word)
		}
	}
}

// metricNames returns the names of the gateway's own metrics.
func metricNames(of prometheus.Collector) []string {
	all := make(chan *prometheus.Desc)
	go func() {
		defer close(all)
		of.Describe(all)
	}()
	var names []string
	for d := range all {
		if m := regexp.MustCompile(`fqName: "((?:gongji|consensus)_\w+)"`).FindStringSubmatch(d.String()); m != nil {
			names = append(names, m[1])
		}
	}
	return names
}

// sourceWords returns what the group of a pattern matches in Go files.
func sourceWords(t *testing.T, pattern string, files ...string) []string {
	t.Helper()
	var words []string
	for _, file := range files {
		for _, m := range regexp.MustCompile(pattern).FindAllStringSubmatch(readText(t, file), -1) {
			words = append(words, m[1])
		}
	}
	return words
}
