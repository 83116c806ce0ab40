package ledger

// This file has the commands that end grants: by the beneficiary, or because an insurance has ended.

import (
	"time"

	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/policy"
)

// SetStanding sets scheme and insured status of one person of the region's Book.
type SetStanding struct {
	Person Person
	Scheme policy.Scheme
	Status policy.InsuredStatus
}

// RenounceGrant ends a grant by the beneficiary's will, at the beneficiary's home.
type RenounceGrant struct {
	Request Request
	GrantID string
}

// EndInsurance ends the grants to a beneficiary whose insurance here has ended, as a look-up has found. A region
// with a Book checks the insurance again when it applies the command.
type EndInsurance struct{ Person string } // number

// SweepGrants is the result of one page.
type SweepGrants struct {
	Day   date.Date
	Side  SweepSide
	After []byte // where the pass stood when the page was read
	Next  []byte // where it goes on
	Last  bool   // nothing is left on this side
	Seen  int64
	Ends  []string // grants whose person's insurance has ended
	Over  []string // grants of the index whose validity is over
}

// SweepRecord is how far the sweep has come.
type SweepRecord struct {
	Day        date.Date // of the pass that is under way, or was the last
	Side       SweepSide // zero: no pass is under way
	After      []byte
	Seen       int64 // grants looked at in this pass, from either side
	Ended      int64 // of them, by this pass
	Finished   date.Date
	FinishedAt time.Time
}
