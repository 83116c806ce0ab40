//go:build integration

package postgres_test

import (
	"context"
	"strings"
	"testing"
	"time"

	"gongji/adapters"
	"gongji/adapters/postgres"
)

// replaceInStatements returns the test statements with pairs of texts replaced.
func replaceInStatements(pairs ...string) postgres.Statements {
	s, r := testStatements(), strings.NewReplacer(pairs...)
	return postgres.Statements{Account: r.Replace(s.Account), Take: r.Replace(s.Take), Give: r.Replace(s.Give)}
}

// TestTableShapes: the adapter conforms on tables and database defaults as regions have them.
func TestTableShapes(t *testing.T) {
	t.Parallel()
	const unkeyed = "alter table flow drop constraint flow_psn_no_fkey; "
	for name, c := range map[string]struct {
		change  string
		replace []string
	}{
		"padded text": {change: unkeyed + `alter table insured alter psn_no type char(20), alter certno type char(30),
			alter psn_name type char(50), alter insutype type char(6), alter stas type char(3);
			alter table flow alter psn_no type text`},
		"floats": {change: "alter table insured alter balc type float8"},
		"fen in an integer": {
			"alter table insured alter balc type integer using balc * 100", []string{" / 100.0", "", " * 100", ""},
		},
		"quoted names and search_path": {
			`create schema "YB"; alter table insured set schema "YB"; alter table "YB".insured rename to "Insured";
			alter database DB set search_path = "YB", public`, []string{"insured", `"Insured"`},
		},
		"a view of partitions": {change: unkeyed + `create table parts (like insured) partition by hash (psn_no);
			create table part0 partition of parts for values with (modulus 2, remainder 0);
			create table part1 partition of parts for values with (modulus 2, remainder 1);
			insert into parts select * from insured; drop table insured; create view insured as select * from parts`},
		"database defaults": {change: `alter database DB set default_transaction_isolation = serializable;
			alter database DB set timezone = 'America/Los_Angeles'; alter database DB set datestyle = 'SQL, DMY';
			alter database DB set standard_conforming_strings = off; alter database DB set client_encoding = GBK;
			alter database DB set search_path = public, gongji`},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r := newRegion(t)
			execSQL(t, r.conn, strings.ReplaceAll(c.change, "DB", r.name))
			core := r.openCore(t, replaceInStatements(c.replace...))
			checkConformity(t, core)
			must(t, core.Probe(t.Context()))
			execSQL(t, r.conn, `set search_path = "YB", public, gongji`)
			sum := strings.NewReplacer(c.replace...).Replace("select (sum(balc) * 100)::bigint from insured")
			if got := r.queryNumber(t, sum); got != 10_000 {
				t.Errorf("the accounts have %d fen at the end, 10000 at the start", got)
			}
		})
	}
}

// TestUnusualRows: rows as years of data entry leave them are read correctly, or move no money.
func TestUnusualRows(t *testing.T) {
	t.Parallel()
	r := newRegion(t)
	execSQL(t, r.conn, `alter table insured alter balc type numeric(16,4), alter balc drop not null,
			drop constraint insured_balc_check, drop constraint insured_pkey cascade;
		alter table flow drop constraint flow_pkey;
		insert into insured values (4, '11010119900307002x', '小写', '310', '1', 10), (5, 'null', '无账', '390', '1', null),
			(6, 'overdrawn', '透支', '310', '1', -3), (7, 'fraction', '零头', '310', '1', 10.005),
			(8, 'twiceX', '重复', '310', '1', 10), (9, 'twicex', '重复', '310', '1', 10),
			(10, 'shared', '同号', '310', '1', 10), (10, 'other', '他人', '310', '1', 10), (11, 'none', '无态', '310', null, 10)`)
	core, ctx := r.openCore(t, testStatements()), t.Context()
	holdAll := func(number, name string) (int64, error) {
		return core.Hold(ctx, adapters.Call{Ref: number}, adapters.Person{IDType: "01", Number: number, Name: name}, 9999, 0)
	}
	for number, name := range map[string]string{"11010119900307002X": "小写", "fraction": "零头"} {
		if held, err := holdAll(number, name); err != nil || held != 1000 {
			t.Errorf("%s: held %d, %v", number, held, err)
		}
	}
	for number, name := range map[string]string{"null": "无账", "overdrawn": "透支"} {
		a, err := core.Person(ctx, adapters.Person{IDType: "01", Number: number, Name: name})
		if err != nil || a.Balance != 0 {
			t.Errorf("%s: %+v, %v", number, a, err)
		}
	}
	for _, c := range [][3]string{
		{"twiceX", "重复", "more than one account"}, {"shared", "同号", "more than one row"}, {"none", "无态", "NULL as status"},
	} {
		_, err := holdAll(c[0], c[1])
		wantError(t, err, adapters.ErrUnavailable, c[2])
	}
	if got := r.queryNumber(t, "select count(*) from insured where psn_no >= 8 and balc = 10"); got != 5 {
		t.Errorf("%d of 5 ambiguous rows are unchanged", got)
	}
}

