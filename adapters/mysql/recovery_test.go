//go:build integration

package mysql_test

import (
	"context"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"gongji/adapters"
	"gongji/adapters/adaptertest"
	"gongji/adapters/mysql"
	"gongji/adapters/mysql/mysqltest"
)

// outsideCore is a core system without holds. It loses the first response to each transfer.
type outsideCore struct {
	mu      sync.Mutex
	balance int64 // of anna
	done    map[adapters.Direction][]string
}

func (e *outsideCore) Find(_ context.Context, p adapters.Person) (string, adapters.Account, error) {
	e.mu.Lock()
	defer e.mu.Unlock()
	for known, a := range map[adapters.Person]adapters.Account{
		anna:  {Scheme: 310, Status: 1, Balance: e.balance},
		boris: {Scheme: 310, Status: 2, Balance: 5000}, celia: {Scheme: 390, Status: 1},
	} {
		switch {
		case known.Number != p.Number:
		case known.Name != p.Name:
			return "", adapters.Account{}, &adapters.RefusedError{Reason: adapters.ReasonIdentity}
		default:
			return p.Number[14:], a, nil
		}
	}
	return "", adapters.Account{}, &adapters.RefusedError{Reason: adapters.ReasonUnknownPerson}
}

func (e *outsideCore) Take(_ context.Context, t adapters.Transfer) error {
	return e.moveMoney(adapters.Taken, t.Ref, -t.Amount)
}

func (e *outsideCore) Give(_ context.Context, t adapters.Transfer) error {
	return e.moveMoney(adapters.Given, t.Ref, t.Amount)
}

func (e *outsideCore) moveMoney(d adapters.Direction, ref string, by int64) error {
	e.mu.Lock()
	defer e.mu.Unlock()
	if slices.Contains(e.done[d], ref) {
		return nil
	}
	e.balance += by
	e.done[d] = append(e.done[d], ref)
	return adapters.ErrUnknown
}

func (e *outsideCore) Transferred(_ context.Context, d adapters.Direction, ref string) (adapters.TransferState, error) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if slices.Contains(e.done[d], ref) {
		return adapters.TransferDone, nil
	}
	return adapters.TransferNone, nil
}

// TestCoreWithoutHoldsConforms stores only the holds in the database.
func TestCoreWithoutHoldsConforms(t *testing.T) {
	t.Parallel()
	onEachServer(t, func(t *testing.T, r *region) {
		e := &outsideCore{balance: 5000, done: map[adapters.Direction][]string{}}
		core, err := mysql.OpenOutside(t.Context(), r.options, e)
		must(t, err)
		checkConformity(t, core)
		must(t, core.Close())
		if e.balance != 5000 || len(e.done[adapters.Taken]) == 0 {
			t.Errorf("the account has %d fen after the transfers %v", e.balance, e.done)
		}
	})
}

// TestLowerGenerationMovesNoMoney: after a recovery has begun, the database rejects the calls of old nodes.
func TestLowerGenerationMovesNoMoney(t *testing.T) {
	t.Parallel()
	onEachServer(t, func(t *testing.T, r *region) {
		old, restored := r.openCore(t, testStatements()), r.openCore(t, testStatements())
		old.ActAs(func() uint64 { return 9 })
		restored.ActAs(func() uint64 { return 10 })
		for i, ref := range []string{adapters.CheckRefPrefix + "1", "h1"} {
			must(t, holdFen(t.Context(), old, ref, 100))
			if used, err := restored.WasUsed(t.Context()); used != (i == 1) || err != nil {
				t.Errorf("WasUsed after %s: %v, %v", ref, used, err)
			}
		}
		adaptertest.RunFenceContract(t, restored)
		wantError(t, holdFen(t.Context(), old, "h2", 100), adapters.ErrUnavailable, "restored on other nodes")
		wantError(t, captureFen(t.Context(), old, "h1", 50), adapters.ErrUnavailable, "restored on other nodes")
		r.wantBalance(t, 4800)
		must(t, restored.Release(t.Context(), adapters.Call{Ref: "r"}, "h1"))
		r.wantBalance(t, 4900)
	})
}

