//go:build integration

package postgres_test

import (
	"strings"
	"testing"

	"gongji/adapters"
)

// TestClosedAccountGetsNothingBack: the caller learns what it owes, also from a retry and from the status.
func TestClosedAccountGetsNothingBack(t *testing.T) {
	t.Parallel()
	r := newRegion(t)
	core := r.openCore(t, testStatements())
	must(t, holdFen(t.Context(), core, "wallet", 1000))
	must(t, holdFen(t.Context(), core, "bill", 300))
	execSQL(t, r.conn, "update insured set balc = 0, stas = '4' where psn_no = 1")
	for range 2 {
		ctx, rest := adapters.WithUnreturned(t.Context())
		must(t, core.Capture(ctx, adapters.Call{Ref: "c"}, "bill", 100))
		ctx, released := adapters.WithUnreturned(t.Context())
		must(t, core.Release(ctx, adapters.Call{Ref: "r"}, "wallet"))
		ctx, stored := adapters.WithUnreturned(t.Context())
		_, err := core.Status(ctx, "wallet")
		if must(t, err); rest.Load() != 200 || released.Load() != 1000 || stored.Load() != 1000 {
			t.Errorf("unreturned: %d, %d and %d fen", rest.Load(), released.Load(), stored.Load())
		}
	}
	if fen := r.queryNumber(t, "select floor(balc * 100) from insured where psn_no = 1"); fen != 0 {
		t.Errorf("the account has %d fen", fen)
	}
	wantReturnedOnce(t, r, core)
}

// TestMissingAccountIsAwaited: a reload of the table rejects neither a capture nor a refund.
func TestMissingAccountIsAwaited(t *testing.T) {
	t.Parallel()
	r := newRegion(t)
	s := testStatements()
	s.AtCapture = true
	core, ctx := r.openCore(t, s), adapters.WithAccountExpected(t.Context())
	must(t, holdFen(ctx, core, "h", 300))
	must(t, holdFen(ctx, core, "spent", 300))
	for _, call := range []func() error{
		func() error { return core.Capture(ctx, adapters.Call{Ref: "c"}, "h", 300) },
		func() error { return core.Refund(ctx, adapters.Call{Ref: "f"}, "h", 100) },
	} {
		execSQL(t, r.conn, "delete from flow; update insured set psn_no = 99 where psn_no = 1")
		wantError(t, call(), adapters.ErrUnavailable, "found no account")
		execSQL(t, r.conn, "update insured set psn_no = 1 where psn_no = 99")
		must(t, call())
	}
	if fen := r.queryNumber(t, "select floor(balc * 100) from insured where psn_no = 1"); fen != 4800 {
		t.Errorf("the account has %d fen", fen)
	}
	execSQL(t, r.conn, "update insured set balc = 0 where psn_no = 1")
	if err := core.Capture(ctx, adapters.Call{Ref: "d"}, "spent", 300); adapters.ReasonOf(err) != adapters.ReasonBalance {
		t.Errorf("a capture from an empty account: %v", err)
	}
}

// TestOpeningIncludesHeldMoney: the region's own figure lacks the wallet that was held at New Year.
func TestOpeningIncludesHeldMoney(t *testing.T) {
	t.Parallel()
	r := newRegion(t)
	s := testStatements()
	s.Account = strings.Replace(s.Account, "SELECT", "SELECT 2001 AS year, 4000 AS opening,", 1)
	core, ctx := r.openCore(t, s), adapters.WithYear(t.Context(), 2001)
	must(t, holdFen(ctx, core, "wallet", 1000))
	execSQL(t, r.conn, "update gongji.movement set at = '2000-12-28 10:00:00'")
	must(t, core.Release(ctx, adapters.Call{Ref: "r"}, "wallet"))
	must(t, holdFen(ctx, core, "later", 70))
	if a, err := core.Person(ctx, anna); err != nil || a.Opening != 5000 {
		t.Errorf("%+v, %v", a, err)
	}
}

// TestMoneyFollowsItsOwner: a reload of the table swaps the keys of two people while one of them has holds.
func TestMoneyFollowsItsOwner(t *testing.T) {
	t.Parallel()
	for _, atCapture := range []bool{false, true} {
		r := newRegion(t)
		s := namedStatements()
		s.AtCapture = atCapture
		core, ctx := r.openCore(t, s), adapters.WithOwner(t.Context(), anna)
		must(t, holdFen(ctx, core, "wallet", 1000))
		must(t, holdFen(ctx, core, "bill", 300))
		execSQL(t, r.conn, "delete from flow; update insured set psn_no = 99 where psn_no = 1; "+
			"update insured set psn_no = 1 where psn_no = 2; update insured set psn_no = 2 where psn_no = 99")
		must(t, core.Release(ctx, adapters.Call{Ref: "r"}, "wallet"))
		must(t, core.Capture(ctx, adapters.Call{Ref: "c"}, "bill", 100))
		must(t, core.Refund(ctx, adapters.Call{Ref: "f"}, "bill", 30))
		const balance = "select floor(balc * 100) from insured where psn_no = "
		if owner, other := r.queryNumber(t, balance+"2"), r.queryNumber(t, balance+"1"); owner != 4930 || other != 5000 {
			t.Errorf("the owner has %d fen, and the other person %d", owner, other)
		}
	}
}

// wantReturnedOnce reopens the account, and returns the 1000 fen that it has not taken back.
func wantReturnedOnce(t *testing.T, r *region, core adapters.Returner) {
	t.Helper()
	for _, c := range []struct {
		ref  string
		fen  int64
		want adapters.Reason
	}{
		{"1", 1000, adapters.ReasonClosed},
		{"1", 1000, adapters.ReasonClosed},
		{"2", 1001, adapters.ReasonAbove},
		{"3", 1000, ""},
		{"3", 1000, ""},
		{"4", 1000, ""},
	} {
		err := core.Return(t.Context(), adapters.Call{Ref: c.ref}, "wallet", c.fen)
		done, failed := core.IsReturned(t.Context(), "wallet")
		if must(t, failed); adapters.ReasonOf(err) != c.want || done != (err == nil) {
			t.Errorf("%+v: %v, returned: %v", c, err, done)
		}
		execSQL(t, r.conn, "update insured set stas = '1' where psn_no = 1")
	}
	if fen := r.queryNumber(t, "select floor(balc * 100) from insured where psn_no = 1"); fen != 1000 {
		t.Errorf("the account has %d fen", fen)
	}
}
