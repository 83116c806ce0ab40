package ledger

// This file has the records and commands of the monthly clearing. A month is named by its first day.

import (
	"cmp"
	"time"

	"gongji/federation"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/money"
)

// ClearingLine is what two regions owe each other for closed days of one month.
type ClearingLine struct {
	A, B       federation.Region // A < B
	Month      date.Date
	Days       uint64 // the lowest bit is the month's first day; a settlement has its corrections from bit 32 on
	AToB, BToA money.Amount
}

// IsMonthUpTo reports whether a date is the first day of a month, and not after last.
func IsMonthUpTo(month, last date.Date) bool {
	return month.Valid() && month <= last && month == FindMonth(month)
}

// CompareLines orders lines by their regions, and then by their month.
func CompareLines(a, b ClearingLine) int {
	return cmp.Or(cmp.Compare(a.A, b.A), cmp.Compare(a.B, b.B), cmp.Compare(a.Month, b.Month))
}

// Transfer is money that one region's bank is to send to another's.
type Transfer struct {
	From, To federation.Region
	Amount   money.Amount
}

// Round is one clearing. It is in force when all its parties have signed it, and never changes then.
type Round struct {
	ID         string
	Month      date.Date // the last one that it may have lines of
	Organizer  federation.Region
	At         time.Time
	Lines      []ClearingLine
	Transfers  []Transfer
	Fewest     bool           // it is proven that fewer transfers would not do
	Signatures []DaySignature // in the order of ListParties
	// Net is set in a net round. Lines then has only this region's lines, and does not travel with the round.
	Net *NetRound `record:"rare"`
}

// TransferMark is the payer's word that a transfer is paid, or the payee's that it has arrived.
type TransferMark struct {
	Transfer  int // its place in the round
	Received  bool
	Reference string // the bank's
	By        DaySignature
}

// PledgeRound binds this region to a round that is being signed, if its lines are due and no other round has its word.
type PledgeRound struct{ Round Round }

// DropRound ends the pledge to a round that its organizer has given up.
type DropRound struct {
	ID        string
	Organizer federation.Region
}

// KeepRound stores a round once: in force, or as "do not pay". Who proposes it has verified the signatures.
type KeepRound struct {
	Round   Round
	Decides bool // this is the organizer's decision, which fails if it has dropped the round
}

// WaitRecord says how long an organizer has kept this region waiting for rounds that it then dropped.
type WaitRecord struct {
	Month   date.Date // of the calendar, in which Waited has accrued
	Waited  time.Duration
	Pledged time.Time // when this region last signed a round of the organizer
}

// RoundVerdict says why a round is not simply in force.
type RoundVerdict struct {
	Why string
	By  federation.Region // that handed the round in, or disputes it
	// Objector is a party that will not pay a round that is still unconfirmed here.
	Objector federation.Region `record:"rare"`
}

// JudgeRound records a verdict that does not follow from the state alone: the leader's, or that of two operators.
type JudgeRound struct {
	Round    Round
	Verdict  RoundVerdict
	Operator string
}

// MarkTransfers adds verified marks to a round, and is their record. The first mark of its kind stays.
type MarkTransfers struct {
	ID    string
	Marks []TransferMark
}

// RoundHead says which marks a region has of a round: a bit for each transfer.
type RoundHead struct {
	ID             string
	Paid, Received uint64 // in a net round, a checksum of each set
	// Pair is set for a net round. It is a digest of the lines between the two regions that compare.
	Pair    uint64 `record:"rare"`
	Missing int    `record:"rare"` // how many confirmations the round lacks
}

// ClearingAsk is a query to a peer. With no field set it asks for Heads and Pledged.
type ClearingAsk struct {
	Offer date.Date // a month, for the Lines that are due up to it
	Sign  *Round
	Drop  string
	Keep  *Round
	Fetch string
	Marks *MarkTransfers // the asker's, for the peer's
	// Settled comes with the query for heads: the irregular items of the pair that the asker has ended recently.
	Settled []Irregular `record:"rare"`
	// The remaining fields are sent only between regions that have an inbox. Page counts from 1. With Offer it asks
	// for the lines of a net round, and with Fetch for the round's Confirmations.
	Page          int               `record:"rare"`
	Confirm       *Round            `record:"rare"` // with the organizer's confirmation as its only signature
	Confirmations *AddConfirmations `record:"rare"`
	LinesOf       *RoundHead        `record:"rare"` // a round, for its Lines between the two regions
	Stop          *RoundHead        `record:"rare"` // a round that the asker will not pay
	Have          []byte            `record:"rare"` // comes with Marks: two bits for each transfer of a net round
	// Center is a query about settlements.
	Center *CenterAsk `record:"rare"`
}

// ClearingTell answers a ClearingAsk.
type ClearingTell struct {
	Refusal   string
	Heads     []RoundHead // of the rounds in which both take part
	Pledged   string
	Lines     []ClearingLine
	Signature DaySignature
	Round     *Round
	Marks     []TransferMark
	// Stopped has the rounds of both regions that the responder will not pay.
	Stopped []RoundHead `record:"rare"`
	// Waiting has the net rounds of both regions that the responder has as unconfirmed or unverified.
	Waiting       []RoundHead    `record:"rare"`
	Confirmations []DaySignature `record:"rare"`
	Have          []byte         `record:"rare"`
	Center        *CenterTell    `record:"rare"`
}
