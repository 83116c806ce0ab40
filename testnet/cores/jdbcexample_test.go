//go:build integration && unix

package cores_test

// This file tests the example that vendors copy, examples/core/jdbc, on Java 8 and real databases.

import (
	"bufio"
	"context"
	"database/sql"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"gongji/adapters"
	"gongji/adapters/adaptertest"
	"gongji/adapters/mysql/mysqltest"
	"gongji/adapters/postgres/pgtest"
	"gongji/adapters/rest"
	"gongji/internal/freeport"
	"gongji/testnet/cores"
	"gongji/testnet/poll"
	"gongji/testnet/programtest"
	"gongji/testnet/topology"
)

// payer has 800.00 in the example's table, under a name with another separator.
var payer = adapters.Person{IDType: "01", Number: "110101198808080079", Name: "买买提·吐尔逊"}

// payersRow has 26 digits, as real person numbers do.
const payersRow = "psn_no = '11000000000000000000000004'"

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// example is a compiled copy of the example.
type example struct {
	dir    string
	env    []string
	blocks []string // the commands of its page: compile, start and check
}

// TestJDBCExample follows the example's page. It then sends duplicate and opposite calls to two instances at
// the same time, and kills one of them under load. The account table is the judge.
func TestJDBCExample(t *testing.T) { //nolint:tparallel // The databases share the example's folder.
	t.Parallel()
	e := compileExample(t)
	for name, start := range map[string]func(*testing.T, string) (topology.SessionCore, string){
		"postgres": startPostgres, "mariadb": startMariaDB,
	} {
		t.Run(name, func(t *testing.T) {
			owner, url := start(t, e.read(t, "accounts.sql")+e.read(t, "schema.sql"))
			db, err := cores.OpenDatabase(owner)
			must(t, err)
			t.Cleanup(func() { _ = db.Close() })
			s := &system{db: db, instances: [2]*instance{e.start(t, url), e.start(t, url)}}

			out := e.run(t, strings.ReplaceAll(e.blocks[2], "8480", s.instances[0].port))
			if !strings.Contains(out, "\nconforms: it can be connected") {
				t.Fatal(out)
			}
			adaptertest.RunFenceContract(t, s.instances[0].core)
			t.Run("opposite calls", s.raceOppositeCalls)
			t.Run("last money", s.raceForLastMoney)
			t.Run("duplicates and a restart", s.payThroughRestart)
			t.Run("pages", s.readPages)
		})
	}
}

func compileExample(t *testing.T) *example {
	t.Helper()
	programs := new(programtest.Folder)
	t.Cleanup(programs.Remove)
	cache, err := os.UserCacheDir()
	must(t, err)
	java8 := filepath.Join(cache, "gongji-center", "java8", "bin") // .ci/center installs it
	e := &example{dir: t.TempDir(), env: append(os.Environ(),
		"PATH="+java8+":"+filepath.Dir(programs.Gateway(t))+":"+os.Getenv("PATH"),
		// GBK is the default charset of a Chinese Windows. The example must not use it.
		"JAVA_TOOL_OPTIONS=-Dfile.encoding=GBK -XX:TieredStopAtLevel=1 -XX:+UseSerialGC")}
	must(t, os.CopyFS(e.dir, os.DirFS("../../examples/core/jdbc")))
	for _, block := range regexp.MustCompile("(?s)```sh\n(.*?)```").FindAllStringSubmatch(e.read(t, "README.md"), -1) {
		e.blocks = append(e.blocks, block[1])
	}
	if len(e.blocks) != 3 {
		t.Fatalf("the page has %d blocks of commands, but the test runs 3", len(e.blocks))
	}
	if version := e.run(t, "java -version"); !strings.Contains(version, ` version "1.8.`) {
		t.Fatalf("Java 8 is missing from %s: run .ci/center install\n%s", java8, version)
	}
	fetch, compile, _ := strings.Cut(e.blocks[0], "\n")
	// Maven runs on the machine's own Java, which has the machine's certificate authorities.
	(&example{dir: e.dir, env: os.Environ()}).run(t, fetch)
	e.run(t, compile)
	return e
}

func (e *example) read(t *testing.T, name string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(e.dir, name))
	must(t, err)
	return string(text)
}

func (e *example) command(ctx context.Context, script string) *exec.Cmd {
	c := exec.CommandContext(ctx, "bash", "-euc", script)
	c.Dir, c.Env, c.WaitDelay = e.dir, e.env, time.Second
	return c
}

