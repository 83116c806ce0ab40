package payer

// This file keeps a wallet from paying again what an unattributed hold may have taken from it.
//
// Every payment from a wallet changes its backing holds in the core system. A wallet whose backing holds are those of
// the backup has therefore paid nothing. Any other wallet has a gap between its records and what the core system held
// for it. The gap is withheld, up to the sum of the unattributed holds. Withheld money is not held in the core system.

import (
	"cmp"
	"slices"

	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
)

// FindWalletDoubt returns the doubt about a grant's wallet, or nil.
func (x *Tx) FindWalletDoubt(grantID string) *ledger.WalletDoubt {
	if !x.TracksDoubts() {
		return nil
	}
	return state.Load[ledger.WalletDoubt](x.State, state.KeyRecovery, ledger.WalletDoubtKey(grantID))
}

// ListWalletDoubts returns the doubts about all wallets.
func (x *Tx) ListWalletDoubts() []*ledger.WalletDoubt {
	var list []*ledger.WalletDoubt
	x.Fail(state.Each(x.Txn, state.Key(state.KeyRecovery, ledger.PartWallet), func(d *ledger.WalletDoubt) bool {
		list = append(list, d)
		return true
	}))
	return list
}

// KeepWalletDoubt stores the doubt about a wallet, and keeps track of the largest gap.
func (x *Tx) KeepWalletDoubt(d *ledger.WalletDoubt) {
	x.Store(state.KeyRecovery, ledger.WalletDoubtKey(d.Cover.GrantID), d)
	if total := x.ReadDoubtTotal(); d.Gap > total.GapMax {
		total.GapMax = d.Gap
		x.Store(state.KeyRecovery, ledger.PartDoubtTotal, total)
	}
}

// AdjustWallets follows a change in the sum of the unattributed holds.
func (x *Tx) AdjustWallets() {
	if x.History.IsPending(x.Self) {
		return
	}
	over := x.ReadDoubtTotal().Sum == ledger.DoubtSum{}
	for _, d := range x.ListWalletDoubts() {
		if g := x.Grants.Get(d.Cover.GrantID); g != nil {
			x.Withhold(g, d)
		}
		if over {
			x.Delete(state.Key(state.KeyRecovery, ledger.WalletDoubtKey(d.Cover.GrantID)))
		}
	}
	if over {
		x.Delete(state.Key(state.KeyRecovery, ledger.PartDoubtTotal))
	}
}

// withholdFromTopUp is called when money has entered a wallet that may have had too little to withhold its gap.
// A top-up with the amount of a lost backing hold may repeat a lost top-up, so it widens the gap.
func (x *Tx) withholdFromTopUp(g *ledger.GrantRecord, t *ledger.TopUp) {
	d := x.FindWalletDoubt(g.ID)
	if d == nil {
		return
	}
	i := slices.IndexFunc(d.Placed, func(h ledger.CoverHold) bool { return h.Amount == t.Amount })
	isLater := t.Created.After(x.History.Began) // measureGap has counted the earlier ones
	if i >= 0 && isLater && x.ReadDoubtTotal().Sum.Used > 0 {
		d.Gap, d.Placed = d.Gap+t.Amount, slices.Delete(d.Placed, i, i+1)
	}
	x.Withhold(g, d)
}

// Withhold takes out of a wallet what unattributed holds may have spent, and gives back what they cannot have spent.
func (x *Tx) Withhold(g *ledger.GrantRecord, d *ledger.WalletDoubt) {
	x.setWithheld(g, d, max(0, min(d.Gap, x.ReadDoubtTotal().Sum.Used, g.Reserve.Left+d.Withheld)))
	x.KeepWalletDoubt(d)
}

func (x *Tx) setWithheld(g *ledger.GrantRecord, d *ledger.WalletDoubt, amount money.Amount) {
	by, standIn := amount-d.Withheld, &ledger.HoldRecord{DrawnYears: d.Years}
	switch {
	case by == 0:
		return
	case g.Status.Final():
		x.ReportLateReturn(g, -by)
	case by > 0:
		x.drawReserve(g, standIn, by)
	default:
		x.returnToReserve(g, standIn, -by)
	}
	d.Withheld, d.Years = amount, standIn.DrawnYears
	x.Grants.Put(g.ID, g)
}

// CountAttributed counts a hold that has just got or lost its grant. It uses the wallet's withheld money first.
func (x *Tx) CountAttributed(g *ledger.GrantRecord, h *ledger.HoldRecord) {
	d := x.FindWalletDoubt(g.ID)
	if d == nil || d.Fresh {
		x.updateHoldUse(h)
		x.TrackDoubt(h, nil)
		return
	}
	x.changeCoverOnce(g, func() {
		used := h.UsedAmount() - h.Counted
		x.setWithheld(g, d, d.Withheld.Less(max(used, 0)))
		x.updateHoldUse(h)
		d.Gap -= used
		x.Withhold(g, d)
		x.TrackDoubt(h, nil)
	})
}

// changeCoverOnce lets the core system see only the net result of several changes to a wallet.
func (x *Tx) changeCoverOnce(g *ledger.GrantRecord, change func()) {
	c := x.Covers.Get(g.ID)
	if c == nil {
		change()
		return
	}
	before, left := *c, g.Reserve.Left
	before.Holds = slices.Clone(c.Holds)
	change()
	before.Due, before.Drawn = c.Due, before.Drawn+left.Less(g.Reserve.Left)
	if *c = before; c.Call == 0 {
		x.planCoverCall(c, g.Reserve.Left)
	}
	x.Covers.Put(g.ID, c)
}

// mayHaveSpentTopUp reports whether a top-up may repeat a lost one whose money unattributed holds have spent.
func (x *Tx) mayHaveSpentTopUp(g *ledger.GrantRecord) bool {
	d := x.FindWalletDoubt(g.ID)
	if d == nil {
		return false
	}
	sum := x.ReadDoubtTotal().Sum
	return sum.Open > 0 && sum.Used > d.Withheld
}

// spentBeforeRestore is the part of a new wallet that the core system need not hold, because the wallet repeats a lost
// one. The Book has lost those payments too, so it needs the whole amount.
func (x *Tx) spentBeforeRestore(payer string, c *ledger.MakeGrant) money.Amount {
	if !x.TracksDoubts() || x.Config.Book != nil {
		return 0
	}
	var spent money.Amount
	for _, h := range x.ListHoldsByClue(ledger.ClueGrant, ledger.GrantTagOf(c.GrantID)) {
		spent += h.UsedAmount()
	}
	d := cmp.Or(x.FindWalletDoubt(c.GrantID), &ledger.WalletDoubt{Gap: -money.Max})
	repeated := x.sumLostWalletUse(payer, x.Now)
	return spent + max(repeated, min(d.Gap+c.Terms.Limit-spent, x.ReadDoubtTotal().Sum.Used))
}
