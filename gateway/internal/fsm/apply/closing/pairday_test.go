package closing_test

import (
	"testing"
	"time"

	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/simtest/ledgertest"
)

// TestOldMovementsCount: what the first format stored stands in its day once, alike in both regions.
func TestOldMovementsCount(t *testing.T) {
	t.Parallel()
	f, _ := ledgertest.PairOf(ledgertest.AtFormat(t, ledger.FormatFirst))
	const n = ledger.PageMax + 1
	var p *ledger.PaymentRecord
	for range n {
		p = f.Pays(shanghai, f.Mother, "2.00")
		f.Confirms(p, "2.00")
		f.Flow()
	}
	f.Refunds(p, "0.50")
	day := date.Of(f.Now)
	f.Pass(24 * time.Hour)
	f.Refunds(p, "0.25")
	f.Upgrade()
	for i, want := range []ledger.DayTotals{
		{Count: n + 1, Captured: n * 2_00, Refunded: 50}, {Count: 1, Corrections: -25},
	} {
		home, err := f.View(beijing).SumDay(shanghai, day.AddDays(i), "")
		origin, failed := f.View(shanghai).SumDay(beijing, day.AddDays(i), "")
		if err != nil || failed != nil || home != origin || home.AToB != want {
			t.Errorf("day %d: %+v, %+v, %v, %v", i, home, origin, err, failed)
		}
	}
}
