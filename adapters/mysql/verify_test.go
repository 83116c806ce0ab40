//go:build integration

package mysql_test

import (
	"context"
	"errors"
	"strings"
	"testing"

	"gongji/adapters"
	"gongji/adapters/mysql"
)

// TestFunctionInLastSelectMovesMoneyOnce covers the SELECT that the adapter also runs to read the balance first.
func TestFunctionInLastSelectMovesMoneyOnce(t *testing.T) {
	t.Parallel()
	onEachServer(t, func(t *testing.T, r *region) {
		ctx := t.Context()
		_, err := r.db.ExecContext(ctx, `create function move(who bigint, fen bigint) returns bigint deterministic begin
			update insured set balc = balc + fen / 100 where psn_no = who;
			return (select balc * 100 from insured where psn_no = who); end;
			grant execute on function move to `+r.name+"@localhost")
		must(t, err)
		s := testStatements()
		s.Take = []string{s.Take[1], "SELECT move($1, -$2) AS balance FROM DUAL WHERE $1 IS NOT NULL"}
		s.Give = []string{s.Give[1], "SELECT move($1, $2) AS balance FROM DUAL WHERE $1 IS NOT NULL"}
		core := r.openCore(t, s)
		_, err = core.Hold(ctx, adapters.Call{Ref: "a"}, anna, 1000, 0)
		must(t, err)
		must(t, core.Release(ctx, adapters.Call{Ref: "a/r"}, "a"))
		r.wantBalance(t, 5000)

		s.AtCapture = true
		core = r.openCore(t, s)
		for _, ref := range []string{"b", "c"} {
			_, err = core.Hold(ctx, adapters.Call{Ref: ref}, anna, 1000, 0)
			must(t, err)
		}
		must(t, core.Capture(ctx, adapters.Call{Ref: "b/c"}, "b", 1000))
		r.wantBalance(t, 4000)
		_, err = r.db.ExecContext(ctx, "update insured set balc = 1 where psn_no = 1")
		must(t, err)
		if err = core.Capture(ctx, adapters.Call{Ref: "c/c"}, "c", 1000); adapters.ReasonOf(err) != adapters.ReasonBalance {
			t.Errorf("the capture of spent money returned %v", err)
		}
	})
}

func TestWrongAmountIsUndoneWhenTrialIsRejected(t *testing.T) {
	t.Parallel()
	onEachServer(t, func(t *testing.T, r *region) {
		ctx := t.Context()
		core := r.openCore(t, testStatements())
		_, err := core.Hold(ctx, adapters.Call{Ref: "a"}, anna, 1000, 0)
		must(t, err)
		_, err = r.db.ExecContext(ctx, `alter table flow add check (ref not like 'try%');
			create trigger cap before update on insured for each row set new.balc = least(new.balc, 45)`)
		must(t, err)
		err = core.Release(ctx, adapters.Call{Ref: "a/r"}, "a")
		if !errors.Is(err, adapters.ErrUnavailable) || !strings.Contains(err.Error(), "by 500 fen instead of 1000") {
			t.Errorf("a release that returned half of the money returned %v", err)
		}
		r.wantBalance(t, 4000)
		_, err = r.db.ExecContext(ctx, "drop trigger cap")
		must(t, err)
		must(t, core.Release(ctx, adapters.Call{Ref: "a/r"}, "a"))
		r.wantBalance(t, 5000)
	})
}

// interruptedAccounts is an external core system that runs a function during each debit.
type interruptedAccounts struct {
	adapters.Accounts

	during func() error
}

func (interruptedAccounts) Find(context.Context, adapters.Person) (string, adapters.Account, error) {
	return "1", adapters.Account{Scheme: adapters.SchemeEmployee, Status: adapters.StatusNormal, Balance: 5000}, nil
}

func (a interruptedAccounts) Take(context.Context, adapters.Transfer) error { return a.during() }

// TestResponseForReplacedCaptureIsNotStored replaces a capture as a failover and another call with its reference can.
func TestResponseForReplacedCaptureIsNotStored(t *testing.T) {
	t.Parallel()
	onEachServer(t, func(t *testing.T, r *region) {
		ctx := t.Context()
		core, err := mysql.OpenOutside(ctx, r.options, interruptedAccounts{during: func() error {
			_, failed := r.db.ExecContext(ctx, "update "+r.options.Schema+".act set amount = 700")
			return failed
		}})
		must(t, err)
		defer func() { must(t, core.Close()) }()
		_, err = core.Hold(ctx, adapters.Call{Ref: "a"}, anna, 1000, 0)
		must(t, err)
		if err = core.Capture(ctx, adapters.Call{Ref: "a/c"}, "a", 1000); !errors.Is(err, adapters.ErrUnknown) {
			t.Errorf("the capture returned %v", err)
		}
		if n := r.queryNumber(t, "select count(*) from "+r.options.Schema+".movement where kind = 'capture'"); n != 0 {
			t.Errorf("%d captures were entered, although the capture is still in progress", n)
		}
	})
}
