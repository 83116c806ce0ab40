package ledger

// This file raises alarms for what the gateway cannot resolve by itself, and visits open records so that old ones are
// noticed.

import (
	"cmp"
	"slices"

	"gongji/federation"
	"gongji/gateway/internal/domain/hold"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/domain/payment"
	"gongji/gateway/internal/fsm/state"
)

// Events that operators have to look at, since the gateway does not resolve them by itself. The words stand in metrics
// and in the audit log.
const (
	AlarmShortfall = "shortfall" // a payment is captured and misses a leg's money
	AlarmCoreWon   = "core_won"  // a hold that was to be released was captured by the core

	// AlarmCaptureFailed, at the payer's home: what was promised to another region could not be taken from the account.
	AlarmCaptureFailed = "capture_failed"
	// AlarmHoldForgotten: a hold is open in the core system, and unknown or ended here. ID is its reference.
	AlarmHoldForgotten = "hold_forgotten"
	// AlarmLimitUncovered: the core system holds less than is left of a virtual limit. ID is the grant.
	AlarmLimitUncovered = "limit_uncovered"
	// AlarmGrantsEnding means that the daily check would end unusually many grants. ID is day/number of grants. An
	// operator who resolves it approves that number.
	AlarmGrantsEnding = "grants_ending"
	// AlarmQuotaExceeded means that a payer's two merged records have used more than one annual quota. ID is a grant.
	AlarmQuotaExceeded = "quota_exceeded"

	// AlarmReceiptForked: a peer has acknowledged other content than was sent to it. ID is the peer.
	AlarmReceiptForked = "receipt_forked"

	// AlarmHistoryLost: a peer has acknowledged messages that this region has no record of: this region was restored from
	// a backup, and has to begin a new epoch. ID is the peer.
	AlarmHistoryLost = "history_lost"
	AlarmLinkAnew    = "link_anew"   // a link was restarted: no new holds before both sides have compared
	AlarmDifferences = "differences" // the records of the two sides of a link differ

	// AlarmMemberRevoked: all signing keys of a member are revoked; its open holds become in doubt. ID is the member.
	AlarmMemberRevoked = "member_revoked"

	AlarmPremiumUndecided = "premium_undecided" // a premium's money is taken though its registration is not known
	AlarmPremiumOwed      = "premium_owed"      // a premium's registration and its payment disagree
	AlarmPremiumTwice     = "premium_twice"     // a payment took a premium that another payment has also taken
	AlarmPremiumPartial   = "premium_partial"   // a mandate is held back by a payment that took part of the premium
	AlarmPremiumClaimed   = "premium_claimed"   // a region says that it has paid a premium at an earlier home
	AlarmPremiumLost      = "premium_lost"      // a restored region has lost a payment that counts as a premium
	AlarmPremiumRefunded  = "premium_refunded"  // a premium is refunded and still registered in the core system

	// AlarmRefundWaits: a refund has waited longer than refund.AlarmAfter. It is raised at the refund's origin and at the
	// home that cannot pay.
	AlarmRefundWaits = "refund_waits"
	// AlarmArchiveNeeded means that a refund or another message waits for a payment archive that cannot be read. ID is
	// the hold or payment.
	AlarmArchiveNeeded = "archive_needed"
	// AlarmPersonTwice: a person stood in the index of tokens twice.
	AlarmPersonTwice  = "person_twice"
	AlarmRefundFailed = "refund_failed" // at the origin: a leg's money did not come back

	AlarmRoundDropped      = "round_dropped"      // a round was dropped and then handed in; ID is the round
	AlarmRoundOverlaps     = "round_overlaps"     // a round covers days that are already cleared; ID is the round
	AlarmRoundUnverified   = "round_unverified"   // a round's signatures cannot be verified; ID is the round
	AlarmRoundDisputed     = "round_disputed"     // not all parties of a round count it; ID is the round
	AlarmRoundStalled      = "round_stalled"      // not all parties have confirmed in time; ID is round or round/organizer
	AlarmTransferLate      = "transfer_late"      // a transfer is not confirmed in time; ID is round/peer
	AlarmSettlementDiffers = "settlement_differs" // the two regions ended an irregular item differently; ID is the hold
	AlarmClearingLate      = "clearing_late"      // a month is not cleared in time; ID is peer/month
	AlarmDayDisputed       = "day_disputed"       // a day has a difference that needs people; ID is peer/day
	// AlarmClaim: one region has a claim against another after a shortfall or a forced release. ID is a hold or payment.
	AlarmClaim = "claim"

	// AlarmUnattributed means that a hold was recovered and its payer's account is not known. ID is the hold.
	AlarmUnattributed = "hold_unattributed"
	// AlarmRecoveryIncomplete means that a recovered payment or hold may differ from what the platform was told.
	AlarmRecoveryIncomplete = "recovery_incomplete"
	// AlarmPossibleDuplicate means that requests are refused because they resemble a recovered payment or refund.
	AlarmPossibleDuplicate = "possible_duplicate"
	// AlarmPaidTwice means that a recovered payment has the same request as a later one, or that both together
	// exceed their bill. ID is the recovered one.
	AlarmPaidTwice = "paid_twice"
	// AlarmEvidenceRejected means that a peer returned forged or incomplete messages. ID is peer/generation.
	AlarmEvidenceRejected = "evidence_rejected"
)

