package payer_test

import (
	"testing"

	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/policy"
	"gongji/gateway/internal/fsm/ledger"
)

// TestQuotaOfNewYear: a core that still speaks of last year has not published this year's opening, and what is
// shown says so.
func TestQuotaOfNewYear(t *testing.T) {
	t.Parallel()
	f, _ := newGrantPair(t)
	in := f.Regions[beijing].Nodes[0].Machine.InForce()
	year := date.YearOf(f.Now)
	for of, provisional := range map[int]bool{year: false, year - 1: true} {
		facts := ledger.Facts{
			Known: true, Scheme: int(policy.SchemeEmployee), Status: int(policy.StatusNormal),
			Balance: 70000, Year: of, Opening: 100000,
		}
		q, err := f.View(beijing).Quota(f.Now, "n-son", facts, in, nil)
		if err != nil {
			t.Fatal(err)
		}
		if q.Year != year || q.Facts.Provisional != provisional {
			t.Errorf("of %d: %d, provisional %v", of, q.Year, q.Facts.Provisional)
		}
	}
}