func (e *example) run(t *testing.T, script string) string {
	t.Helper()
	out, err := e.command(t.Context(), script).CombinedOutput()
	if err != nil {
		t.Fatalf("%s\n%v:\n%s", script, err, out)
	}
	return string(out)
}

func newSocketFolder(t *testing.T) string {
	t.Helper()
	dir, err := os.MkdirTemp("", "db") //nolint:usetesting // A socket needs a short name.
	must(t, err)
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	return dir
}

func lendPort(t *testing.T) string {
	t.Helper()
	_, port, err := net.SplitHostPort(freeport.Addr(t))
	must(t, err)
	return port
}

// startPostgres returns the owner's connection and the JDBC URL of a database with the tables.
func startPostgres(t *testing.T, tables string) (topology.SessionCore, string) {
	t.Helper()
	port := lendPort(t)
	server, err := pgtest.Start(t.Context(), newSocketFolder(t), "listen_addresses=127.0.0.1", "port="+port)
	must(t, err)
	t.Cleanup(func() { must(t, server.Stop()) })
	owner := server.Connection(pgtest.User, "postgres") + " port=" + port
	must(t, pgtest.Exec(t.Context(), owner, tables))
	return topology.SessionCore{Postgres: owner}, "jdbc:postgresql://127.0.0.1:" + port + "/postgres?user=" + pgtest.User
}

func startMariaDB(t *testing.T, tables string) (topology.SessionCore, string) {
	t.Helper()
	port := lendPort(t)
	server, err := mysqltest.Start(t.Context(), mysqltest.MariaDB, newSocketFolder(t), "skip-networking=0", "port="+port)
	must(t, err)
	t.Cleanup(func() { must(t, server.Stop()) })
	owner := "root@unix(" + server.Socket() + ")/"
	must(t, mysqltest.Exec(t.Context(), owner, `CREATE DATABASE region; USE region;
		CREATE USER core@'127.0.0.1'; GRANT SELECT, INSERT, UPDATE ON region.* TO core@'127.0.0.1';`+"\n"+
		strings.ReplaceAll(tables, `VARCHAR(64) COLLATE "C"`, "VARBINARY(64)")))
	return topology.SessionCore{MySQL: owner + "region"}, "jdbc:mariadb://127.0.0.1:" + port + "/region?user=core"
}

// instance is one process of the example, with the gateway's adapter for it.
type instance struct {
	port    string
	core    *rest.Core
	command func() *exec.Cmd
	process *exec.Cmd
}

func (e *example) start(t *testing.T, url string) *instance {
	t.Helper()
	i := &instance{port: lendPort(t)}
	script := strings.NewReplacer("8480", i.port, "\njava ", "\nexec java ").Replace(e.blocks[1])
	script = regexp.MustCompile(`jdbc:[^']+`).ReplaceAllLiteralString(script, url)
	i.command = func() *exec.Cmd {
		c := e.command(t.Context(), script)
		c.Stderr = t.Output()
		return c
	}
	i.run(t)
	t.Cleanup(i.kill)
	// With one attempt, the adapter's retries cannot hide an error of the example.
	client, err := rest.NewClient(rest.Options{
		URL: "http://127.0.0.1:" + i.port + "/gongji/v1", AttemptsMax: 1, AttemptTimeout: time.Minute, FailuresMax: 1 << 20,
	})
	must(t, err)
	t.Cleanup(func() { _ = client.Close() })
	i.core = rest.NewCore(client, adapters.Capabilities{NativeHolds: true, RemembersRefusals: true, ReleaseIsFinal: true})
	return i
}

func (i *instance) run(t *testing.T) {
	t.Helper()
	i.process = i.command()
	out, err := i.process.StdoutPipe()
	must(t, err)
	must(t, i.process.Start())
	if line, err := bufio.NewReader(out).ReadString('\n'); !strings.HasPrefix(line, "listening") {
		t.Fatalf("the example has not started: %q, %v", line, err)
	}
}

func (i *instance) kill() { _, _ = i.process.Process.Kill(), i.process.Wait() }

// system is two instances on one database.
type system struct {
	db        *sql.DB
	instances [2]*instance
}

// race runs calls at the same time, on alternating instances.
func (s *system) race(calls ...func(*rest.Core) error) []error {
	results := make([]error, len(calls))
	var all sync.WaitGroup
	for i, call := range calls {
		all.Go(func() { results[i] = call(s.instances[i%2].core) })
	}
	all.Wait()
	return results
}

