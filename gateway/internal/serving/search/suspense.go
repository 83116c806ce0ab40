package search

// This file lists suspense items as open work.

import (
	"errors"

	"gongji/gateway/client/admin"
	"gongji/gateway/internal/domain/refund"
	"gongji/gateway/internal/fsm/alarmkind"
	"gongji/gateway/internal/fsm/ledger"
)

// Causes of an open suspense item.
const (
	causeSuspense         = "suspense"
	causeSuspenseRestored = "suspense_restored"
)

// judgeSuspense makes an item that may already be paid out overdue immediately.
func (j Judge) judgeSuspense(v ledger.View, i *ledger.Irregular) (*admin.Step, error) {
	attempt, failed := v.SuspenseReturn(i.ID)
	if attempt.IsPending() {
		return j.newStep("core_silent", j.Self, attempt.Asked.Add(refund.AlarmAfter)), nil
	}
	doubtful, err := v.MayBePaidOut(i)
	s := j.newStep(causeSuspense, j.Self, i.Day.AddDays(settleWithinDays+1).Start())
	if doubtful {
		s = j.newStep(causeSuspenseRestored, j.Self, i.Day.Start())
	}
	if attempt != nil {
		s.Cause = joinWords(s.Cause, say(
			"The core system rejected the last return. Check that the account is open, and return the item again.",
			"核心系统拒绝了上一次退回。请确认账户已恢复，再重新退回。"))
	}
	lack, unknown := v.CoreLack(i.HoldID())
	if lack != nil && lack.Amount > 0 {
		s.Cause = say("The payment was refunded, but the core system has lost its debit, which was settled as %s.",
			"该支付已退费，但核心系统丢失了其扣款，且该扣款已以 %s 了结。", lack.End)
		s.What = say("Pay the refund out only if the payer has paid that debt. Otherwise offset it against the debt. "+
			"In both cases, record the item as paid.", "只有共济人已付清该欠款时才清退，否则请以其冲抵欠款。两种情况都登记为 paid。")
	}
	s.Settle = formatSettle(i)
	r, unread := v.FindInherited(i)
	if r != nil && r.InDoubt {
		s.What = joinWords(toWords(alarmkind.Find(ledger.AlarmRefundInDoubt).Action), s.What)
	}
	return s, errors.Join(failed, err, unknown, unread)
}
