//go:build integration

package mysql_test

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"gongji/adapters"
	"gongji/adapters/mysql"
)

// TestDeadlockRestartsTheTransaction: the adapter loses against a larger transaction of the region, inside a
// savepoint and outside one. The server has then ended the transaction, and would commit any further statement.
func TestDeadlockRestartsTheTransaction(t *testing.T) {
	t.Parallel()
	onEachServer(t, func(t *testing.T, r *region) {
		r.execSQL(t, "create table ballast (n int)")
		core, ctx := r.openCore(t, testStatements()), t.Context()
		must(t, holdFen(ctx, core, "first", 100))
		for _, c := range []struct {
			kind, ref string
			call      func() error
			balance   int64
		}{
			{"hold", "h", func() error { return holdFen(ctx, core, "h", 1000) }, 3900},
			{"back capture", "h/c", func() error { return captureFen(ctx, core, "h", 700) }, 4200},
			{"back refund", "f", func() error { return core.Refund(ctx, adapters.Call{Ref: "f"}, "h", 50) }, 4250},
		} {
			program := r.beginProgram(t, fmt.Sprintf(`insert into ballast select id from %s.row_lock limit 200;
				insert into flow values (2, '%s', '%s', 0)`, r.options.Schema, c.kind, c.ref))
			done := inBackground(c.call)
			r.await(t, "select count(*)"+r.sessions()+" and info like 'INSERT INTO flow%''"+c.ref+"''%'")
			_, err := program.ExecContext(ctx, "update insured set stas = stas where psn_no = 1")
			must(t, err) // it got the row that the adapter had locked
			must(t, program.Rollback())
			must(t, <-done)
			r.wantBalance(t, c.balance)
		}
		if n := r.queryNumber(t, "select count(*) from flow"); n != 4 {
			t.Errorf("the region has %d movements, want 4", n)
		}
	})
}

// TestLockTimeoutHasNoEffect: the server undoes only the statement that waited, and the adapter the rest.
func TestLockTimeoutHasNoEffect(t *testing.T) {
	t.Parallel()
	onEachServer(t, func(t *testing.T, r *region) {
		r.options.Timeout = time.Second
		core := r.openCore(t, testStatements())
		program := r.beginProgram(t, "insert into flow values (2, 'hold', 'h', 0)")
		waitUntil(t, "a lock timeout", func() bool { // on a busy machine, another timeout can come first
			err := holdFen(t.Context(), core, "h", 100)
			wantError(t, err, adapters.ErrUnavailable, "")
			return strings.Contains(fmt.Sprint(err), "timed out")
		})
		must(t, program.Rollback())
		r.wantBalance(t, 5000)
		must(t, retry(func() error { return holdFen(t.Context(), core, "h", 100) }))
		r.wantBalance(t, 4900)
	})
}

// TestWaitingCallTakesNoGapLocks: while the first hold of one account waits, another account gets its first hold.
func TestWaitingCallTakesNoGapLocks(t *testing.T) {
	t.Parallel()
	onEachServer(t, func(t *testing.T, r *region) {
		r.execSQL(t, "update insured set stas = '1'")
		core := r.openCore(t, testStatements())
		program := r.beginProgram(t, "update insured set stas = stas where psn_no = 1")
		waiting := inBackground(func() error { return holdFen(t.Context(), core, "a", 100) })
		r.await(t, "select count(*)"+r.sessions()+" and info like 'UPDATE insured%'")
		_, err := core.Hold(t.Context(), adapters.Call{Ref: "b"}, boris, 100, 0)
		must(t, err)
		must(t, program.Rollback())
		must(t, <-waiting)
		r.wantBalance(t, 4900)
	})
}

// TestKilledSessionsLoseNoMoney kills connections and statements in the middle of calls.
func TestKilledSessionsLoseNoMoney(t *testing.T) {
	t.Parallel()
	onEachServer(t, func(t *testing.T, r *region) {
		r.options.Timeout = time.Second // a killed batch can keep its locks for four times as long
		for _, atCapture := range []bool{false, true} {
			s := testStatements()
			s.AtCapture = atCapture
			payUnderFailures(t, r, r.openCore(t, s), func(step int) {
				var id int
				if r.db.QueryRowContext(t.Context(), "select id"+r.sessions()+" order by rand() limit 1").Scan(&id) == nil {
					_, _ = r.db.ExecContext(t.Context(), fmt.Sprint("kill ", []string{"connection ", "query "}[step%2], id))
				}
			})
		}
	})
}

