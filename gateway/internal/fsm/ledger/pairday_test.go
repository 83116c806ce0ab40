package ledger_test

import (
	"testing"
	"time"

	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/fsm/ledger"
)

// TestOldMovementsCount: what the first format stored stands in its day once, alike in both regions.
func TestOldMovementsCount(t *testing.T) {
	t.Parallel()
	f, _ := pairOf(t)
	const n = ledger.PageMax + 1
	var p *ledger.PaymentRecord
	for range n {
		p = f.pays(shanghai, f.mother, "2.00")
		f.confirms(p, "2.00")
		f.flow()
	}
	f.refunds(p, "0.50")
	day := date.Of(f.now)
	f.pass(24 * time.Hour)
	f.refunds(p, "0.25")
	f.upgrade()
	for i, want := range []ledger.DayTotals{
		{Count: n + 1, Captured: n * 2_00, Refunded: 50}, {Count: 1, Corrections: -25},
	} {
		home, err := f.view(beijing).SumDay(shanghai, day.AddDays(i), "")
		origin, failed := f.view(shanghai).SumDay(beijing, day.AddDays(i), "")
		if err != nil || failed != nil || home != origin || home.AToB != want {
			t.Errorf("day %d: %+v, %+v, %v, %v", i, home, origin, err, failed)
		}
	}
}
