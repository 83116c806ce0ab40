package hold

// This file rebuilds a hold after a restore from a backup has lost the end of the log. Its methods record what
// has already happened, so they return no actions. The same fact may arrive more than once.

import (
	"time"

	"gongji/gateway/internal/domain/money"
)

// ParseEnd returns the final state with the given name. It returns 0 for any other word, including the name of a state
// that is not final.
func ParseEnd(word string) State {
	for _, s := range States() {
		if s.Final() && s.String() == word {
			return s
		}
	}
	return 0
}

// RecoverPlaced records that amount was placed. It changes nothing if that is already known, or if the hold has ended.
func (h *Hold) RecoverPlaced(at time.Time, amount money.Amount) {
	if amount <= 0 || !h.Placed.IsZero() || h.State.Final() {
		return
	}
	h.Checked = true
	h.Amount = amount
	h.Asked = max(h.Asked, amount)
	h.Placed = at
	if h.State == Requested {
		h.State = Placed
		h.Wait = EnquiryWait
		h.WakeAt = h.DecideBy.Add(Grace)
	}
}

// RecoverEnd records the final state of a hold, unless the hold has already ended. The argument take is what the visit
// region decided to capture. It is used only if the hold has no decision of its own. The recorded end is never earlier
// than the time at which the hold was placed.
func (h *Hold) RecoverEnd(at time.Time, end State, take, captured money.Amount) {
	if h.State.Final() || !end.Final() {
		return
	}
	undecided := h.State != Releasing && h.State != Abandoning && h.Take == 0
	if undecided && (end == Captured || end == CaptureFailed) {
		h.Take = max(min(take, h.Amount), captured)
	}
	h.State = end
	if end == Captured {
		h.Captured = captured
	}
	if at.Before(h.Placed) {
		at = h.Placed
	}
	h.end(at)
}
