//go:build integration && !race

package node_test

import (
	"bytes"
	"encoding/json"
	"flag"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"sync"
	"testing"
	"time"

	"gongji/adapters/postgres"
	"gongji/adapters/postgres/pgtest"
	"gongji/gateway/client/admin"
)

var lostPayments = flag.Int("lost", 100_000, "payments that the core system loses in BenchmarkRepair")

// BenchmarkRepair pays bills from a PostgreSQL with fsync, restores its base backup, and repairs it. It also
// reports the time of the repair as a ratio against that of the original payments.
func BenchmarkRepair(b *testing.B) {
	home, backup := newDatabaseFolder(b), newDatabaseFolder(b)
	server := must(pgtest.Start(b.Context(), home, "fsync=on"))
	b.Cleanup(func() { _ = server.Stop() })
	connection := server.Connection(pgtest.User, "postgres")
	p, families := startOnPostgres(b, connection)
	for b.Loop() {
		since := time.Now()
		if err := must(server.StartStandby(b.Context(), backup)).Stop(); err != nil {
			b.Fatal(err)
		}
		var paying sync.WaitGroup
		began := time.Now()
		for _, h := range families {
			paying.Go(func() {
				for range *lostPayments / len(families) {
					h.payBill(b)
				}
			})
		}
		paying.Wait()
		paid := time.Since(began)
		<-time.After(5 * time.Second) // for the last captures
		want := readBalances(b, connection)
		for _, err := range []error{
			server.Stop(), os.Remove(backup + "/data/standby.signal"), os.RemoveAll(home + "/data"),
			os.Rename(backup+"/data", home+"/data"),
		} {
			if err != nil {
				b.Fatal(err)
			}
		}
		server = must(pgtest.Start(b.Context(), home, "fsync=on"))
		compared, repaired := p.timeRepair(b, since)
		if got := readBalances(b, connection); got != want {
			b.Errorf("the accounts have %s, want %s", got, want)
		}
		b.ReportMetric(paid.Seconds(), "paying-s")
		b.ReportMetric(compared.Seconds(), "compare-s")
		b.ReportMetric(repaired.Seconds(), "repair-s")
		b.ReportMetric(repaired.Seconds()/paid.Seconds(), "repair/paying")
	}
}

func newDatabaseFolder(b testing.TB) string {
	b.Helper()
	folder := must(os.MkdirTemp("", "pg")) //nolint:usetesting // A socket needs a short name.
	b.Cleanup(func() { _ = os.RemoveAll(folder) })
	return folder
}

func startOnPostgres(b *testing.B, connection string) (*testNode, []*household) {
	b.Helper()
	people := newFamilies(2 * benchPayers)
	tables := "CREATE TABLE insured (certno text PRIMARY KEY, psn_name text, insutype text, fen bigint);"
	for i, p := range people {
		fen := 50000_00 * (1 - i%2) // A beneficiary would have to use the own account first.
		tables += fmt.Sprintf("INSERT INTO insured VALUES ('%s', '%s', '%s', %d);", p.IDNumber, p.Name, p.Scheme, fen)
	}
	err := pgtest.Exec(b.Context(), connection, tables)
	if err == nil {
		_, _, err = postgres.Migrate(b.Context(), postgres.Migration{Connection: connection, Schema: "gongji"})
	}
	if err != nil {
		b.Fatal(err)
	}
	quiet := slog.New(slog.DiscardHandler)
	core := must(postgres.Open(b.Context(), postgres.Options{
		Connection: connection, Schema: "gongji", Connections: 16, Timeout: 2 * time.Second, Logger: quiet,
	}, postgres.Statements{
		Account: `SELECT certno AS account, psn_name AS name, insutype AS scheme, '1' AS status, fen AS balance,
			fen AS opening, extract(year FROM now() AT TIME ZONE 'Asia/Shanghai')::int AS year FROM insured WHERE certno = $1`,
		Take: "UPDATE insured SET fen = fen - $2 WHERE certno = $1 AND fen >= $2 RETURNING fen AS balance",
		Give: "UPDATE insured SET fen = fen + $2 WHERE certno = $1 RETURNING fen AS balance",
	}))
	b.Cleanup(func() { _ = core.Close() })
	p := setTuning(newTestbed(b, shanghai).newNodes(shanghai, 1)[0])
	p.deps.Core, p.deps.Logger, p.cfg.Adapter.PeopleFile = core, quiet, ""
	startAll(b, p)
	families := make([]*household, benchPayers)
	for i := range families {
		h := &household{sh: dial(b, p), payer: personOf(shanghai, people[2*i]), child: personOf(shanghai, people[2*i+1])}
		h.createGrant(b, h.sh, h.payer)
		families[i] = h
	}
	return p, families
}

func readBalances(b *testing.B, connection string) string {
	b.Helper()
	const query = "SELECT string_agg(fen::text, ' ' ORDER BY certno) FROM insured"
	return string(must(exec.CommandContext(b.Context(), "psql", "-XAtc", query, connection).Output()))
}

// timeRepair returns how long the comparison and the repair have taken. The node has no operators, so none approves.
func (p *testNode) timeRepair(b *testing.B, since time.Time) (time.Duration, time.Duration) {
	b.Helper()
	began, w := time.Now(), httptest.NewRecorder()
	body := bytes.NewReader(must(json.Marshal(admin.CoreRepair{Since: since})))
	q := httptest.NewRequestWithContext(b.Context(), http.MethodPost, "/admin/v1/core/repair", body)
	q.Header.Set("Content-Type", "application/json")
	if p.node.Admin().ServeHTTP(w, q); w.Code != http.StatusNoContent {
		b.Fatal(w.Body)
	}
	approved := time.Now()
	for status := (admin.Status{}); status.Core.State != admin.CoreAnswers; <-time.After(time.Second) {
		_, text := p.askAdmin(http.MethodGet, "/admin/v1/status?core=ask")
		if err := json.Unmarshal(text, &status); err != nil || time.Since(approved) > time.Hour {
			b.Fatalf("%v: %s", err, text)
		}
	}
	return approved.Sub(began), time.Since(approved)
}
