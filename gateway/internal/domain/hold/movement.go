package hold

// This file lists the movements of a hold as a statement shows them.

import (
	"time"

	"gongji/gateway/internal/domain/money"
)

// MoveKind says what a movement did to the payer's money. Its numbers are stored, so they must never be changed or
// reused.
type MoveKind uint8

// Movements of one hold that have the same time are sorted by these numbers.
const (
	MoveHold    MoveKind = 1
	MoveCapture MoveKind = 2
	MoveRelease MoveKind = 3
	MoveRefund  MoveKind = 4
)

// String returns the name that a statement shows, or an empty string for an unknown kind.
func (k MoveKind) String() string {
	words := [...]string{"", "hold", "capture", "release", "refund"}
	if int(k) < len(words) {
		return words[k]
	}
	return ""
}

// Movement is one change to a payer's money that a statement lists.
type Movement struct {
	Kind   MoveKind
	At     time.Time
	Amount money.Amount
}

// Movements returns what the hold has placed, captured and released so far, in that order. After a partial capture, the
// remainder appears as a release. A hold that was never placed has no movements, unless the core system captured money
// anyway. Refunds are not included, because they have their own records.
func (h *Hold) Movements() []Movement {
	var movements []Movement
	wasPlaced := !h.Placed.IsZero() && h.Amount > 0
	if wasPlaced {
		movements = append(movements, Movement{MoveHold, h.Placed, h.Amount})
	}
	if !h.State.Final() {
		return movements
	}
	if h.Captured > 0 {
		movements = append(movements, Movement{MoveCapture, h.Ended, h.Captured})
	}
	released := h.Amount.Less(h.Captured)
	if wasPlaced && released > 0 {
		movements = append(movements, Movement{MoveRelease, h.Ended, released})
	}
	return movements
}
