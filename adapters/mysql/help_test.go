//go:build integration

package mysql_test

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"gongji/adapters"
	"gongji/adapters/mysql"
	"gongji/adapters/mysql/mysqltest"
)

var flavors = []mysqltest.Flavor{mysqltest.MySQL, mysqltest.MariaDB}

// servers are shared by the tests, and each test has its own databases.
var servers = make([]*mysqltest.Server, len(flavors))

// folder has the data of the servers, and an unused data folder for each flavor.
var folder string

// copyData returns a new server's folder.
func copyData(flavor mysqltest.Flavor, name string) (string, error) {
	dir := filepath.Join(folder, string(flavor)+"-"+name)
	return dir, errors.Join(os.RemoveAll(dir), os.CopyFS(dir, os.DirFS(filepath.Join(folder, string(flavor)))))
}

// startShared starts a server that is not strict, and whose default isolation level takes gap locks.
func startShared(flavor mysqltest.Flavor) (*mysqltest.Server, error) {
	if err := mysqltest.Create(context.Background(), flavor, filepath.Join(folder, string(flavor))); err != nil {
		return nil, err
	}
	dir, err := copyData(flavor, "shared")
	if err != nil {
		return nil, err
	}
	return mysqltest.Start(context.Background(), flavor, dir, "sql-mode=", "skip-log-bin")
}

func TestMain(m *testing.M) { os.Exit(runTests(m)) }

func runTests(m *testing.M) int {
	var err error
	if folder, err = os.MkdirTemp("", "my"); err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	defer func() { _ = os.RemoveAll(folder) }()
	var starting sync.WaitGroup
	failures := make([]error, len(flavors))
	for i, flavor := range flavors {
		starting.Go(func() { servers[i], failures[i] = startShared(flavor) })
	}
	starting.Wait()
	defer func() {
		for i, s := range servers {
			if failures[i] == nil {
				_ = s.Kill()
			}
		}
	}()
	if err = errors.Join(failures...); err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	return m.Run()
}

// onEachServer runs a test in parallel with a new region on MySQL and on MariaDB.
func onEachServer(t *testing.T, test func(t *testing.T, r *region)) {
	t.Helper()
	for i, flavor := range flavors {
		t.Run(string(flavor), func(t *testing.T) {
			t.Parallel()
			test(t, newRegion(t, servers[i]))
		})
	}
}

var (
	anna   = adapters.Person{IDType: "01", Number: "110101199003070011", Name: "安娜"}
	boris  = adapters.Person{IDType: "01", Number: "110101198507150029", Name: "伯仁"}
	celia  = adapters.Person{IDType: "01", Number: "110101201012120033", Name: "赛丽"}
	nobody = adapters.Person{IDType: "01", Number: "110101197001010040", Name: "无名"}
)

const regionTables = `
create table insured (psn_no bigint primary key, certno char(18) unique, psn_name varchar(50), insutype char(3),
	stas char(1), balc decimal(16,2) not null check (balc >= 0));
create table flow (psn_no bigint not null, kind varchar(16), ref varbinary(64), amt decimal(16,2),
	primary key (kind, ref), foreign key (psn_no) references insured (psn_no));
insert into insured values (1, '110101199003070011', '安娜', '310', '1', 50.00),
	(2, '110101198507150029', '伯仁', '310', '2', 50), (3, '110101201012120033', '赛丽', '390', '1', 0);`

func testStatements() mysql.Statements {
	return mysql.Statements{
		Account: `SELECT psn_no AS account, psn_name AS name, insutype AS scheme, stas AS status,
			FLOOR(balc * 100) AS balance FROM insured WHERE certno = $1`,
		Take: []string{
			"UPDATE insured SET balc = balc - $2 / 100 WHERE psn_no = $1 AND balc >= $2 / 100",
			"INSERT INTO flow VALUES ($1, $4, $3, -$2 / 100)",
			"SELECT FLOOR(balc * 100) AS balance FROM insured WHERE psn_no = $1",
		},
		Give: []string{
			"UPDATE insured SET balc = balc + $2 / 100 WHERE psn_no = $1",
			"INSERT INTO flow VALUES ($1, CONCAT('back ', $4), $3, $2 / 100)",
			"SELECT FLOOR(balc * 100) AS balance, stas AS status FROM insured WHERE psn_no = $1",
		},
	}
}

// namedStatements also return the optional column owner_name.
func namedStatements() mysql.Statements {
	s := testStatements()
	for _, list := range [][]string{s.Take, s.Give} {
		list[2] = strings.Replace(list[2], "SELECT", "SELECT psn_name AS owner_name,", 1)
	}
	return s
}

var databases atomic.Int64

// region is a database with accounts, and another one with the adapter's tables.
type region struct {
	name    string
	server  *mysqltest.Server
	options mysql.Options // of a user with the least privileges
	db      *sql.DB       // of the region's own programs
}

