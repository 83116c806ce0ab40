//go:build integration

package postgres_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"gongji/adapters"
	"gongji/adapters/postgres"
	"gongji/adapters/postgres/pgtest"
)

// server is the PostgreSQL of all tests here; each test has a database of its own.
var server *pgtest.Server

func TestMain(m *testing.M) { os.Exit(runTests(m)) }

func runTests(m *testing.M) int {
	dir, err := os.MkdirTemp("", "pg")
	if err == nil {
		defer func() { _ = os.RemoveAll(dir) }()
		// A database with synchronous_commit = on waits for a standby that never comes: its commits have no answer.
		server, err = pgtest.Start(context.Background(), dir, "synchronous_standby_names=nobody", "synchronous_commit=local")
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	defer func() { _ = server.Stop() }()
	return m.Run()
}

var (
	anna   = adapters.Person{IDType: "01", Number: "110101199003070011", Name: "安娜"}
	boris  = adapters.Person{IDType: "01", Number: "110101198507150029", Name: "伯仁"}
	celia  = adapters.Person{IDType: "01", Number: "110101201012120033", Name: "赛丽"}
	nobody = adapters.Person{IDType: "01", Number: "110101197001010040", Name: "无名"}
)

// A region's table as regions have it: yuan with two places, codes as text, and a list of movements of its own.
const regionTables = `
create table insured (psn_no bigint primary key, certno char(18) unique, psn_name text, insutype char(3), stas text,
	balc numeric(16,2) not null check (balc >= 0));
create table flow (psn_no bigint not null references insured, kind text not null, ref text not null, amt numeric(16,2),
	primary key (kind, ref));
insert into insured values (1, '110101199003070011', '安娜', '310', '1', 50.00),
	(2, '110101198507150029', '伯仁', '310', '2', 50),
	(3, '110101201012120033', '赛丽', '390', '1', 0);`

// testStatements are those of docs/core-sql.md, without the column owner_name.
func testStatements() postgres.Statements {
	return postgres.Statements{
		Account: `SELECT psn_no AS account, psn_name AS name, insutype AS scheme, stas AS status,
			(balc * 100)::bigint AS balance FROM insured WHERE certno = $1`,
		Take: `WITH a AS (UPDATE insured SET balc = balc - $2::bigint / 100.0
				WHERE psn_no = $1 AND balc >= $2::bigint / 100.0 RETURNING psn_no, balc),
			f AS (INSERT INTO flow SELECT psn_no, $4, $3, -$2::bigint / 100.0 FROM a)
			SELECT (balc * 100)::bigint AS balance FROM a`,
		Give: `WITH a AS (UPDATE insured SET balc = balc + $2::bigint / 100.0 WHERE psn_no = $1 RETURNING psn_no, balc, stas),
			f AS (INSERT INTO flow SELECT psn_no, 'back ' || $4, $3, $2::bigint / 100.0 FROM a)
			SELECT (balc * 100)::bigint AS balance, stas AS status FROM a`,
	}
}

// namedStatements also return the optional column owner_name.
func namedStatements() postgres.Statements {
	s, named := testStatements(), strings.NewReplacer("RETURNING psn_no,", "RETURNING psn_no, psn_name,",
		"SELECT (balc", "SELECT psn_name AS owner_name, (balc")
	s.Take, s.Give = named.Replace(s.Take), named.Replace(s.Give)
	return s
}

var databases atomic.Int64

// region is a database with accounts, and the adapter's tables.
type region struct {
	name    string // of the database
	options postgres.Options
	conn    *pgx.Conn // of the region's own programs
}

func newRegion(t testing.TB) *region {
	t.Helper()
	return newRegionOn(t, server, "")
}

// newRegionOn creates a region's database on a server, with further clauses of CREATE DATABASE.
func newRegionOn(t testing.TB, on *pgtest.Server, clauses string) *region {
	t.Helper()
	name := fmt.Sprintf("region%d", databases.Add(1))
	must(t, pgtest.Exec(t.Context(), on.Connection(pgtest.User, "postgres"), "create database "+name+clauses))
	r := &region{name: name, options: postgres.Options{
		Connection: on.Connection(pgtest.User, name), Schema: "gongji", Connections: 16, Timeout: 20 * time.Second,
		Logger: slog.New(slog.NewTextHandler(t.Output(), nil)),
	}}
	r.conn = connect(t, r.options.Connection)
	execSQL(t, r.conn, `select set_config('client_encoding', 'UTF8', false)
		where current_setting('server_encoding') = 'EUC_CN'`)
	execSQL(t, r.conn, regionTables)
	migration := postgres.Migration{Connection: r.options.Connection, Schema: r.options.Schema}
	if _, _, err := postgres.Migrate(t.Context(), migration); err != nil {
		t.Fatal(err)
	}
	return r
}

func connect(t testing.TB, connection string) *pgx.Conn {
	t.Helper()
	conn, err := pgx.Connect(t.Context(), connection)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = conn.Close(context.Background()) })
	return conn
}