// TestAlteredUpdates: a trigger begins to swallow or alter updates after the adapter has tested
// the statements. No call then reports success, and each succeeds once when the table is repaired.
func TestAlteredUpdates(t *testing.T) {
	t.Parallel()
	trigger := func(when, body string) string {
		return "create function spoil() returns trigger language plpgsql as 'begin " + body + "; end'; " +
			"create trigger spoil " + when + " for each row execute function spoil()"
	}
	const undo = "if pg_trigger_depth() = 1 then update base set balc = old.balc where psn_no = old.psn_no; end if; " +
		"return null"
	for name, spoil := range map[string]string{
		"kept as it was": trigger("before update on base", "return old"),
		"with a fee":     trigger("before update on base", "new.balc = new.balc - 0.05; return new"),
		"capped": trigger("before update on base",
			"new.balc = greatest(least(new.balc, old.balc + 1), old.balc - 1); return new"),
		"undone afterwards":     trigger("after update on base", undo),
		"swallowed by the view": trigger("instead of update on insured", "return new"),
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r := newRegion(t)
			execSQL(t, r.conn, "alter table insured rename to base; create view insured as select * from base")
			calls := prepareEveryMovement(t, r)
			execSQL(t, r.conn, spoil)
			for _, call := range calls {
				wantError(t, call(t.Context()), adapters.ErrUnavailable, "changed the balance by")
			}
			r.wantBalance(t, 5000-3*500)
			execSQL(t, r.conn, "drop function spoil cascade")
			for _, call := range calls {
				must(t, call(t.Context()))
			}
			r.wantBalance(t, 5000-300-200-400-500)
		})
	}
}

// prepareEveryMovement takes 1500 fen, and returns a call for each way in which money moves.
func prepareEveryMovement(t *testing.T, r *region) []func(ctx context.Context) error {
	t.Helper()
	s := testStatements()
	core := r.openCore(t, s)
	s.AtCapture = true
	late := r.openCore(t, s)
	for _, ref := range []string{"part", "released", "refunded"} {
		must(t, holdFen(t.Context(), core, ref, 500))
	}
	must(t, captureFen(t.Context(), core, "refunded", 500))
	must(t, holdFen(t.Context(), late, "late", 500))
	return []func(ctx context.Context) error{
		func(ctx context.Context) error { return holdFen(ctx, core, "new", 400) },
		func(ctx context.Context) error { return captureFen(ctx, core, "part", 300) },
		func(ctx context.Context) error { return core.Release(ctx, adapters.Call{Ref: "r"}, "released") },
		func(ctx context.Context) error { return core.Refund(ctx, adapters.Call{Ref: "f"}, "refunded", 300) },
		func(ctx context.Context) error { return captureFen(ctx, late, "late", 500) },
	}
}

// TestSwallowedTake: a deferred trigger undoes the update, or a trigger skips it. No hold is reported.
func TestSwallowedTake(t *testing.T) {
	t.Parallel()
	r := newRegion(t)
	core := r.openCore(t, testStatements())
	must(t, holdFen(t.Context(), core, "first", 100))
	execSQL(t, r.conn, `create function undo() returns trigger language plpgsql as 'begin
		if new.balc < old.balc then update insured set balc = old.balc where psn_no = old.psn_no; end if; return null; end';
		create constraint trigger undo after update on insured initially deferred for each row execute function undo()`)
	wantError(t, holdFen(t.Context(), core, "h", 100), adapters.ErrUnavailable, "changed the balance by 0 fen")
	execSQL(t, r.conn, `drop function undo cascade;
		create function skip() returns trigger language plpgsql as 'begin return null; end';
		create trigger skip before update on insured for each row execute function skip()`)
	wantError(t, holdFen(t.Context(), core, "h", 100), adapters.ErrUnavailable, "changed no row although")
	r.wantBalance(t, 4900)
}

