package machine_test

import (
	"fmt"

	"gongji/federation"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/fsm/ledger"
)

// enter has the office enter something for a payer, sometimes what it has entered before, while payments go on. What is
// held stays free above the floor (I-2).
func (w *world) enter() {
	s := w.payers[w.rng.IntN(len(w.payers))]
	if s.Home == shanghai {
		return // its core system keeps the accounts
	}
	kinds := []ledger.EntryKind{
		ledger.EntryCredit, ledger.EntrySpend, ledger.EntrySpend, ledger.EntryCorrectUp, ledger.EntryCorrectDown,
	}
	number := w.rng.IntN(60)
	e := w.Entry(fmt.Sprint(number), kinds[number%len(kinds)], s, "1.00")
	e.Amount = money.Amount(1 + 7919*number%150000)
	if e.Kind == ledger.EntryCorrectUp || e.Kind == ledger.EntryCorrectDown {
		e.Corrects, e.Reason = fmt.Sprint(w.rng.IntN(60)), "reason"
	}
	out := w.Must(s.Home, &ledger.PostEntries{Entries: []ledger.Entry{e}})
	no := w.Number(s.Home, s)
	if r := out.Parts[0]; r.Refused == "" && !r.Replay {
		if e.Kind == ledger.EntrySpend || e.Kind == ledger.EntryCorrectDown {
			r.Moved = -r.Moved
		}
		w.entered[no] += money.Amount(r.Moved)
		w.entries++
	}
	floor := map[federation.Region]money.Amount{fuzhou: 2000_00}
	if balance, held := w.Account(s); held > max(0, balance-floor[s.Home]) {
		w.T.Errorf("after entry %+v %s are held of %s", e, held, balance)
	}
}
