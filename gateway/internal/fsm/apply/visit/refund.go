package visit

// This file is the visit region's side of a refund. It splits the amount over the legs of a payment, sends a
// request to each payer's region, and records the responses.
//
// If a payer's region has left the federation, its successor receives the request instead. The successor is the member
// that has taken over that region's debts and claims.

import (
	"time"

	"gongji/federation"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/domain/refund"
	"gongji/gateway/internal/formats/wire"
	"gongji/gateway/internal/formats/wire/wirepb"
	"gongji/gateway/internal/fsm/apply/journal"
	"gongji/gateway/internal/fsm/apply/payer"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
)

// CreateRefund reserves part of a payment's captured money, and requests its refund. A retry returns the refund that
// the first request created. If two refunds compete for the same money, the one that is first in the log gets it.
func CreateRefund(x *journal.Tx, now time.Time, c *ledger.CreateRefund) state.Outcome {
	p, out, done := checkPaymentRequest(x, c.Request, c.PaymentID)
	if done {
		return out
	}
	if out, done = checkRefundCount(p); done {
		return out
	}
	// A restore from a backup may have lost the first request, so that checkPaymentRequest no longer knows it.
	if out, done = checkRefundRetry(x, c, p); done {
		return out
	}
	if payer.MayLackPayout(x, p) {
		return state.Refuse(code.PossibleDuplicate)
	}
	r, rejection := newRefund(x, c, p)
	if rejection == code.WrongState {
		return state.Refuse(rejection)
	}
	if rejection != "" {
		return state.RefuseField(rejection, "/amount")
	}
	x.RememberRequest(now, c.Request, ledger.RequestResultRefund, r.ID)
	startRefund(x, now, r, p)
	return state.Accept(r.ID)
}

// checkRefundCount reports true, with the rejection, if a payment can have no further refund.
func checkRefundCount(p *ledger.PaymentRecord) (state.Outcome, bool) {
	if p.Repaid > 0 {
		return journal.RefuseState(
			"Operators have repaid money of this payment in another way. Ask them for any further refund.",
			"该笔支付已有款项由操作员以其他方式退还。如还需退费，请联系操作员。"), true
	}
	full := journal.RefuseState("The payment has reached the maximum number of refunds.", "该笔支付的退费次数已达上限。")
	return full, p.Refunds >= refund.Max
}

// newRefund reserves an amount of a payment, and returns the record for startRefund. A rejection changes nothing.
func newRefund(x *journal.Tx, c *ledger.CreateRefund, p *ledger.PaymentRecord) (*ledger.RefundRecord, code.Code) {
	split := p.Refund
	if !x.ReplaysBefore(ledger.FormatAlarms) {
		split = p.RefundAny
	}
	shares, rejection := split(c.Amount)
	if rejection != "" {
		return nil, rejection
	}
	p.Refunds = nextRefundNumber(x, p)
	r := &ledger.RefundRecord{
		Refund: refund.Refund{
			ID:        refund.ID(p.ID, p.Refunds),
			PaymentID: p.ID,
			Amount:    c.Amount,
			Reason:    c.Reason,
		},
		Request: c.Request.WithoutAuth(),
	}
	// A restore may have lost an earlier attempt at this refund. If the payer's region has since left the federation, its
	// successor must know that the money may already have been refunded.
	inDoubt := p.Created.Before(x.History.Began)
	for _, share := range shares {
		paid := &p.Legs[share.Leg]
		leg := refund.Leg{HoldID: paid.HoldID, GrantID: paid.GrantID, Region: paid.Region, Amount: share.Amount}
		followSuccessor(x, &leg, inDoubt)
		r.Legs = append(r.Legs, leg)
	}
	return r, ""
}

// startRefund requests a new refund from the payers' regions, and stores it with its payment.
func startRefund(x *journal.Tx, now time.Time, r *ledger.RefundRecord, p *ledger.PaymentRecord) {
	requested := r.Start(now)
	ActOnRefund(x, r, requested)
	ActOnPayment(x, p, nil)
}

// ActOnRefund finishes a step of a refund. It puts a request into the outbox for each leg whose index is in requested.
// It then stores the refund with its next deadline, and notifies the platform of a new state.
func ActOnRefund(x *journal.Tx, r *ledger.RefundRecord, requested []int) {
	for _, i := range requested {
		l := &r.Legs[i]
		m := &wirepb.Refund{RefundId: r.ID, HoldId: l.HoldID, PaymentId: r.PaymentID, Amount: l.Amount.Fen()}
		// If this region loses the refund in a restore, the tag lets it recognize the platform's retry.
		wire.SetRefundTag(m, tagRefund(x, &r.Request))
		if l.Successor != "" {
			wire.SetRefundHome(m, l.Region, l.InDoubt)
		}
		x.SendTo(federation.Region(l.Receiver()), &wirepb.Body{Kind: &wirepb.Body_Refund{Refund: m}}, nil, nil)
	}
	x.SetDeadline(state.DueRefund, r.ID, &r.Due, r.NextDeadline())
	before := refund.State(journal.LastState(r.StateChanges))
	r.StateChanges = ledger.AddStateChange(r.StateChanges, x.Now, uint8(r.State()))
	x.PublishRefund(r, before)
	x.Refunds.Put(r.ID, r)
	// This wakes the API requests that wait for the refund to change.
	x.Effects.Payments = ledger.AppendOnce(x.Effects.Payments, r.PaymentID)
}

// AcceptRefundCode replaces a code that the data format in force does not know. A replay must store the same code as
// the release that wrote the log.
func AcceptRefundCode(x *journal.Tx, sent string) code.Code {
	if code.Code(sent) == code.PaymentDeleted && x.ReplaysBefore(ledger.FormatRoutine) {
		return code.CoreUnavailable
	}
	return code.Code(sent)
}

