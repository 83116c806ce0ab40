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
	Transfer string // the reference of a transfer for which it counts, or empty
	Why      string // it is open
	Accepted bool   // release 0.4.0 has accepted it as a return
	Void     bool   // two operators have decided that all of it is other business
	Version  int    // rises with each change

	Rest money.Amount `record:"rare"` // the part that is open although the entry counts for a transfer
	// After lists entries of the same day that precede it in its statement, and so cannot be its return.
	After []string `record:"rare"`

	// The following fields exist from FormatBills on.
	Own   string `record:"rare"` // the account that has the row, if it is known
	Label string `record:"rare"` // the bank's word for the kind of row, such as 退汇
	// Alias is the serial number that a later export has shown for an entry that was stored without one.
	Alias string `record:"rare"`
}

// BankTransfer is what this region has ordered for a transfer, and what the bank has moved.
type BankTransfer struct {
	Reference string
	Entries   []string // all that have ever counted for it
	Version   int      // rises with each change, and with each of this region's marks

	Converted   bool         `record:"rare"` // otherwise the other fields are derived from the records of release 0.4.0
	Orders      []BankOrder  `record:"rare"` // their numbers begin with 1
	Allocations []Allocation `record:"rare"`
	Doubt       bool         `record:"rare"` // the transfer may have been paid beyond its orders
	// Cleared names the restore, merger or upgrade after which operators have canceled an assumed order of Waived.
	Cleared string       `record:"rare"`
	Waived  money.Amount `record:"rare"`
}

// BankOrder is a row of a payment list, or a payment that was on no list.
type BankOrder struct {
	List    string // its number
	At      time.Time
	Account string // the payee's number
	Changed bool   // that account was new
	Amount  money.Amount
	// CanceledAfter is how many orders the transfer had when operators canceled this one, or zero.
	CanceledAfter int
	// Prints counts its list and each copy. It is 0 for a list from before FormatBills, whose copies are not recorded.
	Prints int `record:"rare"`
	// CopyTotals has the totals of its latest copies, by which a batch shows that it has paid one.
	CopyTotals []CopyTotal `record:"rare"`
}

// CopyTotal is the sum of all rows of a copy.
type CopyTotal struct{ Amount money.Amount }

// Allocation gives a part of a bank entry to a transfer.
type Allocation struct {
	Entry  string
	Order  int          // zero at the payee
	Amount money.Amount // negative for a return
	Fee    money.Amount // what a bank has kept of a return, or of a payment, whose order is then that much lower
	// Undecided marks a return that release 0.4.0 has counted without a decision. It belongs to no order.
	Undecided bool
}

// BankStep describes one decision to its approver.
type BankStep struct {
	Kind        string
	Entry       string
	Transfer    string
	Order       int
	Amount, Fee money.Amount
	Freed       money.Amount // what a cancellation takes off the transfer's orders
	Assumed     bool         // that amount enters the assumed order
	Foreign     bool         // the entry's account is not that of the other region
	Repeated    bool         // the entry may be another export of a row that counts already
	Dismissed   string       // an entry that resembles the debit of a canceled order, and is other business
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

// Instruction is a transfer's row on its last payment list. Release 0.4.0 kept nothing else about the lists.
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

// Instruct records a payment list or a copy, unless another one has had one of its transfers in the meantime.
type Instruct struct {
	Instructions []Instruction
	Transfers    []BankTransfer `record:"rare"` // with the new or the copied orders
}

// BankCheck is only in commands of release 0.4.0. A statement has covered the time of a possible unnoticed payment.
type BankCheck struct {
	Transfer string
	Doubt    string // what had made this possible
}

// BookBank changes entries and transfers, all or nothing. Each record has the version that was read.
type BookBank struct {
	Kind      string // BookMatch, BookAssign, BookConfirm or BookReverse
	Entries   []BankEntry
	Transfers []BankTransfer
	Marks     []BankMark
	Rounds    []MarkTransfers // the same marks in the form that all releases pass on
	Checks    []BankCheck
	// Rows, Known and Other count a statement's rows: all, those that were stored before, and those of other business.
	Rows, Known, Other int
	From, Until        date.Date
	Instructions       []Instruction // only in reversals of release 0.4.0
	Alarms             []RaiseAlarm
	Steps              []BankStep `record:"rare"`
	// Noted has the IDs of those Entries that were known, and only get their Own, Label, Alias or After.
	Noted []string `record:"rare"`
}

// KeepBankMarks stores verified marks that a peer has sent.
type KeepBankMarks struct{ Marks []BankMark }
