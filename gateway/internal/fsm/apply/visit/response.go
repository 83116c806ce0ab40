package visit

// This file applies the messages that a payer's region sends about a hold: the response to the hold request, the final
// outcome, and an enquiry about the decision. Each may arrive late or more than once.

import (
	"time"

	"gongji/federation"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/hold"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/domain/payment"
	"gongji/gateway/internal/formats/wire/wirepb"
	"gongji/gateway/internal/fsm/apply/journal"
	"gongji/gateway/internal/fsm/apply/payer"
	"gongji/gateway/internal/fsm/ledger"
)

// findPaymentOfHold returns the payment only if the hold was requested from this peer, so no region can change the leg
// of another. Otherwise it reports a protocol violation and returns nil.
func findPaymentOfHold(x *journal.Tx, peer federation.Region, holdID string) *ledger.PaymentRecord {
	if id, ok := payment.OfHold(holdID); ok {
		if p := x.Payments.Get(id); p != nil {
			if l := p.Leg(holdID); l != nil && l.Region == string(peer) {
				return p
			}
		}
	}
	x.ReportViolation(peer, ledger.ViolationPayment, holdID)
	return nil
}

// HandleHoldAnswer records that a hold was placed or declined. If the amount is not covered yet, the same log entry
// requests a hold from the next payer.
func HandleHoldAnswer(x *journal.Tx, now time.Time, peer federation.Region, m *wirepb.HoldAnswer) {
	holdID := m.GetHoldId()
	p := findPaymentOfHold(x, peer, holdID)
	if p == nil {
		return
	}
	if x.History.NeedsSettling(p) {
		// The restored payment may lack later steps, so the response is only collected as a fact for the recovery.
		facts := &ledger.LegFacts{ID: holdID}
		facts = facts.AddAnswer(m, now)
		RebuildLeg(x, peer, facts)
		return
	}
	if m.GetCode() != "" {
		recordDecline(x, now, p, m)
		return
	}
	if m.GetAmount() <= 0 {
		x.ReportViolation(peer, ledger.ViolationImpossible, holdID)
		return
	}
	dropDisprovedClaim(x, p, peer)
	l := p.Leg(holdID)
	l.Payer = m.GetPayer()
	l.PayerName = m.GetPayerName()
	l.Unsecured = x.MaskNewFlag(m.GetUnsecured())
	limitedBy := code.Code(m.GetLimitedBy())
	if !payer.MayDecline(x, limitedBy) {
		limitedBy = ""
	}
	before := *l
	effects := p.OnLegPlaced(now, holdID, money.Amount(m.GetAmount()), limitedBy)
	// The leg is looked up again, because adding the next leg may have moved it in memory.
	x.FeedLeg(&before, p.Leg(holdID), now)
	ActOnPayment(x, p, effects)
}

// recordDecline stores only a reason that the data format in force knows. Any other one becomes core_unavailable.
func recordDecline(x *journal.Tx, now time.Time, p *ledger.PaymentRecord, m *wirepb.HoldAnswer) {
	holdID := m.GetHoldId()
	reason := code.Code(m.GetCode())
	if isPaidElsewhere(x, p, reason) {
		heedPaidElsewhere(x, p, p.Leg(holdID))
	} else if !payer.MayDecline(x, reason) {
		reason = code.CoreUnavailable
	}
	reason = x.DeclineOfAnswer(reason, m.GetLimitedBy())
	earlierDeclines := len(p.Declines)
	effects := p.OnLegRefused(now, holdID, reason)
	// In a decline, the field limited_by has the detailed cause. This step may have declined other grants too.
	noteCauses(x, p, earlierDeclines, func(d payment.Decline) code.Cause {
		if d.GrantID != p.Leg(holdID).GrantID {
			return ""
		}
		return code.Cause(m.GetLimitedBy())
	})
	ActOnPayment(x, p, effects)
}

// HandleOutcome records how a hold has ended, which stops the resending of its decision. If the payment ends with less
// money than the platform confirmed, operators receive an alarm about the shortfall.
func HandleOutcome(x *journal.Tx, now time.Time, peer federation.Region, m *wirepb.Outcome) {
	holdID := m.GetHoldId()
	p := findPaymentOfHold(x, peer, holdID)
	if p == nil {
		return
	}
	if x.History.NeedsSettling(p) {
		facts := &ledger.LegFacts{ID: holdID}
		facts = facts.AddOutcome(m, now)
		RebuildLeg(x, peer, facts)
		return
	}
	stateBefore := p.State
	legBefore := *p.Leg(holdID)
	var effects []payment.Effect
	switch m.GetState() {
	case hold.Captured.String():
		p.OnLegCaptured(holdID, money.Amount(m.GetCaptured()))
		// The payer's region now owes this money to the visit region, so it is counted for the daily reconciliation.
		x.CountLeg(p.Leg(holdID), now)
	case hold.Released.String(), hold.Declined.String():
		effects = p.OnLegReleased(now, holdID, m.GetForced())
	case hold.CaptureFailed.String():
		effects = p.OnLegFailed(now, holdID)
	default:
		x.ReportViolation(peer, ledger.ViolationImpossible, holdID)
		return
	}
	x.FeedLeg(&legBefore, p.Leg(holdID), now)
	ActOnPayment(x, p, effects)
	x.RaiseShortfall(stateBefore, p)
	leg := p.Leg(holdID)
	if !legBefore.State.Final() && leg.State.Final() {
		x.NoteLegEnd(p, leg)
	}
	followReversal(x, p)
}

// HandleEnquiry responds to a payer's region whose hold is in doubt. A decided leg receives a capture or a release,
// unless its payment awaits a recovery. Otherwise the response is "undecided" or "unknown", and the money stays held.
//
// Even "unknown" does not allow a release. A hold is requested only after its payment is in the visit region's log. A
// missing payment therefore means that part of the log was lost, and that part may have contained a confirmation.
func HandleEnquiry(x *journal.Tx, now time.Time, peer federation.Region, m *wirepb.Enquiry) {
	answer := &wirepb.EnquiryAnswer{HoldId: m.GetHoldId()}
	p := findPaymentOfHold(x, peer, m.GetHoldId())
	switch {
	case p == nil:
		answer.Unknown = true
	case awaitsRecovery(x, p):
		answer.Undecided = true
	default:
		effects, undecided := p.OnEnquiry(now, m.GetHoldId())
		ActOnPayment(x, p, effects)
		if !undecided {
			return
		}
		answer.Undecided = true
	}
	x.SendTo(peer, &wirepb.Body{Kind: &wirepb.Body_EnquiryAnswer{EnquiryAnswer: answer}}, nil, nil)
}