// TestReplacedTablesMoveNoMoney: the address of a running node leads to a database without the earlier rows.
func TestReplacedTablesMoveNoMoney(t *testing.T) {
	t.Parallel()
	onEachServer(t, func(t *testing.T, r *region) {
		core, g := r.openCore(t, testStatements()), adapters.Generation{History: "history"}
		core.ActAs(func() uint64 { return 0 })
		must(t, core.RaiseGeneration(t.Context(), g))
		must(t, holdFen(t.Context(), core, "h", 100))
		r.execSQL(t, strings.ReplaceAll("delete from {s}.hold; delete from {s}.act", "{s}", r.options.Schema))
		wantError(t, core.Release(t.Context(), adapters.Call{Ref: "h/r"}, "h"), adapters.ErrUnavailable, "no longer has")
		wantError(t, holdFen(t.Context(), core, "other", 100), adapters.ErrUnavailable, "no longer has")
		r.wantBalance(t, 4900)
		must(t, core.RaiseGeneration(t.Context(), g))
		must(t, holdFen(t.Context(), core, "other", 100))
	})
}

// TestListsContinueAcrossPages: the movements all have the first microsecond of a day in Beijing.
func TestListsContinueAcrossPages(t *testing.T) {
	t.Parallel()
	onEachServer(t, func(t *testing.T, r *region) {
		r.execSQL(t, strings.ReplaceAll(`insert into {s}.hold select concat(if(id % 3, 'h', 'H'), id), '1', 1, 0,
				1 + id % 2, '', 1, true, '', 0, 0, now() from {s}.row_lock where id >= 0;
			insert into {s}.movement select null, '1', id, if(id < 0, '2026-03-01 15:59:59.999999', '2026-03-01 16:00:00'),
				'hold', id, 1, 0, 0 from {s}.row_lock`, "{s}", r.options.Schema))
		core := r.openCore(t, testStatements())
		var refs []string
		must(t, adapters.WalkOpenHolds(t.Context(), core, func(page []adapters.OpenHold) error {
			for _, h := range page {
				refs = append(refs, h.Ref)
			}
			return nil
		}))
		if !slices.IsSorted(refs) || len(refs) != 2048 {
			t.Errorf("%d open holds, want 2048 in order", len(refs))
		}
		var numbers []int64
		for cursor, more := "", true; more; more = cursor != "" {
			page, next, err := core.Entries(t.Context(), time.Date(2026, 3, 2, 9, 0, 0, 0, adapters.Beijing()), cursor)
			must(t, err)
			for _, m := range page {
				numbers = append(numbers, int64(m.Seq))
			}
			cursor = next
		}
		if slices.Sort(numbers); len(numbers) != 4096 || len(slices.Compact(numbers)) != 4096 {
			t.Errorf("%d movements, want 4096 different ones", len(numbers))
		}
	})
}

// TestMigrationCanBeRepeated starts from the printed SQL, and then damages the tables and the privileges.
func TestMigrationCanBeRepeated(t *testing.T) {
	t.Parallel()
	onEachServer(t, func(t *testing.T, r *region) {
		r.options.Schema = r.name + "_manual"
		schema, s := r.options.Schema, testStatements()
		r.wantSetupError(t, s, "gateway core migrate")
		text, err := mysql.MigrationSQL(schema, r.options.Connection)
		must(t, err)
		r.execSQL(t, strings.ReplaceAll(text, "`%`", "localhost"))
		must(t, holdFen(t.Context(), r.openCore(t, s), "h", 100))
		m := mysql.Migration{Connection: r.server.Connection(mysqltest.User, ""), Schema: schema, Nodes: r.options.Connection}
		for _, c := range [][2]string{
			{"delete from " + schema + ".row_lock where id = 7", "rows are missing"},
			{"revoke insert on " + schema + ".act from " + r.name + "@localhost", "no permission"},
		} {
			r.execSQL(t, c[0])
			r.wantSetupError(t, s, c[1])
			from, to, failed := mysql.Migrate(t.Context(), m)
			if failed != nil || from != 1 || to != 1 {
				t.Errorf("migration from %d to %d: %v", from, to, failed)
			}
			must(t, holdFen(t.Context(), r.openCore(t, s), "h", 100))
		}
		r.wantBalance(t, 4900)
		r.execSQL(t, "drop table "+schema+".hold")
		_, _, _ = mysql.Migrate(t.Context(), m) // it must not create an empty table
		r.wantSetupError(t, s, "were dropped")
		r.execSQL(t, "insert into "+schema+".migration values (2)")
		r.wantSetupError(t, s, "newer program")
	})
}