func newRegion(t testing.TB, server *mysqltest.Server) *region {
	t.Helper()
	name := fmt.Sprintf("region%d", databases.Add(1))
	r := &region{name: name, server: server, options: mysql.Options{
		Connection: server.Connection(name, name), Schema: name + "_gongji", Connections: 16, Timeout: 20 * time.Second,
		Logger: slog.New(slog.NewTextHandler(t.Output(), &slog.HandlerOptions{Level: slog.LevelError})),
	}}
	must(t, mysqltest.Exec(t.Context(), server.Connection(mysqltest.User, ""), fmt.Sprintf(`create database %[1]s;
		use %[1]s; %[2]s create user %[1]s@localhost; grant select, update on insured to %[1]s@localhost;
		grant insert on flow to %[1]s@localhost`, name, regionTables)))
	owner := server.Connection(mysqltest.User, name)
	_, _, err := mysql.Migrate(t.Context(),
		mysql.Migration{Connection: owner, Schema: r.options.Schema, Nodes: r.options.Connection})
	must(t, err)
	r.db, err = mysqltest.Open(owner)
	must(t, err)
	t.Cleanup(func() { _ = r.db.Close() })
	return r
}

func (r *region) openCore(t testing.TB, s mysql.Statements) *mysql.Core {
	t.Helper()
	core, err := mysql.Open(t.Context(), r.options, s)
	must(t, err)
	t.Cleanup(func() { _ = core.Close() })
	return core
}

func (r *region) queryNumber(t testing.TB, query string) int64 {
	t.Helper()
	var n int64
	if err := r.db.QueryRowContext(t.Context(), query).Scan(&n); err != nil {
		t.Fatalf("%s: %v", query, err)
	}
	return n
}

// wantBalance reads the region's own tables: the account, and the movements that must explain it.
func (r *region) wantBalance(t testing.TB, fen int64) {
	t.Helper()
	balance := r.queryNumber(t, "select floor(balc * 100) from insured where psn_no = 1")
	moved := r.queryNumber(t, "select floor(coalesce(sum(amt), 0) * 100) from flow where psn_no = 1")
	if balance != fen || moved != fen-5000 {
		t.Errorf("the region's table has %d fen after movements of %d, want %d", balance, moved, fen)
	}
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func (r *region) execSQL(t testing.TB, statements string) {
	t.Helper()
	if _, err := r.db.ExecContext(t.Context(), statements); err != nil {
		t.Fatalf("%s: %v", statements, err)
	}
}

// await waits until a query returns more than 0.
func (r *region) await(t testing.TB, query string) {
	t.Helper()
	waitUntil(t, query, func() bool { return r.queryNumber(t, query) > 0 })
}

// sessions is the end of a query for the gateway's sessions.
func (r *region) sessions() string {
	return " from information_schema.processlist where user = '" + r.name + "'"
}

// beginProgram starts a transaction of one of the region's own programs.
func (r *region) beginProgram(t testing.TB, statements string) *sql.Tx {
	t.Helper()
	tx, err := r.db.BeginTx(t.Context(), nil)
	must(t, err)
	_, err = tx.ExecContext(t.Context(), statements)
	must(t, err)
	return tx
}

func holdFen(ctx context.Context, core *mysql.Core, ref string, fen int64) error {
	_, err := core.Hold(ctx, adapters.Call{Ref: ref}, anna, fen, 0)
	return err
}

func captureFen(ctx context.Context, core *mysql.Core, ref string, fen int64) error {
	return core.Capture(ctx, adapters.Call{Ref: ref + "/c"}, ref, fen)
}

func inBackground(call func() error) chan error {
	done := make(chan error, 1)
	go func() { done <- call() }()
	return done
}

// wantError fails unless err is of a kind and contains some words.
func wantError(t testing.TB, err, kind error, words string) {
	t.Helper()
	if !errors.Is(err, kind) || !strings.Contains(err.Error(), words) {
		t.Errorf("got %v\nwant %v with %q", err, kind, words)
	}
}

func waitUntil(t testing.TB, what string, done func() bool) {
	t.Helper()
	if !poll(done) {
		t.Fatalf("never: %s", what)
	}
}

// poll reports whether done became true in time.
func poll(done func() bool) bool {
	tick := time.NewTicker(20 * time.Millisecond)
	defer tick.Stop()
	for end := time.After(40 * time.Second); !done(); {
		select {
		case <-tick.C:
		case <-end:
			return false
		}
	}
	return true
}

// retry repeats a call until it succeeds or is rejected, and returns its last error. It never ends the test, so any
// goroutine may use it.
func retry(call func() error) error {
	var err error
	poll(func() bool {
		err = call()
		return err == nil || adapters.ReasonOf(err) != ""
	})
	return err
}
