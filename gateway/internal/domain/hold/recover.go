package hold

// This file adds what happened to a hold in a part of the log that a restore has lost.

import (
	"time"

	"gongji/gateway/internal/domain/money"
)

// ParseEnd reads the word of a final state. It returns 0 for any other word.
func ParseEnd(word string) State {
	for _, s := range States() {
		if s.Final() && s.String() == word {
			return s
		}
	}
	return 0
}

// RecoverPlaced records that an amount was placed, unless that is known or the hold has ended.
func (h *Hold) RecoverPlaced(at time.Time, amount money.Amount) {
	if amount <= 0 || !h.Placed.IsZero() || h.State.Final() {
		return
	}
	h.Checked, h.Amount, h.Asked, h.Placed = true, amount, max(h.Asked, amount), at
	if h.State == Requested {
		h.State, h.Wait, h.WakeAt = Placed, EnquiryWait, h.DecideBy.Add(Grace)
	}
}

// RecoverEnd records how an open hold has ended. take is what the origin had decided to capture.
func (h *Hold) RecoverEnd(at time.Time, end State, take, captured money.Amount) {
	if h.State.Final() || !end.Final() {
		return
	}
	if h.State != Releasing && h.State != Abandoning && h.Take == 0 && (end == Captured || end == CaptureFailed) {
		h.Take = max(min(take, h.Amount), captured)
	}
	if h.State = end; end == Captured {
		h.Captured = captured
	}
	if at.Before(h.Placed) {
		at = h.Placed
	}
	h.end(at)
}
