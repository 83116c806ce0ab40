package payer

// This file records the beginning and the results of the repair of a core system. The leader makes the calls in
// cluster/corerepair. A repair changes no payment, limit or business day, because the log wins.

import (
	"slices"
	"time"

	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/fsm/apply/journal"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
)

// ChangeCoreLoss stores a change. It copies the list of repairs, which is still read through InForce.
func ChangeCoreLoss(x *journal.Tx, change func(*ledger.CoreLoss)) {
	loss := x.CoreLoss
	loss.Repairs = slices.Clone(loss.Repairs)
	loss.Revision++
	change(&loss)
	x.CoreLoss = loss
	x.InForceChanged = true
	x.Store(state.KeyMeta, ledger.MetaCoreLoss, &loss)
}

// endRepair ends the running repair, if there is one.
func endRepair(x *journal.Tx, loss *ledger.CoreLoss) {
	if loss.IsRepairing() {
		loss.Repairs[len(loss.Repairs)-1].Ended = x.Now
	}
}

// RepairCore begins an approved repair. It clears the mark, because the repair cannot always repeat that movement.
func RepairCore(x *journal.Tx, now time.Time, c *ledger.RepairCore) state.Outcome {
	if x.CoreLoss.IsRepairing() || !x.CoreLoss.LastDecision().Equal(c.Decided) {
		return journal.RefuseState(
			"Another repair has begun since this comparison, or new_core was used. If the accounts are still wrong, run "+
				"gateway core repair again.",
			"本次比对之后已开始另一次修复，或使用过 new_core。如果账户仍然有误，请重新执行 gateway core repair。")
	}
	changeCoreMark(x, func(m *ledger.CoreMark) { *m = ledger.CoreMark{Reset: true} })
	ChangeCoreLoss(x, func(loss *ledger.CoreLoss) {
		loss.Lacks = ledger.CoreMark{}
		kept := loss.Repairs[max(0, len(loss.Repairs)+1-ledger.RepairsMax):]
		loss.Repairs = slices.Concat(kept, []ledger.CoreRepair{{Since: c.Since, Began: now}})
	})
	return state.Outcome{}
}

// ReportRepair applies one page of the running repair.
func ReportRepair(x *journal.Tx, _ time.Time, c *ledger.ReportRepair) state.Outcome {
	if !x.CoreLoss.IsRepairing() || x.CoreLoss.Revision != c.Revision {
		return state.Refuse(code.WrongState)
	}
	for _, key := range c.Closed {
		suspendLostRefund(x, key)
	}
	for _, gap := range c.Gaps {
		keepLack(x, gap)
		keepGapAlarm(x, gap)
	}
	for _, f := range c.Covers {
		if cover, g := x.Covers.Get(f.GrantID), x.Grants.Get(f.GrantID); cover != nil && g != nil {
			replaceCover(x, cover, g, f.Open)
		}
	}
	if c.Done {
		c.Newest.Reset = true
		changeCoreMark(x, func(m *ledger.CoreMark) { *m = c.Newest })
		ChangeCoreLoss(x, func(loss *ledger.CoreLoss) {
			endRepair(x, loss)
			loss.IsRecovering = false
		})
	}
	return state.Outcome{}
}

// suspendLostRefund turns a finished refund into a suspense item. The hold's totals already include it. The
// money is not on the account, so the wallet cannot keep it.
func suspendLostRefund(x *journal.Tx, key string) {
	r := x.Returns.Get(key)
	if r == nil || r.ReturnedAmount() == 0 || r.InSuspense() {
		return
	}
	r.Code = code.AccountClosed
	x.Returns.Put(key, r)
	x.OpenIrregular(r.Ref(), ledger.IrregularSuspense, r.Origin, r.Amount)
	h := x.Holds.Get(r.HoldID)
	if h == nil || !h.IsDrawn() || x.ReplaysBefore(ledger.FormatResults) {
		return
	}
	if c := x.Covers.Get(h.GrantID); c != nil {
		drawn := c.Drawn
		drawFromCover(x, h, r.Amount)
		c.Drawn = drawn // The core system holds none of that money, so it needs no release.
		x.Covers.Put(c.GrantID, c)
		x.Holds.Put(h.ID, h)
	}
}

// keepLack opens, corrects or deletes the irregular item of a hold. An item whose capture and refunds cancel out needs
// no decision, and only excuses them in the reconciliation.
func keepLack(x *journal.Tx, gap ledger.CoreGap) {
	item := &ledger.Irregular{
		ID: gap.Ref + ledger.CaptureSuffix, Kind: ledger.IrregularCoreLoss, Peer: x.Self, Day: x.Today(),
		Amount: gap.Capture, Refunded: gap.Refunds,
	}
	if old := findLack(x, gap.Ref); old != nil {
		item.Day = old.Day
		x.Remove(state.KeyLife, ledger.PartCoreLack+gap.Ref)
		x.Remove(state.KeyClearing, ledger.PartIrregular+old.Day.String()+old.ID)
		x.Remove(state.KeyClearing, ledger.PartUnsettled+old.ID)
	}
	if item.Amount == item.Refunded {
		item.End, item.Ended = ledger.EndRefunded, x.Now
	}
	if item.Amount+item.Refunded > 0 {
		storeLack(x, item)
	}
}