func (s *system) wantAccount(t *testing.T, balance, held int64) {
	t.Helper()
	var gotBalance, gotHeld int64
	const query = "SELECT FLOOR(balc * 100), FLOOR(held * 100) FROM insured WHERE " + payersRow
	must(t, s.db.QueryRowContext(t.Context(), query).Scan(&gotBalance, &gotHeld))
	if gotBalance != balance || gotHeld != held {
		t.Fatalf("the account has %d fen with %d held, want %d with %d", gotBalance, gotHeld, balance, held)
	}
}

func (s *system) resetAccount(t *testing.T) {
	t.Helper()
	_, err := s.db.ExecContext(t.Context(), "UPDATE insured SET balc = 800 WHERE "+payersRow)
	must(t, err)
}

func hold(ctx context.Context, ref string, fen int64) func(*rest.Core) error {
	return func(c *rest.Core) error {
		held, err := c.Hold(ctx, adapters.Call{Ref: ref}, payer, fen, 0)
		if err == nil && held != fen {
			return fmt.Errorf("%s holds %d fen, want %d", ref, held, fen)
		}
		return err
	}
}

func capture(ctx context.Context, ref string, fen int64) func(*rest.Core) error {
	return func(c *rest.Core) error { return c.Capture(ctx, adapters.Call{Ref: ref + "/c"}, ref, fen) }
}

func release(ctx context.Context, ref string) func(*rest.Core) error {
	return func(c *rest.Core) error { return c.Release(ctx, adapters.Call{Ref: ref + "/r"}, ref) }
}

func refund(ctx context.Context, ref, hold string, fen int64) func(*rest.Core) error {
	return func(c *rest.Core) error { return c.Refund(ctx, adapters.Call{Ref: ref}, hold, fen) }
}

// describe returns the reasons of results, with "done" for a success.
func describe(results []error) string {
	var words []string
	for _, err := range results {
		switch reason := adapters.ReasonOf(err); {
		case err == nil:
			words = append(words, "done")
		case reason != "":
			words = append(words, string(reason))
		default:
			words = append(words, err.Error())
		}
	}
	return strings.Join(words, "/")
}

func wantOneOf(t *testing.T, results []error, allowed ...string) {
	t.Helper()
	if got := describe(results); !slices.Contains(allowed, got) {
		t.Fatalf("the calls have ended as %q, want one of %q", got, allowed)
	}
}

// raceOppositeCalls lets each call race with the one that undoes it. The money must follow the responses.
func (s *system) raceOppositeCalls(t *testing.T) {
	ctx, balance := t.Context(), int64(800_00)
	for round := range 30 {
		ref := fmt.Sprint("opposite-", round)
		wantOneOf(t, s.race(hold(ctx, ref, 1_00), release(ctx, ref)), "done/done", "released/done")
		s.wantAccount(t, balance, 0)

		ref = strings.ToUpper(ref) // This is another reference.
		wantOneOf(t, s.race(hold(ctx, ref, 3_00)), "done")
		ended := s.race(capture(ctx, ref, 2_00), release(ctx, ref))
		wantOneOf(t, ended, "done/captured", "released/done")
		if ended[0] == nil {
			balance -= 2_00
		}
		s.wantAccount(t, balance, 0)

		ref += "-paid"
		wantOneOf(t, append(s.race(hold(ctx, ref, 2_00)), s.race(capture(ctx, ref, 2_00))...), "done/done")
		void := func(c *rest.Core) error { return c.Void(ctx, adapters.Call{Ref: ref + "/v"}, ref+"/1") }
		voided := s.race(refund(ctx, ref+"/1", ref, 50), void)
		wantOneOf(t, voided, "done/captured", "released/done")
		if voided[0] == nil {
			balance += 50
		}
		wantOneOf(t, s.race(refund(ctx, ref+"/2", ref, 1_50), refund(ctx, ref+"/3", ref, 1_50)), "done/above", "above/done")
		balance -= 50
		s.wantAccount(t, balance, 0)
	}
}

