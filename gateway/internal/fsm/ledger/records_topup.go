package ledger

// This file has the command and the records of top-ups, which add money to a wallet.

import (
	"time"

	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/money"
)

// The statuses of a top-up. The words are stored in the state.
const (
	TopUpRequested = "requested" // an external core system does not hold the whole amount yet
	TopUpDone      = "done"
	TopUpFailed    = "failed"
)

// RequestResultTopUp marks a request that has made a top-up.
const RequestResultTopUp = "top_up"

// MakeTopUp adds an amount to the wallet of a grant, at the payer's home.
type MakeTopUp struct {
	Request    Request
	TopUpID    string
	GrantID    string
	Amount     money.Amount
	PayerFacts *Facts // from an external core system
}

// TopUp is one amount that a payer has added to a wallet.
type TopUp struct {
	ID      string
	GrantID string
	Request string // the platform's request ID
	Amount  money.Amount
	Status  string
	Code    code.Code // why it failed
	Year    int       // the benefit year whose quota it counts in
	Created time.Time
	Ended   time.Time
	// Settled is the part that is not held, because recovered payments have already spent it. See Reserve.Overdrawn.
	Settled money.Amount
	Floor   money.Amount // the minimum balance when it was made
}

// YearAmount is the part of a wallet that counts in the quota of one benefit year.
type YearAmount struct {
	Year   int
	Amount money.Amount
}

// TopUpDay counts the top-ups of a payer on the last day that had any.
type TopUpDay struct {
	Day   date.Date
	Count int
}
