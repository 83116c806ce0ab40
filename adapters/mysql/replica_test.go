//go:build integration

package mysql_test

import (
	"context"
	"fmt"
	"net"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"gongji/adapters"
	"gongji/adapters/mysql"
	"gongji/adapters/mysql/mysqltest"
	"gongji/internal/freeport"
)

// pair is a primary with a replica. Each case has its own region, and leaves both servers in their roles.
type pair struct {
	flavor           mysqltest.Flavor
	primary, replica *mysqltest.Server
	dir              string   // of the primary
	settings         []string // of the primary
	losses           atomic.Int64
}

// TestReplicatedServers has the cases that change a whole server. They share one pair to save time.
func TestReplicatedServers(t *testing.T) {
	t.Parallel()
	for _, flavor := range flavors {
		t.Run(string(flavor), func(t *testing.T) {
			t.Parallel()
			p := newPair(t, flavor)
			t.Run("switchover", func(t *testing.T) { p.checkSwitchover(t, "usage") })
			t.Run("switchover with SUPER", func(t *testing.T) { p.checkSwitchover(t, "all") })
			t.Run("address leads to the replica", p.checkAddressLeadsToReplica)
			t.Run("fallback after a timeout", func(t *testing.T) { p.checkFallback(t, 1) })
			t.Run("fallback without waiting", func(t *testing.T) { p.checkFallback(t, 0) })
			t.Run("interrupted wait", p.checkInterruptedWait)
			t.Run("global settings", p.checkGlobalSettings)
			t.Run("lagging replica", p.checkLaggingReplica)
			t.Run("crash", p.checkCrash)
			t.Run("no binary log", p.checkWithoutBinaryLog)
		})
	}
}

func newPair(t *testing.T, flavor mysqltest.Flavor) *pair {
	t.Helper()
	_, port, err := net.SplitHostPort(freeport.Addr(t))
	must(t, err)
	p := &pair{flavor: flavor, settings: []string{"server-id=1", "log-bin=log", "skip-networking=0", "port=" + port}}
	ofReplica := []string{"server-id=2", "read-only", "relay-log=relay", "skip-log-bin"}
	if flavor == mysqltest.MySQL {
		p.settings = append(p.settings, "plugin-load-add=semisync_source.so")
		ofReplica = append(ofReplica, "plugin-load-add=semisync_replica.so")
	}
	dir, err := copyData(flavor, "replica"+port)
	must(t, err)
	p.replica, err = mysqltest.Start(t.Context(), flavor, dir, ofReplica...)
	must(t, err)
	t.Cleanup(func() { _ = p.replica.Kill() })
	p.dir, err = copyData(flavor, "primary"+port)
	must(t, err)
	p.startPrimary(t)
	t.Cleanup(func() { _ = p.primary.Kill() })
	p.run(t, p.replica, "set global rpl_semi_sync_replica_enabled = 1; change replication source to "+
		"source_host = '127.0.0.1', source_user = 'root', source_port = "+port+"; start replica")
	return p
}

func (p *pair) startPrimary(t *testing.T) {
	t.Helper()
	primary, err := mysqltest.Start(t.Context(), p.flavor, p.dir, p.settings...)
	must(t, err)
	p.primary = primary
}

// translate replaces MySQL's terms for MariaDB.
func (p *pair) translate(text string) string {
	if p.flavor == mysqltest.MySQL {
		return text
	}
	return strings.NewReplacer("replication source", "master", "source", "master", "replica", "slave").Replace(text)
}

func (p *pair) run(t *testing.T, s *mysqltest.Server, statements string) {
	t.Helper()
	must(t, mysqltest.Exec(context.WithoutCancel(t.Context()), s.Connection(mysqltest.User, ""), p.translate(statements)))
}

