package ledger

// This file has the records and commands that tie clearing transfers to the entries of the region's bank account
//

import (
	"time"

	"gongji/federation"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/money"
)

// BankEntry is a row of a bank statement that concerns clearing.
type BankEntry struct {
	ID       string // the same in every statement that has the row
	Serial   string
	Day      date.Date
	Incoming bool
	Amount   money.Amount
	Account  string // of the other side
	Remark   string
	Transfer string // the reference of the transfer for which it counts; empty if it is unidentified
	Why      string // it is unidentified
	Accepted bool   // it is a return, and two operators have reversed the transfer
	Void     bool   // two operators have taken it out
	Version  int    // rises with each change
}

// BankTransfer lists the entries of a transfer.
type BankTransfer struct {
	Reference string
	Entries   []string
	Version   int // rises with each change of its entries or of this region's mark
}

// BankMark is a region's signed statement that it has paid a transfer or received it, or that it takes this back. The
// one with the highest revision counts, and it takes precedence over a round's TransferMark.
type BankMark struct {
	Transfer string // its reference
	Received bool
	Reversed bool
	Serial   string // of the bank entry
	Revision int64
	Signer   federation.Region
	By       DaySignature
}

// Instruction says how much of a transfer has been on payment lists.
type Instruction struct {
	Transfer string
	Amount   money.Amount // on all lists
	Last     money.Amount // on the last list
	At       time.Time
	Payee    federation.Region
	Account  string // the payee's number, holder and bank
	Changed  bool   // that account was new
	Copied   bool   // it has been on a copy, or a reversal has made it one, which operators may have paid
}

// FormerAccounts lists the bank accounts that the directory had for a member, the newest last.
type FormerAccounts struct{ Numbers []string }

// ListsBegan is when an upgraded region that already had rounds made its first payment list. Until then, it pays
// without one, and At is zero.
type ListsBegan struct{ At time.Time }

// Instruct records a payment list, unless another one has had one of its transfers in the meantime.
type Instruct struct{ Instructions []Instruction }

// BankCheck says that a bank statement has covered the time in which a transfer may have been paid unnoticed.
type BankCheck struct {
	Transfer string
	Doubt    string // what had made this possible
}

// BookBank changes entries and transfers, all or nothing. Each record has the version that was read.
type BookBank struct {
	Kind      string // BookMatch, BookConfirm or BookReverse
	Entries   []BankEntry
	Transfers []BankTransfer
	Marks     []BankMark
	Rounds    []MarkTransfers // the same marks in the form that all releases pass on
	Checks    []BankCheck
	// Rows, Known and Other count a statement's rows: all, those that were stored before, and those of other business.
	Rows, Known, Other int
	From, Until        date.Date
	Instructions       []Instruction // what remains instructed after a reversal
	Alarms             []RaiseAlarm
}

// KeepBankMarks stores verified marks that a peer has sent.
type KeepBankMarks struct{ Marks []BankMark }
