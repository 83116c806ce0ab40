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
	// Why is no_reference, unknown_reference, wrong_account, do_not_pay, serial_used or too_many for an unidentified
	// entry, and reversed or returned for one of a reversed transfer. More values may be added.
	Why  string `json:"why,omitempty"`
	Void bool   `json:"void,omitempty"` // two operators have taken it out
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
	Copy     bool            `json:"copy"` // all its rows may already have been paid
	Payments []ListedPayment `json:"payments,omitempty"`
	Total    string          `json:"total"`
	LeftOut  []Words         `json:"left_out,omitempty"` // the unpaid transfers that are not listed in full, and why
	File     []byte          `json:"file,omitempty"`     // the list in the requested format, if it has rows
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
	ID string `json:"id"` // a transfer's reference, or the ID of a bank entry
}
