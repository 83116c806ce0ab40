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

// findRepeatedUse is findLostWalletUse for a wallet. One that continues a lost wallet by its tag replaces no other
// wallet with a tag.
func (x *tx) findRepeatedUse(g *GrantRecord) (money.Amount, []string) {
	d := x.findWalletDoubt(g.ID)
	return x.findLostWalletUse(string(g.Payer), g.CreatedAt, d == nil || d.Replaces)
}

// findLostWalletUse returns what unattributed holds may have taken from a lost wallet without a tag. With tagged, it
// adds the holds that fit the payer's balance or masks. Those that name a grant with a tag are listed instead.
func (x *tx) findLostWalletUse(payer string, created time.Time, tagged bool) (money.Amount, []string) {
	if !x.tracksDoubts() {
		return 0, nil
	}
	holds, err := x.view().listDoubtfulHolds(payer, created)
	if x.Fail(err); len(holds) == 0 {
		return 0, nil
	}
	own, err := x.view().listPayersHolds(payer)
	x.Fail(err)
	anyLost, untaggedLost := x.findLostWallets()
	var sum money.Amount
	var named []string
	for _, h := range holds {
		d, replaced := x.findHoldDoubt(h.ID), tagged && slices.Contains(own, h.ID)
		switch {
		case !created.After(h.Placed):
		case d.Counted.Named > 0 && replaced:
			named = append(named, h.ID)
		// A hold has no balances if an older format has recovered it. That format has not recorded lost wallets.
		case untaggedLost, len(d.Balances) == 0, replaced && anyLost && h.GrantID == "":
			sum += d.Counted.Used
		}
	}
	return sum, named
}

// findLostWallets reports whether any wallet is still lost, and whether one without a tag is.
func (x *tx) findLostWallets() (bool, bool) {
	var lost, untagged bool
	for _, d := range x.listWalletDoubts() {
		lost = lost || x.isLostWallet(d.Cover.GrantID)
		untagged = untagged || x.isLostWithoutTag(d.Cover.GrantID)
	}
	return lost, untagged
}

// doubtLaterWallet withholds what a wallet may have spent under a lost ID.
func (x *tx) doubtLaterWallet(g *GrantRecord) {
	if g == nil || !g.hasReserve() || g.Status.Final() {
		return
	}
	used, named := x.findRepeatedUse(g)
	if used == 0 && len(named) == 0 {
		return
	}
	d := cmp.Or(x.findWalletDoubt(g.ID), &walletDoubt{Cover: CoverFacts{GrantID: g.ID}, Replaces: true})
	for _, id := range named {
		if key := clueKey(clueReplacement, id, g.ID); !x.hasKey(key) {
			amount := x.findHoldDoubt(id).Counted.Named
			d.Gap, d.Named = d.Gap+amount, d.Named+amount
			x.Set(key, nil)
		}
	}
	d.Gap = max(d.Gap, used+d.Named)
	x.withholdWhenMeasured(g, d)
}

// withholdWhenMeasured leaves the withholding to measureGaps while the core system has not been read.
func (x *tx) withholdWhenMeasured(g *GrantRecord, d *walletDoubt) {
	if x.History.IsPending(x.Self) {
		x.keepWalletDoubt(d)
	} else {
		x.withhold(g, d)
	}
}

// clueReplacement lists the wallets that withhold money for a hold of a lost grant with a tag.
const clueReplacement = "r"

// adjustReplacements gives those wallets back what the hold no longer counts, for example after a refund, or because
// its grant has been created again.
func (x *tx) adjustReplacements(h *HoldRecord, by money.Amount) {
	for _, id := range x.view().listByClue(clueReplacement, h.ID) {
		if g, d := x.grants.Get(id), x.findWalletDoubt(id); g != nil && d != nil {
			d.Gap, d.Named = d.Gap+by, d.Named+by
			x.withholdWhenMeasured(g, d)
		}
		if x.findHoldDoubt(h.ID).Counted.Named == 0 {
			x.Delete(clueKey(clueReplacement, h.ID, id))
		}
	}
}

// dropReplacedHold is called when a wallet gets a hold, for which it may have withheld money.
func (x *tx) dropReplacedHold(d *walletDoubt, holdID string) {
	if key := clueKey(clueReplacement, holdID, d.Cover.GrantID); x.hasKey(key) {
		d.Named -= x.findHoldDoubt(holdID).Counted.Named
		x.Delete(key)
	}
}

// doubtRemadeWallets applies a peer's holds to the wallets that were created before that peer was read.
func (x *tx) doubtRemadeWallets() {
	for _, key := range state.Keys(x.Txn, state.Key(state.KeyRecovery, partRemade), "", math.MaxInt) {
		id, _ := x.Get(state.Key(state.KeyRecovery, key))
		x.doubtLaterWallet(x.grants.Get(string(id)))
	}
}
