package ledger

// This file has the commands and records by which two regions compare their holds and refunds after one was restored.

import (
	"strings"
	"time"

	"gongji/federation"
	"gongji/gateway/internal/domain/hold"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/domain/payment"
	"gongji/gateway/internal/domain/refund"
)

// LinkRecovery is the recovery of a link after one of the two regions was restored from a backup: both compare what
// they know of their common holds and refunds. Until it has ended neither asks the other for a new hold; known holds
// are still captured and released.
type LinkRecovery struct {
	Since           time.Time
	Restored        bool // this side was restored; it accepts the peer's new epoch without an operator
	OldOutLast      uint64
	OldOutAcked     uint64
	OldInApplied    uint64
	Listed          bool   // the peer's list was compared
	After           string // where the comparison goes on
	Compared        bool   // this side's own list was too: all differences are found
	PeerCompared    bool
	DifferenceCount int // of all pages
	Accepted        bool
	Ended           time.Time     // from then on new holds are allowed again
	Auto            *AutoRecovery `record:"rare"` // nil if only operators have restarted the link
	DaysListed      bool          `record:"rare"` // the peer has reported its business days since the restart
}

// IsRecovering reports whether the link is recovering: no new hold may be asked of the peer, or taken from it.
func (l *LinkRecord) IsRecovering() bool { return l.Recovery != nil && l.Recovery.Ended.IsZero() }

// HasOpenDifferences reports whether the comparison found differences that operators have not accepted.
func (r *LinkRecovery) HasOpenDifferences() bool { return r.DifferenceCount > 0 && !r.Accepted }

// DifferencesMax is how many differences with one peer are kept; beyond it they are only counted.
const DifferencesMax = 20_000

// Kinds of what two regions compare, as this side has it.
const (
	ObligationLeg       = "leg"    // of a payment here, at the peer
	ObligationHold      = "hold"   // here, of a payment of the peer's
	ObligationRefundLeg = "refund" // asked of the peer
	ObligationReturn    = "return" // asked by the peer
)

// counterpartKind is the kind under which the peer knows the same hold or refund.
func counterpartKind(kind string) string {
	switch kind {
	case ObligationLeg:
		return ObligationHold
	case ObligationHold:
		return ObligationLeg
	case ObligationRefundLeg:
		return ObligationReturn
	case ObligationReturn:
		return ObligationRefundLeg
	}
	return ""
}

// Difference is a hold or refund of which the two sides know different states or amounts. An empty state means that the
// side does not know it.
type Difference struct {
	Kind        string // as this side has it, or would
	ID          string
	Here, There string
	AmountHere  money.Amount
	AmountThere money.Amount
}

// CompareObligations returns the difference between what this side and the peer know; nil if they agree. Either may be
// nil.
func CompareObligations(here, there *Obligation) *Difference {
	var d Difference
	if here != nil {
		d.Kind, d.ID, d.Here, d.AmountHere = here.Kind, here.ID, here.State, here.Amount
	}
	if there != nil {
		d.Kind, d.ID, d.There, d.AmountThere = counterpartKind(there.Kind), there.ID, there.State, there.Amount
	}
	if d.Here == d.There && d.AmountHere == d.AmountThere {
		return nil
	}
	return &d
}

// IsExplained reports whether a difference needs nobody. Either no money is involved, or the origin repeats a message
// that will end it.
func (d *Difference) IsExplained() bool {
	origin, home := d.Here, d.There
	if d.Kind == ObligationHold || d.Kind == ObligationReturn {
		origin, home = home, origin
	}
	if d.Kind == ObligationRefundLeg || d.Kind == ObligationReturn {
		return origin == wordRequested && (home == "" || d.AmountHere == d.AmountThere) ||
			origin+home == refund.Failed.String()
	}
	switch origin {
	case wordRequested, wordReleasing:
		return home != WordCapturing && home != WordCaptured
	case WordCapturing:
		return home == WordPlaced || (home == WordCapturing || home == WordCaptured) && d.AmountHere == d.AmountThere
	case "", WordReleased:
		return home == "" || home == WordReleased || home == wordReleasing
	}
	return false
}

// Words for the states of both sides of a hold.
const (
	wordRequested = "requested"
	WordPlaced    = "placed"
	WordCapturing = "capturing"
	wordReleasing = "releasing"
	WordReleased  = "released"
	WordCaptured  = "captured"
)

// legObligation describes a leg in common words. One that could not be captured counts as released: nothing is held or
// taken.
func legObligation(l *payment.Leg) Obligation {
	t := Obligation{Kind: ObligationLeg, ID: l.HoldID}
	switch l.State {
	case payment.LegRequested:
		t.State = wordRequested
	case payment.LegPlaced:
		t.State, t.Amount = WordPlaced, l.Amount
	case payment.LegCapturing:
		t.State, t.Amount = WordCapturing, l.Share
	case payment.LegReleasing:
		t.State = wordReleasing
	case payment.LegCaptured:
		t.State, t.Amount = WordCaptured, l.Captured
	case payment.LegDeclined, payment.LegReleased, payment.LegCaptureFailed:
		t.State = WordReleased
	}
	return t
}

// holdObligation describes a hold in common words.
func holdObligation(h *HoldRecord) Obligation {
	t := Obligation{Kind: ObligationHold, ID: h.ID}
	switch h.State {
	case hold.Requested:
		t.State = wordRequested
	case hold.Placed, hold.InDoubt:
		t.State, t.Amount = WordPlaced, h.Amount
	case hold.Capturing, hold.Undoing:
		t.State, t.Amount = WordCapturing, h.Take
	case hold.Releasing, hold.Abandoning:
		t.State = wordReleasing
	case hold.Captured:
		t.State, t.Amount = WordCaptured, h.Captured
	case hold.Declined, hold.Released, hold.CaptureFailed:
		t.State = WordReleased
	}
	return t
}

// RefundLegID names the part of a refund that returns to one hold.
func RefundLegID(refundID, holdID string) string { return refundID + "/" + holdID }

// SplitRefundLegID returns the refund and the hold of a RefundLegID.
func SplitRefundLegID(id string) (string, string) {
	refundID, holdID, _ := strings.Cut(id, "/")
	return refundID, holdID
}

func refundObligation(r *RefundRecord, l *refund.Leg) Obligation {
	return Obligation{
		Kind: ObligationRefundLeg, ID: RefundLegID(r.ID, l.HoldID), State: l.State.String(),
		Amount: l.Amount,
	}
}

func returnObligation(r *ReturnRecord) Obligation {
	return Obligation{
		Kind: ObligationReturn, ID: RefundLegID(r.RefundID, r.HoldID), State: r.State.ReportedState().String(),
		Amount: r.Amount,
	}
}

// BeginEpoch restarts this region's link to a peer after a restore from a backup. Two operators have to approve it.
type BeginEpoch struct {
	Peer  federation.Region
	Epoch uint64 // higher than any that was ever used
}

// ReportDifferences brings one page of the leader's comparison with a peer.
type ReportDifferences struct {
	Peer         federation.Region
	Epoch        uint64 // of the link out, for which it was made
	Listed       bool
	After        string
	Compared     bool
	PeerCompared bool
	Differences  []Difference
}

// AcceptDifferences confirms that the differences with a peer are known and dealt with. Two operators have to approve
// it.
type AcceptDifferences struct {
	Peer  federation.Region
	Epoch uint64
}
