//go:build integration

package postgres_test

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"gongji/adapters"
	"gongji/adapters/postgres"
	"gongji/adapters/postgres/pgtest"
)

// cluster is a primary with a streaming standby, and one region's database on both.
type cluster struct {
	primary, standby       *pgtest.Server
	primaryDir, standbyDir string
	region                 *region      // its connection lists both servers, and its own programs use the primary
	losses                 atomic.Int64 // how often a core reported lost commits
}

func newCluster(t *testing.T, synchronous bool) *cluster {
	t.Helper()
	c := &cluster{primaryDir: newFolder(t), standbyDir: newFolder(t)}
	var err error
	c.primary, err = pgtest.Start(t.Context(), c.primaryDir)
	must(t, err)
	t.Cleanup(func() { _ = c.primary.Stop() })
	c.region = newRegionOn(t, c.primary, "")
	c.standby, err = c.primary.StartStandby(t.Context(), c.standbyDir)
	must(t, err)
	t.Cleanup(func() { _ = c.standby.Stop() })
	if synchronous {
		c.configure(t, "synchronous_standby_names", "standby")
		c.await(t, "select count(*) from pg_stat_replication where sync_state = 'sync'")
	}
	c.region.options.Connection = fmt.Sprintf("host=%s,%s user=%s dbname=%s", c.primaryDir, c.standbyDir, pgtest.User,
		c.region.name)
	c.region.options.OnLostCommits = func() { c.losses.Add(1) }
	return c
}

// configure changes a setting of the primary, also for its open sessions.
func (c *cluster) configure(t *testing.T, name, value string) {
	t.Helper()
	execSQL(t, c.region.conn, "alter system set "+name+" = '"+value+"'")
	execSQL(t, c.region.conn, "select pg_reload_conf()")
	c.await(t, "select (current_setting('"+name+"') = '"+value+"')::int")
}

// await waits until a query on the primary returns more than 0.
func (c *cluster) await(t *testing.T, sql string) {
	t.Helper()
	waitUntil(t, sql, func() bool { return c.region.queryNumber(t, sql) > 0 })
}

func (c *cluster) wantLosses(t *testing.T, want int64) {
	t.Helper()
	if got := c.losses.Load(); got != want {
		t.Errorf("lost commits were reported %d times, want %d", got, want)
	}
}

func (c *cluster) awaitReplay(t *testing.T) {
	t.Helper()
	c.await(t, "select count(*) from pg_stat_replication where replay_lsn >= pg_current_wal_flush_lsn()")
}

func (c *cluster) startStandby(t *testing.T) {
	t.Helper()
	standby, err := pgtest.Start(t.Context(), c.standbyDir)
	must(t, err)
	c.standby = standby
}

// promote makes the standby a primary, and returns the region as its own programs see it there.
func (c *cluster) promote(t *testing.T) *region {
	t.Helper()
	promoted := &region{conn: connect(t, c.standby.Connection(pgtest.User, c.region.name))}
	execSQL(t, promoted.conn, "select pg_promote()")
	return promoted
}

func captureFen(ctx context.Context, core *postgres.Core, ref string, fen int64) error {
	return core.Capture(ctx, adapters.Call{Ref: ref + "/c"}, ref, fen)
}

// TestSwitchover: the former primary is set to read-only and keeps running. Money is taken from the new primary
// or not at all, also by a call that was under way.
func TestSwitchover(t *testing.T) {
	t.Parallel()
	c := newCluster(t, false)
	r := c.region
	both := r.openCore(t, testStatements())
	r.options.Connection = c.primary.Connection(pgtest.User, r.name)
	formerOnly := r.openCore(t, testStatements())
	must(t, holdFen(t.Context(), both, "before", 100))
	c.awaitReplay(t)

	other := connect(t, r.options.Connection)
	execSQL(t, other, "begin; select from insured for update")
	underWay := make(chan error, 1)
	go func() { underWay <- holdFen(t.Context(), both, "under way", 20) }()
	c.await(t, "select count(*) from pg_locks where not granted")
	c.configure(t, "default_transaction_read_only", "on")
	promoted := c.promote(t)
	execSQL(t, other, "rollback")
	must(t, <-underWay)

	wantError(t, holdFen(t.Context(), formerOnly, "after", 3), adapters.ErrUnavailable, "read-only")
	wantError(t, formerOnly.Probe(t.Context()), adapters.ErrUnavailable, "read-only")
	must(t, holdFen(t.Context(), both, "after", 3))
	must(t, captureFen(t.Context(), both, "before", 100))
	must(t, both.Probe(t.Context()))
	r.wantBalance(t, 4900)
	promoted.wantBalance(t, 4877)
	c.wantLosses(t, 0)
}

