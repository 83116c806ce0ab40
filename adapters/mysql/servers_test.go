//go:build integration

package mysql_test

import (
	"context"
	"fmt"
	"net"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"gongji/adapters"
	"gongji/adapters/mysql"
)

// TestFormerPrimaryRestarts: the former primary is writable again and has the old balance. No node returns
// to it: not the leader, not a follower that becomes the leader, and not a node that starts.
func TestFormerPrimaryRestarts(t *testing.T) {
	t.Parallel()
	for _, flavor := range flavors {
		t.Run(string(flavor), func(t *testing.T) {
			t.Parallel()
			p := newPair(t, flavor)
			r, promoted := p.newRegion(t)
			r.db.SetMaxIdleConns(0)
			ctx := t.Context()
			follower := r.openCore(t, testStatements())
			file := filepath.Join(t.TempDir(), "primary")
			r.options.PrimaryFile = file
			leader := r.openCore(t, testStatements())
			r.options.PrimaryFile = ""
			must(t, leader.Probe(ctx))
			awaitReplay(t, r, promoted)
			p.run(t, p.primary, "set global read_only = 1")
			p.run(t, p.replica, "stop replica; set global read_only = 0")
			must(t, holdFen(ctx, leader, "first", 5000))
			must(t, captureFen(ctx, leader, "first", 5000))
			must(t, p.primary.Kill())
			p.startPrimary(t)
			started := r.openCore(t, testStatements())
			for name, core := range map[string]*mysql.Core{"leader": leader, "follower": follower, "started": started} {
				if err := holdFen(ctx, core, name, 5000); adapters.ReasonOf(err) != adapters.ReasonBalance {
					t.Errorf("%s: a second hold of the whole balance: %v", name, err)
				}
			}
			if got := started.ListWarnings(); len(got) != 1 || !strings.Contains(got[0], "are writable") {
				t.Errorf("the warnings are %q", got)
			}
			promoted.wantBalance(t, 0)

			p.run(t, p.replica, "set global read_only = 1")
			wantError(t, holdFen(ctx, r.openCore(t, testStatements()), "h", 5000), adapters.ErrUnavailable, "taken over")
			must(t, p.replica.Kill())
			r.options.PrimaryFile = file
			for _, core := range []*mysql.Core{leader, r.openCore(t, testStatements())} {
				wantError(t, holdFen(ctx, core, "h", 5000), adapters.ErrUnavailable, "taken over")
				wantError(t, core.Probe(ctx), adapters.ErrUnavailable, "taken over")
			}
			r.wantBalance(t, 5000)

			// The new primary is lost permanently. The operator lists only the former one, and later both again.
			for i, connection := range []string{p.primary.Connection(r.name, r.name), r.options.Connection} {
				r.options.Connection = connection
				must(t, holdFen(ctx, r.openCore(t, testStatements()), fmt.Sprint("chosen", i), 100))
			}
			r.wantBalance(t, 4800)
		})
	}
}

// TestSilentServers: trying seven silent servers in turn would take longer than a call may.
func TestSilentServers(t *testing.T) {
	t.Parallel()
	r := newRegion(t, servers[1])
	for range 7 {
		socket := filepath.Join(folder, fmt.Sprint("silent", databases.Add(1)))
		r.options.Connection = "nobody@unix(" + socket + ")/\n" + r.options.Connection
		silent, err := new(net.ListenConfig).Listen(t.Context(), "unix", socket)
		must(t, err)
		t.Cleanup(func() { _ = silent.Close() })
	}
	r.options.Timeout = 5 * time.Second
	core := r.openCore(t, testStatements())
	r.execSQL(t, "kill user "+r.name)
	ctx, cancel := context.WithTimeout(t.Context(), 3*r.options.Timeout)
	defer cancel()
	must(t, holdFen(ctx, core, "h", 100))
}

// TestChangedConnection: a connection that does not work leaves the previous one in use, with a warning. It is
// used as soon as the server accepts it.
func TestChangedConnection(t *testing.T) {
	t.Parallel()
	r := newRegion(t, servers[1])
	next := r.server.Connection(r.name+":synthetic", r.name)
	var text atomic.Value
	text.Store(r.options.Connection)
	r.options.ReadConnection = func() (string, error) { return fmt.Sprint(text.Load()), nil }
	core := r.openCore(t, testStatements())
	for i, changed := range []string{"", "half a line", next} {
		text.Store(r.options.Connection)
		waitUntil(t, "no warning", func() bool { return len(core.ListWarnings()) == 0 })
		text.Store(changed)
		waitUntil(t, "a warning", func() bool { return len(core.ListWarnings()) == 1 })
		r.execSQL(t, "kill user "+r.name)
		must(t, holdFen(t.Context(), core, fmt.Sprint("h", i), 100))
	}
	r.execSQL(t, "alter user "+r.name+"@localhost identified by 'synthetic'")
	r.execSQL(t, "kill user "+r.name)
	must(t, holdFen(t.Context(), core, "after", 100))
	waitUntil(t, "no warning", func() bool { return len(core.ListWarnings()) == 0 })
	r.wantBalance(t, 4600)
}

// TestOldPasswordLocksNoAccount: a new login finds what open connections hide, and is not repeated soon.
func TestOldPasswordLocksNoAccount(t *testing.T) {
	t.Parallel()
	r := newRegion(t, servers[1])
	core := r.openCore(t, testStatements())
	must(t, core.TryLogin(t.Context()))
	r.execSQL(t, "set global max_password_errors = 10; alter user "+r.name+"@localhost identified by 'synthetic'")
	must(t, core.Probe(t.Context()))
	var burst sync.WaitGroup
	for range 30 {
		burst.Go(func() { _ = core.TryLogin(t.Context()) })
	}
	burst.Wait()
	r.options.AwaitLogin, r.options.Connection = true, r.server.Connection(r.name+":old", r.name)
	restarted := r.openCore(t, testStatements())
	for range 30 {
		if core.TryLogin(t.Context()) == nil || holdFen(t.Context(), restarted, "h", 100) == nil {
			t.Fatal("an old password works")
		}
	}
	r.options.Connection = r.server.Connection(r.name+":synthetic", r.name)
	must(t, holdFen(t.Context(), r.openCore(t, testStatements()), "h", 100))
}
