//go:build integration && !race

package node_test

// This file has the core systems of lostwrites_test.go: one PostgreSQL server with a database for each region, and the
// example of an HTTP core system as two shards behind a router.

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"

	"go.yaml.in/yaml/v3"

	"gongji/adapters/postgres"
	"gongji/adapters/postgres/pgtest"
	"gongji/gateway/config"
)

// jointStep is done once, when all regions of a server are ready for it.
type jointStep struct {
	awaited sync.WaitGroup
	run     func() error
}

// sharedPostgres is backed up, stopped and restored once for all its regions.
type sharedPostgres struct {
	server                *pgtest.Server
	members               int
	backUp, stop, restore jointStep
}

func startSharedPostgres(t *testing.T) *sharedPostgres {
	t.Helper()
	home, backup := newDatabaseFolder(t), newDatabaseFolder(t)
	s := &sharedPostgres{server: must(pgtest.Start(t.Context(), home))}
	t.Cleanup(func() { _ = s.server.Stop() })
	s.backUp.run = sync.OnceValue(func() error {
		standby, err := s.server.StartStandby(t.Context(), backup)
		if err != nil {
			return err
		}
		return errors.Join(standby.Stop(), os.Remove(backup+"/data/standby.signal"))
	})
	s.stop.run = sync.OnceValue(s.server.Stop)
	s.restore.run = sync.OnceValue(func() error {
		if err := errors.Join(os.RemoveAll(home+"/data"), os.Rename(backup+"/data", home+"/data")); err != nil {
			return err
		}
		restored, err := pgtest.Start(t.Context(), home)
		s.server = cmp.Or(restored, s.server)
		return err
	})
	return s
}

// postgresMember is one region's database.
type postgresMember struct {
	*sharedPostgres

	t                *testing.T
	name, connection string
	arrivals         map[*jointStep]func()
}

// join must precede the start of all members.
func (s *sharedPostgres) join() *postgresMember {
	s.members++
	m := &postgresMember{sharedPostgres: s, name: fmt.Sprint("region", s.members), arrivals: map[*jointStep]func(){}}
	m.connection = s.server.Connection(pgtest.User, m.name)
	for _, step := range []*jointStep{&s.backUp, &s.stop, &s.restore} {
		step.awaited.Add(1)
		m.arrivals[step] = sync.OnceFunc(step.awaited.Done)
	}
	return m
}

// leave lets the others continue if the region's test has failed, or was not selected.
func (m *postgresMember) leave() {
	for _, arrive := range m.arrivals {
		arrive()
	}
}

func (m *postgresMember) take(step *jointStep) {
	m.arrivals[step]()
	step.awaited.Wait()
	if err := step.run(); err != nil {
		m.t.Fatal(err)
	}
}

// connect uses the tables and the queries of the manual.
func (m *postgresMember) connect(t *testing.T, adapter *config.Adapter) lossyCore {
	t.Helper()
	m.t = t
	page := string(must(os.ReadFile("../../docs/core-sql.md")))
	tables := regexp.MustCompile("(?s)```sql\n(.*?)```").FindStringSubmatch(page)[1]
	for i, p := range listLossPeople() {
		tables += fmt.Sprintf("INSERT INTO insured VALUES ('%d', '%s', '%s', '%s', '1', %s, %[5]s);",
			i+1, p.IDNumber, p.Name, p.Scheme, p.Balance)
	}
	settings := struct{ Adapter *config.Adapter }{adapter}
	err := errors.Join(
		yaml.Unmarshal([]byte(regexp.MustCompile("(?s)```yaml\n(.*?)```").FindStringSubmatch(page)[1]), &settings),
		pgtest.Exec(t.Context(), m.server.Connection(pgtest.User, "postgres"), "CREATE DATABASE "+m.name),
		pgtest.Exec(t.Context(), m.connection, tables))
	_, _, failed := postgres.Migrate(t.Context(), postgres.Migration{Connection: m.connection, Schema: "gongji"})
	file := filepath.Join(t.TempDir(), "core.connection")
	if err = errors.Join(err, failed, os.WriteFile(file, []byte(m.connection), 0o600)); err != nil {
		t.Fatal(err)
	}
	adapter.Postgres.ConnectionFile, adapter.Postgres.Connections = file, 4 // All regions share the server's limit.
	return m
}