// TestReadOnlyDatabase: ALTER DATABASE and ALTER ROLE do not reach open sessions, and stop the adapter anyway.
func TestReadOnlyDatabase(t *testing.T) {
	t.Parallel()
	r := newRegion(t)
	core := r.openCore(t, testStatements())
	for i, who := range []string{"database " + r.name, "role gongji in database " + r.name} {
		ref := fmt.Sprint("h", i)
		execSQL(t, r.conn, "alter "+who+" set default_transaction_read_only = true")
		wantError(t, holdFen(t.Context(), core, ref, 100), adapters.ErrUnavailable, "read-only")
		r.wantBalance(t, int64(5000-100*i))
		execSQL(t, r.conn, "alter "+who+" set default_transaction_read_only = off")
		must(t, holdFen(t.Context(), core, ref, 100))
	}
}

// TestAddressLeadsToStandby: the probe shows the fault, nothing is read from the standby, a node can start, and
// the first call succeeds when the address leads to the primary again.
func TestAddressLeadsToStandby(t *testing.T) {
	t.Parallel()
	c := newCluster(t, false)
	r := c.region
	virtual := newAddress(t, r, c.primaryDir)
	running := r.openCore(t, testStatements())
	virtual.target.Store(&c.standbyDir)
	dropConnections(t, r)
	cores := []*postgres.Core{running, r.openCore(t, testStatements())}
	for _, core := range cores {
		wantError(t, holdFen(t.Context(), core, "h", 100), adapters.ErrUnavailable, "standby")
		wantError(t, core.Probe(t.Context()), adapters.ErrUnavailable, "standby")
		_, err := core.Person(t.Context(), nobody)
		wantError(t, err, adapters.ErrUnavailable, "standby")
	}
	virtual.target.Store(&c.primaryDir)
	for _, core := range cores {
		must(t, holdFen(t.Context(), core, "h", 100))
		must(t, core.Probe(t.Context()))
	}
	r.wantBalance(t, 4900)
}

// cancelWait runs a call and cancels its wait for the standby, as an administrator does with a commit that hangs.
func cancelWait(t *testing.T, r *region, call func() error) error {
	t.Helper()
	done := make(chan error, 1)
	go func() { done <- call() }()
	waitUntil(t, "the end of the call", func() bool {
		execSQL(t, r.conn, `select pg_cancel_backend(pid) from pg_stat_activity
			where datname = current_database() and wait_event = 'SyncRep'`)
		return len(done) > 0
	})
	return <-done
}

// TestRisksNameTheirSettings begins with an asynchronous standby, which the connection lists.
func TestRisksNameTheirSettings(t *testing.T) {
	t.Parallel()
	c := newCluster(t, false)
	core := c.region.openCore(t, testStatements())
	for _, step := range [][3]string{
		{"synchronous_commit", "off", "fsync = 'off', synchronous_standby_names = ''"}, // The adapter overrides it.
		{"synchronous_standby_names", "standby", "fsync = 'off'"},
		{"synchronous_commit", "local", "fsync = 'off', synchronous_commit = 'local'"},
		{"full_page_writes", "off", "fsync = 'off', full_page_writes = 'off', synchronous_commit = 'local'"},
	} {
		c.configure(t, step[0], step[1])
		waitUntil(t, step[2], func() bool {
			must(t, core.Probe(t.Context()))
			return core.DescribeRisks() == step[2]
		})
	}
}