// newRegion returns a region on the primary, whose connection lists both servers, and its copy on the replica.
func (p *pair) newRegion(t *testing.T) (*region, *region) {
	t.Helper()
	r := newRegion(t, p.primary)
	r.options.Connection += "\n" + p.replica.Connection(r.name, r.name)
	r.options.OnLostCommits = func() { p.losses.Add(1) }
	db, err := mysqltest.Open(p.replica.Connection(mysqltest.User, r.name))
	must(t, err)
	t.Cleanup(func() { _ = db.Close() })
	copied := &region{name: r.name, db: db}
	awaitReplay(t, r, copied)
	return r, copied
}

func awaitReplay(t *testing.T, r, copied *region) {
	t.Helper()
	mark := fmt.Sprint("mark", databases.Add(1))
	r.execSQL(t, "create view "+mark+" as select 1")
	waitUntil(t, "the replica", func() bool {
		return copied.db.QueryRowContext(t.Context(), "select * from "+mark).Scan(new(int)) == nil
	})
}

// wantLosses checks how often lost commits were reported since the last check.
func (p *pair) wantLosses(t *testing.T, want int64) {
	t.Helper()
	if got := p.losses.Swap(0); got != want {
		t.Errorf("lost commits were reported %d times, want %d", got, want)
	}
}

// checkSwitchover sets the primary to read-only during a call. That setting does not stop a user with SUPER.
func (p *pair) checkSwitchover(t *testing.T, privileges string) {
	t.Helper()
	r, promoted := p.newRegion(t)
	ctx := t.Context()
	r.execSQL(t, "grant "+privileges+" on *.* to "+r.name+"@localhost")
	p.losses.Store(0)
	s := testStatements()
	// SET GLOBAL read_only waits for a statement that writes, so the call is stopped in one that only reads.
	s.Take = slices.Insert(s.Take, 2, "SELECT 1 FROM insured WHERE psn_no = 2 LOCK IN SHARE MODE")
	both := r.openCore(t, s)
	r.options.Connection = p.primary.Connection(r.name, r.name)
	formerOnly := r.openCore(t, testStatements())
	must(t, holdFen(ctx, both, "before", 100))
	awaitReplay(t, r, promoted)

	program := r.beginProgram(t, "update insured set stas = stas where psn_no = 2")
	running := inBackground(func() error { return holdFen(ctx, both, "running", 20) })
	r.await(t, "select count(*)"+r.sessions()+" and info like '%SHARE MODE'")
	p.run(t, p.primary, "set global read_only = 1")
	defer p.run(t, p.primary, "set global read_only = 0")
	p.run(t, p.replica, "set global read_only = 0")
	defer p.run(t, p.replica, "set global read_only = 1")
	must(t, program.Rollback())
	must(t, <-running)

	wantError(t, holdFen(ctx, formerOnly, "after", 3), adapters.ErrUnavailable, "read-only")
	wantError(t, formerOnly.Probe(ctx), adapters.ErrUnavailable, "read-only")
	must(t, holdFen(ctx, both, "after", 3))
	must(t, captureFen(ctx, both, "before", 100))
	must(t, both.Probe(ctx))
	r.wantBalance(t, 4900)
	promoted.wantBalance(t, 4877)
	p.wantLosses(t, 0)
}

func (p *pair) checkAddressLeadsToReplica(t *testing.T) {
	r, _ := p.newRegion(t)
	virtual := newProxy(t, r)
	virtual.target.Store(new(p.replica.Socket()))
	core := r.openCore(t, testStatements())
	wantError(t, holdFen(t.Context(), core, "h", 100), adapters.ErrUnavailable, "standby")
	wantError(t, core.Probe(t.Context()), adapters.ErrUnavailable, "standby")
	_, err := core.Person(t.Context(), nobody)
	wantError(t, err, adapters.ErrUnavailable, "standby")
	virtual.target.Store(new(p.primary.Socket()))
	must(t, holdFen(t.Context(), core, "h", 100))
	must(t, core.Probe(t.Context()))
	r.wantBalance(t, 4900)
}

