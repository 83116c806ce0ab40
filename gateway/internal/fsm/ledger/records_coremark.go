package ledger

// This file remembers the newest operations that the core system has confirmed, so that a node can tell that system
// from an outdated copy of it.

import (
	"cmp"
	"time"

	"gongji/gateway/internal/domain/hold"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/fsm/state"
)

const metaCoreMark = "core"

// CoreMark is what the region's core system must have.
type CoreMark struct {
	Placed string // the reference of the newest hold
	// Ended is the hold of the newest capture, release or refund. Its amounts are at least Captured and Refunded.
	Ended    string
	Captured money.Amount
	Refunded money.Amount
	Fenced   bool // it has stored the region's history
	Reset    bool // operators have once accepted a core system that lacked something
}

// MarkCore records what the leader has found out about the core system.
type MarkCore struct {
	Fenced bool
	Forget *CoreMark // what operators have accepted as lost
}

// CoreMark returns the zero value before FormatRoutine.
func (v View) CoreMark() (CoreMark, error) {
	return state.Value[CoreMark](v.State, state.KeyMeta, metaCoreMark)
}

func (x *tx) changeCoreMark(change func(*CoreMark)) {
	if x.Format >= FormatRoutine {
		m := cmp.Or(state.Load[CoreMark](x.Tx, state.KeyMeta, metaCoreMark), new(CoreMark))
		change(m)
		x.Store(state.KeyMeta, metaCoreMark, m)
	}
}

func (x *tx) markPlaced(ref string) { x.changeCoreMark(func(m *CoreMark) { m.Placed = ref }) }

func (x *tx) markEnded(h *HoldRecord, refunded money.Amount) {
	x.changeCoreMark(func(m *CoreMark) { m.Ended, m.Captured, m.Refunded = h.ID, h.Captured, refunded })
}

// markCoreResult is called after a response was applied to its hold.
func (x *tx) markCoreResult(h *HoldRecord, c *CoreResult) {
	switch {
	case c.Refused != "" || h.Placed.IsZero():
	case c.Call == hold.CallHold:
		x.markPlaced(h.ID)
	case h.State == hold.Captured || h.State == hold.Released:
		x.markEnded(h, 0)
	}
}

func (x *tx) markCore(_ time.Time, c *MarkCore) state.Outcome {
	x.changeCoreMark(func(m *CoreMark) {
		if c.Forget != nil && *c.Forget == *m {
			*m = CoreMark{Reset: true}
		}
		m.Fenced = m.Fenced || c.Fenced
	})
	return state.Outcome{}
}
