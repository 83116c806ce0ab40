//go:build integration

package corecheck_test

import (
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"gongji/adapters/mysql/mysqltest"
	"gongji/adapters/postgres/pgtest"
	"gongji/gateway/config"
	"gongji/gateway/core"
	"gongji/gateway/corecheck"
	"gongji/gateway/internal/cluster/fitness"
)

func require(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// findBlocks returns the texts between two markers in a section of the guide to the databases.
func findBlocks(t *testing.T, heading, begin, end string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join("..", "..", "docs", "core-sql.md"))
	require(t, err)
	_, section, _ := strings.Cut(string(text), "\n## "+heading+"\n")
	section, _, _ = strings.Cut(section, "\n## ")
	var all strings.Builder
	for _, m := range regexp.MustCompile("(?s)"+begin+"\n(.*?)"+end).FindAllStringSubmatch(section, -1) {
		all.WriteString(m[1])
	}
	if all.Len() == 0 {
		t.Fatalf("the section %q has no block that begins with %s", heading, begin)
	}
	return all.String()
}

// prepareDatabase starts a server that flushes every commit, and sets it up as its guide says. It returns the
// configuration.
func prepareDatabase(t *testing.T, name string) config.Config {
	t.Helper()
	dir, err := os.MkdirTemp("", "db") //nolint:usetesting // a socket needs a short name
	require(t, err)
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	tables := findBlocks(t, "Try MariaDB", "sql <<'END'", "END")
	tables = strings.Replace(tables, "('1', ", "('11000000000000000000000001', ", 1) // as long as real person numbers
	files := map[string]string{"core.yaml": findBlocks(t, "Try MariaDB", "core.yaml <<'END'", "END")}
	if name == "postgres" {
		server, failed := pgtest.Start(t.Context(), dir, "fsync=on")
		require(t, failed)
		t.Cleanup(func() { _ = server.Stop() })
		files["owner"], files["core.connection"] = server.Connection(pgtest.User, name), server.Connection("gateway", name)
		files["core.yaml"] = findBlocks(t, "Connect PostgreSQL", "```yaml", "```")
		people := regexp.MustCompile(`INSERT INTO insured[^;]*;`).FindString(tables)
		require(t, pgtest.Exec(t.Context(), files["owner"], findBlocks(t, "Connect PostgreSQL", "```sql", "```")+people))
	} else {
		words := strings.Fields(name) // the flavor and its settings
		server, failed := mysqltest.Start(t.Context(), mysqltest.Flavor(words[0]), dir, words[1:]...)
		require(t, failed)
		t.Cleanup(func() { _ = server.Kill() })
		files["owner"], files["core.connection"] = server.Connection(mysqltest.User, ""),
			"\ufeff"+server.Connection("gateway:trial", "region")+"\r\n" // as Notepad saves it
		require(t, mysqltest.Exec(t.Context(), files["owner"], tables))
	}
	for file, text := range files {
		require(t, os.WriteFile(filepath.Join(dir, file), []byte(text), 0o600))
	}
	c, err := config.LoadAdapter(filepath.Join(dir, "core.yaml"))
	require(t, err)
	_, err = core.Migrate(t.Context(), c, core.Migration{OwnerFile: filepath.Join(dir, "owner")})
	require(t, err)
	return c
}

var runs atomic.Int32

// runCheck runs gateway core check for a test account that has 50.00 yuan.
func runCheck(t *testing.T, c config.Config) (corecheck.Report, error) {
	t.Helper()
	path := filepath.Join(t.TempDir(), "people.yaml")
	require(t, os.WriteFile(path, []byte(corecheck.PeopleExample+"balance: 50.00\n"), 0o600))
	people, err := corecheck.ReadPeople(path)
	require(t, err)
	people.PremiumYear = 2100 + 12*int(runs.Add(1)) // a registration is never taken back
	system, closer, err := core.Open(t.Context(), c,
		core.Deps{Logger: slog.New(slog.DiscardHandler), Registerer: prometheus.NewRegistry()})
	require(t, err)
	defer func() { _ = closer.Close() }()
	return corecheck.Run(t.Context(), system, corecheck.Options{
		People: people, Core: c.Adapter.Kind, Clock: time.Now, Delay: time.Millisecond, Attempts: 3, Pause: time.Millisecond,
	})
}