// Alarm is an event that operators have to look at.
type Alarm struct {
	What string // one of the constants above
	ID   string // of the payment or hold
}

// raiseShortfall raises the alarm of a payment that has just become captured with less money than was confirmed.
func (x *tx) raiseShortfall(before payment.State, p *PaymentRecord) {
	if before == payment.Captured || p.State != payment.Captured {
		return
	}
	if at := slices.IndexFunc(p.Legs, func(l payment.Leg) bool { return l.Shortfall() > 0 }); at >= 0 {
		x.raiseMoneyAlarm(AlarmShortfall, p.ID, federation.Region(p.Legs[at].Region), p.Shortfall())
	}
}

// raiseCoreWon raises the alarm of a hold that was to be released and turns out to be captured at the core system.
func (x *tx) raiseCoreWon(h *HoldRecord, captured money.Amount) {
	if h.State == hold.Releasing || h.State == hold.Abandoning {
		x.raiseMoneyAlarm(AlarmCoreWon, h.ID, federation.Region(h.Origin), captured)
	}
}

// OpenVisitors has one visitor for each kind of open record. A kind with a nil visitor is skipped; a visitor that
// returns false ends the visit.
type OpenVisitors struct {
	Payments func(*PaymentRecord) bool
	Holds    func(*HoldRecord) bool
	Refunds  func(*RefundRecord) bool
	Returns  func(*ReturnRecord) bool
	Covers   func(*Cover) bool
}

// VisitOpen visits everything that has a deadline in the state, the nearest first, until one of the visitors returns
// false: payments and refunds that are not over, holds and returns that wait for somebody.
func (v View) VisitOpen(o OpenVisitors) error {
	var failed error
	err := state.EachDeadline(v.State, func(d state.Deadline) bool {
		more := true
		switch d.Kind {
		case state.DuePayment:
			more, failed = visitRecord(o.Payments, v.Payment, d.ID)
		case state.DueHold:
			more, failed = visitRecord(o.Holds, v.Hold, d.ID)
		case state.DueRefund:
			more, failed = visitRecord(o.Refunds, v.Refund, d.ID)
		case state.DueReturn:
			more, failed = visitRecord(o.Returns, v.Return, d.ID)
		case state.DueCover:
			more, failed = visitRecord(o.Covers, v.Cover, d.ID)
		}
		return more && failed == nil
	})
	return cmp.Or(failed, err)
}

// visitRecord reads a record and hands it to its visitor, if there are both.
func visitRecord[T any](visit func(*T) bool, find func(id string) (*T, error), id string) (bool, error) {
	if visit == nil {
		return true, nil
	}
	t, err := find(id)
	return t == nil || visit(t), err
}

// AlarmNodeDiverged means that a node's state differed from the majority's. ID is the node and the interval in which
// its responses may be wrong, as NODE/FROM/UNTIL.
const AlarmNodeDiverged = "node_diverged"
