package payer

// This file remembers the newest operations that the core system has confirmed, so that a node can tell that system
// from an outdated copy of it.

import (
	"cmp"
	"time"

	"gongji/gateway/internal/domain/hold"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/fsm/apply/journal"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
)

func changeCoreMark(x *journal.Tx, change func(*ledger.CoreMark)) {
	if !x.ReplaysBefore(ledger.FormatRoutine) {
		m := cmp.Or(state.Load[ledger.CoreMark](x.State, state.KeyMeta, ledger.MetaCoreMark), new(ledger.CoreMark))
		change(m)
		x.Store(state.KeyMeta, ledger.MetaCoreMark, m)
	}
}

func markPlaced(x *journal.Tx, ref string) {
	changeCoreMark(x, func(m *ledger.CoreMark) { m.Placed = ref })
}

func markEnded(x *journal.Tx, h *ledger.HoldRecord, refunded money.Amount) {
	changeCoreMark(x, func(m *ledger.CoreMark) { m.Ended, m.Captured, m.Refunded = h.ID, h.Captured, refunded })
}

// markCoreResult is called after a response was applied to its hold.
func markCoreResult(x *journal.Tx, h *ledger.HoldRecord, c *ledger.CoreResult) {
	switch {
	case c.Refused != "" || h.Placed.IsZero():
	case c.Call == hold.CallHold:
		markPlaced(x, h.ID)
	case h.State == hold.Captured || h.State == hold.Released:
		markEnded(x, h, 0)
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
	})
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
		return
	}
	loss.Lacks, loss.Accepted = ledger.CoreMark{}, x.Now
	if c.IsOther {
		loss.Changed = x.Now
	}
}
