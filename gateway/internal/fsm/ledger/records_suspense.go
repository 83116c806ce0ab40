package ledger

// This file has the record and the command that return a suspense item to an account that is open again.

import (
	"time"

	"gongji/gateway/internal/domain/money"
)

// SuspenseReturn is the latest attempt to return a suspense item. An attempt begins only after the core system has
// permanently rejected the previous one. A restored region repeats the same references, so at most one succeeds.
type SuspenseReturn struct {
	Item      string
	Attempt   int // 1, 2, …
	Amount    money.Amount
	Reference string // of the operators' decision
	Done      bool
	Asked     time.Time
	Due       time.Time // of the next retry, or zero if the core system has responded
	// Wallet is the grant that the money still belongs to. No item is open then, and the attempts are automatic.
	Wallet string `record:"rare"`
	// Ended is when it became Done, in Unix seconds. It is 0 before FormatBills.
	Ended int64 `record:"rare"`
}

// EndedAt returns a time that is not before the end of a successful attempt, as far as that is known.
func (r *SuspenseReturn) EndedAt() time.Time { return Latest(r.Asked, time.Unix(r.Ended+1, 0)) }

// SuspenseResult is the core system's final response to a SuspenseReturn. A recovery also reports a lost one with it.
type SuspenseResult struct {
	Item    string
	Attempt int // 0 if it is unknown
	Amount  money.Amount
	Done    bool
}