// TestCaptureThatStopsAtZeroIsUndone: the statement never lets a balance fall below zero. A rehearsal does not
// notice that, because it credits the amount first.
func TestCaptureThatStopsAtZeroIsUndone(t *testing.T) {
	t.Parallel()
	r, s := newRegion(t), testStatements()
	s.AtCapture, s.Take = true, `update insured set balc = greatest(balc - $2::bigint / 100.0, 0)
		where psn_no = $1::text::bigint returning floor(balc * 100)::bigint as balance`
	core := r.openCore(t, s)
	must(t, holdFen(t.Context(), core, "h", 1000))
	execSQL(t, r.conn, "update insured set balc = 3 where psn_no = 1")
	wantError(t, core.Capture(t.Context(), adapters.Call{Ref: "c"}, "h", 1000), adapters.ErrUnavailable,
		"changed the balance by -300 fen")
}

// TestCreditsNeedDebits: a region's trigger accepts no more credit than was debited, so it rejects rehearsals.
// The real movements are carried out.
func TestCreditsNeedDebits(t *testing.T) {
	t.Parallel()
	r := newRegion(t)
	execSQL(t, r.conn, `create function matched() returns trigger language plpgsql as 'begin
		if (select sum(amt) from flow) > 0 then raise exception ''no such debit''; end if; return null; end';
		create trigger matched after insert on flow for each row execute function matched()`)
	core := r.openCore(t, testStatements())
	must(t, holdFen(t.Context(), core, "h", 100))
	must(t, captureFen(t.Context(), core, "h", 70))
	r.wantBalance(t, 4930)
	must(t, core.Refund(t.Context(), adapters.Call{Ref: "f"}, "h", 70))
	r.wantBalance(t, 5000)
}

// TestRuleRedirectsUpdate: a rule writes the update to another table and returns its row. No hold is reported.
func TestRuleRedirectsUpdate(t *testing.T) {
	t.Parallel()
	r := newRegion(t)
	execSQL(t, r.conn, `create table shadow as select * from insured; create rule shadowed as on update to insured
		do instead update shadow set balc = shadow.balc + new.balc - old.balc where psn_no = old.psn_no returning shadow.*`)
	s := testStatements()
	s.Give = "UPDATE insured SET balc = balc + $2::bigint / 100.0 WHERE psn_no = $1 RETURNING (balc * 100)::int balance"
	s.Take = strings.Replace(s.Give, "+", "-", 1)
	for _, s.AtCapture = range []bool{false, true} {
		err := holdFen(t.Context(), r.openCore(t, s), "h", 100)
		wantError(t, err, adapters.ErrUnavailable, "changed the balance by 0 fen")
	}
	if got := r.queryNumber(t, "select balc::int from shadow where psn_no = 1"); got != 50 {
		t.Errorf("the other table has %d yuan, want 50", got)
	}
}

// TestProbeFindsFaults: the database responds but cannot take money safely. The probe names the cause until it
// is fixed, and a node does not start with it.
func TestProbeFindsFaults(t *testing.T) {
	t.Parallel()
	r := newRegion(t)
	execSQL(t, r.conn, `create role probed login; grant usage on schema gongji to probed; drop table flow;
		create table public.flow (psn_no bigint, kind text, ref text, amt numeric) partition by list (kind);
		create table public.flow_rest partition of flow default; grant all on all tables in schema gongji, public to probed`)
	r.options.Connection = server.Connection("probed", r.name)
	core := r.openCore(t, testStatements())
	for _, c := range [][3]string{
		{"revoke update on insured from probed", "grant update on insured to probed", "permission denied for table insured"},
		{"alter table insured rename balc to b", "alter table insured rename b to balc", `column "balc" does not exist`},
		{"alter table insured set unlogged", "alter table insured set logged", "writes to insured, but an unlogged"},
		{"alter table flow_rest set unlogged", "alter table flow_rest set logged", "writes to flow_rest, but an unlogged"},
		{"alter table gongji.act set unlogged", "alter table gongji.act set logged", "writes to gongji.act, but"},
		{"alter table gongji.act rename to a", "alter table gongji.a rename to act", "were dropped"},
	} {
		execSQL(t, r.conn, c[0])
		wantError(t, core.Probe(t.Context()), adapters.ErrUnavailable, c[2])
		_, err := postgres.Open(t.Context(), r.options, testStatements())
		wantError(t, err, postgres.ErrSetup, c[2])
		execSQL(t, r.conn, c[1])
		must(t, core.Probe(t.Context()))
	}
	r.options.Timeout = time.Second
	execSQL(t, r.conn, "begin; lock table insured in share mode")
	locked := r.openCore(t, testStatements()) // a batch job does not keep a node from starting
	wantError(t, locked.Probe(t.Context()), adapters.ErrUnavailable, "timed out")
	execSQL(t, r.conn, "commit")
	r.wantBalance(t, 5000)
}
