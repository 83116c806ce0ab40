package ledger

// This file has the records of mandates and premiums.

import (
	"time"

	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/domain/policy"
)

// Words of a mandate's status.
const (
	MandateActive = "active"
	MandateEnded  = "ended"
)

// Words of what became of one year's premium, as the API shows them.
const (
	PremiumWaiting = "waiting" // nothing came of it so far; it is tried again
	PremiumPaid    = "paid"
	PremiumSkipped = "skipped" // it need not be paid under this mandate
	PremiumFailed  = "failed"  // the season is over
)

// Mandate lets a grant pay a premium, as the payer's home keeps it.
type Mandate struct {
	ID        string
	Purpose   policy.Purpose
	MaxAmount money.Amount // of one payment of that purpose under the grant; 0: no bound
	Status    string
	Made      time.Time
	Ended     time.Time
	Results   []PremiumResult // one for each year, oldest first
}

// PremiumResult is what the beneficiary's home has reported for one year.
type PremiumResult struct {
	Year      int
	Status    string
	Amount    money.Amount
	Code      code.Code
	PaymentID string
	At        time.Time
}

// MandatesRecord is all mandates of one grant, at the payer's home.
type MandatesRecord struct {
	Revision uint64 // counts the notices of all of them
	List     []Mandate
}

// MandateNoticeRecord is a mandate as the beneficiary's home knows it: the newest of a grant and purpose.
type MandateNoticeRecord struct {
	GrantID   string
	MandateID string
	Region    string // the payer's home
	Revision  uint64
	Active    bool
	Since     time.Time
	// What was reported to the payer's home last.
	Year   int
	Status string
	Code   code.Code
	// PaidYear is the last insured year that the payer's home reports as paid before it imported the grant.
	PaidYear int `record:"rare"`
	// Amount was reported with Status. It is 0 before FormatBills.
	Amount money.Amount `record:"rare"`
}

// PremiumState is where the premium of one person, purpose and year stands, at the beneficiary's home. The numbers
// stand in logs and are never reused.
type PremiumState uint8

// The states.
const (
	StateAsking    PremiumState = 1 // the leader finds out whether it is paid already, and begins a payment
	StateHolding   PremiumState = 2 // the payment is asking the payers' homes
	StatePaying    PremiumState = 3 // the money is held; the core is to register the premium as paid
	StateTaking    PremiumState = 4 // registered; the money is being captured
	StateReturning PremiumState = 5 // the core will not register it; the money is being released
	StateWaiting   PremiumState = 6 // nothing came of the attempt; a later day has another
	StatePaid      PremiumState = 7
	StateSkipped   PremiumState = 8
	StateFailed    PremiumState = 9 // the season is over
)

// IsOpen reports whether an attempt is under way.
func (s PremiumState) IsOpen() bool { return s >= StateAsking && s <= StateReturning }

// String is the state's word.
func (s PremiumState) String() string {
	return policy.StateWord(s, "asking", "holding", "paying", "taking", "returning",
		PremiumWaiting, PremiumPaid, PremiumSkipped, PremiumFailed)
}

// PremiumRecord is the premium of one person, purpose and year. With a Book it is also the register of what is paid.
type PremiumRecord struct {
	Purpose    policy.Purpose
	Year       int
	Person     string       // number
	Amount     money.Amount // of the attempt's payment, and that of the rules until it has one
	State      PremiumState
	Code       code.Code // why it waits, was skipped, or failed
	Attempt    int
	PaymentID  string // of the newest attempt that came so far
	Registered bool   // the core, or the Book's region itself, has it as paid
	PaidBefore bool   // the core has it as paid by somebody else
	TakeBy     time.Time
	Wait       time.Duration
	Due        time.Time     // the deadline that stands in the state
	Claim      *PremiumClaim `record:"rare"`
	Outages    int           `record:"rare"` // attempts in a row in which a payer could not be asked
}

// PremiumClaim is a payment that a payer's region has declined because it had paid the premium at an earlier home.
type PremiumClaim struct{ Region, PaymentID string }

// Key names the record.
func (p *PremiumRecord) Key() string { return PremiumKey(p.Purpose, p.Year, p.Person) }

// CanRetry reports whether a day of the season begins another attempt: the person may be insured by now, or have found
// a payer, and the rules may have reopened a season that had failed. Only a paid premium is final.
func (p *PremiumRecord) CanRetry() bool {
	switch p.State {
	case StateWaiting, StateFailed:
		return true
	case StateSkipped:
		return p.Code != ""
	case StateAsking, StateHolding, StatePaying, StateTaking, StateReturning, StatePaid:
	}
	return false
}

// SeasonRecord is how far the collection of one purpose has come.
type SeasonRecord struct {
	Year    int       // the premium's
	Day     date.Date // the newest day of the season on which the persons were gone through
	After   string    // the pass goes on behind this key
	Done    bool      // the pass of Day has come to its end
	Closing bool      // the season is over, and what was not paid is being closed
	Closed  bool
	// How many premiums of the year there are in each kind of state.
	Open, Waiting, Paid, Skipped, Failed int
	Carried                              bool `record:"rare"` // the pass began before Day, so another follows
}

// CounterOf is where premiums of a state are counted; nil for a premium that has just begun.
func (s *SeasonRecord) CounterOf(state PremiumState) *int {
	switch {
	case state.IsOpen():
		return &s.Open
	case state == StateWaiting:
		return &s.Waiting
	case state == StatePaid:
		return &s.Paid
	case state == StateSkipped:
		return &s.Skipped
	case state == StateFailed:
		return &s.Failed
	}
	return nil
}
