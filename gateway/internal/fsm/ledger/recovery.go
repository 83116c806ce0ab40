package ledger

// This file has the keys of a recovery after a restore, and reads how far it has come.

import (
	"slices"
	"time"

	"gongji/federation"
	"gongji/gateway/internal/domain/hold"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/domain/payment"
	"gongji/gateway/internal/formats/wire/wirepb"
	"gongji/gateway/internal/fsm/access"
	"gongji/gateway/internal/fsm/state"
)

// The parts of state.KeyRecovery.
const (
	PartSource  = "s" // region → Source
	PartParked  = "z" // kind, time and id of a deadline → nothing
	PartPeriod  = "i" // time when a recovery began → LostInterval
	PartSuspect = "u" // request part of a tag or an account, peer → nothing
	PartRefused = "r" // platform, request id → nothing: it was refused as a possible duplicate
	PartPremium = "p" // grant id, payment id → nothing: a recovered premium whose beneficiary is not known
	PartTag     = "t" // request part of a tag → payment id
	PartLost    = "v" // visit id, payment id → nothing

	PartLostBill   = "b" // tag of a bill, payment id → nothing
	PartRefundTag  = "f" // id of a recovered refund → tag of its request
	PartRemade     = "g" // tag of a grant that was made while peers were unsettled → its id
	PartDoubt      = "h" // hold id → HoldDoubt
	partClue       = "c" // clue, its value, hold id → nothing
	PartDoubtTotal = "d" // DoubtTotal
	PartWallet     = "w" // tag of a grant → WalletDoubt
	PartUnproven   = "n" // id of a hold with an unproven grant, or of a payment that may lack a shortfall → nothing
	PartDelayedEnd = "e" // person number → nothing: the end of a grant waits for lost life events

	PartRefusedAmount = "a" // id of a recovered payment, amount of a possible duplicate → nothing
	partGrantByTag    = "m" // region and tag of a grant that was made after a recovery → its id
	PartSharedLoss    = "l" // TimeRecord: earlier payments may have legs that a peer has lost too
	PartRequesting    = "q" // payment id → nothing: checkRequestedLegs waits for a peer
	PartPostponed     = "x" // account, time and id of a recovered hold → its id: it waits for the end of a wallet
)

// followEvery is how often a peer's recovery is followed without operators.
const followEvery = 24 * time.Hour

// noticesPerMilli makes the first notice number after a recovery from its time. No platform gets that many notices, so
// the number is above all that the lost log has used.
const noticesPerMilli = 100

// IsPending reports whether a source still has to be read. The region's own code stands for its core system.
func (h History) IsPending(source federation.Region) bool {
	return h.Stage == StageRestored || slices.Contains(h.Pending, source)
}

// IsUnsettled reports whether a peer may know of payments that this region has lost.
func (h History) IsUnsettled(peer federation.Region) bool {
	return h.Stage == StageRestored || slices.Contains(h.Unsettled, peer)
}

// Sources lists the peers and the core system of the last recovery, in the order of their codes.
func (v View) Sources() ([]Source, error) {
	return state.List[Source](v.State, state.Key(state.KeyRecovery, PartSource))
}

// LostIntervals visits the lost interval of every recovery, oldest first, until visit returns false.
func (v View) LostIntervals(visit func(*LostInterval) bool) error {
	return state.Each(v.State, state.Key(state.KeyRecovery, PartPeriod), visit)
}

// Source reads one source of the last recovery.
func (v View) Source(region federation.Region) (Source, error) {
	return state.Value[Source](v.State, state.KeyRecovery, PartSource+string(region))
}

// ReachBack makes the comparison automatic, and has it cover everything since a time.
func (r *LinkRecovery) ReachBack(from time.Time) {
	if r.Auto == nil {
		r.Auto = new(AutoRecovery)
	}
	if r.Auto.LostFrom.IsZero() || from.Before(r.Auto.LostFrom) {
		r.Auto.LostFrom = from
	}
}

// HasFollowed reports whether this side has resumed the link for the peer's recovery that began with an epoch.
func (l *LinkRecord) HasFollowed(began uint64) bool {
	return l.Recovery != nil && l.Recovery.Auto != nil && l.Recovery.Auto.Followed == began && began != 0
}

