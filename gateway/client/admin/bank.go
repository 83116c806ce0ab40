package admin

// This file has what ties the monthly clearing to the bank, and what a region holds against the clearing center.

import "time"

// BankEntry is a row of a bank statement that concerns clearing.
type BankEntry struct {
	ID       string `json:"id"`
	Serial   string `json:"serial"` // the bank's
	Day      string `json:"day"`
	Incoming bool   `json:"incoming"`
	Amount   string `json:"amount"`
	Account  string `json:"account,omitempty"`  // of the other side
	Remark   string `json:"remark,omitempty"`   // only the references that it has
	Transfer string `json:"transfer,omitempty"` // the reference of the transfer for which it counts
	// Why says why an entry is open: no_reference, unknown_reference, several_references, wrong_account, wrong_amount,
	// opposite, repeated, before_order, do_not_pay, serial_used, too_many, reversed or rest. It is returned for a
	// payment and its return that release 0.4.0 has taken out. More values may be added.
	Why  string `json:"why,omitempty"`
	Void bool   `json:"void,omitempty"` // two operators have decided that it is other business

	// Whole is the amount in the statement, if Amount is only the part that counts for Transfer or is still open.
	Whole string `json:"whole,omitempty"`
	Fee   string `json:"fee,omitempty"` // what a bank has kept of a return, or of a payment on its way

	Label string    `json:"label,omitempty"` // the bank's word for the kind of row, such as 退汇
	Help  *BankHelp `json:"help,omitempty"`
}

// BankHelp explains an open entry.
type BankHelp struct {
	Explanation []Words      `json:"explanation"`
	Advice      []BankAdvice `json:"advice"`
}

// BankAdvice is a decision that may be right for an open entry.
type BankAdvice struct {
	As     string `json:"as"`
	Of     string `json:"of,omitempty"` // as gateway clearing assign takes it, or the placeholder TARGET or ORDER
	Effect Words  `json:"effect"`       // when the decision is right, and what follows from it
}

// The states of an order.
const (
	OrderUnpaid   = "unpaid" // no matched statement shows that the bank has debited all of it
	OrderPaid     = "paid"
	OrderCanceled = "canceled"
)

// BankOrder is a row of a payment list, or a payment that was on no list.
type BankOrder struct {
	ID      string    `json:"id"`             // the transfer's reference, a hyphen and a number
	List    string    `json:"list,omitempty"` // the number of its payment list
	At      time.Time `json:"at,omitzero"`
	Account string    `json:"account,omitempty"` // the payee's
	Amount  string    `json:"amount"`
	Paid    string    `json:"paid"` // its debits, less its returns and their fees
	State   string    `json:"state"`
	// Assumed marks the order number 0. It stands for the lists of which this region may have no record.
	Assumed bool `json:"assumed,omitempty"`
	Copies  int  `json:"copies,omitempty"` // how many recorded copies have it
}

// What operators can decide.
const (
	AsPayment = "payment" // the entry pays one or more transfers
	AsReturn  = "return"  // the entry returns a payment, which cancels its order
	AsOther   = "other"   // the entry, or its open rest, does not concern clearing
	AsCancel  = "cancel"  // the bank will never debit the order, or its unpaid rest
	AsArrived = "arrived" // a bank has deducted a fee from the paid order on the way, so the fee is ordered again
)

// DecisionsMax is how many decisions one Assignment can have.
const DecisionsMax = 1000

// Assignment has decisions that take effect together, in their order.
type Assignment struct {
	Decisions []BankDecision `json:"decisions"`
}

// BankDecision says what an open bank entry is, or what has become of an order.
type BankDecision struct {
	ID string `json:"id"` // of the entry; for AsCancel and AsArrived, of the order
	As string `json:"as"`
	// Of is what a payment pays, or the one thing that a return returns.
	Of []BankShare `json:"of,omitempty"`
	// Fee is what the bank has kept. A return that is smaller than its order's debits needs it, even if it is zero.
	Fee string `json:"fee,omitempty"`
	// Amount is what the payee has received of the order, for AsArrived.
	Amount string `json:"amount,omitempty"`
}

