//go:build integration

package postgres_test

import (
	"testing"

	"gongji/adapters"
)

// changeScheme makes a region whose table has one row for each person and scheme. The returned function gives anna a
// resident's row with a balance. Her employee's account keeps its key and its money.
func changeScheme(t *testing.T, atCapture bool) (*region, adapters.Core, func(balance string)) {
	t.Helper()
	r, s := newRegion(t), namedStatements()
	execSQL(t, r.conn, "alter table insured drop constraint insured_certno_key, alter balc drop not null")
	s.AtCapture = atCapture
	s.Account += " ORDER BY psn_no DESC LIMIT 1" // the current row, as docs/core-sql.md advises
	return r, r.openCore(t, s), func(balance string) {
		execSQL(t, r.conn, "update insured set stas = '2' where psn_no = 1; insert into insured "+
			"select 4, certno, psn_name, '390', '1', "+balance+" from insured where psn_no = 1")
	}
}

// TestMoneyReturnsAfterAChangeOfScheme: the payer becomes a resident without a personal account. No key changes.
func TestMoneyReturnsAfterAChangeOfScheme(t *testing.T) {
	t.Parallel()
	r, core, change := changeScheme(t, false)
	ctx := adapters.WithOwner(t.Context(), anna)
	for ref, fen := range map[string]int64{"wallet": 1000, "paid": 300, "open": 200} {
		_, err := core.Hold(ctx, adapters.Call{Ref: ref}, anna, fen, 0)
		must(t, err)
	}
	must(t, core.Capture(ctx, adapters.Call{Ref: "c"}, "paid", 300))
	change("null")
	for name, err := range map[string]error{
		"release": core.Release(ctx, adapters.Call{Ref: "r"}, "wallet"),
		"refund":  core.Refund(ctx, adapters.Call{Ref: "f"}, "paid", 300),
		"capture": core.Capture(ctx, adapters.Call{Ref: "d"}, "open", 50),
	} {
		if err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
	r.wantBalance(t, 4950)
}

// TestCaptureAfterAChangeOfScheme: the held money is still in the employee's account.
func TestCaptureAfterAChangeOfScheme(t *testing.T) {
	t.Parallel()
	r, core, change := changeScheme(t, true)
	ctx := adapters.WithOwner(t.Context(), anna)
	_, err := core.Hold(ctx, adapters.Call{Ref: "bill"}, anna, 300, 0)
	must(t, err)
	change("0")
	if err = core.Capture(ctx, adapters.Call{Ref: "c"}, "bill", 300); err != nil {
		t.Error(err)
	}
	r.wantBalance(t, 4700)
}

// TestReleaseDuringAReloadFollowsItsOwner: one transaction empties and fills the table, and swaps two keys. The
// payer can be found at all times.
func TestReleaseDuringAReloadFollowsItsOwner(t *testing.T) {
	t.Parallel()
	r := newRegion(t)
	core, ctx := r.openCore(t, namedStatements()), adapters.WithOwner(t.Context(), anna)
	ctx, _ = adapters.WithUnreturned(ctx)
	must(t, holdFen(ctx, core, "wallet", 1000))
	loader := connect(t, r.options.Connection)
	execSQL(t, loader, `begin; create temp table export as select * from insured; delete from flow; delete from insured;
		insert into insured select case psn_no when 1 then 2 when 2 then 1 else psn_no end, certno, psn_name, insutype,
			stas, balc from export`)
	released := make(chan error, 1)
	go func() { released <- core.Release(ctx, adapters.Call{Ref: "r"}, "wallet") }()
	waitUntil(t, "a waiting release", func() bool {
		return r.queryNumber(t, "select count(*) from pg_stat_activity where datname = current_database() "+
			"and wait_event_type = 'Lock'") > 0
	})
	execSQL(t, loader, "commit")
	if <-released != nil {
		must(t, core.Release(ctx, adapters.Call{Ref: "r"}, "wallet"))
	}
	const balance = "select floor(balc * 100) from insured where psn_no = "
	if owner, other := r.queryNumber(t, balance+"2"), r.queryNumber(t, balance+"1"); owner != 5000 || other != 5000 {
		t.Errorf("the owner has %d fen, and the other person %d", owner, other)
	}
}
