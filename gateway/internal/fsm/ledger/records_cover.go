package ledger

// This file has the record and the command by which a core system outside holds a virtual limit.

import (
	"slices"
	"time"

	"gongji/gateway/internal/domain/hold"
	"gongji/gateway/internal/domain/money"
)

// CoverNumberSkip is added to a cover's references, because the core system does not list those that it has refused.
const CoverNumberSkip = 1000

// Cover is the holds in a core system outside that keep what is left of a grant's virtual limit from its payer.
type Cover struct {
	GrantID string
	Holds   []CoverHold   // oldest first; a call under way is about the last one
	Call    hold.Action   // CallHold, CallRelease, or none
	Number  int           // of the newest reference
	Drawn   money.Amount  // from the limit, by legs or by its end, and not released yet
	Short   bool          // the core has held less than it was asked for the last time
	Wait    time.Duration // until the call is repeated, or the core is asked for what is missing
	Due     time.Time     // the deadline that stands in the state
	// TopUps are the requested top-ups, oldest first. Their amounts are not part of what is left of the limit.
	TopUps []TopUp `record:"rare"`
	// ForTopUp is set while the call under way holds the oldest top-up. Floor is the minimum balance of any call.
	ForTopUp bool         `record:"rare"`
	Floor    money.Amount `record:"rare"`
	// Replaced is how many of the last holds are to be released. A CallHold under way holds their rest first.
	Replaced int `record:"rare"`
	// Returning is what an ended wallet reports as returned when the core system has released all its holds.
	Returning money.Amount `record:"rare"`
	// Asked is when the call under way was first made, in Unix seconds.
	Asked int64 `record:"rare"`
	// Retry is the last wait before the core system was asked for what is missing.
	Retry time.Duration `record:"rare"`
	// Uninsured means that the cover is Short because of the payer's insurance status, which raises no alarm.
	Uninsured bool `record:"rare"`
	// Changed is when the core system last responded to a call, in Unix seconds. It is 0 before FormatBills.
	Changed int64 `record:"rare"`
	// Skipped has the Number after which each recovery has skipped CoverNumberSkip references, from FormatResults on.
	Skipped []CoverHold `record:"rare"`
	// AtAcceptance has the Holds and then the next Number, as they were when new_core was used.
	AtAcceptance []CoverHold `record:"rare"`
	Accepted     int64       `record:"rare"` // when that was, in Unix milliseconds
}

// NoteAcceptance is called when a cover is read, so it sees the cover as the last use of new_core has left it. After an
// upgrade to FormatResults, every hold that has ended so far may belong to the accepted loss.
func (c *Cover) NoteAcceptance(accepted time.Time) {
	if !accepted.IsZero() && c.Accepted != accepted.UnixMilli() {
		c.Accepted, c.AtAcceptance = accepted.UnixMilli(), slices.Concat(c.Holds, []CoverHold{{Number: c.Number + 1}})
	}
}

// HadEndedAt reports whether a backing hold may have ended before the last accepted loss. The agency may then have
// credited its money by hand, so it must not be released again.
func (c *Cover) HadEndedAt(accepted time.Time, number int) bool {
	c.NoteAcceptance(accepted)
	wasListed := slices.ContainsFunc(c.AtAcceptance, func(h CoverHold) bool { return h.Number == number })
	return len(c.AtAcceptance) > 0 && number < c.AtAcceptance[len(c.AtAcceptance)-1].Number && !wasListed
}

// CoverHold is one hold of a Cover.
type CoverHold struct {
	Number int
	Amount money.Amount // what is asked for, until the core has answered
}

// CoverResult is the core's answer to a Cover's call.
type CoverResult struct {
	GrantID string
	Number  int
	Call    hold.Action
	Held    money.Amount // of CallHold; 0: refused, and the reference is dead
	Stale   bool         // refused since the reference had been used, in a history that a restore has lost
	// Uninsured is set if the core has refused because of the payer's insurance.
	Uninsured bool `record:"rare"`
	Unknown   bool `record:"rare"` // likewise, if it has not found the payer under the stored number and name
}

// KeepUnreturned opens a suspense item for held money that a closed account has not taken back. It is idempotent.
type KeepUnreturned struct {
	Ref    string // of a payment's hold or a backing hold
	Amount money.Amount
	// Returnable means that the core system can return the money later. A continuing wallet then keeps it instead.
	// A recovery never sets it, because a lost item may have been paid out.
	Returnable bool `record:"rare"`
}