func execSQL(t testing.TB, conn *pgx.Conn, sql string) {
	t.Helper()
	if _, err := conn.Exec(t.Context(), sql); err != nil {
		t.Fatalf("%s: %v", sql, err)
	}
}

func (r *region) openCore(t testing.TB, s postgres.Statements) *postgres.Core {
	t.Helper()
	core, err := postgres.Open(t.Context(), r.options, s)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = core.Close() })
	return core
}

// newFolder returns a folder whose name is short enough for a socket.
func newFolder(t testing.TB) string {
	t.Helper()
	dir, err := os.MkdirTemp("", "pg") //nolint:usetesting // a socket needs a short name
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	return dir
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// holdFen holds fen of anna's account.
func holdFen(ctx context.Context, core *postgres.Core, ref string, fen int64) error {
	_, err := core.Hold(ctx, adapters.Call{Ref: ref}, anna, fen, 0)
	return err
}

// wantError fails unless err is of a kind and says some words.
func wantError(t testing.TB, err, kind error, words string) {
	t.Helper()
	if !errors.Is(err, kind) || !strings.Contains(err.Error(), words) {
		t.Errorf("got %v\nwant %v with %q", err, kind, words)
	}
}

func (r *region) wantBalance(t testing.TB, fen int64) {
	t.Helper()
	if got := r.balance(t); got != fen {
		t.Errorf("the region's table has %d fen, want %d", got, fen)
	}
}

// queryNumber asks the region's database for one number.
func (r *region) queryNumber(t testing.TB, sql string) int64 {
	t.Helper()
	var n int64
	if err := r.conn.QueryRow(t.Context(), sql).Scan(&n); err != nil {
		t.Fatalf("%s: %v", sql, err)
	}
	return n
}

// balance is what the region's own table has, in fen.
func (r *region) balance(t testing.TB) int64 {
	t.Helper()
	return r.queryNumber(t, "select (balc * 100)::bigint from insured where psn_no = 1")
}

// waitUntil asks again and again, for at most a minute.
func waitUntil(t testing.TB, what string, done func() bool) {
	t.Helper()
	tick := time.NewTicker(10 * time.Millisecond)
	defer tick.Stop()
	for end := time.After(time.Minute); !done(); {
		select {
		case <-tick.C:
		case <-end:
			t.Fatalf("never: %s", what)
		}
	}
}

// awaitAnswer repeats a call under its reference until its outcome is known, and returns the refusal.
func awaitAnswer(t testing.TB, call func() error) adapters.Reason {
	t.Helper()
	var reason adapters.Reason
	waitUntil(t, "an answer", func() bool {
		err := call()
		reason = adapters.ReasonOf(err)
		return err == nil || reason != ""
	})
	return reason
}
