//go:build integration

package postgres_test

import (
	"bytes"
	"context"
	"fmt"
	"net"
	"path/filepath"
	"regexp"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"gongji/adapters"
	"gongji/adapters/postgres/pgtest"
)

const socketName = ".s.PGSQL.5432"

// statementMessage matches the protocol's Execute of the unnamed portal, and the only Query of a payment.
var statementMessage = regexp.MustCompile(`E\x00{3}\x09\x00{5}|Q\x00{3}\x0bcommit`)

// address stands between the adapter and a server, as a virtual IP address and a firewall do.
type address struct {
	dir    string
	target atomic.Pointer[string] // the folder of the server that new connections reach
	// Connections of an earlier generation lose all bytes, and neither side learns that they are closed.
	generation atomic.Int64
	dropAt     atomic.Pointer[string] // a new generation begins when the adapter sends this text
	dropAfter  atomic.Bool            // that text still reaches the server
	shut       atomic.Bool            // new connections lose all bytes too
	requests   atomic.Int64           // how often the adapter has sent something
	statements atomic.Int64           // how many Execute and Query messages it has sent
}

func newAddress(t *testing.T, r *region, target string) *address {
	t.Helper()
	a := &address{dir: newFolder(t)}
	a.target.Store(&target)
	listener, err := new(net.ListenConfig).Listen(t.Context(), "unix", filepath.Join(a.dir, socketName))
	must(t, err)
	var wg sync.WaitGroup
	t.Cleanup(func() {
		_ = listener.Close()
		wg.Wait()
	})
	wg.Go(func() {
		for {
			client, failed := listener.Accept()
			if failed != nil {
				return
			}
			wg.Go(func() { a.serve(t.Context(), client) })
		}
	})
	r.options.Connection = fmt.Sprintf("host=%s user=%s dbname=%s", a.dir, pgtest.User, r.name)
	return a
}

func (a *address) serve(ctx context.Context, client net.Conn) {
	defer func() { _ = client.Close() }()
	generation := a.generation.Load()
	if a.shut.Load() {
		<-ctx.Done()
		return
	}
	backend, err := new(net.Dialer).DialContext(ctx, "unix", filepath.Join(*a.target.Load(), socketName))
	if err != nil {
		return
	}
	defer func() { _ = backend.Close() }()
	go a.forward(backend, client, generation, &a.requests)
	go a.forward(client, backend, generation, new(atomic.Int64))
	<-ctx.Done()
}

func (a *address) forward(to, from net.Conn, generation int64, reads *atomic.Int64) {
	buffer := make([]byte, 1<<16)
	for {
		n, err := from.Read(buffer)
		reads.Add(1)
		a.statements.Add(int64(len(statementMessage.FindAllIndex(buffer[:n], -1))))
		if a.generation.Load() != generation {
			return
		}
		if at := a.dropAt.Load(); at != nil && bytes.Contains(buffer[:n], []byte(*at)) {
			a.dropAt.Store(nil)
			a.generation.Add(1)
			if !a.dropAfter.Load() {
				return
			}
		}
		if _, failed := to.Write(buffer[:n]); err != nil || failed != nil {
			_ = to.Close()
			return
		}
	}
}

// TestFirewallDropsIdleConnections: a firewall forgets every connection of a full pool. The next call succeeds
// on a new one, within the time that the gateway gives it.
func TestFirewallDropsIdleConnections(t *testing.T) {
	t.Parallel()
	r := newRegion(t)
	firewall := newAddress(t, r, r.conn.Config().Host)
	r.options.Connections, r.options.Timeout = 1, 3*time.Second // less in all than closing a dead connection takes
	core := r.openCore(t, testStatements())
	must(t, holdFen(t.Context(), core, "h", 100))
	firewall.generation.Add(1)
	must(t, core.Capture(t.Context(), adapters.Call{Ref: "c"}, "h", 60))
	r.wantBalance(t, 4940)
}

