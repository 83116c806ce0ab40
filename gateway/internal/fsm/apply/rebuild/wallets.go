package rebuild

// This file measures the gap between a wallet's records and what the core system held for it. Package
// payer withholds that gap.

import (
	"cmp"
	"slices"

	"gongji/gateway/internal/domain/hold"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/fsm/apply/journal"
	"gongji/gateway/internal/fsm/apply/payer"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
)

// doubtCover notes a wallet that may have paid in the lost interval. c is nil if the wallet itself is lost.
func doubtCover(x *journal.Tx, c *ledger.Cover, f *ledger.CoverFacts) {
	if x.ReplaysBefore(ledger.FormatRoutine) {
		return
	}
	d := payer.FindWalletDoubt(x, f.GrantID)
	switch {
	case c == nil && payer.FindNamedGrant(x, f.GrantID) != nil: // it was made again before this backup
		return
	case c == nil && d != nil && x.Grants.Get(d.Cover.GrantID) != nil: // likewise
		return
	case c != nil && c.Call == 0 && !c.Short && f.Number <= c.Number && slices.Equal(c.Holds, f.Open):
		return
	}
	refreshDoubt(x, c, f)
}

// refreshDoubt stores what the core system has shown about a wallet, so that measureGaps measures it.
func refreshDoubt(x *journal.Tx, c *ledger.Cover, f *ledger.CoverFacts) {
	d := cmp.Or(payer.FindWalletDoubt(x, f.GrantID), &ledger.WalletDoubt{Gap: -money.Max, Since: x.History.LostFrom})
	if c != nil && (!d.Fresh || d.Cover.GrantID != f.GrantID) {
		d.Drawn = c.Drawn
	}
	d.Cover, d.Fresh, d.Settled = *f, true, false
	x.Store(state.KeyRecovery, ledger.WalletDoubtKey(f.GrantID), d)
}

func noteWallet(x *journal.Tx, n *ledger.WalletNote) {
	d := payer.FindWalletDoubt(x, n.GrantID)
	if d == nil || !d.Fresh {
		return
	}
	if d.Cover.GrantID == n.GrantID {
		d.Settled = n.Settled
	}
	for _, h := range n.Placed {
		d.Placed = ledger.AppendOnce(d.Placed, h)
	}
	x.Store(state.KeyRecovery, ledger.WalletDoubtKey(n.GrantID), d)
}

// measureGaps runs when the core system has been read. No call has been made since the restore, so each wallet's calls
// are planned again, and the core system is never asked to hold money that was spent.
func measureGaps(x *journal.Tx) {
	if x.ReplaysBefore(ledger.FormatRoutine) {
		return
	}
	unplaced := sumUnplacedHolds(x)
	var unbacked []*ledger.Cover
	x.Fail(x.View().Covers(func(c *ledger.Cover) bool {
		if mayHavePaidUnseen(x, c, unplaced[c.GrantID]) {
			unbacked = append(unbacked, c)
		}
		return true
	}))
	for _, c := range unbacked {
		refreshDoubt(x, c, &ledger.CoverFacts{GrantID: c.GrantID})
	}
	for _, d := range payer.ListWalletDoubts(x) {
		if d.Fresh {
			measureGap(x, d, unplaced[d.Cover.GrantID])
		}
	}
	payer.AdjustWallets(x)
}

// sumUnplacedHolds returns what each wallet has given to holds that the core system has not placed. If it has rejected
// them in the lost interval, that money has returned to the wallet, and may have been spent.
func sumUnplacedHolds(x *journal.Tx) map[string]money.Amount {
	sums := map[string]money.Amount{}
	if x.ReplaysBefore(ledger.FormatResults) {
		return sums
	}
	x.Fail(x.View().VisitOpen(ledger.OpenVisitors{Holds: func(h *ledger.HoldRecord) bool {
		if h.InCore && h.IsDrawn() && h.Placed.IsZero() {
			sums[h.GrantID] += h.Counted
		}
		return true
	}}))
	return sums
}

// mayHavePaidUnseen reports whether a wallet may have had money without any backing hold. The core system then shows
// nothing of its payments. The leader has queried every backing hold that may have been requested before the restore,
// so a wallet without a fresh doubt has never sent its pending call.
func mayHavePaidUnseen(x *journal.Tx, c *ledger.Cover, unplaced money.Amount) bool {
	if x.ReplaysBefore(ledger.FormatResults) {
		return c.Short && len(c.Holds) == 0
	}
	isBacked := len(c.Holds) > 1 || len(c.Holds) == 1 && c.Call != hold.CallHold
	if isBacked || c.Due.IsZero() && unplaced == 0 { // A cover that lacks money always has a deadline.
		return false
	}
	d := payer.FindWalletDoubt(x, c.GrantID)
	return d == nil || !d.Fresh
}

func measureGap(x *journal.Tx, d *ledger.WalletDoubt, unplaced money.Amount) {
	c, g := x.Covers.Get(d.Cover.GrantID), x.Grants.Get(d.Cover.GrantID)
	d.Fresh = false
	if c == nil || g == nil {
		d.Gap = -d.ProvenLeft()
		payer.KeepWalletDoubt(x, d)
		return
	}
	gap := g.Reserve.Left + unplaced + d.Withheld - g.Reserve.Overdrawn - d.ProvenLeft()
	for _, t := range c.TopUps { // they may have been done and spent
		gap += t.Amount
	}
	d.Gap = max(d.Gap, gap)
	payer.Withhold(x, g, d)
	c.Drawn = d.Drawn
	payer.ResetCover(x, c, g, &d.Cover)
}