// HandleRefundAnswer records the state that a payer's region, or its successor, reports for one leg of a refund. A
// response from any other region is a protocol violation.
func HandleRefundAnswer(x *journal.Tx, peer federation.Region, m *wirepb.RefundAnswer) {
	r := x.Refunds.Get(m.GetRefundId())
	reported, ok := refund.ParseState(m.GetState())
	if r == nil || !ok {
		x.ReportViolation(peer, ledger.ViolationRefund, m.GetRefundId())
		return
	}
	l := r.Leg(m.GetHoldId())
	if l == nil || (l.Region != string(peer) && l.Successor != string(peer)) {
		x.ReportViolation(peer, ledger.ViolationRefund, m.GetRefundId())
		return
	}
	p := x.Payments.Get(r.PaymentID)
	if p == nil {
		return
	}
	// Only the leg's current receiver counts, and only while it is a member. The daily reconciliation with a region ends
	// when it leaves, so a refund that it reports later could never be cleared.
	if l.Receiver() != string(peer) || x.HasLeft(peer) {
		return
	}
	if l.State == refund.Requested && IsRefusedBySuccessor(l, reported, m.GetCode()) {
		// The successor's software version is too old to take over a refund. The leg stays open until it has been upgraded.
		l.Code = code.RegionUnreachable
		l.Resend = x.Now.Add(refund.RefusedWait)
		ActOnRefund(x, r, nil)
		return
	}
	if l.State == refund.Done && reported == refund.Failed && !x.ReplaysBefore(ledger.FormatResults) {
		// The payer's region has lost its result in a restore. The platform keeps its own, so the payer is owed the money.
		x.RaiseMoneyAlarm(ledger.AlarmRecoveryIncomplete, ledger.RefundLegID(r.ID, l.HoldID), peer, l.Amount)
	}
	before := r.State()
	ended := r.OnAnswer(l.HoldID, reported, AcceptRefundCode(x, m.GetCode()))
	StoreRefundAnswer(x, p, r, ended, before)
	followReversal(x, p)
}

// StoreRefundAnswer stores a refund after a response. The argument ended is the leg that the response has ended, or
// nil. The money of a failed leg can be requested again by a new refund. A failed refund raises an alarm once.
func StoreRefundAnswer(
	x *journal.Tx, p *ledger.PaymentRecord, r *ledger.RefundRecord, ended *refund.Leg, before refund.State,
) {
	if ended != nil {
		var refunded money.Amount
		if ended.State == refund.Done {
			refunded = ended.Amount
		}
		p.OnRefundEnd(ended.HoldID, ended.Amount, refunded)
		x.CountRefundLeg(r, ended, x.Now)
		// The feed is the region's list of all movements of money, which supervisors read. If the payer is in this region,
		// package payer adds this movement.
		if ended.Region != string(x.Self) {
			x.AppendToFeed(ledger.FeedEntry{
				At:     x.Now,
				Kind:   ledger.MovedRefund,
				ID:     ended.HoldID,
				Part:   r.ID,
				Amount: refunded,
				Visit:  true,
			})
		}
		x.NoteRefunded(ended.HoldID, p.Leg(ended.HoldID).Refunded)
		ActOnPayment(x, p, nil)
	}
	ActOnRefund(x, r, nil)
	if before == refund.Requested && r.State() == refund.Failed {
		payer.RaiseRefundFailed(x, p, r.ID, r.FailedSum())
	}
	if ended != nil {
		payer.RepayDebts(x, p, ended)
	}
	if p.Reversal != nil && p.Reversal.IsSettled { // That may be the result of this response.
		followPremiumUse(x, p)
	}
}

// SettleDebt lets operators end a debt, unless a refund that is in progress or lost may return the same money.
func SettleDebt(x *journal.Tx, c *ledger.SettleIrregular) state.Outcome {
	p := x.Payments.Get(payer.PaymentOfDebt(c.Item.ID))
	if x.History.InRecovery() || p != nil && (p.HasOpenRefund() || mayLackRefunds(x, p)) {
		return journal.RefuseState(
			"A refund or a recovery is in progress, and may return the same money. Pay nothing until it has ended.",
			"有退费或灾后恢复正在进行，可能退还同一笔款项。结束之前请勿付款。")
	}
	out := payer.SettleDebt(x, p, c)
	if p != nil && out.Code == "" {
		ActOnPayment(x, p, nil)
	}
	return out
}

// ExpireRefund resends the requests that have no final response, and raises an alarm if the refund is overdue. A refund
// never fails because of a timeout. The result is false if the refund has a different deadline by now.
func ExpireRefund(x *journal.Tx, now time.Time, item state.Deadline) bool {
	r := x.Refunds.Get(item.ID)
	if r == nil || !r.Due.Equal(item.At) {
		return false
	}
	handOverRefund(x, r)
	requested, overdue := r.Expire(now)
	if overdue {
		x.RaiseMoneyAlarm(ledger.AlarmRefundWaits, r.ID, "", r.Amount)
	}
	ActOnRefund(x, r, requested)
	return true
}

// MayHaveBeenArchived reports whether a record is missing from the state and is old enough to be in an archive. The
// argument letter is state.KeyHold for a hold. Any other value means a payment.
func MayHaveBeenArchived(x *journal.Tx, letter byte, id string) bool {
	if !x.MayBeArchived(id) {
		return false
	}
	if letter == state.KeyHold {
		return x.Holds.Get(id) == nil
	}
	return x.Payments.Get(id) == nil
}
