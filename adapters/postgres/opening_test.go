//go:build integration

package postgres_test

import (
	"slices"
	"strings"
	"testing"

	"gongji/adapters"
)

// TestEstimateOfTheOpeningBalance: the account has 50.00, and receives 10.00 after the year's first hold.
// The estimate excludes known credits, and stays the same.
func TestEstimateOfTheOpeningBalance(t *testing.T) {
	t.Parallel()
	for columns, want := range map[string]int64{
		"2000 AS year, 100 AS opening, 900 AS credited,":          5000,
		"2001 AS year, NULL::bigint AS opening,":                  5000,
		"2001 AS year, NULL::bigint AS opening, 900 AS credited,": 4100,
	} {
		r := newRegion(t)
		s := testStatements()
		s.Account = strings.Replace(s.Account, "SELECT", "SELECT "+columns, 1)
		core, ctx := r.openCore(t, s), adapters.WithYear(t.Context(), 2001)
		check := func() {
			a, err := core.Person(ctx, anna)
			if a = a.InYear(2001); err != nil || a.Opening != want || !a.Provisional {
				t.Errorf("%s %+v, %v", columns, a, err)
			}
		}
		check()
		must(t, holdFen(ctx, core, "bill", 300))
		execSQL(t, r.conn, "update insured set balc = balc + 10 where psn_no = 1")
		check()
		fields, err := core.ListFields(ctx)
		if err != nil || !slices.Contains(fields, "opening") ||
			slices.Contains(fields, "credited") != strings.Contains(columns, "credited") {
			t.Errorf("%s %v, %v", columns, fields, err)
		}
	}
}
