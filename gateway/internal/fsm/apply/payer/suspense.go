package payer

// This file keeps refunds and released money that a closed account cannot take. Each is an irregular
// item of the payer's region, which stays open until two operators have recorded its payout or returned it.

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
func suspendRefusedReturn(x *journal.Tx, r *ledger.ReturnRecord, actions []refund.Action) []refund.Action {
	if !x.ReplaysBefore(ledger.FormatWallet) && len(actions) > 0 {
		r.Suspend()
	}
	return actions
}

// openSuspense records the item of a return that has just gone into suspense, and frees the limits that its money has
// used. The money is not on the account, so no wallet gets it back.
func openSuspense(x *journal.Tx, h *ledger.HoldRecord, r *ledger.ReturnRecord) {
	x.OpenIrregular(r.Ref(), ledger.IrregularSuspense, r.Origin, r.Amount)
	x.PublishReturn(h, r)
	h.Refunded, r.BackInHold = h.Refunded+r.Amount, r.Amount
	verdict := h.Verdict
	h.Verdict = nil // the verdict says that the hold was drawn from a wallet
	updateHoldUse(x, h)
	h.Verdict = verdict
	correctWalletReturn(x, h, r.Amount)    // reverses the correction that updateHoldUse has made
	r.Credited = endIfReturned(x, r.Ref()) // A recovery can find the return before the refund.
}

// KeepUnreturned opens a suspense item once for released money that the account could not take.
func KeepUnreturned(x *journal.Tx, _ time.Time, c *ledger.KeepUnreturned) state.Outcome {
	key := state.Key(state.KeyLife, ledger.PartUnreturned+c.Ref)
	_, known := x.Get(key)
	if !known {
		x.Set(key, nil)
		x.OpenIrregular(c.Ref+ledger.ReleaseSuffix, ledger.IrregularSuspense, string(x.Self), c.Amount)
	}
	return state.Outcome{Replay: known}
}

// SettleSuspense records the payout of a suspense item, or returns it. Unlike other ends, these cannot be corrected.
func SettleSuspense(x *journal.Tx, now time.Time, i *ledger.Irregular, c *ledger.SettleIrregular) state.Outcome {
	alarm := x.FindAlarm(ledger.AlarmRecoveryIncomplete, i.ID)
	switch {
	case x.History.InRecovery():
		return state.Refuse(code.RegionRecovering)
	case findSuspenseReturn(x, i.ID).IsPending():
		return journal.RefuseState("The item is being returned to the account. Do not pay it out. See gateway payment stuck.",
			"该款项正在退回账户，请勿清退。请查看 gateway payment stuck。")
	case i.End == "" && c.End == ledger.EndReturned && !x.ReplaysBefore(ledger.FormatCorrections):
		return returnSuspense(x, i, c.Reference)
	case i.End != "" || c.End != ledger.EndPaid:
		return journal.RefuseState("A suspense item is settled only once, as paid. See gateway clearing show.",
			"挂账款项只能以 paid 了结一次，请查看 gateway clearing show。")
	case !x.ReplaysBefore(ledger.FormatCorrections) && alarm != nil && alarm.IsOpen() &&
		alarm.Peer == "": // not a peer's claim
		return journal.RefuseState("The alarm recovery_incomplete says that this item was returned. Settle it as returned.",
			"告警 recovery_incomplete 表明该款项已退回账户，请以 returned 了结。")
	}
	endSuspense(x, now, i, ledger.EndPaid, c.Reference)
	return state.Accept(i.ID)
}

func endSuspense(x *journal.Tx, now time.Time, i *ledger.Irregular, end, reference string) {
	i.End, i.Ended, i.Reference = end, now, reference
	if !strings.HasSuffix(i.ID, ledger.ReleaseSuffix) { // the feed has reported that money as released or returned
		x.AppendToFeed(ledger.FeedEntry{
			At: now, Kind: ledger.MovedSuspensePaid, ID: i.HoldID(), Part: (&ledger.PairMovement{ID: i.ID}).RefundID(),
			Amount: i.Amount,
		})
	}
	x.StoreIrregular(i)
}