// CheckFollow returns why a peer's recovery cannot be followed now, as one of the Waits constants, or "".
func (l *LinkRecord) CheckFollow(now time.Time, began uint64) string {
	r := l.Recovery
	switch {
	case began == 0 || began > max(l.NewEpoch, l.In.Epoch):
		return WaitsUnreachable // its new epoch is not in the log yet
	case r != nil && r.Auto != nil && began <= r.Auto.Followed, l.NewEpoch == 0 && !l.IsRecovering():
		return WaitsOperators
	case l.NewEpoch == 0: // operators have resumed the link, or this region has restarted it itself
		return ""
	case l.In.Forked || l.Differs() || r != nil && r.HasOpenDifferences(),
		r != nil && r.Auto != nil && now.Sub(r.Auto.Resumed) < followEvery:
		return WaitsOperators
	}
	return ""
}

// MetaHistory is the key of the History under state.KeyMeta.
const MetaHistory = "history"

// InRecovery reports whether the region was restored and its recovery is not finished.
func (h History) InRecovery() bool { return h.Stage != StageOpen }

// EarliestLoss returns the time on a platform's clock from which its changes may be lost, or zero without a restore.
//
// LostFrom is a log time, which may have been ahead. Nothing in a backup says by how much. However, a signed request is
// accepted only if its time is within access.NonceWindow of the log's.
func (h History) EarliestLoss(format int) time.Time {
	if h.LostFrom.IsZero() || replaysBefore(format, FormatRoutine) {
		return h.LostFrom
	}
	return h.LostFrom.Add(-access.NonceWindow)
}

// History returns which cluster of the region this state belongs to.
func (v View) History() (History, error) {
	return state.Value[History](v.State, state.KeyMeta, MetaHistory)
}

// NeedsSettling reports whether a payment's state has to be derived from its legs before anything else happens to it.
// That includes one that was still asking for holds in the backup, which must not go on to another payer.
func (h History) NeedsSettling(p *PaymentRecord) bool {
	return p.Recovery != nil && p.Recovery.Unsettled ||
		p.State == payment.Requested && LastChange(p.StateChanges, p.Created).Before(h.Began)
}

// lostEventsWindow is how long after a recovery operators may still be entering lost events again.
const lostEventsWindow = 24 * time.Hour

// MayLackEvents reports whether operators may still be entering the life events that a restore has lost.
func (h History) MayLackEvents(now time.Time) bool {
	return h.InRecovery() || now.Before(h.Finished.Add(lostEventsWindow))
}

// AddAnswer adds a home's response to the hold request, and returns f.
func (f *LegFacts) AddAnswer(m *wirepb.HoldAnswer, at time.Time) *LegFacts {
	switch {
	case f.End != "" || f.Placed > 0: // a repeat
	case m.GetCode() != "":
		f.End, f.At = hold.Declined.String(), at
	default:
		f.Placed, f.Payer, f.PayerName, f.At = money.Amount(m.GetAmount()), m.GetPayer(), m.GetPayerName(), at
	}
	return f
}

// AddOutcome adds a home's report of the hold's end, and returns f.
func (f *LegFacts) AddOutcome(m *wirepb.Outcome, at time.Time) *LegFacts {
	if f.End == "" && hold.ParseEnd(m.GetState()) != 0 {
		f.End, f.Captured, f.Forced, f.At = m.GetState(), money.Amount(m.GetCaptured()), m.GetForced(), at
	}
	return f
}

// LostLeg translates facts for package payment.
func (f *LegFacts) LostLeg(home federation.Region) *payment.LostLeg {
	l := payment.Leg{
		HoldID: f.ID, GrantID: f.Visit.GrantID, Region: string(home), Asked: f.Visit.Asked, Amount: f.Placed,
		Share: f.Share, Captured: f.Captured, Payer: f.Payer, PayerName: f.PayerName, GivenUp: f.Hidden, Claim: f.Forced,
	}
	switch end := hold.ParseEnd(f.End); {
	case end == hold.Captured:
		l.State = payment.LegCaptured
	case end != 0:
		l.State = payment.LegReleased
	}
	return &payment.LostLeg{Leg: l, Release: f.Release}
}

// MayGetLegs reports whether a payment can have asked further payers in the lost interval.
func (p *PaymentRecord) MayGetLegs() bool {
	if p.Recovery != nil && (p.Purpose == "" || p.HasGap()) {
		return true
	}
	return p.CoveredSum() < p.Amount && (p.Recovery != nil || p.State == payment.Requested) ||
		!p.CompletableUntil().IsZero()
}

// HasRoomForLeg reports whether the known legs of a recovered payment may cover less than its request. Until the retry,
// only a peer's first leg shows the requested amount.
func (p *PaymentRecord) HasRoomForLeg() bool {
	return p.CoveredSum() < p.Amount || p.Recovery.Lost && (p.Purpose == "" || p.HasGap())
}
