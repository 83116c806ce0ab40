package payer

// This file remembers the newest operations that the core system has confirmed, so that a node can tell that system
// from an outdated copy of it.

import (
	"cmp"
	"time"

	"gongji/gateway/internal/domain/hold"
	"gongji/gateway/internal/fsm/apply/journal"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
)

// changeCoreMark changes the marks of the newest movements, and adds the marks of single writes.
func changeCoreMark(x *journal.Tx, change func(*ledger.CoreMark), writes ...ledger.CoreMark) {
	if x.ReplaysBefore(ledger.FormatRoutine) {
		return
	}
	m := cmp.Or(state.Load[ledger.CoreMark](x.State, state.KeyMeta, ledger.MetaCoreMark), new(ledger.CoreMark))
	count := m.Writes
	change(m)
	m.Writes = count
	if !x.ReplaysBefore(ledger.FormatResults) {
		for _, write := range writes {
			x.Store(state.KeyLife, ledger.CoreWriteKey(m.Writes), &ledger.CoreWrite{Mark: write, At: x.Now})
			m.Writes++
		}
	}
	x.Store(state.KeyMeta, ledger.MetaCoreMark, m)
}

// MarkWrite remembers a write that the core system has confirmed, so that the leader notices its loss.
func MarkWrite(x *journal.Tx, write ledger.CoreMark) {
	if !x.ReplaysBefore(ledger.FormatResults) {
		changeCoreMark(x, func(*ledger.CoreMark) {}, write)
	}
}

func markPlaced(x *journal.Tx, ref string) {
	changeCoreMark(x, func(m *ledger.CoreMark) { m.Placed = ref }, ledger.CoreMark{Placed: ref})
}

func markEnded(x *journal.Tx, write ledger.CoreMark) {
	changeCoreMark(x, func(m *ledger.CoreMark) {
		m.Ended, m.Captured, m.Refunded = write.Ended, write.Captured, write.Refunded
	}, write)
}

// markRefund is called when a refund has reached the account, under a reference.
func markRefund(x *journal.Tx, h *ledger.HoldRecord, r *ledger.ReturnRecord, ref string) {
	write := ledger.CoreMark{Ended: h.ID, Captured: h.Captured, Refunded: r.Amount}
	if !x.ReplaysBefore(ledger.FormatResults) {
		var err error
		write, err = x.View().MarkRefund(h, r, x.CoreLoss.LastExcuse())
		x.Fail(err)
		write.Refund = ref
	}
	markEnded(x, write)
}

// markCoreResult is called after a response was applied to its hold.
func markCoreResult(x *journal.Tx, h *ledger.HoldRecord, c *ledger.CoreResult) {
	ended := ledger.CoreMark{Ended: h.ID, Captured: h.Captured}
	switch {
	case c.Call == hold.CallPerson:
	case c.Refused != "" || h.Placed.IsZero():
		if h.State.Final() { // A call without a response may have placed the hold, which was then released.
			MarkWrite(x, ended)
		}
	case c.Call == hold.CallHold:
		markPlaced(x, h.ID)
	case h.State == hold.Captured || h.State == hold.Released:
		markEnded(x, ended)
	case h.State == hold.CaptureFailed:
		MarkWrite(x, ended)
	}
}

// MarkCore fences the core system's mark, forgets the mark that the command names, or stores a loss.
func MarkCore(x *journal.Tx, _ time.Time, c *ledger.MarkCore) state.Outcome {
	if c.Lacks != nil && c.Revision != x.CoreLoss.Revision { // A repair may have begun since the check.
		return state.Outcome{}
	}
	changeCoreMark(x, func(m *ledger.CoreMark) {
		if c.Forget != nil && *c.Forget == *m {
			*m = ledger.CoreMark{Reset: true}
		}
		m.Fenced = m.Fenced || c.Fenced
	}, c.Confirmed...)
	if !x.ReplaysBefore(ledger.FormatBills) && (c.Forget != nil || c.Lacks != nil) {
		ChangeCoreLoss(x, func(loss *ledger.CoreLoss) { markLoss(x, loss, c) })
	}
	return state.Outcome{}
}

// markLoss stores a loss, or its acceptance. Both end a running repair.
func markLoss(x *journal.Tx, loss *ledger.CoreLoss, c *ledger.MarkCore) {
	endRepair(x, loss)
	if c.Lacks != nil {
		loss.Lacks = *c.Lacks
		loss.IsRecovering = (loss.IsRecovering || c.IsRecovering) && loss.Lacks != ledger.CoreMark{}
		return
	}
	loss.Lacks, loss.Accepted, loss.IsRecovering = ledger.CoreMark{}, x.Now, false
	if c.IsOther {
		loss.Changed = x.Now
	}
}