// checkWithoutBinaryLog: the server accepts the semi-synchronous setting, and then waits for no replica.
func (p *pair) checkWithoutBinaryLog(t *testing.T) {
	must(t, p.primary.Stop())
	p.settings = append(p.settings, "skip-log-bin", "innodb-doublewrite=0")
	p.startPrimary(t)
	r := newRegion(t, p.primary)
	p.run(t, p.primary, "set global rpl_semi_sync_source_enabled = 1")
	if risks := r.openCore(t, testStatements()).DescribeRisks(); risks != "innodb_doublewrite = OFF, log_bin = OFF" {
		t.Errorf("the risks are %q", risks)
	}
}

// holdAndStopReplica turns semi-synchronous replication on, holds 1234 fen, and disconnects the replica.
func (p *pair) holdAndStopReplica(t *testing.T, r, copied *region, timeout time.Duration) *mysql.Core {
	t.Helper()
	newProxy(t, r) // It sees the commits that wait for the replica.
	core := r.openCore(t, testStatements())
	if risks := core.DescribeRisks(); risks != p.translate("rpl_semi_sync_source_enabled = OFF") {
		t.Errorf("the risks of asynchronous replication are %q", risks)
	}
	p.run(t, p.primary, "set global rpl_semi_sync_source_timeout = 60000, rpl_semi_sync_source_enabled = 1")
	t.Cleanup(func() {
		p.run(t, p.primary, "set global rpl_semi_sync_source_enabled = 0")
		p.run(t, p.replica, "start replica")
	})
	must(t, retry(func() error { return holdFen(t.Context(), core, "h", 1234) }))
	awaitReplay(t, r, copied)
	p.run(t, p.replica, "stop replica io_thread")
	p.run(t, p.primary, fmt.Sprint("set global rpl_semi_sync_source_timeout = ", timeout.Milliseconds()))
	return core
}

// restartReplica checks that the capture is reported when the replica is back, and that it is executed once.
func (p *pair) restartReplica(t *testing.T, core *mysql.Core, r, copied *region) {
	t.Helper()
	copied.wantBalance(t, 5000-1234)
	p.run(t, p.primary, "set global rpl_semi_sync_source_timeout = 60000")
	p.run(t, p.replica, "start replica")
	must(t, retry(func() error { return captureFen(t.Context(), core, "h", 1000) }))
	must(t, core.Probe(t.Context()))
	if risks := core.DescribeRisks(); risks != "" {
		t.Errorf("the risks of semi-synchronous replication are %q", risks)
	}
	awaitReplay(t, r, copied)
	copied.wantBalance(t, 4000)
	p.wantLosses(t, 0)
}

// checkFallback: the server stops waiting for its replica and reports success. The adapter reports nothing.
func (p *pair) checkFallback(t *testing.T, waits int) {
	t.Helper()
	r, copied := p.newRegion(t)
	p.run(t, p.primary, fmt.Sprint("set global rpl_semi_sync_source_wait_no_replica = ", waits))
	defer p.run(t, p.primary, "set global rpl_semi_sync_source_wait_no_replica = 1")
	core, ctx := p.holdAndStopReplica(t, r, copied, 100*time.Millisecond), t.Context()
	for range 2 {
		wantError(t, captureFen(ctx, core, "h", 1000), adapters.ErrUnknown, "semi-synchronous")
	}
	r.wantBalance(t, 4000)
	_, err := core.Status(ctx, "h")
	wantError(t, err, adapters.ErrUnavailable, "semi-synchronous")
	_, _, err = core.Entries(ctx, time.Now(), "")
	wantError(t, err, adapters.ErrUnavailable, "semi-synchronous")
	wantError(t, core.Probe(ctx), adapters.ErrUnavailable, "semi-synchronous")
	_, err = r.openCore(t, testStatements()).Person(ctx, celia)
	must(t, err)
	p.restartReplica(t, core, r, copied)
}