// checkMistakes expects the check to stop with the cause of a mistake in the statements or the connection.
func checkMistakes(t *testing.T, c config.Config) {
	t.Helper()
	amountInYuan := c
	for i := range c.Adapter.MySQL.Take {
		m := &amountInYuan.Adapter.MySQL
		m.Take[i], m.Give[i] = strings.ReplaceAll(m.Take[i], " / 100", ""), strings.ReplaceAll(m.Give[i], " / 100", "")
	}
	allInYuan, unreachable := amountInYuan, c
	allInYuan.Adapter.MySQL.Account = strings.ReplaceAll(c.Adapter.MySQL.Account, " * 100", "")
	unreachable.Adapter.MySQL.ConnectionFile = filepath.Join(t.TempDir(), "connection")
	require(t, os.WriteFile(unreachable.Adapter.MySQL.ConnectionFile, []byte("a@unix("+t.TempDir()+"/none)/b"), 0o600))
	for want, wrong := range map[string]config.Config{
		"changed the balance by": amountInYuan, "another amount than balance": allInYuan, "数据库无法使用": unreachable,
	} {
		if _, err := runCheck(t, wrong); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}

// checkNewRegion expects a database that gives the opening balance, and that only one region can claim.
func checkNewRegion(t *testing.T, c config.Config) {
	t.Helper()
	system, closer, err := core.Open(t.Context(), c,
		core.Deps{Logger: slog.New(slog.DiscardHandler), Registerer: prometheus.NewRegistry()})
	require(t, err)
	defer func() { _ = closer.Close() }()
	fields, err := fitness.ListFields(t.Context(), system)
	if err != nil || !slices.Contains(fields, "opening") || !slices.Contains(fields, "year") {
		t.Errorf("%s returns %v, %v", c.Adapter.Kind, fields, err)
	}
	checkClaims(t, system)
}

// checkDatabase returns the median of each kind of call in milliseconds.
func checkDatabase(t *testing.T, c config.Config) map[string]float64 {
	t.Helper()
	report, err := runCheck(t, c)
	if err != nil || report.Result != corecheck.Conforms {
		t.Fatalf("%s: %v, %+v", c.Adapter.Kind, err, report)
	}
	checkNewRegion(t, c)
	medians := map[string]float64{}
	for _, s := range report.Speed {
		medians[s.Call] = s.P50MS
	}
	if _, called := medians["pay_premium"]; !called {
		t.Errorf("%s registered no premium", c.Adapter.Kind)
	}
	return medians
}

// TestGuidesOfAllDatabasesConform sets up each database as its guide says. With -v, it also prints the ratios of
// the latencies, which it does not assert.
func TestGuidesOfAllDatabasesConform(t *testing.T) {
	rounds, names := 1, []string{"postgres", "mariadb", "mysql"}
	if testing.Verbose() {
		rounds, names = 5, append(names, "mysql skip-log-bin")
	}
	configs, medians := map[string]config.Config{}, map[string][]float64{}
	for _, name := range names {
		configs[name] = prepareDatabase(t, name)
	}
	checkMistakes(t, configs["mariadb"])
	for range rounds {
		for _, name := range names {
			for call, ms := range checkDatabase(t, configs[name]) {
				medians[name+call] = append(medians[name+call], ms)
			}
		}
	}
	median := func(key string) float64 { return slices.Sorted(slices.Values(medians[key]))[rounds/2] }
	for _, call := range []string{"person", "hold", "capture", "release", "refund"} {
		base := median("postgres" + call)
		line := fmt.Sprintf("%-8s postgres %.2f ms", call, base)
		for _, name := range names[1:] {
			line += fmt.Sprintf(", %s %.2f", name, median(name+call)/base)
		}
		t.Log(line)
	}
}
