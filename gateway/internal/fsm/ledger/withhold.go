package ledger

// This file keeps a wallet from paying again what an unattributed hold may have taken from it.
//
// Every payment from a wallet changes its backing holds in the core system. A wallet whose backing holds are those of
// the backup has therefore paid nothing. Any other wallet has a gap between its records and what the core system held
// for it. The gap is withheld, up to the sum of the unattributed holds. Withheld money is not held in the core system.

import (
	"cmp"
	"slices"

	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/fsm/state"
)

// walletDoubtKey is the same for a lost wallet and the one that its request makes again.
func walletDoubtKey(grantID string) string { return partWallet + grantTagOf(grantID) }

func (x *tx) findWalletDoubt(grantID string) *walletDoubt {
	if !x.tracksDoubts() {
		return nil
	}
	return state.Load[walletDoubt](x.Tx, state.KeyRecovery, walletDoubtKey(grantID))
}

func (x *tx) listWalletDoubts() []*walletDoubt {
	var list []*walletDoubt
	x.Fail(state.Each(x.Txn, state.Key(state.KeyRecovery, partWallet), func(d *walletDoubt) bool {
		list = append(list, d)
		return true
	}))
	return list
}

// Withheld returns what a wallet cannot spend because unattributed holds may have spent it.
func (v View) Withheld(grantID string) (money.Amount, error) {
	d, err := state.Value[walletDoubt](v.State, state.KeyRecovery, walletDoubtKey(grantID))
	return d.Withheld, err
}

// doubtCover notes a wallet that may have paid in the lost interval. c is nil if the wallet itself is lost.
func (x *tx) doubtCover(c *Cover, f *CoverFacts) {
	if x.Format < FormatRoutine {
		return
	}
	d := x.findWalletDoubt(f.GrantID)
	switch {
	case c == nil && x.findNamedGrant(f.GrantID) != nil: // it was made again before this backup
		return
	case c == nil && d != nil && x.grants.Get(d.Cover.GrantID) != nil: // likewise
		return
	case c != nil && c.Call == 0 && !c.Short && f.Number <= c.Number && slices.Equal(c.Holds, f.Open):
		return
	case d == nil:
		d = &walletDoubt{Gap: -money.Max, Since: x.History.LostFrom}
	}
	if c != nil && (!d.Fresh || d.Cover.GrantID != f.GrantID) {
		d.Drawn = c.Drawn
	}
	d.Cover, d.Fresh, d.Settled = *f, true, false
	x.Store(state.KeyRecovery, walletDoubtKey(f.GrantID), d)
}

func (x *tx) noteWallet(n *WalletNote) {
	d := x.findWalletDoubt(n.GrantID)
	if d == nil || !d.Fresh {
		return
	}
	if d.Cover.GrantID == n.GrantID {
		d.Settled = n.Settled
	}
	for _, h := range n.Placed {
		d.Placed = appendOnce(d.Placed, h)
	}
	x.Store(state.KeyRecovery, walletDoubtKey(n.GrantID), d)
}

// provenLeft is the least that the wallet had at the end. Its newest hold may have been about to replace others.
func (d *walletDoubt) provenLeft() money.Amount {
	open := d.Cover.Open
	sum := (&Cover{Holds: open}).sumHolds()
	if len(open) == 0 || d.Settled {
		return sum
	}
	newest := open[len(open)-1].Amount
	return max(newest, sum-newest)
}

// measureGaps runs when the core system has been read. No call has been made since the restore, so each wallet's calls
// are planned again, and the core system is never asked to hold money that was spent.
func (x *tx) measureGaps() {
	if x.Format < FormatRoutine {
		return
	}
	var unbacked []*Cover // the core system shows nothing of their payments
	x.Fail(x.view().Covers(func(c *Cover) bool {
		if c.Short && len(c.Holds) == 0 {
			unbacked = append(unbacked, c)
		}
		return true
	}))
	for _, c := range unbacked {
		x.doubtCover(c, &CoverFacts{GrantID: c.GrantID})
	}
	for _, d := range x.listWalletDoubts() {
		if d.Fresh {
			x.measureGap(d)
		}
	}
	x.adjustWallets()
}

func (x *tx) measureGap(d *walletDoubt) {
	c, g := x.covers.Get(d.Cover.GrantID), x.grants.Get(d.Cover.GrantID)
	if d.Fresh = false; c == nil || g == nil {
		d.Gap = -d.provenLeft()
		x.keepWalletDoubt(d)
		return
	}
	gap := g.Reserve.Left + d.Withheld - g.Reserve.Overdrawn - d.provenLeft()
	for _, t := range c.TopUps { // they may have been done and spent
		gap += t.Amount
	}
	d.Gap = max(d.Gap, gap)
	x.withhold(g, d)
	c.Drawn = d.Drawn
	x.resetCover(c, g, &d.Cover)
}

