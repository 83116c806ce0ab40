package ledger

// This file limits a wallet that may replace a lost one. The payer has created it with a new request, so
// it has another tag. It cannot pay what the lost wallet has spent.

import (
	"cmp"
	"errors"
	"slices"

	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/fsm/state"
)

// sumReplacedUse returns what was spent from the lost wallets that a wallet may replace. That money stays in the
// wallet, so an attribution to any grant ends the restriction.
//
// A wallet with its own walletDoubt existed in a lost interval. It withholds money for that interval's holds that name
// no grant, and it does not replace a wallet that an unknown payer has lost in that interval.
func (v View) sumReplacedUse(g *GrantRecord) (money.Amount, error) {
	own, err := v.listPayersHolds(string(g.Payer))
	ids := slices.Clone(own)
	for _, anybody := range []string{AnyPayer, LaterPayer, newWallets} {
		ids = append(ids, v.listByClue(clueAccount, anybody)...)
	}
	if len(ids) == 0 {
		return 0, err
	}
	slices.Sort(ids)
	holds, unread := v.readDoubtfulHolds(slices.Compact(ids))
	wallet, failed := state.Read[walletDoubt](v.State, state.KeyRecovery, walletDoubtKey(g.ID))
	if err = errors.Join(err, unread, failed); err != nil {
		return 0, err
	}
	var named, unnamed money.Amount
	for _, h := range holds {
		isEarlier := wallet == nil || h.Placed.Before(wallet.Since)
		switch {
		case !h.mayBeReplacedBy(g):
		case h.GrantID != "" && (isEarlier || slices.Contains(own, h.ID)):
			named += h.doubt.Counted.Named
		case h.GrantID == "" && isEarlier:
			unnamed += h.doubt.Counted.Used
		}
	}
	if unnamed == 0 {
		return named, nil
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

// mayBeReplacedBy reports whether a wallet's time and beneficiary fit a replacement of the wallet that paid the hold.
func (h doubtfulHold) mayBeReplacedBy(g *GrantRecord) bool {
	d := &h.doubt
	return g.CreatedAt.After(h.Placed) && (d.Resolved.IsZero() || !g.CreatedAt.After(d.Resolved)) &&
		(d.WalletHome == "" || d.WalletHome == g.BeneficiaryRegion)
}

// reportShortRetry is called when unattributed holds limit a wallet's hold. The Book has lost its own region's
// payments, so the hold may repeat one that had received more.
func (x *tx) reportShortRetry(h *HoldRecord, missing money.Amount) {
	if p := x.payments.Get(h.PaymentID); p != nil && !h.InCore && x.History.MayBeRetry(p.VisitDate) {
		x.raiseMoneyAlarm(AlarmRecoveryIncomplete, p.ID, "", missing)
	}
}
