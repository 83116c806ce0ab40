//go:build integration

package core_test

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"gongji/adapters"
	"gongji/adapters/adaptertest"
	"gongji/adapters/postgres/pgtest"
	"gongji/gateway/config"
	"gongji/gateway/core"
)

// codeBlocks returns the examples in one language on a page, in their order.
func codeBlocks(t *testing.T, page, language string) []string {
	t.Helper()
	text, err := os.ReadFile(page)
	if err != nil {
		t.Fatal(err)
	}
	var all []string
	for _, part := range strings.Split(string(text), "```"+language+"\n")[1:] {
		block, _, _ := strings.Cut(part, "```")
		all = append(all, block)
	}
	return all
}

// TestManual: the commands of docs/core-sql.md, run on an empty database, make a core system that conforms.
func TestManual(t *testing.T) {
	t.Parallel()
	const page = "../../docs/core-sql.md"
	home, err := os.MkdirTemp("", "pg") //nolint:usetesting // a socket needs a short name
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = os.RemoveAll(home) })
	server, err := pgtest.Start(t.Context(), home)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = server.Stop() })
	owner := server.Connection(pgtest.User, "postgres")
	people := `INSERT INTO insured VALUES
		('11000000000000000000000001', '110101199003070011', '买买提•吐尔逊', '310', '1', 50.00),
		(2, '110101198507150029', '伯仁', '310', '2', 50), (3, '110101201012120033', '赛丽', '390', '1', 0);`
	if err = pgtest.Exec(t.Context(), owner, strings.Join(codeBlocks(t, page, "sql"), "")+people); err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	for name, text := range map[string]string{
		"owner.connection": owner, "core.connection": server.Connection("gateway", "postgres"),
		"gateway.yaml": codeBlocks(t, page, "yaml")[0],
	} {
		if err = os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	c, err := config.Read(filepath.Join(dir, "gateway.yaml"))
	if err != nil {
		t.Fatal(err)
	}
	c.Adapter.Postgres.ConnectionFile = filepath.Join(dir, c.Adapter.Postgres.ConnectionFile)
	if _, _, err = core.Open(t.Context(), c, newDeps(prometheus.NewRegistry())); err == nil ||
		!strings.Contains(err.Error(), "gateway core migrate") {
		t.Errorf("before the migration: %v", err)
	}
	for _, want := range []string{"from version 0 to 1", "up to date"} {
		said, err := core.Migrate(t.Context(), c, core.Migration{OwnerFile: filepath.Join(dir, "owner.connection")})
		if err != nil || !strings.Contains(said, want) {
			t.Errorf("%q, %v", said, err)
		}
	}
	opened, closer, err := core.Open(t.Context(), c, newDeps(prometheus.NewRegistry()))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = closer.Close() })
	checkConformance(t, opened)
}

func checkConformance(t *testing.T, opened adapters.Core) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	report, err := adaptertest.Conform(ctx, opened, adaptertest.ConformOptions{
		Person:    adapters.Person{IDType: "01", Number: "110101199003070011", Name: "买买提·吐尔逊"},
		Unknown:   adapters.Person{IDType: "01", Number: "110101197001010040", Name: "无名"},
		Suspended: &adapters.Person{IDType: "01", Number: "110101198507150029", Name: "伯仁"},
		Resident:  &adapters.Person{IDType: "01", Number: "110101201012120033", Name: "赛丽"},
		RefPrefix: "manual-", Clock: time.Now, Attempts: 3, PremiumYear: 2100,
	})
	if err != nil || !report.OK() {
		t.Errorf("%v\n%s", err, report)
	}
}