// TestSynchronousStandbyIsDown: a capture is committed on the primary alone. Neither it, nor its retries, nor
// any read reports it, so that the failover loses nothing that was reported.
func TestSynchronousStandbyIsDown(t *testing.T) {
	t.Parallel()
	c := newCluster(t, true)
	r := c.region
	execSQL(t, r.conn, "alter database "+r.name+" set client_min_messages = error")
	execSQL(t, r.conn, "alter database "+r.name+" set synchronous_commit = off")
	core, ctx := r.openCore(t, testStatements()), t.Context()
	must(t, holdFen(ctx, core, "h", 1234))
	must(t, core.Probe(ctx))
	must(t, c.standby.Stop())

	for range 2 {
		err := cancelWait(t, r, func() error { return captureFen(ctx, core, "h", 1000) })
		wantError(t, err, adapters.ErrUnknown, "synchronous standby")
	}
	r.wantBalance(t, 4000)
	for _, read := range []func() error{
		func() error { _, err := core.Status(ctx, "h"); return err },
		func() error { _, _, err := core.Entries(ctx, time.Now(), ""); return err },
		func() error { return core.Probe(ctx) },
	} {
		wantError(t, cancelWait(t, r, read), adapters.ErrUnavailable, "synchronous standby")
	}
	if _, err := r.openCore(t, testStatements()).Person(ctx, celia); err != nil {
		t.Errorf("a node that starts now cannot look up a beneficiary: %v", err)
	}

	must(t, c.primary.Stop())
	c.startStandby(t)
	promoted := c.promote(t)
	promoted.wantBalance(t, 5000-1234)
	for range 2 {
		must(t, captureFen(ctx, core, "h", 1000))
	}
	promoted.wantBalance(t, 4000)
	c.wantLosses(t, 0)
}

// TestRetryWaitsForTheStandby: the gateway's deadline ends each attempt while the synchronous standby is down.
// No attempt reports the capture before the standby has it.
func TestRetryWaitsForTheStandby(t *testing.T) {
	t.Parallel()
	c := newCluster(t, true)
	core := c.region.openCore(t, testStatements())
	must(t, holdFen(t.Context(), core, "h", 1234))
	must(t, c.standby.Stop())
	unknown := 0
	waitUntil(t, "three attempts that reach their commit", func() bool {
		ctx, cancel := context.WithTimeout(t.Context(), 500*time.Millisecond)
		defer cancel()
		err := captureFen(ctx, core, "h", 1000)
		if err == nil {
			t.Fatal("the capture was reported although no standby has it")
		}
		if errors.Is(err, adapters.ErrUnknown) {
			unknown++
		}
		return unknown == 3
	})
	c.startStandby(t)
	must(t, captureFen(t.Context(), core, "h", 1000))
	must(t, c.primary.Stop())
	c.promote(t).wantBalance(t, 4000)
}

// TestFailoverToLaggingStandby: an asynchronous standby lacks commits. The loss is reported, a lost hold is
// never captured or refunded, and a lost capture is carried out once.
func TestFailoverToLaggingStandby(t *testing.T) {
	t.Parallel()
	c := newCluster(t, false)
	core, ctx := c.region.openCore(t, testStatements()), t.Context()
	must(t, holdFen(ctx, core, "kept", 1000))
	c.awaitReplay(t)
	must(t, c.standby.Stop())
	must(t, captureFen(ctx, core, "kept", 700))
	must(t, holdFen(ctx, core, "lost", 50))
	must(t, c.primary.Stop())
	c.startStandby(t)
	promoted := c.promote(t)

	if err := captureFen(ctx, core, "lost", 50); adapters.ReasonOf(err) != adapters.ReasonNotHeld {
		t.Errorf("the capture of a lost hold: %v", err)
	}
	if err := core.Refund(ctx, adapters.Call{Ref: "f"}, "kept", 700); adapters.ReasonOf(err) != adapters.ReasonAbove {
		t.Errorf("the refund of a lost capture: %v", err)
	}
	must(t, core.Release(ctx, adapters.Call{Ref: "lost/r"}, "lost"))
	for range 2 {
		must(t, captureFen(ctx, core, "kept", 700))
	}
	promoted.wantBalance(t, 4300)
	c.wantLosses(t, 1)
}

// TestLossIsReportedWhenTheNextCallWritesTheLostRow: a failover loses a release and a later hold.
// The first call afterwards cancels that hold.
func TestLossIsReportedWhenTheNextCallWritesTheLostRow(t *testing.T) {
	t.Parallel()
	c := newCluster(t, false)
	core, ctx := c.region.openCore(t, testStatements()), t.Context()
	must(t, holdFen(ctx, core, "kept", 1000))
	c.awaitReplay(t)
	must(t, c.standby.Stop())
	must(t, core.Release(ctx, adapters.Call{Ref: "kept/r"}, "kept"))
	must(t, holdFen(ctx, core, "lost", 50))
	must(t, c.primary.Stop())
	c.startStandby(t)
	promoted := c.promote(t)
	must(t, core.Release(ctx, adapters.Call{Ref: "lost/r"}, "lost"))
	must(t, core.Probe(ctx))
	promoted.wantBalance(t, 4000) // the released 1000 are held again
	c.wantLosses(t, 1)
}
