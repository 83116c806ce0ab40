package visit_test

import (
	"testing"

	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/hold"
	"gongji/gateway/internal/domain/payment"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/simtest/ledgertest"
)

// The local payer's core system has answered, and holds too little. The second payer's region is cut off.
func TestAnsweredLocalLegKeepsItsReason(t *testing.T) {
	t.Parallel()
	for _, format := range []int{ledger.FormatOwnCard, ledger.FormatNewest} {
		f := ledgertest.WithCore(ledgertest.AtFormat(t, format))
		daughter := f.Live("Daughter", ledgertest.Shanghai, ledgertest.Employee(50000, 50000))
		f.Must(ledgertest.Shanghai, f.GrantCommand(daughter, f.Mother, f.Terms(ledgertest.Shanghai)))
		f.Flow()
		bill := f.Bill(beijing, f.Mother, "300.00")
		bill.AllowPartial = false
		f.Cut(beijing, ledgertest.Shanghai)
		id := f.Must(beijing, bill).ID
		f.Flow()
		leg := &f.Payment(id).Legs[0]
		f.Answers(leg, hold.CallPerson, ledgertest.Facts(20000, 0))
		f.Answers(leg, hold.CallHold, ledgertest.WithHeld(int64(f.Hold(leg).Amount)))
		f.Pass(payment.LegWait)
		f.Flow()
		for _, d := range f.Payment(id).Declines {
			if d.Code == code.CoreUnavailable {
				t.Errorf("format %d blames the core system of %s, which has answered", format, d.Region)
			}
		}
	}
}
