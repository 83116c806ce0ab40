//go:build integration

package mysql_test

import (
	"strings"
	"testing"

	"gongji/adapters"
)

// TestCaptureThatStopsAtZeroIsUndone: the region's trigger never lets a balance fall below zero. A rehearsal
// does not notice that, because it credits the amount first.
func TestCaptureThatStopsAtZeroIsUndone(t *testing.T) {
	t.Parallel()
	onEachServer(t, func(t *testing.T, r *region) {
		r.execSQL(t, "create trigger zero before update on insured for each row set new.balc = greatest(new.balc, 0)")
		s := testStatements()
		s.AtCapture, s.Take[0] = true, "UPDATE insured SET balc = balc - $2 / 100 WHERE psn_no = $1"
		core := r.openCore(t, s)
		must(t, holdFen(t.Context(), core, "h", 1000))
		r.execSQL(t, "update insured set balc = 3 where psn_no = 1")
		if err := captureFen(t.Context(), core, "h", 1000); err == nil {
			t.Errorf("1000 fen were captured from an account with 300, which now has %d",
				r.queryNumber(t, "select floor(balc * 100) from insured where psn_no = 1"))
		}
	})
}

// TestTablesOfAnotherHistoryMoveNoMoney: the address of a running node leads to the tables of a trial.
func TestTablesOfAnotherHistoryMoveNoMoney(t *testing.T) {
	t.Parallel()
	onEachServer(t, func(t *testing.T, r *region) {
		core := r.openCore(t, testStatements())
		core.ActAs(func() uint64 { return 0 })
		must(t, core.RaiseGeneration(t.Context(), adapters.Generation{History: "history"}))
		must(t, holdFen(t.Context(), core, "h", 100))
		r.execSQL(t, strings.ReplaceAll("delete from {s}.hold; update {s}.act set subject = 'trial'", "{s}",
			r.options.Schema))
		if err := core.Release(t.Context(), adapters.Call{Ref: "h/r"}, "h"); err == nil {
			t.Error("the release was confirmed, although no money was returned")
		}
		if err := holdFen(t.Context(), core, "other", 100); err == nil {
			t.Error("a hold was placed in the tables of another history")
		}
	})
}
