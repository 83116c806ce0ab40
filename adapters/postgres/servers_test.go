//go:build integration

package postgres_test

import (
	"context"
	"fmt"
	"net"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"gongji/adapters"
	"gongji/adapters/postgres"
	"gongji/adapters/postgres/pgtest"
)

// TestFormerPrimaryRestarts: the former primary is writable again and has the old balance. No node returns
// to it: not the leader, not a follower that becomes the leader, and not a node that starts.
func TestFormerPrimaryRestarts(t *testing.T) {
	t.Parallel()
	c := newCluster(t, false)
	r := c.region
	ctx := t.Context()
	follower := r.openCore(t, testStatements())
	file := filepath.Join(t.TempDir(), "primary")
	r.options.PrimaryFile = file
	leader := r.openCore(t, testStatements())
	r.options.PrimaryFile = ""
	must(t, leader.Probe(ctx))
	c.awaitReplay(t)
	must(t, c.primary.Stop())
	promoted := c.promote(t)
	must(t, holdFen(ctx, leader, "first", 5000))
	must(t, captureFen(ctx, leader, "first", 5000))
	former, failed := pgtest.Start(ctx, c.primaryDir)
	must(t, failed)
	c.primary, r.conn = former, connect(t, former.Connection(pgtest.User, r.name))
	started := r.openCore(t, testStatements())
	for name, core := range map[string]*postgres.Core{"leader": leader, "follower": follower, "started": started} {
		if err := holdFen(ctx, core, name, 5000); adapters.ReasonOf(err) != adapters.ReasonBalance {
			t.Errorf("%s: a second hold of the whole balance: %v", name, err)
		}
	}
	if got := started.ListWarnings(); len(got) != 1 || !strings.Contains(got[0], "are writable") {
		t.Errorf("the warnings are %q", got)
	}
	promoted.wantBalance(t, 0)

	execSQL(t, promoted.conn, "alter database "+r.name+" set default_transaction_read_only = on")
	wantError(t, holdFen(ctx, r.openCore(t, testStatements()), "h", 5000), adapters.ErrUnavailable, "taken over")
	must(t, c.standby.Stop())
	r.options.PrimaryFile = file
	for _, core := range []*postgres.Core{leader, r.openCore(t, testStatements())} {
		wantError(t, holdFen(ctx, core, "h", 5000), adapters.ErrUnavailable, "taken over")
		wantError(t, core.Probe(ctx), adapters.ErrUnavailable, "taken over")
	}
	r.wantBalance(t, 5000)

	// The new primary is lost permanently. The operator lists only the former one, and later both again.
	for i, connection := range []string{former.Connection(pgtest.User, r.name), r.options.Connection} {
		r.options.Connection = connection
		must(t, holdFen(ctx, r.openCore(t, testStatements()), fmt.Sprint("chosen", i), 100))
	}
	r.wantBalance(t, 4800)
}

// TestSilentServers: trying seven silent servers in turn would take longer than a call may.
func TestSilentServers(t *testing.T) {
	t.Parallel()
	r := newRegion(t)
	for range 7 {
		dir := newFolder(t)
		r.options.Connection = strings.Replace(r.options.Connection, "host=", "host="+dir+",", 1)
		silent, err := new(net.ListenConfig).Listen(t.Context(), "unix", filepath.Join(dir, socketName))
		must(t, err)
		t.Cleanup(func() { _ = silent.Close() })
	}
	r.options.Timeout = 5 * time.Second
	core := r.openCore(t, testStatements())
	dropConnections(t, r)
	ctx, cancel := context.WithTimeout(t.Context(), 3*r.options.Timeout)
	defer cancel()
	must(t, holdFen(ctx, core, "h", 100))
}

// TestChangedConnection: a connection that does not work leaves the previous one in use, with a warning. It is
// used as soon as the server accepts it.
func TestChangedConnection(t *testing.T) {
	t.Parallel()
	r := newRegion(t)
	execSQL(t, r.conn, "create role "+r.name+" superuser login")
	r.options.Connection = server.Connection(r.name, r.name)
	next := server.Connection(r.name+"_next", r.name)
	var text atomic.Value
	text.Store(r.options.Connection)
	r.options.ReadConnection = func() (string, error) { return fmt.Sprint(text.Load()), nil }
	core := r.openCore(t, testStatements())
	for i, changed := range []string{"", "half a line", next} {
		text.Store(r.options.Connection)
		waitUntil(t, "no warning", func() bool { return len(core.ListWarnings()) == 0 })
		text.Store(changed)
		waitUntil(t, "a warning", func() bool { return len(core.ListWarnings()) == 1 })
		dropConnections(t, r)
		must(t, holdFen(t.Context(), core, fmt.Sprint("h", i), 100))
	}
	execSQL(t, r.conn, "alter role "+r.name+" rename to "+r.name+"_next")
	dropConnections(t, r)
	must(t, holdFen(t.Context(), core, "after", 100))
	waitUntil(t, "no warning", func() bool { return len(core.ListWarnings()) == 0 })
	r.wantBalance(t, 4600)
}
