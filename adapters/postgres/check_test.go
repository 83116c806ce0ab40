//go:build integration

package postgres_test

import (
	"errors"
	"strings"
	"testing"

	"gongji/adapters"
	"gongji/adapters/postgres"
)

// TestWrongStatements: what is wrong with a region's SQL is said at the start, with the cure, and changes
// nothing.
func TestWrongStatements(t *testing.T) { //nolint:tparallel // the accounts are counted afterwards
	t.Parallel()
	r := newRegion(t)
	for name, c := range map[string]struct {
		spoil func(s *postgres.Statements)
		want  string
	}{
		"no such table": {
			func(s *postgres.Statements) { s.Account = strings.Replace(s.Account, "insured", "insurde", 1) },
			`adapter.postgres.account: relation "insurde" does not exist (SQLSTATE 42P01), at "insurde WHERE`,
		},
		"yuan for fen": {
			func(s *postgres.Statements) {
				s.Account = strings.Replace(s.Account, "(balc * 100)::bigint", "balc", 1)
			},
			"write (balance * 100)::bigint AS balance",
		},
		"fen taken as yuan": {
			func(s *postgres.Statements) {
				s.Take = "UPDATE insured SET balc = balc - $2 WHERE psn_no = $1 RETURNING (balc * 100)::bigint AS balance"
			},
			"write $2::bigint, or $2::bigint / 100.0 if the table stores yuan",
		},
		"no new balance": {
			func(s *postgres.Statements) {
				s.Give = "UPDATE insured SET balc = balc + $2::bigint / 100.0 WHERE psn_no = $1"
			},
			"end the query with RETURNING … AS balance",
		},
		"everybody": {
			func(s *postgres.Statements) {
				s.Take = "UPDATE insured SET balc = balc - $2::bigint / 100.0 WHERE $1 = $1 OR $1 IS NULL RETURNING 1 AS balance"
			},
			"its WHERE must compare the account with $1",
		},
		"full-width comma after harmless ones": {
			func(s *postgres.Statements) {
				s.Account = "/* 账户； */ -- 账户。\n" + strings.Replace(s.Account, "AS name,", `AS name, '（' AS "）", 1 AS one，`, 1)
			},
			"adapter.postgres.account: the query has the character ，(U+FF0C)",
		},
		"no name": {
			func(s *postgres.Statements) { s.Account = strings.Replace(s.Account, "AS name", "AS psn", 1) },
			"returns no column name",
		},
	} {
		t.Run(name, func(t *testing.T) { //nolint:paralleltest // the accounts are counted afterwards
			s := testStatements()
			c.spoil(&s)
			core, err := postgres.Open(t.Context(), r.options, s)
			if err == nil {
				_ = core.Close()
			}
			if !errors.Is(err, postgres.ErrSetup) || !strings.Contains(err.Error(), c.want) {
				t.Errorf("%v\nwant %s", err, c.want)
			}
		})
	}
	if got := r.queryNumber(t, "select (sum(balc) * 100)::bigint from insured"); got != 10_000 {
		t.Errorf("the accounts have %d fen after the checks, 10000 before", got)
	}
}

// TestNotMigrated: missing tables and rights are named with the command that mends them.
func TestNotMigrated(t *testing.T) {
	t.Parallel()
	r := newRegion(t)
	other := r.options
	other.Schema = "elsewhere"
	if _, err := postgres.Open(t.Context(), other, testStatements()); !errors.Is(err, postgres.ErrSetup) ||
		!strings.Contains(err.Error(), "gateway core migrate") {
		t.Errorf("without tables: %v", err)
	}
	execSQL(t, r.conn, "create role weak login; grant select, update on insured to weak; grant insert on flow to weak")
	weak := r.options
	weak.Connection = strings.Replace(weak.Connection, "user=gongji", "user=weak", 1)
	if _, err := postgres.Open(t.Context(), weak, testStatements()); !errors.Is(err, postgres.ErrSetup) ||
		!strings.Contains(err.Error(), "user weak has no permission to use") {
		t.Errorf("without rights: %v", err)
	}
	for _, want := range [2]int{1, 1} {
		from, to, err := postgres.Migrate(t.Context(), postgres.Migration{
			Connection: r.options.Connection, Schema: "gongji", Nodes: weak.Connection,
		})
		if err != nil || from != want || to != want {
			t.Errorf("a repeated migration: from %d to %d, %v", from, to, err)
		}
	}
	core, err := postgres.Open(t.Context(), weak, testStatements())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = core.Close() })
	if held, err := core.Hold(t.Context(), adapters.Call{Ref: "h"}, anna, 100, 0); err != nil || held != 100 {
		t.Errorf("%d, %v", held, err)
	}
}

