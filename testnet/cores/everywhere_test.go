//go:build integration && unix

package cores_test

import (
	"testing"
	"time"

	"gongji/adapters/postgres"
	"gongji/adapters/postgres/pgtest"
	"gongji/testnet/cores"
	"gongji/testnet/topology"
)

// TestBenchmarkBookExplainsNoLostMoney: only the gateway uses a benchmark's database, so a balance that changes without
// a movement must not count as the region's own spending. The check compares Balance with Opening plus Credits.
func TestBenchmarkBookExplainsNoLostMoney(t *testing.T) {
	l := topology.Layout{Dir: t.TempDir()}
	must(t, topology.Make(l.Dir, topology.Plan{BasePort: 21000, LoadAccounts: 4}, time.Now()))
	must(t, cores.WithDatabases(t.Context(), l, func(all []cores.System) error {
		c := all[0].SessionCore
		_, _, err := postgres.Migrate(t.Context(), postgres.Migration{Connection: c.Postgres, Schema: "gongji"})
		if err == nil {
			err = pgtest.Exec(t.Context(), c.Postgres,
				"UPDATE insured SET balc = balc - 1 WHERE psn_no = (SELECT min(psn_no) FROM insured WHERE balc > 1)")
		}
		if err != nil {
			return err
		}
		book, err := cores.ReadBook(t.Context(), c)
		if err != nil {
			return err
		}
		for _, a := range book.Accounts() {
			if a.Balance != a.Opening && a.Balance == a.Opening+a.Credits {
				t.Errorf("%d fen are missing from %s, but the book explains them", a.Opening-a.Balance, a.Account)
			}
		}
		return nil
	}))
}
