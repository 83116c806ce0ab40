package payer

// This file keeps refunds and released money that a closed account cannot take. Each is an irregular
// item of the payer's region, which stays open until two operators have recorded its payout.

import (
	"strings"
	"time"

	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/refund"
	"gongji/gateway/internal/fsm/apply/journal"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
)

// suspendRefusedReturn keeps the money of a return that a closed account has just permanently rejected. The actions
// are those of that rejection, and they are returned unchanged.
func (x *Tx) suspendRefusedReturn(r *ledger.ReturnRecord, actions []refund.Action) []refund.Action {
	if x.Format >= ledger.FormatWallet && len(actions) > 0 {
		r.Suspend()
	}
	return actions
}

// openSuspense records the item of a return that has just gone into suspense, and frees the limits that its money has
// used. The money is not on the account, so no wallet gets it back.
func (x *Tx) openSuspense(h *ledger.HoldRecord, r *ledger.ReturnRecord) {
	x.OpenIrregular(r.Ref(), ledger.IrregularSuspense, r.Origin, r.Amount)
	x.PublishReturn(h, r)
	h.Refunded, r.BackInHold = h.Refunded+r.Amount, r.Amount
	verdict := h.Verdict
	h.Verdict = nil // the verdict says that the hold was drawn from a wallet
	x.updateHoldUse(h)
	h.Verdict = verdict
	x.correctWalletReturn(h, r.Amount) // reverses the correction that updateHoldUse has made
}

// releaseSuffix ends the ID of a suspense item that comes from a hold and not from a refund.
const releaseSuffix = "/r"

// KeepUnreturned opens a suspense item once for released money that the account could not take.
func (x *Tx) KeepUnreturned(_ time.Time, c *ledger.KeepUnreturned) state.Outcome {
	key := state.Key(state.KeyLife, ledger.PartUnreturned+c.Ref)
	_, known := x.Get(key)
	if !known {
		x.Set(key, nil)
		x.OpenIrregular(c.Ref+releaseSuffix, ledger.IrregularSuspense, string(x.Self), c.Amount)
	}
	return state.Outcome{Replay: known}
}

// SettleSuspense records the payout of a suspense item. Unlike other ends, a payout cannot be corrected.
func (x *Tx) SettleSuspense(now time.Time, i *ledger.Irregular, c *ledger.SettleIrregular) state.Outcome {
	switch {
	case x.History.InRecovery():
		return state.Refuse(code.RegionRecovering)
	case i.End != "" || c.End != ledger.EndPaid:
		return journal.RefuseState("A suspense item is settled only once, as paid. See gateway clearing show.",
			"挂账款项只能以 paid 了结一次，请查看 gateway clearing show。")
	}
	i.End, i.Ended, i.Reference = ledger.EndPaid, now, c.Reference
	if !strings.HasSuffix(i.ID, releaseSuffix) { // the feed has reported that money as released or returned
		x.AppendToFeed(ledger.FeedEntry{
			At: now, Kind: ledger.MovedSuspensePaid, ID: i.HoldID(), Part: (&ledger.PairMovement{ID: i.ID}).RefundID(),
			Amount: i.Amount,
		})
	}
	x.StoreIrregular(i)
	return state.Outcome{ID: i.ID}
}
