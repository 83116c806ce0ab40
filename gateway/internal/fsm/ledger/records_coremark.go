package ledger

// This file remembers the newest operations that the core system has confirmed, so that a node can tell that system
// from an outdated copy of it.

import (
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/fsm/state"
)

// MetaCoreMark is the key of the CoreMark under state.KeyMeta.
const MetaCoreMark = "core"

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
	// The following fields exist from FormatBills on. IsOther says that the accepted system is another one.
	IsOther bool `record:"rare"`
	// Lacks becomes CoreLoss.Lacks. It is empty if the core system has everything again.
	Lacks    *CoreMark `record:"rare"`
	Revision uint64    `record:"rare"` // of the CoreLoss with which Lacks was found
}

// CoreMark returns the zero value before FormatRoutine.
func (v View) CoreMark() (CoreMark, error) {
	return state.Value[CoreMark](v.State, state.KeyMeta, MetaCoreMark)
}