func (m *postgresMember) backUp() { m.take(&m.sharedPostgres.backUp) }

func (m *postgresMember) lose(others *otherBills) {
	m.take(&m.stop)
	others.start()
	m.take(&m.restore)
}

func (m *postgresMember) readTables() coreTables {
	var got coreTables
	out := runProgram(m.t, "psql", "-XAt", "-F", " ", "-c", `SELECT (a.balc * 100)::bigint, (b.balc * 100)::bigint,
		(SELECT count(*) FROM premium) FROM insured a, insured b WHERE a.psn_no = '1' AND b.psn_no = '3'`, m.connection)
	must(fmt.Sscan(out, &got.payer, &got.otherPayer, &got.premiums))
	return got
}

func (m *postgresMember) setPayerStatus(status string) {
	update := "UPDATE insured SET stas = '" + status + "' WHERE psn_no = '1'"
	if err := pgtest.Exec(m.t.Context(), m.connection, update); err != nil {
		m.t.Fatal(err)
	}
}

func runProgram(t *testing.T, name string, args ...string) string {
	t.Helper()
	out, err := exec.CommandContext(t.Context(), name, args...).CombinedOutput()
	if err != nil {
		t.Fatalf("%s: %v: %s", name, err, out)
	}
	return string(out)
}

// shard is a process of the example core system.
type shard struct {
	url, data string
	kill      func()
}

// shardRouter sends each call to the shard of its person or hold, and merges the lists of both.
type shardRouter struct {
	t    *testing.T
	dir  string
	http *http.Client

	mu     sync.Mutex
	shards [2]shard
	homes  map[string]int // the shard of each identity number and reference; unknown ones go to the healthy shard
}

const healthyShard, failingShard = 0, 1

func connectShards(t *testing.T, adapter *config.Adapter) lossyCore {
	t.Helper()
	r := &shardRouter{t: t, dir: t.TempDir(), http: &http.Client{Transport: new(http.Transport)}, homes: map[string]int{}}
	var accounts [2][]map[string]string
	for i, p := range listLossPeople() {
		home := failingShard
		if i == 2 || i == 3 {
			home = healthyShard
		}
		r.homes[p.IDNumber] = home
		accounts[home] = append(accounts[home], map[string]string{
			"account": fmt.Sprint(i + 1), "id_type": "01", "id_number": p.IDNumber, "name": p.Name, "scheme": p.Scheme,
			"status": p.Status, "balance": p.Balance,
		})
	}
	for i, list := range accounts {
		text := must(json.Marshal(map[string]any{"accounts": list}))
		if err := os.WriteFile(r.accountsFile(i), text, 0o600); err != nil {
			t.Fatal(err)
		}
		r.shards[i] = r.startShard(i, fmt.Sprint("data", i))
	}
	server := httptest.NewServer(r)
	t.Cleanup(r.http.CloseIdleConnections)
	t.Cleanup(server.Close)
	adapter.Kind, adapter.REST.URL, adapter.REST.Premiums = config.AdapterREST, server.URL, true
	return r
}

func (r *shardRouter) accountsFile(i int) string { return filepath.Join(r.dir, fmt.Sprint(i, ".json")) }

func (r *shardRouter) startShard(i int, folder string) shard {
	data := filepath.Join(r.dir, folder)
	process := exec.CommandContext(r.t.Context(), "python3", "../../examples/core/python/core.py", "serve",
		"--accounts", r.accountsFile(i), "--data", data, "--listen", "127.0.0.1:0")
	process.Stderr = r.t.Output()
	out := must(process.StdoutPipe())
	if err := process.Start(); err != nil {
		r.t.Fatal(err)
	}
	kill := sync.OnceFunc(func() { _, _ = process.Process.Kill(), process.Wait() })
	r.t.Cleanup(kill)
	line, err := bufio.NewReader(out).ReadString('\n')
	if err != nil {
		r.t.Fatalf("the shard says %q (%v), not where it listens", line, err)
	}
	return shard{regexp.MustCompile(`http://\S+`).FindString(line), filepath.Join(data, "core.db"), kill}
}

