package ledger

// This file keeps refunds and released money that a closed account cannot take. Each is an irregular
// item of the payer's region, which stays open until two operators have recorded its payout.

import (
	"errors"
	"strings"
	"time"

	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/refund"
	"gongji/gateway/internal/fsm/state"
)

// IrregularSuspense is the kind of a suspense item. Its ID is the reference of the return, and only the payer's region
// has it.
const IrregularSuspense = "suspense"

// suspendRefusedReturn keeps the money of a return that a closed account has just permanently rejected. The actions
// are those of that rejection, and they are returned unchanged.
func (x *tx) suspendRefusedReturn(r *ReturnRecord, actions []refund.Action) []refund.Action {
	if x.Format >= FormatWallet && len(actions) > 0 {
		r.Suspend()
	}
	return actions
}

// openSuspense records the item of a return that has just gone into suspense, and frees the limits that its money has
// used. The money is not on the account, so no wallet gets it back.
func (x *tx) openSuspense(h *HoldRecord, r *ReturnRecord) {
	x.openIrregular(r.Ref(), IrregularSuspense, r.Origin, r.Amount)
	x.publishReturn(h, r)
	h.Refunded, r.BackInHold = h.Refunded+r.Amount, r.Amount
	verdict := h.Verdict
	h.Verdict = nil // the verdict says that the hold was drawn from a wallet
	x.updateHoldUse(h)
	h.Verdict = verdict
	x.correctWalletReturn(h, r.Amount) // reverses the correction that updateHoldUse has made
}

// releaseSuffix ends the ID of a suspense item that comes from a hold and not from a refund.
const releaseSuffix = "/r"

func (x *tx) keepUnreturned(_ time.Time, c *KeepUnreturned) state.Outcome {
	key := state.Key(state.KeyLife, partUnreturned+c.Ref)
	_, known := x.Get(key)
	if !known {
		x.Set(key, nil)
		x.openIrregular(c.Ref+releaseSuffix, IrregularSuspense, string(x.Self), c.Amount)
	}
	return state.Outcome{Replay: known}
}

// SuspenseOwner returns the person number of the payer to whom a suspense item is owed, and when its hold or wallet
// began. Both are empty if a restore has lost them.
func (v View) SuspenseOwner(i *Irregular) (string, time.Time, error) {
	h, err := v.Hold(i.HoldID())
	if h != nil {
		return h.Account, h.Placed, nil
	}
	g, failed := v.Grant(i.HoldID())
	if g == nil {
		return "", time.Time{}, errors.Join(err, failed)
	}
	return string(g.Payer), g.CreatedAt, err
}

// settleSuspense records the payout of a suspense item. Unlike other ends, a payout cannot be corrected.
func (x *tx) settleSuspense(now time.Time, i *Irregular, c *SettleIrregular) state.Outcome {
	switch {
	case x.History.InRecovery():
		return state.Refuse(code.RegionRecovering)
	case i.End != "" || c.End != EndPaid:
		return refuseState("A suspense item is settled only once, as paid. See gateway clearing show.",
			"挂账款项只能以 paid 了结一次，请查看 gateway clearing show。")
	}
	i.End, i.Ended, i.Reference = EndPaid, now, c.Reference
	if !strings.HasSuffix(i.ID, releaseSuffix) { // the feed has reported that money as released or returned
		x.appendToFeed(FeedEntry{
			At: now, Kind: MovedSuspensePaid, ID: i.HoldID(), Part: (&PairMovement{ID: i.ID}).refundID(), Amount: i.Amount,
		})
	}
	x.storeIrregular(i)
	return state.Outcome{ID: i.ID}
}

// HoldID returns the hold that the item is about.
func (i *Irregular) HoldID() string { return (&PairMovement{ID: i.ID}).HoldID() }

// IsInSuspense reports whether a movement is a refund whose money this region has put into suspense.
func (v View) IsInSuspense(m PairMovement) (bool, error) {
	if !m.IsRefund() {
		return false, nil
	}
	r, err := v.Return(returnKey(m.HoldID(), m.refundID()))
	return r != nil && r.InSuspense(), err
}

// MayBePaidOut reports whether a restore may have lost the payout of an open suspense item. No peer and no core system
// knows of payouts, and a lost refund can be requested again under another id. The doubt therefore covers every item
// whose hold is older than a restore.
func (v View) MayBePaidOut(i *Irregular) (bool, error) {
	_, began, err := v.SuspenseOwner(i)
	if err != nil {
		return false, err
	}
	history, err := state.Value[History](v.State, state.KeyMeta, metaHistory)
	if err != nil || history.InRecovery() {
		return true, err
	}
	doubtful := false
	err = v.LostIntervals(func(l *LostInterval) bool {
		doubtful = !began.After(l.Until)
		return !doubtful
	})
	return doubtful, err
}
