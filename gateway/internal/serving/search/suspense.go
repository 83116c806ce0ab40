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
	s.Settle = formatSettle(i)
	r, unread := v.FindInherited(i)
	if r != nil && r.InDoubt {
		s.What = joinWords(toWords(alarmkind.Find(ledger.AlarmRefundInDoubt).Action), s.What)
	}
	return s, errors.Join(failed, err, unread)
}
