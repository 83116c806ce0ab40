package payer

// This file keeps a wallet from paying again what an unattributed hold may have taken from it.
//
// Every payment from a wallet changes its backing holds in the core system. A wallet that still has the backing holds
// of the backup has therefore paid nothing. Any other wallet, including one whose money had no backing hold, has a gap
// between its records and what the core system held for it. The gap is withheld, up to the sum of the unattributed
// holds. Withheld money is not held in the core system.

import (
	"cmp"
	"slices"

	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/fsm/apply/journal"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
)

// FindWalletDoubt returns the doubt about a grant's wallet, or nil.
func FindWalletDoubt(x *journal.Tx, grantID string) *ledger.WalletDoubt {
	if !x.TracksDoubts() {
		return nil
	}
	return state.Load[ledger.WalletDoubt](x.State, state.KeyRecovery, ledger.WalletDoubtKey(grantID))
}

// ListWalletDoubts returns the doubts about all wallets.
func ListWalletDoubts(x *journal.Tx) []*ledger.WalletDoubt {
	var list []*ledger.WalletDoubt
	x.Fail(state.Each(x.Txn, state.Key(state.KeyRecovery, ledger.PartWallet), func(d *ledger.WalletDoubt) bool {
		list = append(list, d)
		return true
	}))
	return list
}

// KeepWalletDoubt stores the doubt about a wallet, and keeps track of the largest gap.
func KeepWalletDoubt(x *journal.Tx, d *ledger.WalletDoubt) {
	x.Store(state.KeyRecovery, ledger.WalletDoubtKey(d.Cover.GrantID), d)
	if total := ReadDoubtTotal(x); d.Gap > total.GapMax {
		total.GapMax = d.Gap
		x.Store(state.KeyRecovery, ledger.PartDoubtTotal, total)
	}
}

// AdjustWallets follows a change in the sum of the unattributed holds.
func AdjustWallets(x *journal.Tx) {
	if x.History.IsPending(x.Self) {
		return
	}
	over := ReadDoubtTotal(x).Sum == ledger.DoubtSum{}
	for _, d := range ListWalletDoubts(x) {
		if g := x.Grants.Get(d.Cover.GrantID); g != nil {
			Withhold(x, g, d)
		}
		if over {
			x.Remove(state.KeyRecovery, ledger.WalletDoubtKey(d.Cover.GrantID))
		}
	}
	if over {
		x.Remove(state.KeyRecovery, ledger.PartDoubtTotal)
	}
}

// withholdFromTopUp is called when money has entered a wallet that may have had too little to withhold its gap.
// A top-up with the amount of a lost backing hold may repeat a lost top-up, so it widens the gap.
func withholdFromTopUp(x *journal.Tx, g *ledger.GrantRecord, t *ledger.TopUp) {
	d := FindWalletDoubt(x, g.ID)
	if d == nil {
		return
	}
	i := slices.IndexFunc(d.Placed, func(h ledger.CoverHold) bool { return h.Amount == t.Amount })
	isLater := t.Created.After(x.History.Began) // measureGap has counted the earlier ones
	if i >= 0 && isLater && ReadDoubtTotal(x).Sum.Used > 0 {
		d.Gap, d.Placed = d.Gap+t.Amount, slices.Delete(d.Placed, i, i+1)
	}
	Withhold(x, g, d)
}

// withholdFromReturn is called when a hold has given money back to a wallet that may have had too little to withhold
// its gap.
func withholdFromReturn(x *journal.Tx, grantID string) {
	d := FindWalletDoubt(x, grantID)
	if d == nil || x.ReplaysBefore(ledger.FormatResults) || x.History.IsPending(x.Self) {
		return
	}
	if g := x.Grants.Get(d.Cover.GrantID); g != nil {
		Withhold(x, g, d)
	}
}

// doubtImportedMoney is called when an import has put money into an empty wallet. Unlike a top-up, that money can be
// spent without ever having a backing hold. The import may therefore repeat a lost one of which no source knows.
func doubtImportedMoney(x *journal.Tx, g *ledger.GrantRecord) {
	if x.ReplaysBefore(ledger.FormatResults) || !x.TracksDoubts() || x.Config.Book != nil || g.Reserve.Left == 0 ||
		FindWalletDoubt(x, g.ID) != nil {
		return
	}
	holds, err := x.View().ListDoubtfulHolds(string(g.Payer), x.Now)
	x.Fail(err)
	var used money.Amount
	for _, h := range holds {
		used += FindHoldDoubt(x, h.ID).Counted.Open
	}
	if used > 0 {
		Withhold(x, g, &ledger.WalletDoubt{Cover: ledger.CoverFacts{GrantID: g.ID}, Gap: min(used, g.Reserve.Left)})
	}
}

