package ledger

// This file has the commands and records with which a restored region rebuilds what its log has lost.

import (
	"time"

	"gongji/federation"
	"gongji/gateway/internal/domain/money"
)

// BeginRecovery starts a new generation, and a new epoch with every peer. Two operators have to approve it.
type BeginRecovery struct {
	Generation uint64 // higher than any that was ever used
	Epoch      uint64 // the same
}

// FinishRecovery reopens the region. Two operators have to approve it.
type FinishRecovery struct{ Generation uint64 }

// IgnorePeer stops holding back all requests for an opaque peer. Two operators have to approve it.
type IgnorePeer struct {
	Generation uint64
	Peer       federation.Region
}

// AttributeHold names the grant of a recovered hold whose payer is not known. Two operators have to approve it.
type AttributeHold struct {
	HoldID  string
	GrantID string
}

// Source is a peer from which lost records are rebuilt. The region's own code stands for its core system.
type Source struct {
	Region federation.Region
	// Out and In are the link as the backup had it.
	Out federation.Out
	In  federation.In
	// Waits says why the source has not been read yet. It is one of the constants below, or empty.
	Waits   string
	Rebuilt time.Time // when it was read to its end; zero before that
	// Unproven is set for a peer that returned no signed messages, because it was removed or ran an older release.
	Unproven bool
	Rejected int // messages that the peer returned and that failed verification, or were missing
	Counts   RebuildCounts
	Scanned  bool  // the inbox has been read from InboxOffset to its end
	Offset   int64 // the backup's LinkRecord.NextOffset
	// InboxOffset is that of the first record in the inbox that the backup does not have.
	InboxOffset int64 `record:"rare"`
}

// RebuildCounts counts the records that were created or changed.
type RebuildCounts struct{ Holds, Legs, Refunds, Grants int }

// The reasons for which a source waits.
const (
	WaitsUnreachable = "unreachable" // it does not respond, or is itself in recovery
	WaitsOperators   = "operators"   // the peer's operators have to run gateway links resume
)

// Rebuild brings one page of facts from a source. Applying a fact twice changes nothing.
type Rebuild struct {
	Generation uint64
	Source     federation.Region
	Holds      []HoldFacts
	Legs       []LegFacts
	Refunds    []RefundFacts
	Grants     []string // grant and mandate notices that this region signed, as encoded bodies
	Covers     []CoverFacts
	Years      []PremiumYearFacts `record:"rare"`
}

// ReportSource records how far a source has been read.
type ReportSource struct {
	Generation uint64
	Source     federation.Region
	Waits      string // empty: it has been read to its end
	Unproven   bool
	Rejected   int
	Removed    bool // the pair has left the directory, so there is nothing to compare
	// Scanned is set if the peer's lane has been read from the backup to its end. Suspects are the holds and grants that
	// it names.
	Scanned  bool
	Suspects []string
	// Restarted is set if this region had restarted the link in the lost interval, as an earlier recovery does.
	Restarted bool `record:"rare"`
}

// Visit is what a hold request says about its payment.
type Visit struct {
	GrantID     string
	Asked       money.Amount
	DecideBy    time.Time
	Purpose     string
	Institution string
	VisitID     string
}

// HoldFacts is what this region's signatures or its core system prove about a hold on one of its accounts.
type HoldFacts struct {
	ID       string
	Visit    Visit // empty if the request is not proven
	Placed   money.Amount
	PlacedAt time.Time
	Take     money.Amount // what the origin decided to capture, if that is known
	Void     bool
	End      string // the final state; empty if the hold is open
	Captured money.Amount
	Forced   bool
	Act      string
	EndedAt  time.Time
}

// LegFacts is what is known about a leg of one of this region's payments. The request and the decision are proven by
// this region's signature or its core system. The rest is what the payer's home responded.
type LegFacts struct {
	ID        string
	Visit     Visit
	Placed    money.Amount
	Payer     string
	PayerName string
	Share     money.Amount // of a capture
	Release   bool
	Hidden    bool   // the release said that nothing came of the leg
	End       string // the hold's final state; empty if the home has reported none
	Captured  money.Amount
	Forced    bool
	At        time.Time // of the last of these events
}

// RefundFacts is what is known about the refund of one hold, on whichever side this region is.
type RefundFacts struct {
	RefundID string
	HoldID   string
	Amount   money.Amount // 0 if only the response is known
	State    string
	Code     string
	At       time.Time
	// Home and InDoubt are those of a refund to a successor, as in ReturnRecord.
	Home    string `record:"rare"`
	InDoubt bool   `record:"rare"`
}

// CoverFacts lists the holds that the core system keeps for a virtual limit.
type CoverFacts struct {
	GrantID string
	Open    []CoverHold
	Number  int // the highest reference that the core has seen
}

// FollowRecovery accepts the new epoch of a peer that has begun its recovery, without operators.
type FollowRecovery struct {
	Peer     federation.Region
	Began    uint64 // the epoch with which the peer began
	LostFrom time.Time
	OwnEpoch uint64 // ignored from FormatRoutine on
}

// AutoRecovery is the part of a link's recovery that needs no operators.
type AutoRecovery struct {
	LostFrom time.Time // the comparison reaches back at least this far
	Followed uint64    // the epoch with which the peer began its last recovery
	Resumed  time.Time // when this side last resumed the link without its operators
}

// RecoveryAsk is the query of a recovering region. It announces the recovery, and requests a page of messages.
type RecoveryAsk struct {
	Announcement Announcement
	LostFrom     time.Time
	Own          bool   // the asker's own messages; otherwise those that were sent to it
	Epoch        uint64 // the page begins after this epoch and number
	Number       uint64
}

// Announcement is a region's signed statement that it has begun a recovery. A peer returns it in its response, which
// proves to nodes from before the restore that they have been replaced.
type Announcement struct {
	Epoch     uint64
	KeyID     string
	Signature []byte
}

// RecoveryTell responds to a RecoveryAsk.
type RecoveryTell struct {
	Announcement Announcement
	Waits        string // empty: the link is resumed, and Messages is the page
	Messages     []KeptMessage
}

// KeptMessage is a numbered message as one side of a link has kept it.
type KeptMessage struct {
	Epoch, Number uint64
	Data          []byte // the encoded proof of a received message, or the body of a sent one
	PersonsDigest [federation.HashSize]byte
	At            time.Time
}

// PaymentRecovery marks a payment that a recovery has created or changed.
type PaymentRecovery struct {
	Unsettled bool      // facts have been added to its legs, and its own state does not reflect them yet
	Lost      bool      // its request is not known, until the platform retries it
	Untagged  bool      // its id may be older than tags, so that a retry cannot be recognized
	At        time.Time // of the last fact
	Claimed   bool      // a peer's claim has changed a leg, so the legs prove nothing about each other
	// BillKnown is set if its ID or the note of a core system has the tag of its bill.
	BillKnown bool `record:"rare"`
	// Requesting is set if the backup has it, but not all of its legs. It is cleared when all peers are compared.
	Requesting bool `record:"rare"`
}

// PremiumYearFacts is the insured year that this region had named in a hold request.
type PremiumYearFacts struct {
	PaymentID   string
	InsuredYear int
}
