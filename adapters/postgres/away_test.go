//go:build integration

package postgres_test

import (
	"errors"
	"testing"

	"gongji/adapters"
	"gongji/adapters/postgres"
	"gongji/adapters/postgres/pgtest"
)

// TestDatabaseAway: a node starts while the database is away, says that nothing was done, and goes on when it is back.
// A hold of before stands.
func TestDatabaseAway(t *testing.T) {
	t.Parallel()
	dir := newFolder(t)
	start := func() *pgtest.Server {
		s, err := pgtest.Start(t.Context(), dir)
		if err != nil {
			t.Fatal(err)
		}
		return s
	}
	s := start()
	r := newRegionOn(t, s, "")
	core := r.openCore(t, testStatements())
	holdOnce := func() (int64, error) { return core.Hold(t.Context(), adapters.Call{Ref: "h"}, anna, 100, 0) }
	if held, err := holdOnce(); err != nil || held != 100 {
		t.Errorf("%d, %v", held, err)
	}
	must(t, s.Stop())
	early := r.openCore(t, testStatements())
	for _, c := range []*postgres.Core{core, early} {
		if _, err := c.Person(t.Context(), anna); !errors.Is(err, adapters.ErrUnavailable) {
			t.Errorf("while the database is away: %v", err)
		}
	}
	s = start()
	t.Cleanup(func() { _ = s.Stop() })
	if held, err := holdOnce(); err != nil || held != 100 {
		t.Errorf("the hold of before: %d, %v", held, err)
	}
	if a, err := early.Person(t.Context(), anna); err != nil || a.Balance != 5000 || a.Held != 100 {
		t.Errorf("%+v, %v", a, err)
	}
}
