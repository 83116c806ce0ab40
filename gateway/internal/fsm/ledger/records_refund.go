package ledger

// This file has the records of refunds: the origin's, and the payer's home's of each hold, called a return.

import (
	"time"

	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/domain/refund"
	"gongji/gateway/internal/fsm/state"
)

// RefundRecord is a refund as the origin of its payment keeps it.
type RefundRecord struct {
	refund.Refund
	Request      Request
	Due          time.Time // the deadline that stands in the state
	StateChanges []StateChange
}

// ReturnRecord is one refund of one hold as the payer's home keeps it.
type ReturnRecord struct {
	refund.Return
	OpenInHold   money.Amount // what stands in its hold as on its way
	BackInHold   money.Amount // what stands in its hold as back
	Due          time.Time    // the deadline that stands in the state
	StateChanges []StateChange
	// Home is set if this region has taken the refund as that region's successor. It then has no hold. InDoubt says that
	// another region may have executed the refund before.
	Home    string `record:"rare"`
	InDoubt bool   `record:"rare"`
	// Credited means that operators have returned its suspense item to the account.
	Credited bool `record:"rare"`
}

// Key is the return's place in the state, and its name among the calls to a core: no hold's id begins as it does.
func (r *ReturnRecord) Key() string { return ReturnKey(r.HoldID, r.RefundID) }

// ReturnKey is the key of a ReturnRecord under state.KeyReturn.
func ReturnKey(holdID, refundID string) string { return state.JoinKey(holdID, refundID) }

// FailedSum is the part of a refund that did not come back.
func (r *RefundRecord) FailedSum() money.Amount {
	var sum money.Amount
	for _, leg := range r.Legs {
		if leg.State == refund.Failed {
			sum += leg.Amount
		}
	}
	return sum
}
