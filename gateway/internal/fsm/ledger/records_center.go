package ledger

// This file has the records and commands of the clearing center, and the queries between it and the members.

import (
	"time"

	"gongji/federation"
	"gongji/gateway/internal/domain/date"
)

// Deposit is a signed day as the center gets it, or the correction of one.
type Deposit struct {
	Day        ClosedDay
	Correction *Correction `record:"rare"`
	// Earlier is sent after a change of epoch. It shows that the signatures were made before any key was revoked.
	Earlier *DepositReceipt `record:"rare"`
}

// Correction makes a deposit count only with its difference to the version of the day that was deposited first.
type Correction struct {
	Replaces ClosedDay
	Approver federation.Region // that pays the difference
	By       DaySignature
}

// DepositReceipt is the center's promise that a deposit is in a settlement.
type DepositReceipt struct {
	Settlement date.Date // its month
	Center     federation.Region
	Epoch      int
	By         DaySignature
}

// CenterBook says how far this region has come as the center.
type CenterBook struct {
	Epoch    int
	Token    int64     // tells two starts of one epoch apart
	Recovery time.Time // History.Began at the start of the epoch
	Began    bool      // a majority has reported its settlements
	Closed   date.Date // the month of the last cut-off
}

// CenterMonth says whether the center knows the lines of a closed settlement.
type CenterMonth struct {
	Month  date.Date
	CutOff time.Time
	Epoch  int                 // in which this book closed it, or 0 if the settlement comes from the members
	Digest [32]byte            // of a settlement that comes from the members
	Have   []federation.Region // whose lines of that settlement have arrived
}

// StartCenter starts an epoch in which the directory names this region as the center.
type StartCenter struct{ Epoch int }

// BeginCenter opens the center for deposits. The stored settlements up to Last are the federation's chain.
type BeginCenter struct {
	Epoch int
	Last  SignedHead // signed for this epoch; its number is 0 if there is no settlement
}

// AddDeposits gives each verified deposit its settlement, unless it has one.
type AddDeposits struct {
	Epoch    int
	Deposits []Deposit
}

// CutOff closes the earliest settlement that has deposits and has reached its cut-off.
type CutOff struct{ Epoch int }

// RestoreLines stores a region's verified lines of a settlement that comes from the members.
type RestoreLines struct {
	Epoch      int
	Settlement date.Date
	Party      federation.Region
	Lines      []ClearingLine
}

// CenterAsk is a query about settlements. Package center lists the kinds, and the fields that each one uses.
type CenterAsk struct {
	Kind     string
	Epoch    int
	Token    int64
	Number   int
	Month    date.Date
	Party    federation.Region
	Page     int
	Line     ClearingLine
	Signed   SignedHead
	Deposits []Deposit
	Marks    []BankMark
}

// CenterTell is the response to a CenterAsk.
type CenterTell struct {
	Refusal     string
	Token       int64
	Restored    bool // the responder may have lost a settlement for which it has voted
	Signed      SignedHead
	Certificate Certificate
	Head        *SettlementHead
	Vote        DaySignature
	Lines       []ClearingLine
	Deposits    []Deposit
	Results     []DepositResult
	Marks       []BankMark
}

// DepositResult is what the center has done with one deposit. The receipt is unsigned if the day is settled and the
// center no longer has its text.
type DepositResult struct {
	Refusal string
	Receipt DepositReceipt
	First   *Deposit // the version that the receipt covers, if it is not the one that was sent
}
