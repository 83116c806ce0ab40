package ledger

// This file handles lost grants that no tag links to a later one. IDs of release 0.3.0 or earlier have no
// tag, so any later grant of a possible payer may be the one that their request has created again.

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

// sumLostWalletUse returns what unattributed holds may have taken from a lost wallet without a tag, which a wallet that
// a payer has created at a time may repeat.
func (x *tx) sumLostWalletUse(payer string, created time.Time) money.Amount {
	if !x.tracksDoubts() {
		return 0
	}
	holds, err := x.view().listDoubtfulHolds(payer, created)
	if x.Fail(err); len(holds) == 0 {
		return 0
	}
	anyLost := slices.ContainsFunc(x.listWalletDoubts(), func(d *walletDoubt) bool {
		return x.isLostWithoutTag(d.Cover.GrantID)
	})
	var sum money.Amount
	for _, h := range holds {
		// A hold has no balances if an older format has recovered it. That format has not recorded lost wallets.
		d := state.Load[holdDoubt](x.Tx, state.KeyRecovery, partDoubt+h.ID)
		if d != nil && created.After(h.Placed) && (anyLost || len(d.Balances) == 0) {
			sum += d.Counted.Used
		}
	}
	return sum
}

// doubtLaterWallet withholds what a wallet may have spent under a lost ID.
func (x *tx) doubtLaterWallet(g *GrantRecord) {
	if g == nil || !g.hasReserve() || g.Status.Final() {
		return
	}
	used := x.sumLostWalletUse(string(g.Payer), g.CreatedAt)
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
