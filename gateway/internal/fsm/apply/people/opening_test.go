package people_test

import (
	"math/rand/v2"
	"testing"

	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/simtest/ledgertest"
)

// TestCorrectedOpeningEqualsTheRightOne: after the same entries and payments, the corrected account equals one
// that was imported correctly. A repeat changes nothing, and an outdated approval is rejected.
func TestCorrectedOpeningEqualsTheRightOne(t *testing.T) {
	t.Parallel()
	for seed := range uint64(30) {
		f, rng := ledgertest.New(t, fuzhou), rand.New(rand.NewPCG(seed, 0))
		right, wrong := money.Amount(900_00+rng.IntN(9000_00)), money.Amount(900_00+rng.IntN(9000_00))
		live := func(name string, balance, opening money.Amount) string {
			s := f.Live(name, fuzhou, ledgertest.Employee(balance, opening))
			mother := f.Live(name+"母", fuzhou, ledgertest.Resident())
			f.Grants(s, mother)
			f.Confirms(f.Pays(fuzhou, mother, "100.00"), "100.00")
			f.Pays(fuzhou, mother, "50.00")
			less := f.Entry(name+"2", ledger.EntryCorrectDown, s, "10.00")
			less.Corrects, less.Reason = name+"1", "too much"
			f.Enter(fuzhou, "", f.Entry(name+"1", ledger.EntryCredit, s, "412.30"), less)
			if balance < 6000_00 {
				more := f.Entry(name+"3", ledger.EntryCorrectUp, s, "1000.00")
				more.Corrects, more.Reason = "opening", "too little"
				f.Enter(fuzhou, "", more)
			}
			made, _ := f.View(fuzhou).Entry(name + "1")
			return made.Person
		}
		twin, no := live("A", 6000_00, right), live("B", money.Amount(5000_00+1000_00*rng.IntN(2)), wrong)
		correct := func(year int, from, to money.Amount) *ledger.CorrectOpenings {
			return &ledger.CorrectOpenings{List: []ledger.OpeningCorrection{{Account: no, Year: year, Old: from, New: to}}}
		}
		rules := f.Regions[fuzhou].Nodes[0].Machine.InForce().Rules.Versions()
		if excess, err := f.View(fuzhou).FindExcess(correct(2026, wrong, 100_00).List[0], &rules[0]); excess != 80_00 {
			t.Fatalf("150.00 is %s above a quota of 70.00: %v", excess, err)
		}
		f.Must(fuzhou, correct(2026, wrong, 100_00))
		f.Must(fuzhou, correct(2026, 100_00, right))
		f.Must(fuzhou, correct(2026, 100_00, right))
		f.Refuses(fuzhou, correct(2026, wrong, 100_00), code.WrongState)
		f.Refuses(fuzhou, correct(2025, right, wrong), code.WrongState)
		want, _, _ := f.View(fuzhou).Account(twin)
		if got, _, err := f.View(fuzhou).Account(no); got != want || got.Opening != right {
			t.Fatalf("seed %d: got %+v, want %+v: %v", seed, got, want, err)
		}
	}
}
