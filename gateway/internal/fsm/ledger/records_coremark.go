package ledger

// This file remembers the newest operations that the core system has confirmed, so that a node can tell that system
// from an outdated copy of it.

import (
	"errors"
	"strconv"
	"time"

	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/fsm/state"
)

const (
	// MetaCoreMark is the key of the CoreMark under state.KeyMeta.
	MetaCoreMark = "core"
	// CoreWritesMax is how many CoreWrites the state keeps. A newer one replaces the oldest.
	CoreWritesMax = 1 << 16
)

// CoreMark is what the region's core system must have.
type CoreMark struct {
	Placed string // the reference of the newest hold
	// Ended is the hold of the newest capture, release or refund. Its amounts are at least Captured and Refunded.
	Ended    string
	Captured money.Amount
	Refunded money.Amount
	Fenced   bool // it has stored the region's history
	Reset    bool // operators have once accepted a core system that lacked something
	// The next four fields are set only in the mark of a single write, from FormatResults on.
	Refund   string `record:"rare"` // the reference of the refund that has changed Ended
	Voided   string `record:"rare"` // the reference of a refund that must never be executed
	Returned string `record:"rare"` // a hold whose released money has been returned to its account
	Premium  string `record:"rare"` // the payment of a registered premium
	Writes   uint64 `record:"rare"` // counts the CoreWrites, and is set only under MetaCoreMark
	// NeedsAmount means that Placed counts as lost if it is released without an amount.
	NeedsAmount bool `record:"rare"`
}

// CoreWrite is the mark of one write that the core system has confirmed, from FormatResults on.
type CoreWrite struct {
	Mark CoreMark
	At   time.Time
}

// CoreWriteKey is the key of a CoreWrite under state.KeyLife. The first one has the number 0.
func CoreWriteKey(number uint64) string {
	return PartCoreWrite + strconv.FormatUint(number%CoreWritesMax, 10)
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
	// The following fields exist from FormatResults on. IsRecovering becomes CoreLoss.IsRecovering.
	IsRecovering bool       `record:"rare"`
	Confirmed    []CoreMark `record:"rare"` // writes that a recovery or a repair has found or made, the oldest first
}

// CoreMark returns the zero value before FormatRoutine.
func (v View) CoreMark() (CoreMark, error) {
	return state.Value[CoreMark](v.State, state.KeyMeta, MetaCoreMark)
}

// MarkRefund returns what the core system must have of a hold after one of its refunds has reached the account. It
// leaves out what a repair could not repeat, and the refunds that an accepted loss may have taken.
func (v View) MarkRefund(h *HoldRecord, r *ReturnRecord, excused time.Time) (CoreMark, error) {
	m := CoreMark{Ended: h.ID, Captured: h.Captured, Refunded: r.Amount}
	refunds, err := v.ReturnsOf(h.ID)
	for _, other := range refunds {
		if other.RefundID != r.RefundID && other.Ended.After(excused) && (!other.InSuspense() || other.Credited) {
			m.Refunded += other.ReturnedAmount()
		}
	}
	lack, unread := v.CoreLack(h.ID)
	if lack != nil {
		m.Captured, m.Refunded = m.Captured.Less(lack.Amount), m.Refunded.Less(lack.Refunded)
	}
	return m, errors.Join(err, unread)
}
