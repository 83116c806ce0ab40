//go:build integration

package aging_test

import (
	"fmt"
	"testing"

	"gongji/adapters"
	"gongji/federation"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/simtest/ledgertest"
)

// TestStateStopsGrowing: with payments, refunds, top-ups and credits at a steady rate, the state grows by less
// than 5% between days 450 and 900.
func TestStateStopsGrowing(t *testing.T) {
	t.Parallel()
	f := ledgertest.NewAgingFederation(t)
	aunt := f.Live("Aunt", shanghai, ledgertest.Resident())
	wallet := f.GrantsWith(f.Son, aunt, ledgertest.Virtual(1000))
	before := map[federation.Region]int{}
	for day := 1; day <= 900; day++ {
		p := f.Pay(f.NewOrder([]ledgertest.Someone{f.Mother, aunt}[day%2], "1.00"))
		if day%10 == 0 {
			f.Refunds(p, "0.50")
			f.Must(beijing, f.TopUpCommand(wallet, 500))
			drops, _ := f.View(beijing).EntryDrops()
			credit := f.Entry(fmt.Sprint(day), ledger.EntryCredit, f.Son, "10.00")
			f.Must(beijing, &ledger.PostEntries{Entries: []ledger.Entry{credit}, By: "li", Drops: drops})
			f.ForgetEvidence()
		}
		f.Pass(ledgertest.OneDay)
		if day%30 == 0 {
			f.ClearDays()
		}
		f.Archive()
		if day == 450 {
			_, before[beijing] = f.Measure(beijing)
			_, before[shanghai] = f.Measure(shanghai)
		}
	}
	for at, old := range before {
		sizes, sum := f.Measure(at)
		if t.Logf("%s has grown from %d to %d bytes: %v", at, old, sum, sizes); sum*100 >= old*105 {
			t.Errorf("%s has grown by 5%% or more", at)
		}
	}
	first := true
	ledgertest.NoError(t, f.View(beijing).Movements(f.Number(beijing, f.Son), func(m adapters.Movement) bool {
		first = m.Ref == adapters.RefOpening
		return false
	}))
	if !first {
		t.Error("the account has lost its opening balance")
	}
}
