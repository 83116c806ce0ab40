package machine

// This file pauses and reopens payments, and repeats at once what would be repeated later. None of it moves money that
// would not move anyway.

import (
	"slices"
	"time"

	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/hold"
	"gongji/gateway/internal/domain/refund"
	"gongji/gateway/internal/fsm/apply/journal"
	"gongji/gateway/internal/fsm/apply/payer"
	"gongji/gateway/internal/fsm/apply/visit"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
)

// storePauses takes a list that nobody else has: the one before is still read through InForce.
func storePauses(x *journal.Tx, list []ledger.Pause) state.Outcome {
	x.Pauses, x.InForceChanged = list, true
	x.Store(state.KeyMeta, ledger.MetaPauses, &ledger.PausesRecord{List: list})
	return state.Outcome{}
}

func pauseRegion(x *journal.Tx, now time.Time, c *ledger.Pause) state.Outcome {
	if slices.ContainsFunc(x.Pauses, func(p ledger.Pause) bool { return p.Region == c.Region }) {
		return state.Outcome{Replay: true}
	}
	known := c.Region == x.Self
	if !known && x.Directory != nil {
		_, known = x.Directory.Member(c.Region)
	}
	if !known {
		return state.Outcome{
			Code: code.NotFound, Detail: "The directory does not list this region. See gateway links list.",
			DetailZH: "目录中没有该统筹区，请用 gateway links list 核对。",
		}
	}
	c.Since = now
	return storePauses(x, append(slices.Clone(x.Pauses), *c))
}

func reopenRegion(x *journal.Tx, _ time.Time, c *ledger.Reopen) state.Outcome {
	at := slices.IndexFunc(x.Pauses, func(p ledger.Pause) bool { return p.Region == c.Region && p.Since.Equal(c.Since) })
	if at < 0 {
		return state.Outcome{
			Code: code.WrongState, Detail: "That pause has ended already: see gateway pause list.",
			DetailZH: "该次暂停已结束，请用 gateway pause list 查看。",
		}
	}
	return storePauses(x, slices.Delete(slices.Clone(x.Pauses), at, at+1))
}

func askAgain(x *journal.Tx, now time.Time, c *ledger.AskAgain) state.Outcome {
	h := x.Holds.Get(c.HoldID)
	if h == nil {
		return state.Outcome{
			Code: code.NotFound, Detail: "This hold was not found in this region. Run the command in the payer's region.",
			DetailZH: "本统筹区没有该笔冻结，请在共济人参保地办理。",
		}
	}
	if h.State != hold.InDoubt {
		return state.Outcome{
			Code: code.WrongState, Detail: "The hold is not in doubt. See gateway payment show.",
			DetailZH: "该笔冻结并非存疑状态，请用 gateway payment show 查看。",
		}
	}
	h.WakeAt, h.Wait = now, hold.EnquiryWait
	payer.RunHoldActions(x, now, h, h.Expire(now))
	return state.Accept(h.ID)
}

// retryRefund never revives a refund that has failed: its platform was told so, and may have paid in cash.
func retryRefund(x *journal.Tx, now time.Time, c *ledger.RetryRefund) state.Outcome {
	var tell []int
	if r := x.Refunds.Get(c.RefundID); r != nil && !r.State().Final() {
		for i := range r.Legs {
			if r.Legs[i].State == refund.Requested {
				tell = append(tell, i)
			}
		}
		visit.ActOnRefund(x, r, tell)
	}
	open := len(tell) > 0
	holds, err := x.View().HoldsOf(ledger.PaymentOfRefund(c.RefundID))
	x.Fail(err)
	for _, h := range holds {
		if r := x.Returns.Get(ledger.ReturnKey(h.ID, c.RefundID)); r != nil && !r.State.Final() {
			r.WakeAt, r.Wait, open = now, refund.CallWait, true
			payer.RunReturnActions(x, now, x.Holds.Get(h.ID), r, r.Expire(now))
		}
	}
	if !open {
		return state.Outcome{
			Code: code.WrongState,
			Detail: "This region has no pending refund with this ID. See gateway payment show. If the refund has failed, " +
				"its platform must request a new one.",
			DetailZH: "本统筹区没有该笔待办退费，请用 gateway payment show 查看；已失败的退费须由平台重新发起。",
		}
	}
	return state.Accept(c.RefundID)
}