// Withhold takes out of a wallet what unattributed holds may have spent, and gives back what they cannot have spent.
func Withhold(x *journal.Tx, g *ledger.GrantRecord, d *ledger.WalletDoubt) {
	setWithheld(x, g, d, max(0, min(d.Gap, ReadDoubtTotal(x).Sum.Used, g.Reserve.Left+d.Withheld)))
	KeepWalletDoubt(x, d)
}

func setWithheld(x *journal.Tx, g *ledger.GrantRecord, d *ledger.WalletDoubt, amount money.Amount) {
	by, standIn := amount-d.Withheld, &ledger.HoldRecord{DrawnYears: d.Years}
	switch {
	case by == 0:
		return
	case g.Status.Final():
		ReportLateReturn(x, g, -by)
	case by > 0:
		drawReserve(x, g, standIn, by)
	default:
		returnToReserve(x, g, standIn, -by)
	}
	d.Withheld, d.Years = amount, standIn.DrawnYears
	x.Grants.Put(g.ID, g)
}

// CountAttributed counts a hold that has just got or lost its grant. It uses the wallet's withheld money first.
func CountAttributed(x *journal.Tx, g *ledger.GrantRecord, h *ledger.HoldRecord) {
	d := FindWalletDoubt(x, g.ID)
	if d == nil || d.Fresh {
		updateHoldUse(x, h)
		TrackDoubt(x, h, nil)
		return
	}
	changeCoverOnce(x, g, func() {
		used := h.UsedAmount() - h.Counted
		setWithheld(x, g, d, d.Withheld.Less(max(used, 0)))
		updateHoldUse(x, h)
		d.Gap -= used
		Withhold(x, g, d)
		TrackDoubt(x, h, nil)
	})
}

// WidenGap is for a recovered hold that only a peer knows. The core system does not show it in the wallet's gap, so
// the money that is withheld for other holds must not pay for it.
func WidenGap(x *journal.Tx, h *ledger.HoldRecord) {
	g := FindNamedGrant(x, h.GrantID)
	if g == nil || !h.InCore || x.ReplaysBefore(ledger.FormatResults) {
		return
	}
	if d := FindWalletDoubt(x, g.ID); d != nil && !d.Fresh {
		d.Gap += h.UsedAmount()
		KeepWalletDoubt(x, d)
	}
}

// changeCoverOnce lets the core system see only the net result of several changes to a wallet.
func changeCoverOnce(x *journal.Tx, g *ledger.GrantRecord, change func()) {
	c := x.Covers.Get(g.ID)
	if c == nil {
		change()
		return
	}
	before, left := *c, g.Reserve.Left
	before.Holds = slices.Clone(c.Holds)
	change()
	before.Due, before.Drawn = c.Due, before.Drawn+left.Less(g.Reserve.Left)
	*c = before
	if c.Call == 0 {
		planCoverCall(x, c, g.Reserve.Left)
	}
	x.Covers.Put(g.ID, c)
}

// mayHaveSpentTopUp reports whether a top-up may repeat a lost one whose money unattributed holds have spent.
func mayHaveSpentTopUp(x *journal.Tx, g *ledger.GrantRecord) bool {
	d := FindWalletDoubt(x, g.ID)
	if d == nil {
		return false
	}
	sum := ReadDoubtTotal(x).Sum
	return sum.Open > 0 && sum.Used > d.Withheld
}

// spentBeforeRestore is the part of a new wallet that the core system need not hold, because the wallet repeats a lost
// one. The Book has lost those payments too, so it needs the whole amount.
func spentBeforeRestore(x *journal.Tx, payer string, c *ledger.MakeGrant) money.Amount {
	if !x.TracksDoubts() || x.Config.Book != nil {
		return 0
	}
	var spent money.Amount
	for _, h := range ListHoldsByClue(x, ledger.ClueGrant, ledger.GrantTagOf(c.GrantID)) {
		spent += h.UsedAmount()
	}
	d := cmp.Or(FindWalletDoubt(x, c.GrantID), &ledger.WalletDoubt{Gap: -money.Max})
	repeated := sumLostWalletUse(x, payer, x.Now)
	return spent + max(repeated, min(d.Gap+c.Terms.Limit-spent, ReadDoubtTotal(x).Sum.Used))
}