// payUnderFailures pays from one account in parallel. Whenever a payment begins, the region's own program spends from
// that account, and fail is called.
func payUnderFailures(t *testing.T, r *region, core *mysql.Core, fail func(step int)) {
	t.Helper()
	const payers, payments, spending = 4, 8, 3
	before := r.queryNumber(t, "select floor(balc * 100) from insured where psn_no = 1")
	var broken atomic.Int64
	var paying sync.WaitGroup
	begun := make(chan struct{}, payers*payments)
	for i := range payers {
		paying.Go(func() {
			for n := range payments {
				begun <- struct{}{}
				if !t.Failed() {
					payOnce(t, core, fmt.Sprint(before, "-", i, "-", n), &broken)
				}
			}
		})
	}
	for step := range payers * payments {
		<-begun
		fail(step)
		r.execSQL(t, fmt.Sprintf(`begin; update insured set balc = balc - %[1]d / 100 where psn_no = 1;
			insert into flow values (1, 'shop', uuid(), -%[1]d / 100); commit`, spending))
	}
	paying.Wait()
	if broken.Load() == 0 {
		t.Error("no call was interrupted")
	}
	r.wantBalance(t, before-payers*payments*(20+spending))
	if held := r.queryNumber(t, "select sum(held + taken) from "+r.options.Schema+".account"); held != 0 {
		t.Errorf("%d fen are still held", held)
	}
}

// payOnce costs 20 fen in the end.
func payOnce(t *testing.T, core *mysql.Core, ref string, broken *atomic.Int64) {
	t.Helper()
	for _, call := range []func() error{
		func() error { return holdFen(t.Context(), core, ref, 41) },
		func() error { return captureFen(t.Context(), core, ref, 30) },
		func() error { return core.Refund(t.Context(), adapters.Call{Ref: ref + "/f"}, ref, 10) },
	} {
		broken.Add(-1)
		if err := retry(func() error { broken.Add(1); return call() }); err != nil {
			t.Errorf("%s: %v", ref, err)
			return
		}
	}
}

// TestDeadlineIsCheckedAfterTheLock: the clock is read in the same round trip as the lock, but after the wait.
func TestDeadlineIsCheckedAfterTheLock(t *testing.T) {
	t.Parallel()
	onEachServer(t, func(t *testing.T, r *region) {
		core := r.openCore(t, testStatements())
		program := r.beginProgram(t, "select max(writes) from "+r.options.Schema+".row_lock where id >= 0 for update")
		call := adapters.Call{Ref: "h", NotAfter: time.Now().Add(time.Second)}
		done := inBackground(func() error {
			_, err := core.Hold(t.Context(), call, anna, 100, 0)
			return err
		})
		r.await(t, "select count(*)"+r.sessions()+" and info like 'select id from%row_lock%'")
		<-time.After(time.Until(call.NotAfter))
		must(t, program.Rollback())
		if err := <-done; adapters.ReasonOf(err) != adapters.ReasonLate {
			t.Errorf("got %v, want a late hold", err)
		}
		r.wantBalance(t, 5000)
	})
}

// TestCanceledCallStopsWaiting: the call ends although its lock is still taken, and its connection is not used again.
func TestCanceledCallStopsWaiting(t *testing.T) {
	t.Parallel()
	onEachServer(t, func(t *testing.T, r *region) {
		r.options.Connections, r.options.Timeout = 1, time.Hour
		core := r.openCore(t, testStatements())
		program := r.beginProgram(t, "update insured set stas = stas where psn_no = 1")
		ctx, cancel := context.WithCancel(t.Context())
		done := inBackground(func() error { return holdFen(ctx, core, "h", 100) })
		r.await(t, "select count(*)"+r.sessions()+" and info like 'UPDATE insured%'")
		cancel()
		wantError(t, <-done, adapters.ErrUnavailable, "canceled")
		must(t, program.Rollback())
		must(t, holdFen(t.Context(), core, "h", 100))
		r.wantBalance(t, 4900)
	})
}
