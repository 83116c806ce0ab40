//go:build integration

package postgres_test

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"gongji/adapters"
	"gongji/adapters/postgres"
)

// TestCommitWithoutAnswer: a backend is killed when it has committed and not yet said so. The outcome is unknown
// until the same reference is asked again, and the money was taken once.
func TestCommitWithoutAnswer(t *testing.T) {
	t.Parallel()
	r := newRegion(t)
	core := r.openCore(t, testStatements())
	execSQL(t, r.conn, "alter database "+r.name+" set synchronous_commit = on")
	dropConnections(t, r)
	said := make(chan error, 1)
	call := adapters.Call{Ref: "h"}
	go func() {
		_, err := core.Hold(context.WithoutCancel(t.Context()), call, anna, 1234, 0)
		said <- err
	}()
	const waiting = `select pg_terminate_backend(pid)::int from pg_stat_activity
		where datname = current_database() and wait_event = 'SyncRep'`
	waitUntil(t, "a commit that waits", func() bool { return r.conn.QueryRow(t.Context(), waiting).Scan(new(int)) == nil })
	if err := <-said; !errors.Is(err, adapters.ErrUnknown) {
		t.Fatalf("a commit without an answer: %v", err)
	}
	execSQL(t, r.conn, "alter database "+r.name+" set synchronous_commit = local")
	if held, err := core.Hold(t.Context(), call, anna, 1234, 0); err != nil || held != 1234 {
		t.Errorf("asked again: %d, %v", held, err)
	}
	if got := r.balance(t); got != 5000-1234 {
		t.Errorf("%d fen are left of 5000 after one hold of 1234", got)
	}
}

// dropConnections ends the gateway's connections, so that the next ones have the database's new settings.
func dropConnections(t *testing.T, r *region) {
	t.Helper()
	execSQL(t, r.conn, `select pg_terminate_backend(pid) from pg_stat_activity
		where datname = current_database() and application_name = 'gongji'`)
}

// TestBackendsKilled: people pay from one account and spend from it elsewhere while backends are killed in
// the middle of calls. Nothing is taken twice or lost, and no balance goes below the floor.
func TestBackendsKilled(t *testing.T) {
	t.Parallel()
	for name, atCapture := range map[string]bool{"hold": false, "capture": true} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r := newRegion(t)
			execSQL(t, r.conn, `create table least (balc numeric(16,2));
				create function look() returns trigger language plpgsql as '
				begin insert into least values (new.balc); return new; end';
				create trigger look after update on insured for each row execute function look();
				update insured set balc = 500 where psn_no = 1`)
			s := testStatements()
			s.AtCapture = atCapture
			payUnderFailures(t, r, r.openCore(t, s))
		})
	}
}

const (
	stormFloor  = 10_000
	stormPayers = 6
	stormCalls  = 12
	// stormKills is how many backends may be killed for each payment that has begun. Without a bound, no call ever ends
	// on a machine where a transaction takes longer than the pause between two kills.
	stormKills = 6
)

func payUnderFailures(t *testing.T, r *region, core *postgres.Core) {
	t.Helper()
	var captured, spent, broken, killsLeft atomic.Int64
	var payers, others sync.WaitGroup
	for i := range stormPayers {
		payers.Go(func() {
			for n := range stormCalls {
				killsLeft.Add(stormKills)
				captured.Add(payOnce(t, core, fmt.Sprintf("%d-%d", i, n), &broken))
			}
		})
	}
	done := make(chan struct{})
	spending, killing := connect(t, r.options.Connection), connect(t, r.options.Connection)
	others.Go(func() { // the region's own program, which knows no holds
		for !isOver(done) {
			tag, err := spending.Exec(t.Context(), "update insured set balc = balc - 0.37 where psn_no = 1 and balc >= 100.37")
			if err == nil {
				spent.Add(37 * tag.RowsAffected())
			}
		}
	})
	others.Go(func() {
		for !isOver(done) {
			if killsLeft.Load() == 0 {
				continue
			}
			killed, _ := killing.Exec(t.Context(), `select pg_terminate_backend(pid) from pg_stat_activity
				where datname = current_database() and application_name = 'gongji' and state <> 'idle' order by random() limit 1`)
			killsLeft.Add(-killed.RowsAffected())
		}
	})
	payers.Wait()
	close(done)
	others.Wait()
	if broken.Load() == 0 {
		t.Error("no call was broken off")
	}
	if got, want := r.balance(t), 50_000-captured.Load()-spent.Load(); got != want {
		t.Errorf("%d fen are left, want %d: %d captured, %d spent elsewhere", got, want, captured.Load(), spent.Load())
	}
	if got := r.queryNumber(t, "select (min(balc) * 100)::bigint from least"); got < stormFloor {
		t.Errorf("the balance went down to %d, the floor is %d", got, stormFloor)
	}
	if got := r.queryNumber(t, "select held + taken from gongji.account where account = '1'"); got != 0 {
		t.Errorf("%d fen are still held", got)
	}
}

func isOver(done chan struct{}) bool {
	select {
	case <-done:
		return true
	case <-time.After(5 * time.Millisecond):
		return false
	}
}

// payOnce holds, and captures a part, releases, or refunds; it returns what stays captured.
func payOnce(t *testing.T, core *postgres.Core, id string, broken *atomic.Int64) int64 {
	t.Helper()
	noting := func(call func() error) adapters.Reason {
		return awaitAnswer(t, func() error {
			err := call()
			if err != nil && adapters.ReasonOf(err) == "" {
				broken.Add(1)
			}
			return err
		})
	}
	var held int64
	if noting(func() error {
		var err error
		held, err = core.Hold(t.Context(), adapters.Call{Ref: id}, anna, 301, stormFloor)
		return err
	}) != "" {
		return 0
	}
	release := func() int64 {
		reason := noting(func() error { return core.Release(t.Context(), adapters.Call{Ref: id + "/r"}, id) })
		if reason != "" {
			t.Errorf("the release of %s: %s", id, reason)
		}
		return 0
	}
	if id[len(id)-1] == '1' {
		return release()
	}
	part := max(held-100, 1)
	reason := noting(func() error { return core.Capture(t.Context(), adapters.Call{Ref: id + "/c"}, id, part) })
	if reason == adapters.ReasonBalance && !core.Capabilities().NativeHolds {
		return release() // spent by another program: without native holds that can happen
	}
	if reason != "" {
		t.Errorf("the capture of %s: %s", id, reason)
	}
	if id[len(id)-1] == '2' {
		reason = noting(func() error { return core.Refund(t.Context(), adapters.Call{Ref: id + "/f"}, id, part) })
		if reason != "" {
			t.Errorf("the refund of %s: %s", id, reason)
		}
		return 0
	}
	return part
}
