package ledger

// This file handles lost grants that no tag links to a later one. IDs of release 0.3.0 or earlier have no
// tag, so any later grant of a possible payer may be the one that their request has created again. A payer can also
// replace a lost wallet with a new request, which has another tag.

import (
	"cmp"
	"math"
	"slices"
	"time"

	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/fsm/state"
)

func (x *tx) isLostWithoutTag(grantID string) bool {
	return grantID != "" && !x.History.hasGrantTag(grantID) && x.grants.Get(grantID) == nil
}

// isLostWallet reports whether the core system has shown a wallet that has not been created again.
func (x *tx) isLostWallet(grantID string) bool {
	d := x.findWalletDoubt(grantID)
	return d != nil && x.grants.Get(d.Cover.GrantID) == nil
}

// sumRepeatedUse returns what unattributed holds may have taken from a lost wallet that a later one repeats. A wallet
// that continues a lost one by its tag replaces no other wallet with a tag.
func (x *tx) sumRepeatedUse(g *GrantRecord) money.Amount {
	return x.sumLostWalletUse(string(g.Payer), g.CreatedAt, x.findWalletDoubt(g.ID) == nil)
}

// sumLostWalletUse counts the lost wallets without a tag. With tagged, it adds those that fit the payer's balance.
func (x *tx) sumLostWalletUse(payer string, created time.Time, tagged bool) money.Amount {
	if !x.tracksDoubts() {
		return 0
	}
	holds, err := x.view().listDoubtfulHolds(payer, created)
	if x.Fail(err); len(holds) == 0 {
		return 0
	}
	var anyLost, untaggedLost bool
	for _, d := range x.listWalletDoubts() {
		anyLost = anyLost || x.isLostWallet(d.Cover.GrantID)
		untaggedLost = untaggedLost || x.isLostWithoutTag(d.Cover.GrantID)
	}
	var sum money.Amount
	for _, h := range holds {
		d := state.Load[holdDoubt](x.Tx, state.KeyRecovery, partDoubt+h.ID)
		if d == nil || !created.After(h.Placed) {
			continue
		}
		unnamed := h.GrantID == ""
		// A hold has no balances if an older format has recovered it. That format has not recorded lost wallets.
		if (unnamed || x.isLostWithoutTag(h.GrantID)) && (untaggedLost || len(d.Balances) == 0) ||
			tagged && slices.Contains(d.Accounts, payer) && (unnamed && anyLost || x.isLostWallet(h.GrantID)) {
			sum += d.Counted.Used
		}
	}
	return sum
}

// sumNamedLostWalletUse is the part of the doubts' total that is known to come from lost wallets with a tag. It cannot
// have spent another wallet's top-up.
func (x *tx) sumNamedLostWalletUse() money.Amount {
	var sum money.Amount
	for _, w := range x.listWalletDoubts() {
		if id := w.Cover.GrantID; x.isLostWallet(id) && !x.isLostWithoutTag(id) {
			for _, holdID := range x.view().listByClue(clueGrant, grantTagOf(id)) {
				sum += cmp.Or(state.Load[holdDoubt](x.Tx, state.KeyRecovery, partDoubt+holdID), new(holdDoubt)).Counted.Used
			}
		}
	}
	return sum
}

// doubtLaterWallet withholds what a wallet may have spent under a lost ID.
func (x *tx) doubtLaterWallet(g *GrantRecord) {
	if g == nil || !g.hasReserve() || g.Status.Final() {
		return
	}
	used := x.sumRepeatedUse(g)
	if used == 0 {
		return
	}
	d := cmp.Or(x.findWalletDoubt(g.ID), &walletDoubt{Cover: CoverFacts{GrantID: g.ID}})
	if d.Gap = max(d.Gap, used); x.History.IsPending(x.Self) { // measureGaps withholds the money
		x.keepWalletDoubt(d)
	} else {
		x.withhold(g, d)
	}
}

// doubtRemadeWallets applies a peer's holds to the wallets that were created before that peer was read.
func (x *tx) doubtRemadeWallets() {
	for _, key := range state.Keys(x.Txn, state.Key(state.KeyRecovery, partRemade), "", math.MaxInt) {
		id, _ := x.Get(state.Key(state.KeyRecovery, key))
		x.doubtLaterWallet(x.grants.Get(string(id)))
	}
}