// runSQLite runs Python statements, for which the two shards are db[0] and db[1].
func (r *shardRouter) runSQLite(script string) string {
	return runProgram(r.t, "python3", "-S", "-c",
		"import sqlite3, sys; db = [sqlite3.connect(f, isolation_level=None) for f in sys.argv[1:]]; "+script,
		r.shards[healthyShard].data, r.shards[failingShard].data)
}

func (r *shardRouter) backUp() {
	if err := os.Mkdir(filepath.Join(r.dir, "copy"), 0o700); err != nil {
		r.t.Fatal(err)
	}
	r.runSQLite(fmt.Sprintf("db[1].backup(sqlite3.connect(%q))", filepath.Join(r.dir, "copy", "core.db")))
}

// lose fails over between two calls, so that the gateway sees no error.
func (r *shardRouter) lose(others *otherBills) {
	others.start()
	standby := r.startShard(failingShard, "copy")
	others.awaitMore()
	r.mu.Lock()
	defer r.mu.Unlock()
	r.shards[failingShard].kill()
	r.shards[failingShard] = standby
}

func (r *shardRouter) readTables() coreTables {
	var got coreTables
	out := r.runSQLite(`free = "SELECT balance - held FROM accounts WHERE account = "
print(*db[1].execute(free + "'1'").fetchone(), *db[0].execute(free + "'3'").fetchone(),
      *db[1].execute("SELECT count(*) FROM premiums").fetchone())`)
	must(fmt.Sscan(out, &got.payer, &got.otherPayer, &got.premiums))
	return got
}

func (r *shardRouter) setPayerStatus(status string) {
	r.runSQLite(`db[1].execute("UPDATE accounts SET status = '` + status + `' WHERE account = '1'")`)
}

func (r *shardRouter) ServeHTTP(w http.ResponseWriter, q *http.Request) {
	r.mu.Lock()
	defer r.mu.Unlock()
	var response map[string]any
	body, err := io.ReadAll(q.Body)
	if err == nil {
		response, err = r.route(q.Context(), q.URL.Path, body)
	}
	if err != nil {
		http.Error(w, err.Error(), http.StatusBadGateway)
		return
	}
	w.Header().Set("Content-Type", "application/json")
	_, _ = w.Write(must(json.Marshal(response)))
}

func (r *shardRouter) route(ctx context.Context, path string, body []byte) (map[string]any, error) {
	switch strings.TrimPrefix(path, "/") {
	case "entries":
		return r.callBoth(ctx, path, body, "entries", "time")
	case "holds/open":
		return r.callBoth(ctx, path, body, "holds", "ref")
	case "generation/raise":
		return r.callBoth(ctx, path, body, "", "")
	}
	var call struct {
		Ref, Hold, Refund string
		Person            struct {
			Number string `json:"id_number"`
		}
	}
	if err := json.Unmarshal(body, &call); err != nil {
		return nil, err
	}
	home := r.homes[cmp.Or(call.Person.Number, call.Hold, call.Refund, call.Ref)]
	if call.Ref != "" {
		r.homes[call.Ref] = home
	}
	return r.call(ctx, home, path, body)
}

// callBoth merges a list of both responses in the order of a field. No list of these tests has a second page.
func (r *shardRouter) callBoth(ctx context.Context, path string, body []byte, list, by string) (map[string]any, error) {
	first, err := r.call(ctx, healthyShard, path, body)
	second, failed := r.call(ctx, failingShard, path, body)
	if err = errors.Join(err, failed); err != nil || first[list] == nil {
		return first, err
	}
	all := append(first[list].([]any), second[list].([]any)...)
	slices.SortStableFunc(all, func(a, b any) int {
		return strings.Compare(a.(map[string]any)[by].(string), b.(map[string]any)[by].(string))
	})
	first[list] = all
	return first, nil
}

func (r *shardRouter) call(ctx context.Context, home int, path string, body []byte) (map[string]any, error) {
	q := must(http.NewRequestWithContext(ctx, http.MethodPost, r.shards[home].url+path, bytes.NewReader(body)))
	response, err := r.http.Do(q)
	if err != nil {
		return nil, err
	}
	defer func() { _ = response.Body.Close() }()
	var fields map[string]any
	decoder := json.NewDecoder(response.Body)
	decoder.UseNumber()
	err = decoder.Decode(&fields)
	return fields, err
}