// raceForLastMoney sends sixteen holds for an account that covers eight. Nobody else can spend the held money.
func (s *system) raceForLastMoney(t *testing.T) {
	s.resetAccount(t)
	var holds, releases []func(*rest.Core) error
	for i := range 16 {
		holds = append(holds, hold(t.Context(), fmt.Sprint("last-", i), 100_00))
		releases = append(releases, release(t.Context(), fmt.Sprint("last-", i)))
	}
	first := describe(s.race(holds...))
	if strings.Count(first, "done") != 8 || strings.Count(first, "balance") != 8 {
		t.Fatalf("the holds have ended as %s", first)
	}
	if _, err := s.db.ExecContext(t.Context(), "UPDATE insured SET balc = balc - 0.01 WHERE "+payersRow); err == nil {
		t.Error("another program has spent held money")
	}
	s.wantAccount(t, 800_00, 800_00)
	must(t, errors.Join(s.race(releases...)...))
	wantOneOf(t, s.race(holds...), first)
	s.wantAccount(t, 800_00, 0)
}

// payThroughRestart sends each call four times at once, and kills one instance halfway. It then repeats all calls.
func (s *system) payThroughRestart(t *testing.T) {
	s.resetAccount(t)
	const payers, payments = 4, 10
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	var finished, failed atomic.Int64
	halfway := make(chan struct{})
	// Only the instance that is killed may fail. Its calls are retried, as the gateway would.
	retry := func(call func(*rest.Core) error) func(*rest.Core) error {
		return func(c *rest.Core) error {
			err := call(c)
			for err != nil && adapters.ReasonOf(err) == "" && c == s.instances[0].core && poll.Pause(ctx, time.Second/10) {
				failed.Add(1)
				err = call(c)
			}
			return err
		}
	}
	pay := func(who int) {
		for n := range payments {
			ref := fmt.Sprint("restart-", who, "-", n)
			steps := []func(*rest.Core) error{hold(ctx, ref, 5_00), capture(ctx, ref, 3_00), refund(ctx, ref+"/1", ref, 1_00)}
			for _, call := range steps {
				if err := errors.Join(s.race(retry(call), retry(call), retry(call), retry(call))...); err != nil {
					t.Errorf("%s: %v", ref, err)
				}
			}
			if finished.Add(1) == payers*payments/2 {
				close(halfway)
			}
		}
	}
	var all sync.WaitGroup
	defer all.Wait()
	for who := range payers {
		all.Go(func() { pay(who) })
	}
	<-halfway
	s.instances[0].kill()
	s.instances[0].run(t)
	all.Wait()
	if failed.Load() == 0 {
		t.Error("the restart has interrupted no call")
	}
	s.wantAccount(t, 800_00-payers*payments*2_00, 0)
	for who := range payers {
		pay(who)
	}
	s.wantAccount(t, 800_00-payers*payments*2_00, 0)
}

// readPages lists more movements and open holds than fit on a page. The movements all have the same time.
func (s *system) readPages(t *testing.T) {
	const count = adapters.EntriesMax + 2
	day := time.Date(2020, 1, 2, 0, 0, 0, 0, adapters.Beijing())
	var entries, holds, want []string
	for i := range count {
		ref := fmt.Sprintf("page-%04d", i)
		want = append(want, ref)
		entries = append(entries,
			fmt.Sprintf("('9%025d', %d, %d, 'hold', '%s', 1, 1, 1)", 10+i/3, 1+i%3, day.UnixMilli(), ref))
		holds = append(holds, fmt.Sprintf("('%s', 'open', NULL, '10', %d, 1, 0, 0)", ref, day.UnixMilli()))
	}
	for table, rows := range map[string][]string{"gongji_entry": entries, "gongji_hold": holds} {
		insert := "INSERT INTO " + table + " VALUES " + strings.Join(rows, ",") //nolint:gosec // the test's own rows
		_, err := s.db.ExecContext(t.Context(), insert)
		must(t, err)
	}
	core := s.instances[1].core
	var moved, open []string
	var entryCursor, holdCursor string
	for range 2 {
		movements, next, err := core.Entries(t.Context(), day, entryCursor)
		must(t, err)
		for _, m := range movements {
			moved = append(moved, m.Ref)
		}
		entryCursor = next
		page, next, err := core.OpenHolds(t.Context(), holdCursor)
		must(t, err)
		for _, h := range page {
			open = append(open, h.Ref)
		}
		holdCursor = next
	}
	if !slices.Equal(moved, want) || !slices.Equal(open, want) || entryCursor+holdCursor != "" {
		t.Errorf("two pages have %d movements and %d open holds, want %d of each in order", len(moved), len(open), count)
	}
	if before, _, err := core.Entries(t.Context(), day.AddDate(0, 0, -1), ""); len(before) > 0 || err != nil {
		t.Errorf("the day before has %d movements: %v", len(before), err)
	}
}