// TestUnsupportedServer: the server lacks a function that the adapter needs when it connects, or in its check.
func TestUnsupportedServer(t *testing.T) {
	t.Parallel()
	for _, function := range []string{"starts_with", "pg_partition_tree"} {
		r := newRegion(t)
		r.options.AwaitLogin = true
		execSQL(t, r.conn, "alter function "+function+" rename to missing")
		_, err := postgres.Open(t.Context(), r.options, testStatements())
		for _, words := range []string{"this server is not supported", "select ", "function " + function} {
			wantError(t, err, postgres.ErrSetup, words)
		}
	}
	r := newRegion(t)
	execSQL(t, r.conn, "alter function starts_with rename to missing")
	_, _, err := postgres.Migrate(t.Context(), postgres.Migration{Connection: r.options.Connection, Schema: "gongji"})
	wantError(t, err, postgres.ErrSetup, "this server is not supported")
}

// TestRehearsal: a statement that looks right and moves another amount than it is asked for moves nothing at all.
func TestRehearsal(t *testing.T) {
	t.Parallel()
	r := newRegion(t)
	s := testStatements()
	s.Take = strings.ReplaceAll(s.Take, "/ 100.0", "/ 100") // whole yuan: 1 fen becomes 0
	core := r.openCore(t, s)
	if _, err := core.Hold(t.Context(), adapters.Call{Ref: "h"}, anna, 250, 0); !errors.Is(err, adapters.ErrUnavailable) ||
		!strings.Contains(err.Error(), "write $2::bigint / 100.0") {
		t.Errorf("%v", err)
	}
	r.wantBalance(t, 5000)
	wantError(t, core.Probe(t.Context()), adapters.ErrUnavailable, "write $2::bigint / 100.0")
}

// TestTakeWithoutFactor: no money moves, and the probe, which gateway status shows, names the fix.
func TestTakeWithoutFactor(t *testing.T) {
	t.Parallel()
	r := newRegion(t)
	s := testStatements()
	s.Take = strings.Replace(s.Take, " / 100.0", "", 1)
	core := r.openCore(t, s)
	wantError(t, holdFen(t.Context(), core, "h", 1), adapters.ErrUnavailable, "changed the balance by -100 fen")
	r.wantBalance(t, 5000)
	wantError(t, core.Probe(t.Context()), adapters.ErrUnavailable, "write $2::bigint / 100.0")
}

// TestGiveFindsNoAccount: no money is held with a statement that could not return it.
func TestGiveFindsNoAccount(t *testing.T) {
	t.Parallel()
	r := newRegion(t)
	s := testStatements()
	s.Give = strings.Replace(s.Give, "psn_no = $1", "certno = $1", 1)
	wantError(t, holdFen(t.Context(), r.openCore(t, s), "h", 250), adapters.ErrUnavailable, "give found no account")
	r.wantBalance(t, 5000)
}

// TestRefundToClosedAccount: the account of somebody who has left takes no refund; the answer stays.
func TestRefundToClosedAccount(t *testing.T) {
	t.Parallel()
	r := newRegion(t)
	core := r.openCore(t, testStatements())
	if _, err := core.Hold(t.Context(), adapters.Call{Ref: "h"}, anna, 100, 0); err != nil {
		t.Fatal(err)
	}
	if err := core.Capture(t.Context(), adapters.Call{Ref: "c"}, "h", 100); err != nil {
		t.Fatal(err)
	}
	execSQL(t, r.conn, "update insured set stas = '4' where psn_no = 1")
	for range 2 {
		err := core.Refund(t.Context(), adapters.Call{Ref: "f"}, "h", 50)
		if adapters.ReasonOf(err) != adapters.ReasonClosed {
			t.Errorf("%v", err)
		}
		execSQL(t, r.conn, "update insured set stas = '1' where psn_no = 1")
	}
	if got := r.balance(t); got != 4900 {
		t.Errorf("%d fen, want 4900", got)
	}
}
