package client

// This file has the lines of GET /admin/v1/audit that follow money from business days to the bank.

import "time"

// AuditDay is a business day with another region. Entries, Totals, Digest and Chain are what both regions signed, and
// are empty before that.
type AuditDay struct {
	Peer    string      `json:"peer"`
	Day     string      `json:"day"`
	Signed  bool        `json:"signed"`
	Entries int         `json:"entries"`
	Totals  AuditTotals `json:"totals"`
	Digest  string      `json:"digest,omitempty"` // the sum of the entries' hashes
	Chain   string      `json:"chain,omitempty"`  // their hash chain; release 0.2.0 signed days without it

	ViaCenter bool `json:"via_center,omitempty"` // the signed text names the clearing center as the day's route
	// Deposit is the version that the center settles. After a restore, it can exist without a signed day.
	Deposit    *AuditDeposit `json:"deposit,omitempty"`
	Correction *AuditDeposit `json:"correction,omitempty"` // the approved difference to a second version
}

// AuditDeposit is a day or a correction for the clearing center.
type AuditDeposit struct {
	Totals     AuditTotals `json:"totals"`
	Settlement string      `json:"settlement,omitempty"` // the month that the center's receipt names, as 2026-12
}

// AuditTotals is what this region owes a peer and what the peer owes it: captures less refunds.
type AuditTotals struct {
	Payable    int64 `json:"payable"`
	Receivable int64 `json:"receivable"`
}

// AuditDayEntry is a capture or a refund as it counts in a day with another region.
type AuditDayEntry struct {
	Peer   string `json:"peer"`
	Day    string `json:"day"`
	Of     string `json:"of"`     // the day to which it belongs; earlier than Day for a correction
	ID     string `json:"id"`     // of the hold; for a refund followed by / and the refund's number
	Origin string `json:"origin"` // region of the payment, to which the payer's home owes the amount
	Amount int64  `json:"amount"` // negative for a refund
}

// AuditRound is this region's part of a clearing round, or of a settlement of the clearing center.
type AuditRound struct {
	ID      string `json:"id"`
	Payable bool   `json:"payable"` // false if the statement says "do not pay"
	// Disputed marks a round that is not payable but keeps its days out of other rounds until operators decide.
	Disputed bool             `json:"disputed,omitempty"`
	Lines    []AuditRoundLine `json:"lines"`
	// Transfers sums the bank transfers that the round asks this region to send, and to expect.
	Transfers AuditTotals `json:"transfers"`
	// UnconfirmedSince is the time of a round that lacks confirmations. Such a round is also marked as Disputed.
	UnconfirmedSince time.Time `json:"unconfirmed_since,omitzero"`

	Settlement *AuditSettlement `json:"settlement,omitempty"` // nil for a round
}

// AuditSettlement is what the clearing center has signed for all regions.
type AuditSettlement struct {
	Number    int             `json:"number"`
	Center    string          `json:"center"`
	Pending   bool            `json:"pending,omitempty"` // it is not final or not checked yet
	Positions []AuditPosition `json:"positions"`
}

// AuditPosition is what one region owes and is owed in a settlement.
type AuditPosition struct {
	Region string      `json:"region"`
	Totals AuditTotals `json:"totals"`
	Via    string      `json:"via"`            // the center, the region's agent or its successor
	Left   bool        `json:"left,omitempty"` // Via is its successor
}

// AuditTransfer is a bank transfer that this region pays or collects, for itself or as a successor.
type AuditTransfer struct {
	Reference string    `json:"reference"`
	Round     string    `json:"round"`
	Month     string    `json:"month"` // of the round
	At        time.Time `json:"at"`    // of the round
	From      string    `json:"from"`
	To        string    `json:"to"`
	Peer      string    `json:"peer"` // acts for the other side; this region if it has taken over both sides
	Incoming  bool      `json:"incoming"`
	Amount    int64     `json:"amount"`
	Payable   bool      `json:"payable"`
	Alone     bool      `json:"alone,omitempty"` // it closes out a region that takes no part any more

	LastInstructed int64 `json:"last_instructed,omitempty"` // the part of Instructed on the newest list

	Instructed int64     `json:"instructed,omitempty"` // the sum on all payment lists
	PaidAt     time.Time `json:"paid_at,omitzero"`     // when the payer confirmed it, unless that was reversed
	ReceivedAt time.Time `json:"received_at,omitzero"` // the same for the payee
	// Serial names the bank entry of this region's confirmation. It is empty if release 0.3.0 or older has stored that.
	Serial  string           `json:"serial,omitempty"`
	Entries []AuditBankEntry `json:"entries,omitempty"`
}

// AuditBankEntry is a row of a matched bank statement.
type AuditBankEntry struct {
	ID       string `json:"id"`
	Serial   string `json:"serial"`
	Day      string `json:"day"`
	Amount   int64  `json:"amount"`             // negative if this region has paid it
	Remark   string `json:"remark,omitempty"`   // only the references in it
	Accepted bool   `json:"accepted,omitempty"` // it is a return, and operators have reversed the transfer
	Void     bool   `json:"void,omitempty"`     // operators have taken it out

	// Whole is the amount in the statement, if Amount is only the part that counts for this transfer or for none.
	Whole int64 `json:"whole,omitempty"`
	Fee   int64 `json:"fee,omitempty"` // what a bank has kept of a return or a payment; the transfer lacks that too
}

// AuditBalance is what a counterparty owes this region according to the statement of AuditEnd.BalanceMonth.
type AuditBalance struct {
	Peer        string `json:"peer"`
	Opening     int64  `json:"opening"`
	Settlements int64  `json:"settlements"`
	Bank        int64  `json:"bank"`
	Closing     int64  `json:"closing"`
}

// AuditRoundLine is what a round clears with one peer for days of one month.
type AuditRoundLine struct {
	Peer   string      `json:"peer"`
	Month  string      `json:"month"` // as 2026-12
	Days   []string    `json:"days"`
	Totals AuditTotals `json:"totals"`

	Corrections []string `json:"corrections,omitempty"` // the days whose corrections a settlement has
}

// AuditUncleared is what the clearing statement lists as uncleared with a peer.
type AuditUncleared struct {
	Peer   string      `json:"peer"`
	Totals AuditTotals `json:"totals"` // of signed days
	Days   []string    `json:"days"`   // past days that are open or disputed
}
