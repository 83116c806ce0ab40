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
	if x.Format >= ledger.FormatRoutine {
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

// MarkCore fences the core system's mark, or forgets the mark that the command names.
func MarkCore(x *journal.Tx, _ time.Time, c *ledger.MarkCore) state.Outcome {
	changeCoreMark(x, func(m *ledger.CoreMark) {
		if c.Forget != nil && *c.Forget == *m {
			*m = ledger.CoreMark{Reset: true}
		}
		m.Fenced = m.Fenced || c.Fenced
	})
	return state.Outcome{}
}
