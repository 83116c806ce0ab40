//go:build integration

package postgres_test

import (
	"strings"
	"testing"

	"gongji/adapters"
)

// TestCreditedWithoutYear: a query of release 0.6.0 may return credited alone. The rule carried_over_only
// depends on it until the upgrade has finished.
func TestCreditedWithoutYear(t *testing.T) {
	t.Parallel()
	s := testStatements()
	s.Account = strings.Replace(s.Account, "SELECT", "SELECT 900 AS credited,", 1)
	core, ctx := newRegion(t).openCore(t, s), adapters.WithYear(t.Context(), 2001)
	must(t, holdFen(ctx, core, "bill", 300))
	if a, err := core.Person(ctx, anna); err != nil || a.InYear(2001).Credited != 900 {
		t.Errorf("%+v, %v", a, err)
	}
}
