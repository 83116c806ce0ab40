package ledger

// This file has the records and commands of the business days that two regions reconcile.

import (
	"time"

	"gongji/federation"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/money"
)

// PairMovement is a capture or a refund of one leg. A capture is owed by the payer's home to the payment's origin.
type PairMovement struct {
	ID     string       // the hold's id; for a refund followed by / and its number. Core systems know it so too
	Day    date.Date    // in which it counts
	Of     date.Date    // to which it belongs: a correction if that is before Day
	Amount money.Amount // 0: there is no such movement
}

// DayTotals is what the payers of one region have paid in the other one.
type DayTotals struct {
	Count       int          // of movements
	Captured    money.Amount // without corrections
	Refunded    money.Amount // the same
	Corrections money.Amount // captures less refunds that belong to earlier days
}

// DaySum sums movements, alike in both regions. A is the region with the lower code.
type DaySum struct {
	Digest [32]byte  // the sum of their hashes: it depends on no order, and is not collision-resistant
	AToB   DayTotals // what A owes B
	BToA   DayTotals
}

// DaySignature is a region's signature of a day.
type DaySignature struct {
	KeyID string
	At    time.Time
	Value []byte
}

// ClosedDay is what two regions agree on. It never changes.
type ClosedDay struct {
	A, B     federation.Region // A < B
	Day      date.Date
	Sum      DaySum
	ByA, ByB DaySignature
	Chain    []byte `record:"rare"` // the hash chain of its movements; release 0.2.0 signed days without it
	// ViaCenter says that the clearing center settles the day, and no round.
	ViaCenter bool `record:"rare"`
}

// DayRevision counts how often a movement was taken out of a day.
type DayRevision struct{ Removals int }

// PairDay is how a day stands with a peer, or with the core system if Peer is the region itself.
type PairDay struct {
	Peer        federation.Region
	Day         date.Date
	Moved       bool      // it has had a movement here, or a peer or a round says so
	Compared    time.Time // when the present result was found; zero: never
	Differences int
	Closed      *ClosedDay
	// ViaCenter is set once this region has signed the day for the center, or the center has it. No round clears it then.
	ViaCenter bool `record:"rare"`
}

// MovementSide is what one side knows of a movement.
type MovementSide struct {
	Movement PairMovement
	State    string // of its leg, hold or refund; empty: unknown
	Fixed    bool   // a closed day keeps this side from following the other
}

// DayDifference is a movement that two sides do not know alike.
type DayDifference struct {
	Kind        string
	Here, There MovementSide
}

// ReportDay stores the result of a comparison, and is its record.
type ReportDay struct {
	Peer        federation.Region
	Day         date.Date
	Found       int
	Differences []DayDifference // the first ones
}

// CloseDay closes a day, if it still has that sum. Who proposes it has verified the signatures.
type CloseDay struct {
	Closed   ClosedDay
	Revision *DayRevision `record:"rare"` // at which the chain was computed
}

// Amendment replaces a movement, if that is still as it was seen.
type Amendment struct{ Old, New PairMovement }

// ReportedDay is a day in which a peer says that it has movements.
type ReportedDay struct{ Day date.Date }

// AmendDays changes what counts in open days, all or nothing. It changes no account.
type AmendDays struct {
	Peer       federation.Region
	Amendments []Amendment
	// Reported lists days in which the peer has movements. They stay open until both regions have signed them.
	Reported []ReportedDay `record:"rare"`
	// Epoch is set if Reported lists all of the peer's days. It is the link's outgoing epoch when the peer was asked.
	Epoch uint64 `record:"rare"`
}

// RepeatMovements sends a peer the ordinary messages about movements again.
type RepeatMovements struct {
	Peer federation.Region
	IDs  []string
}

// RangeDigest stands for the movements whose places begin alike.
type RangeDigest struct {
	Digest [32]byte
	Count  int
}

// DayAsk is a query to the peer about a day. A range is the beginning of places, in hexadecimal digits.
type DayAsk struct {
	Day   date.Date
	Split []string       // ranges, for the digests of their 16 parts
	List  []string       // ranges, for their movements
	Sides []MovementSide // the asker's, for those of the peer
	Heal  bool           // the peer does its part to heal Sides
	Close *ClosedDay     // signed by the asker, for the peer's signature
	Chain bool           `record:"rare"` // asks for the hash chain of the day
	// Differs says that the asker has found differences in the day. The peer then compares the day too.
	Differs bool `record:"rare"`
	Days    bool `record:"rare"` // asks for the days that have movements or are closed
	// Head comes with Chain, and is the last settlement that the asker has.
	Head *SignedHead `record:"rare"`
}

// DayTell answers a DayAsk.
type DayTell struct {
	Refusal   string
	Digests   []RangeDigest
	Movements []PairMovement
	Sides     []MovementSide
	Signature DaySignature
	Chain     []byte        `record:"rare"` // empty from a region that signs days without one
	Days      []ReportedDay `record:"rare"`
	ViaCenter bool          `record:"rare"` // comes with Chain: the responder would sign the day for the center
	Head      *SignedHead   `record:"rare"` // the responder's settlement with the number of the asker's, or its last one
}
