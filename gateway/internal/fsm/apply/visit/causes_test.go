package visit_test

import (
	"testing"

	"gongji/gateway/internal/domain/payment"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/simtest/ledgertest"
)

// TestOwnCoreSystemIsNotAnUnreachableRegion: only a leg in another region is given up as region_unreachable.
// Released formats keep their effects.
func TestOwnCoreSystemIsNotAnUnreachableRegion(t *testing.T) {
	t.Parallel()
	for format, local := range map[int]string{
		ledger.FormatOwnCard: "region_unreachable", ledger.FormatNewest: "core_unavailable",
	} {
		f := ledgertest.WithCore(ledgertest.AtFormat(t, format))
		within := f.Payment(f.Must(beijing, f.Bill(beijing, f.Mother, "10.00")).ID)
		across, _ := f.Asks("10.00")
		f.Pass(payment.LegWait)
		f.Flow()
		f.Want(within, "declined 0.00/10.00; 110000 released 0.00; -110000 "+local)
		f.Want(across, "declined 0.00/10.00; 110000 released 0.00; -110000 region_unreachable")
	}
}
