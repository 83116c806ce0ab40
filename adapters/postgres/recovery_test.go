//go:build integration

package postgres_test

import (
	"slices"
	"testing"

	"gongji/adapters"
	"gongji/adapters/adaptertest"
	"gongji/adapters/postgres"
)

// TestLowerGenerationMovesNoMoney: after a recovery has begun, the database rejects the calls of old nodes.
func TestLowerGenerationMovesNoMoney(t *testing.T) {
	t.Parallel()
	r := newRegion(t)
	old, restored := r.openCore(t, testStatements()), r.openCore(t, testStatements())
	old.ActAs(func() uint64 { return 9 })
	restored.ActAs(func() uint64 { return 10 })
	must(t, holdFen(t.Context(), old, "h1", 100))
	adaptertest.RunFenceContract(t, restored)
	const words = "restored on other nodes"
	wantError(t, holdFen(t.Context(), old, "h2", 100), adapters.ErrUnavailable, words)
	wantError(t, old.Capture(t.Context(), adapters.Call{Ref: "c"}, "h1", 50), adapters.ErrUnavailable, words)
	wantError(t, old.Release(t.Context(), adapters.Call{Ref: "r"}, "h1"), adapters.ErrUnavailable, words)
	r.wantBalance(t, 4900)
	must(t, restored.Release(t.Context(), adapters.Call{Ref: "r"}, "h1"))
	r.wantBalance(t, 5000)
}

// TestOpenHoldsBeforeAndAfterMigration: tables of earlier releases list all pages, and the migration keeps the
// version that those releases require.
func TestOpenHoldsBeforeAndAfterMigration(t *testing.T) {
	t.Parallel()
	r := newRegion(t)
	execSQL(t, r.conn, `drop index gongji.hold_open;
		insert into gongji.hold (ref, state, held) select 'h' || n, 1 + n % 2, 1 from generate_series(1, 2500) n`)
	core := r.openCore(t, testStatements())
	for range 2 {
		var refs []string
		must(t, adapters.WalkOpenHolds(t.Context(), core, func(page []adapters.OpenHold) error {
			for _, h := range page {
				refs = append(refs, h.Ref)
			}
			return nil
		}))
		if !slices.IsSorted(refs) || len(refs) != 1250 {
			t.Errorf("%d open holds, want 1250 in order", len(refs))
		}
		_, _, err := postgres.Migrate(t.Context(), postgres.Migration{Connection: r.options.Connection, Schema: "gongji"})
		must(t, err)
	}
	if r.queryNumber(t, "select max(version) from gongji.migration") != 1 ||
		r.queryNumber(t, "select count(*) from pg_indexes where indexname = 'hold_open'") != 1 {
		t.Error("the migration raised the version, or made no index")
	}
}

// TestWasUsedIgnoresCoreCheck: only a gateway's holds show an earlier history, even if they have ended.
func TestWasUsedIgnoresCoreCheck(t *testing.T) {
	t.Parallel()
	core := newRegion(t).openCore(t, testStatements())
	for i, ref := range []string{adapters.CheckRefPrefix + "1", "p-1"} {
		must(t, holdFen(t.Context(), core, ref, 100))
		must(t, core.Release(t.Context(), adapters.Call{Ref: ref + "/r"}, ref))
		if used, err := core.WasUsed(t.Context()); used != (i == 1) || err != nil {
			t.Errorf("after %s: %v, %v", ref, used, err)
		}
	}
}