func (x *tx) keepWalletDoubt(d *walletDoubt) {
	x.Store(state.KeyRecovery, walletDoubtKey(d.Cover.GrantID), d)
	if total := x.readDoubtTotal(); d.Gap > total.GapMax {
		total.GapMax = d.Gap
		x.Store(state.KeyRecovery, partDoubtTotal, total)
	}
}

// adjustWallets follows a change in the sum of the unattributed holds.
func (x *tx) adjustWallets() {
	if x.History.IsPending(x.Self) {
		return
	}
	over := x.readDoubtTotal().Sum == doubtSum{}
	for _, d := range x.listWalletDoubts() {
		if g := x.grants.Get(d.Cover.GrantID); g != nil {
			x.withhold(g, d)
		}
		if over {
			x.Delete(state.Key(state.KeyRecovery, walletDoubtKey(d.Cover.GrantID)))
		}
	}
	if over {
		x.Delete(state.Key(state.KeyRecovery, partDoubtTotal))
	}
}

// withholdFromTopUp is called when money has entered a wallet that may have had too little to withhold its gap.
// A top-up with the amount of a lost backing hold may repeat a lost top-up, so it widens the gap.
func (x *tx) withholdFromTopUp(g *GrantRecord, t *TopUp) {
	d := x.findWalletDoubt(g.ID)
	if d == nil {
		return
	}
	i := slices.IndexFunc(d.Placed, func(h CoverHold) bool { return h.Amount == t.Amount })
	isLater := t.Created.After(x.History.Began) // measureGap has counted the earlier ones
	if i >= 0 && isLater && x.readDoubtTotal().Sum.Used > 0 {
		d.Gap, d.Placed = d.Gap+t.Amount, slices.Delete(d.Placed, i, i+1)
	}
	x.withhold(g, d)
}

// withhold takes out of a wallet what unattributed holds may have spent, and gives back what they cannot have spent.
func (x *tx) withhold(g *GrantRecord, d *walletDoubt) {
	x.setWithheld(g, d, max(0, min(d.Gap, x.readDoubtTotal().Sum.Used, g.Reserve.Left+d.Withheld)))
	x.keepWalletDoubt(d)
}

func (x *tx) setWithheld(g *GrantRecord, d *walletDoubt, amount money.Amount) {
	by, standIn := amount-d.Withheld, &HoldRecord{DrawnYears: d.Years}
	switch {
	case by == 0:
		return
	case g.Status.Final():
		x.reportLateReturn(g, -by)
	case by > 0:
		x.drawReserve(g, standIn, by)
	default:
		x.returnToReserve(g, standIn, -by)
	}
	d.Withheld, d.Years = amount, standIn.DrawnYears
	x.grants.Put(g.ID, g)
}

// countAttributed counts a hold that has just got or lost its grant. It uses the wallet's withheld money first.
func (x *tx) countAttributed(g *GrantRecord, h *HoldRecord) {
	d := x.findWalletDoubt(g.ID)
	if d == nil || d.Fresh {
		x.updateHoldUse(h)
		x.trackDoubt(h, nil)
		return
	}
	x.changeCoverOnce(g, func() {
		used := h.UsedAmount() - h.Counted
		x.setWithheld(g, d, d.Withheld.Less(max(used, 0)))
		x.updateHoldUse(h)
		d.Gap -= used
		x.withhold(g, d)
		x.trackDoubt(h, nil)
	})
}

// changeCoverOnce lets the core system see only the net result of several changes to a wallet.
func (x *tx) changeCoverOnce(g *GrantRecord, change func()) {
	c := x.covers.Get(g.ID)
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
	x.covers.Put(g.ID, c)
}

// mayHaveSpentTopUp reports whether a top-up may repeat a lost one whose money unattributed holds have spent.
func (x *tx) mayHaveSpentTopUp(g *GrantRecord) bool {
	d := x.findWalletDoubt(g.ID)
	if d == nil {
		return false
	}
	sum := x.readDoubtTotal().Sum
	return sum.Open > 0 && sum.Used > d.Withheld
}

// spentBeforeRestore is the part of a new wallet that the core system need not hold, because the wallet repeats a lost
// one. The Book has lost those payments too, so it needs the whole amount.
func (x *tx) spentBeforeRestore(payer string, c *MakeGrant) money.Amount {
	if !x.tracksDoubts() || x.cfg.Book != nil {
		return 0
	}
	var spent money.Amount
	for _, h := range x.listHoldsByClue(clueGrant, grantTagOf(c.GrantID)) {
		spent += h.UsedAmount()
	}
	d := cmp.Or(x.findWalletDoubt(c.GrantID), &walletDoubt{Gap: -money.Max})
	repeated := x.sumLostWalletUse(payer, x.Now)
	return spent + max(repeated, min(d.Gap+c.Terms.Limit-spent, x.readDoubtTotal().Sum.Used))
}
