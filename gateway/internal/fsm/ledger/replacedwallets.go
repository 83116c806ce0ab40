package ledger

// This file limits a wallet that may replace a lost one. The payer has created it with a new request, so
// it has another tag. It cannot pay what the lost wallet has spent.

import (
	"cmp"
	"slices"

	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/fsm/state"
)

// sumReplacedUse returns what was spent from the lost wallets that a wallet may replace. That money stays in the
// wallet, so an attribution to any grant ends the restriction.
//
// A wallet with its own walletDoubt withholds money for the holds that name no grant. Its request was also made before
// the restore, so it does not replace the wallet of an unknown payer.
func (v View) sumReplacedUse(g *GrantRecord) (money.Amount, error) {
	ids, err := v.listPayersHolds(string(g.Payer))
	_, withholds := v.State.Get(state.Key(state.KeyRecovery, walletDoubtKey(g.ID)))
	if !withholds {
		ids = slices.Concat(ids, v.listByClue(clueAccount, LaterPayer), v.listByClue(clueAccount, newWallets))
		slices.Sort(ids)
	}
	holds, unread := v.readDoubtfulHolds(slices.Compact(ids))
	var named, unnamed money.Amount
	for _, h := range holds {
		switch d := &h.doubt; {
		case !g.CreatedAt.After(h.Placed), !d.Resolved.IsZero() && g.CreatedAt.After(d.Resolved):
		case d.WalletHome != "" && d.WalletHome != g.BeneficiaryRegion:
		case h.GrantID != "":
			named += d.Counted.Named
		case !withholds:
			unnamed += d.Counted.Used
		}
	}
	if unnamed == 0 || err != nil || unread != nil {
		return named, cmp.Or(err, unread)
	}
	lost, err := v.hasLostWallet()
	if !lost {
		unnamed = 0
	}
	return named + unnamed, err
}

// hasLostWallet reports whether the core system has shown any wallet that has not been created again.
func (v View) hasLostWallet() (bool, error) {
	var lost bool
	var unread error
	err := state.Each(v.State, state.Key(state.KeyRecovery, partWallet), func(d *walletDoubt) bool {
		var g *GrantRecord
		g, unread = v.Grant(d.Cover.GrantID)
		lost = g == nil
		return !lost
	})
	return lost, cmp.Or(err, unread)
}