func findLack(x *journal.Tx, holdID string) *ledger.Irregular {
	return state.Load[ledger.Irregular](x.State, state.KeyLife, ledger.PartCoreLack+holdID)
}

// isStillLacking reports whether an alarm has an open item, or no repair has tried it. After new_core, the account may
// have been corrected by hand instead.
func isStillLacking(x *journal.Tx, a *ledger.AlarmRecord) bool {
	if item := findLack(x, a.ID); item != nil {
		return item.End == ""
	}
	h, last := x.Holds.Get(a.ID), x.CoreLoss.LastRepair()
	if h == nil || !h.Ended.After(x.CoreLoss.LastExcuse()) {
		return false
	}
	return a.Raised.After(last.Ended) || h.Captured > 0 && h.Ended.Before(last.Since)
}

func storeLack(x *journal.Tx, item *ledger.Irregular) {
	x.StoreIrregular(item)
	x.Store(state.KeyLife, ledger.PartCoreLack+item.HoldID(), item)
}

// keepGapAlarm replaces an earlier alarm, so that the alarm always names today's difference. If an operator has
// resolved an alarm for the same amount, a new one would invite a second correction by hand.
func keepGapAlarm(x *journal.Tx, gap ledger.CoreGap) {
	old := x.FindAlarm(ledger.AlarmCoreLacks, gap.Ref)
	if old != nil && !old.WasCleared() && old.Amount == gap.Amount() && findLack(x, gap.Ref) == nil {
		return
	}
	replaceGapAlarm(x, gap, "gateway core repair has corrected the account")
}

func replaceGapAlarm(x *journal.Tx, gap ledger.CoreGap, reason string) {
	closeAlarm(x, ledger.AlarmCoreLacks, gap.Ref, reason)
	if gap.Amount() == 0 {
		closeAlarm(x, ledger.AlarmHoldForgotten, gap.Ref, reason)
		return
	}
	x.Remove(state.KeyAlarm, ledger.AlarmKey(ledger.AlarmCoreLacks, gap.Ref))
	x.RaiseMoneyAlarm(ledger.AlarmCoreLacks, gap.Ref, "", gap.Amount())
}

// offsetLack takes a part of a refund off the debit that the core system lacks. It reports false if that debt has
// changed since the leader read it.
func offsetLack(x *journal.Tx, holdID string, offset money.Amount) bool {
	item := findLack(x, holdID)
	if item == nil || item.End != "" || offset > item.Amount.Less(item.Refunded) || x.CoreLoss.IsRepairing() {
		return false
	}
	gap := ledger.CoreGap{Ref: holdID, Capture: item.Amount, Refunds: item.Refunded}
	if alarm := x.FindAlarm(ledger.AlarmCoreLacks, holdID); alarm != nil {
		gap.Other = alarm.Amount.Less(gap.Amount())
	}
	gap.Refunds += offset
	keepLack(x, gap)
	replaceGapAlarm(x, gap, "a refund has canceled the missing debit")
	return true
}

// isOffsetAgain is for a recovered credit, which can be only a part of its refund if the hold has a debt. It reports
// whether the refund will be carried out again with its whole amount. If no source has that, it raises an alarm.
func isOffsetAgain(x *journal.Tx, h *ledger.HoldRecord, r *ledger.ReturnRecord) bool {
	item := findLack(x, h.ID)
	if item == nil || item.End != "" || item.Amount <= item.Refunded || x.ReplaysBefore(ledger.FormatResults) {
		return false
	}
	if r == nil && h.Origin == string(x.Self) {
		x.RaiseMoneyAlarm(ledger.AlarmRecoveryIncomplete, h.ID, "", item.Amount-item.Refunded)
		return false
	}
	return true
}

func refuseDuringRepair() state.Outcome {
	return journal.RefuseState("A repair may be moving this money. Wait until it has ended. See gateway status.",
		"修复可能正在处理该款项，请等待修复结束。请查看 gateway status。")
}

// SettleLack records that the money of an item was paid in another way, or written off. No later repair repeats it.
func SettleLack(x *journal.Tx, item *ledger.Irregular, c *ledger.SettleIrregular) state.Outcome {
	if x.CoreLoss.IsRepairing() {
		return refuseDuringRepair()
	}
	h := x.Holds.Get(item.HoldID())
	isCrediting := h != nil && h.Refunding > 0 && item.Refunded < item.Amount && item.Amount < h.Captured
	if isCrediting && !x.ReplaysBefore(ledger.FormatResults) {
		return journal.RefuseState("A refund is changing this debt. Wait until it has ended. See gateway payment show.",
			"一笔退费正在冲抵该欠款，请等待退费结束。请查看 gateway payment show。")
	}
	item.End, item.Ended, item.Reference = c.End, x.Now, c.Reference
	storeLack(x, item)
	ResolveAlarm(x, x.Now, &ledger.ResolveAlarm{
		What: ledger.AlarmCoreLacks, ID: item.HoldID(), Reason: c.End + ": " + c.Reference, By: c.Operator,
	})
	return state.Accept(item.ID)
}
