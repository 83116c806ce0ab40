//go:build !race

package node_test

import (
	"cmp"
	"flag"
	"io/fs"
	"log/slog"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus"

	"gongji/gateway/config"
	"gongji/gateway/core"
	"gongji/gateway/internal/simtest/gentest"
	"gongji/gateway/internal/support/telemetry"
	"gongji/gateway/node/host"
	"gongji/gateway/usage"
	"gongji/internal/bilingual"
)

var rewrite = flag.Bool("rewrite", false, "write the reference of the metrics")

// metricSections are the sections of the reference. names matches the beginning of a metric's name, after "gongji_".
var metricSections = []struct{ en, zh, names string }{
	{"Platform API and payments", "平台接口和支付", "api_|payments_|declines_|overload_|notice"},
	{"Unfinished work and alarms", "未完成的事项和告警", "open|alarms_|reconcile_|clearing_|premium|sweep_"},
	{"Core system", "核心系统", "core_"},
	{"Peer regions", "对端统筹区", "parcels_|messages_|queries_|tickets_|peer_|link_|outbox_|stage_"},
	{"Kafka", "Kafka", "kafka_|inbox_|lane"},
	{"Nodes and the replicated log", "节点和复制日志", "consensus_|checks_|output_"},
	{"Backup and recovery", "备份和恢复", "backup_|snapshot_|recovery_|history_"},
	{"Directory, keys and certificates", "成员目录、密钥和证书", "director|key|certificate_|tls_|crypto_|upkeep_"},
	{"Archives and the audit log", "归档和审计日志", "archive|payment_archive|audit_"},
	{"Versions", "版本", "build_|effects_"},
	{"Hosts", "多统筹区主机", "host_"},
}

// TestManual: the reference describes every metric in both languages. The manual, the alert rules and the
// dashboards name no metric that the program does not have.
func TestManual(t *testing.T) {
	t.Parallel()
	metrics := listMetrics(t)
	g := gentest.Generator{Package: "gateway/node", Rewrite: *rewrite}
	g.CheckBlock(t, "docs/reference/metrics.md", "metrics", formatMetrics(t, metrics))

	files := must(filepath.Glob("../../deploy/monitoring/*"))
	err := filepath.WalkDir("../../docs", func(path string, _ fs.DirEntry, err error) error {
		if filepath.Ext(path) == ".md" && filepath.Base(filepath.Dir(path)) != "adr" {
			files = append(files, path)
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	for _, file := range files {
		for _, name := range sourceWords(t, `[^:\w]((?:gongji|consensus)_\w+?)(?:_bucket|_count|_sum)?\b`, file) {
			if _, known := metrics[name]; !known {
				t.Errorf("%s names the metric %s, which does not exist", file, name)
			}
		}
	}
}

func formatMetrics(t *testing.T, metrics map[string]metric) bilingual.Text {
	t.Helper()
	catalog := usage.ParseCatalog(readText(t, "metrics.zh.txt"))
	unused, unlisted := maps.Clone(catalog), maps.Clone(metrics)
	var parts []bilingual.Text
	for _, section := range metricSections {
		parts = append(parts, bilingual.Format(
			"\n## %s\n\n| Metric | Type | Labels | Meaning |\n| --- | --- | --- | --- |\n",
			"\n## %s\n\n| 指标 | 类型 | 标签 | 含义 |\n| --- | --- | --- | --- |\n",
			bilingual.Text{EN: section.en, ZH: section.zh}))
		belongs := regexp.MustCompile("^(gongji_)?(" + section.names + ")")
		for _, name := range slices.Sorted(maps.Keys(unlisted)) {
			if !belongs.MatchString(name) {
				continue
			}
			m := metrics[name]
			delete(unlisted, name)
			delete(unused, m.help)
			if !usage.HasChinese(catalog[m.help].ZH) {
				t.Errorf("%s needs a help text, and its Chinese version in metrics.zh.txt: %s", name, m.help)
			}
			if m.labels != "" {
				m.labels = "`" + strings.ReplaceAll(m.labels, ",", "`, `") + "` "
			}
			const row = "| `%s` | %s | %s| %s |\n"
			help := bilingual.Text{EN: catalog[m.help].EN, ZH: catalog[m.help].ZH}
			parts = append(parts, bilingual.Format(row, row, name, m.kind, m.labels, help))
		}
	}
	for name := range unlisted {
		t.Errorf("%s belongs to none of metricSections", name)
	}
	for text := range unused {
		t.Errorf("no metric has the help %q: remove it from metrics.zh.txt", text)
	}
	return bilingual.Concat(parts...)
}

type metric struct{ kind, labels, help string }

// listMetrics returns the metrics of a node with the HTTP adapter, of an adapter for a database, and of a host.
func listMetrics(t *testing.T) map[string]metric {
	t.Helper()
	p := newTestbed(t, beijing, shanghai).newNodes(beijing, 1)[0]
	p.cfg.Adapter = config.Default().Adapter
	p.cfg.Adapter.Kind, p.cfg.Adapter.REST.URL = config.AdapterREST, serveIdleCore(t)
	startAll(t, p)
	until(t, "the peer is known", func() bool { return strings.Contains(string(p.askAPI("/metrics")), `home="310000"`) })

	others, c, dir := prometheus.NewRegistry(), config.Default(), t.TempDir()
	host.NewMetrics(telemetry.NewMetricSet(others))
	database := &c.Adapter.Postgres
	c.Adapter.Kind, database.ConnectionFile = config.AdapterPostgres, filepath.Join(dir, "connection")
	database.Account, database.Take, database.Give = "x", "x", "x"
	if err := os.WriteFile(database.ConnectionFile, []byte("host="+dir), 0o600); err != nil { // no server is there
		t.Fatal(err)
	}
	_, opened, err := core.Open(t.Context(), c, core.Deps{Logger: slog.New(slog.DiscardHandler), Registerer: others})
	if err == nil {
		err = opened.Close()
	}
	if err != nil {
		t.Fatal(err)
	}
	metrics := describeMetrics(p.node.Metrics(), p.node.Gatherer())
	maps.Copy(metrics, describeMetrics(others, others))
	return metrics
}

var description = regexp.MustCompile(`fqName: "((?:gongji|consensus)_\w+)", help: (".*"), unit.*Labels: \{(.*)\}\}`)

// describeMetrics returns the gateway's own metrics. Only a series has a type. A metric that has no series yet is
// judged by its name, since every histogram has its series from the start.
func describeMetrics(registry prometheus.Collector, series prometheus.Gatherer) map[string]metric {
	kinds := map[string]string{}
	for _, family := range must(series.Gather()) {
		kinds[family.GetName()] = strings.ToLower(family.GetType().String())
	}
	all := make(chan *prometheus.Desc)
	go func() {
		defer close(all)
		registry.Describe(all)
	}()
	metrics := map[string]metric{}
	for d := range all {
		m := description.FindStringSubmatch(d.String())
		if m == nil {
			continue
		}
		kind := "gauge"
		if strings.HasSuffix(m[1], "_total") {
			kind = "counter"
		}
		metrics[m[1]] = metric{cmp.Or(kinds[m[1]], kind), m[3], must(strconv.Unquote(m[2]))}
	}
	return metrics
}

func readText(t testing.TB, path string) string {
	t.Helper()
	data, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return string(data)
}

// sourceWords returns what the group of a pattern matches in files.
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