// BankShare is the part of an entry that belongs to one transfer.
type BankShare struct {
	ID     string `json:"id"`               // a transfer's reference, an order's ID, or a payment list's number
	Amount string `json:"amount,omitempty"` // by default, what it lacks
	Peer   string `json:"peer,omitempty"`   // only in responses
}

// ClearingBalance is what a counterparty owes this region: Opening + Settlements - Bank = Closing. Settlements has the
// month's transfers, and Bank the matched entries of the following calendar month, in which they are paid.
type ClearingBalance struct {
	Peer        string `json:"peer"`
	Opening     string `json:"opening"`
	Settlements string `json:"settlements"`
	Bank        string `json:"bank"`
	Closing     string `json:"closing"`
}

// PaymentList is what the finance office gives to its bank.
type PaymentList struct {
	Region   string          `json:"region"`
	Account  string          `json:"account"` // from which it pays
	At       time.Time       `json:"at"`
	Copy     bool            `json:"copy"` // it reprints unpaid orders, which the bank may already have
	Payments []ListedPayment `json:"payments,omitempty"`
	Total    string          `json:"total"`
	LeftOut  []Words         `json:"left_out,omitempty"` // the unpaid transfers that are not listed in full, and why
	File     []byte          `json:"file,omitempty"`     // the list in the requested format, if it has rows

	Number   string  `json:"number,omitempty"`   // empty for a copy, whose rows name their lists
	Warnings []Words `json:"warnings,omitempty"` // about listed payees that owe this region for an earlier month
}

// ListedPayment is a row of a payment list.
type ListedPayment struct {
	Reference      string `json:"reference"`
	Round          string `json:"round"`
	Payee          string `json:"payee"`
	Account        string `json:"account"`
	Holder         string `json:"holder"`
	Bank           string `json:"bank"`
	Amount         string `json:"amount"`
	Part           bool   `json:"part,omitempty"` // it is less than the whole transfer
	AccountChanged bool   `json:"account_changed,omitempty"`

	Order string `json:"order,omitempty"` // its ID
	List  string `json:"list,omitempty"`  // the number of the list that has ordered it
	Day   string `json:"day,omitempty"`   // of that list
}

// ClearingDispute is what this region has found wrong with the center's settlements.
type ClearingDispute struct {
	ID string `json:"id"` // of the settlement, and of the alarm
	// Fault is lines, days, repeated, omitted, route, successor, taken_over or forked. More values may be added.
	Fault  string          `json:"fault"`
	Cause  Words           `json:"cause"`
	Center string          `json:"center"`
	Peer   string          `json:"peer,omitempty"`
	Day    string          `json:"day,omitempty"` // the first one that is concerned
	Open   bool            `json:"open"`
	Proofs []ClearingProof `json:"proofs,omitempty"` // only with detail
}

// StatementMax is the size limit of an uploaded bank statement in bytes.
const StatementMax = 8 << 20

// StatementUpload is a bank statement to match. The node keeps only its entries about clearing.
type StatementUpload struct {
	File    []byte `json:"file"`
	Mapping string `json:"mapping,omitempty"` // the text of a mapping file of the command clearing match
	Keep    []int  `json:"keep,omitempty"`    // rows that become open entries although a match would skip them
}

// FileQuestion is a doubt about the meaning of an uploaded file.
type FileQuestion struct {
	Text    Words        `json:"text"`
	Answers []FileAnswer `json:"answers"`
}

// FileAnswer is one way to settle a FileQuestion. To choose it, upload the file again with its Mapping.
type FileAnswer struct {
	Meaning  Words  `json:"meaning"`
	Proposed bool   `json:"proposed,omitempty"`
	Mapping  string `json:"mapping"` // it includes the earlier answers
}

// Reversal names the transfer or the bank entry whose match operators take back.
type Reversal struct {
	ID string `json:"id"` // a transfer's reference, or the ID of a bank entry or of a canceled order
	// OnlyUndo rejects the request if it would cancel an order or make an entry other business, as a repeated one can.
	OnlyUndo bool `json:"only_undo,omitempty"`
}