// TestFirewallDropsACommit: a commit or its response is dropped. The call ends without a deadline of its caller,
// the server frees the locks that were left behind, and the retry takes the money once.
func TestFirewallDropsACommit(t *testing.T) {
	t.Parallel()
	for name, arrives := range map[string]bool{"request": false, "response": true} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r := newRegion(t)
			firewall := newAddress(t, r, r.conn.Config().Host)
			r.options.Timeout = time.Second
			core := r.openCore(t, testStatements())
			awaitAnswer(t, func() error { return holdFen(t.Context(), core, "first", 100) })
			firewall.dropAfter.Store(arrives)
			firewall.dropAt.Store(new("\x0bcommit\x00")) // the whole message, with its length
			var err error
			waitUntil(t, "a commit", func() bool {
				err = holdFen(t.Context(), core, "h", 1234)
				return firewall.dropAt.Load() == nil
			})
			wantError(t, err, adapters.ErrUnknown, "did not confirm")
			execSQL(t, r.conn, "set lock_timeout = '30s'; update insured set balc = balc - 1 where psn_no = 1")
			if reason := awaitAnswer(t, func() error { return holdFen(t.Context(), core, "h", 1234) }); reason != "" {
				t.Errorf("the retry was refused with %q", reason)
			}
			r.wantBalance(t, 5000-100-100-1234)
		})
	}
}

// TestFirewallDropsEverything: calls and the probe end without a deadline of their caller, and recover.
func TestFirewallDropsEverything(t *testing.T) {
	t.Parallel()
	r := newRegion(t)
	firewall := newAddress(t, r, r.conn.Config().Host)
	r.options.Timeout = time.Second
	core := r.openCore(t, testStatements())
	firewall.shut.Store(true)
	firewall.generation.Add(1)
	wantError(t, holdFen(t.Context(), core, "h", 100), adapters.ErrUnavailable, "")
	wantError(t, core.Probe(t.Context()), adapters.ErrUnavailable, "")
	firewall.shut.Store(false)
	awaitAnswer(t, func() error { return holdFen(t.Context(), core, "h", 100) })
	r.wantBalance(t, 4900)
}

// TestServerKeepAlives: the adapter's sessions ask the server to notice a dropped connection.
func TestServerKeepAlives(t *testing.T) {
	t.Parallel()
	core := newRegion(t).openCore(t, replaceInStatements("stas AS status,", `stas AS status,
		(select count(*) from pg_settings where name like 'tcp%' and source = 'session') AS credited,`))
	if a, err := core.Person(t.Context(), anna); err != nil || a.Credited != 4 {
		t.Errorf("the session has %d of 4 TCP settings: %v", a.Credited, err)
	}
}

// TestPgBouncer: the adapter conforms behind PgBouncer in transaction mode, with the setting that earlier
// manuals asked for and without it, and leaves no setting in the sessions that other programs share.
func TestPgBouncer(t *testing.T) {
	t.Parallel()
	pooler, err := server.StartPooler(t.Context(), newFolder(t))
	must(t, err)
	t.Cleanup(func() { _ = pooler.Stop() })
	for _, setting := range []string{"", " default_query_exec_mode=exec"} {
		r := newEncodedRegion(t, "SQL_ASCII")
		r.options.Connection = pooler.Connection(pgtest.User, r.name) + setting
		core := r.openCore(t, testStatements())
		checkConformity(t, core)
		must(t, core.Probe(t.Context()))
		r.wantBalance(t, 5000)
		other := &region{conn: connect(t, pooler.Connection(pgtest.User, r.name)+" default_query_exec_mode=exec")}
		if n := other.queryNumber(t, `select count(*) from pg_settings
			where source = 'session' and name not in ('application_name', 'client_encoding')`); n != 0 {
			t.Errorf("%d settings were left in a shared session", n)
		}
	}
}