// checkInterruptedWait: an administrator kills the commit that waits, and the caller's deadline ends the retries.
func (p *pair) checkInterruptedWait(t *testing.T) {
	r, copied := p.newRegion(t)
	core := p.holdAndStopReplica(t, r, copied, time.Hour)
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	done := inBackground(func() error { return captureFen(ctx, core, "h", 1000) })
	waiting := r.sessions() + " and state like 'Waiting for semi-sync%'"
	r.await(t, "select count(*)"+waiting)
	r.execSQL(t, fmt.Sprint("kill query ", r.queryNumber(t, "select id"+waiting)))
	for range 2 {
		attempt, stop := context.WithTimeout(ctx, 500*time.Millisecond)
		if captureFen(attempt, core, "h", 1000) == nil {
			t.Error("a retry reported the capture although the replica does not have it")
		}
		stop()
	}
	cancel()
	wantError(t, <-done, adapters.ErrUnknown, "")
	p.restartReplica(t, core, r, copied)
}

// checkGlobalSettings: the adapter overrides the server's defaults, and rejects those that it cannot override.
func (p *pair) checkGlobalSettings(t *testing.T) {
	r, _ := p.newRegion(t)
	for setting, wrong := range map[string]string{
		"innodb_flush_log_at_trx_commit": "2", "sync_binlog": "0", "binlog_format": "STATEMENT", "max_error_count": "0",
	} {
		r.execSQL(t, fmt.Sprintf("set global %s = %s", setting, wrong))
		_, err := mysql.Open(t.Context(), r.options, testStatements())
		wantError(t, err, mysql.ErrSetup, setting)
		r.execSQL(t, "set global "+setting+" = default, sync_binlog = 1")
	}
	r.execSQL(t, `set global sql_mode = 'ANSI,NO_BACKSLASH_ESCAPES', autocommit = 0, div_precision_increment = 0,
		completion_type = 2, time_zone = '+08:00'`)
	defer r.execSQL(t, `set global sql_mode = default, autocommit = 1, div_precision_increment = 4, completion_type = 0`)
	core := r.openCore(t, testStatements())
	must(t, holdFen(t.Context(), core, `\'`, 123))
	must(t, captureFen(t.Context(), core, `\'`, 101))
	r.wantBalance(t, 4899)
}

// checkLaggingReplica: the loss is reported once, a lost hold is never captured, and a lost capture is executed once.
func (p *pair) checkLaggingReplica(t *testing.T) {
	r, promoted := p.newRegion(t)
	core, ctx := r.openCore(t, testStatements()), t.Context()
	must(t, holdFen(ctx, core, "kept", 1000))
	awaitReplay(t, r, promoted)
	p.run(t, p.replica, "stop replica")
	must(t, captureFen(ctx, core, "kept", 700))
	must(t, holdFen(ctx, core, "lost", 50))
	p.run(t, p.primary, "set global read_only = 1")
	defer p.run(t, p.primary, "set global read_only = 0")
	p.run(t, p.replica, "set global read_only = 0")
	defer p.run(t, p.replica, "set global read_only = 1")

	if err := captureFen(ctx, core, "lost", 50); adapters.ReasonOf(err) != adapters.ReasonNotHeld {
		t.Errorf("the capture of a lost hold: %v", err)
	}
	if err := core.Refund(ctx, adapters.Call{Ref: "f"}, "kept", 700); adapters.ReasonOf(err) != adapters.ReasonAbove {
		t.Errorf("the refund of a lost capture: %v", err)
	}
	for range 2 {
		must(t, captureFen(ctx, core, "kept", 700))
	}
	promoted.wantBalance(t, 4300)
	p.wantLosses(t, 1)
}

// checkCrash kills the server under load, and starts a node while the server is down.
func (p *pair) checkCrash(t *testing.T) {
	r := newRegion(t, p.primary)
	r.options.OnLostCommits = func() { p.losses.Add(1) }
	r.db.SetMaxIdleConns(0)
	var early *mysql.Core
	payUnderFailures(t, r, r.openCore(t, testStatements()), func(step int) {
		if step != 8 {
			return
		}
		must(t, p.primary.Kill())
		early = r.openCore(t, testStatements())
		wantError(t, holdFen(t.Context(), early, "h", 1), adapters.ErrUnavailable, "")
		p.startPrimary(t)
	})
	must(t, holdFen(t.Context(), early, "h", 1))
	p.wantLosses(t, 0)
}
