package rounds_test

import (
	"maps"
	"slices"
	"strconv"
	"testing"

	"pgregory.net/rapid"

	"gongji/federation"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/settlement/rounds"
)

func makeLine(a, b int, there, back money.Amount) ledger.ClearingLine {
	name := func(n int) federation.Region { return federation.Region(strconv.Itoa(110000 + n)) }
	return ledger.ClearingLine{A: name(a), B: name(b), AToB: there, BToA: back}
}

// payAll makes each transfer singly, and returns the balances that are not zero.
func payAll(transfers []ledger.Transfer) map[federation.Region]money.Amount {
	balances := map[federation.Region]money.Amount{}
	for _, t := range transfers {
		balances[t.From] -= t.Amount
		balances[t.To] += t.Amount
	}
	maps.DeleteFunc(balances, func(_ federation.Region, a money.Amount) bool { return a == 0 })
	return balances
}

// countSlowly hands the first balance to each other region in turn.
func countSlowly(balances []money.Amount) int {
	if len(balances) == 0 {
		return 0
	}
	if balances[0] == 0 {
		return countSlowly(balances[1:])
	}
	best := len(balances)
	for i := 1; i < len(balances); i++ {
		balances[i] += balances[0]
		best = min(best, 1+countSlowly(balances[1:]))
		balances[i] -= balances[0]
	}
	return best
}

// TestNetting: the transfers leave the balances that paying each debt leaves, and no fewer would.
func TestNetting(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		n := rapid.SampledFrom([]int{9, 9, 9, 8, 8, 8, 7, 7, 6, 5, 3, 2, 26}).Draw(t, "regions")
		amount := rapid.Int64Range(-2, rapid.SampledFrom([]int64{3, 9, money.Max.Fen()}).Draw(t, "most"))
		var lines []ledger.ClearingLine
		var debts []ledger.Transfer
		for b := range n {
			for a := range b {
				l := makeLine(a, b, money.Amount(amount.Draw(t, "there")), money.Amount(amount.Draw(t, "back")))
				lines = append(lines, l)
				debts = append(debts, ledger.Transfer{From: l.A, To: l.B, Amount: l.AToB},
					ledger.Transfer{From: l.B, To: l.A, Amount: l.BToA})
			}
		}
		want := payAll(debts)
		got, fewest := rounds.PlanTransfers(lines)
		if !maps.Equal(payAll(got), want) || len(got) >= n || slices.ContainsFunc(got, func(x ledger.Transfer) bool {
			return x.Amount <= 0 || want[x.From] >= 0 || want[x.To] <= 0
		}) {
			t.Fatalf("%v for %v", got, want)
		}
		if n < 10 && (!fewest || len(got) != countSlowly(slices.Collect(maps.Values(want)))) {
			t.Fatalf("%v are not the fewest for %v", got, want)
		}
	})
}

// TestNettingOfMany: a region and those whom it owes powers of two are a group with no smaller one in it.
func TestNettingOfMany(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		regions, cut, want int
		fewest             bool
	}{{32, 0, 31, true}, {32, 5, 30, false}, {40, 0, 39, false}} {
		var lines []ledger.ClearingLine
		for i := 1; i < c.regions; i++ {
			if i < c.cut {
				lines = append(lines, makeLine(0, i, 1<<i, 0))
			} else if i > c.cut {
				lines = append(lines, makeLine(c.cut, i, 1<<i, 0))
			}
		}
		if got, fewest := rounds.PlanTransfers(lines); len(got) != c.want || fewest != c.fewest {
			t.Errorf("%+v: %d, %t", c, len(got), fewest)
		}
	}
}
