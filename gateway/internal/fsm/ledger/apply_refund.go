package ledger

// This file is the origin's side of a refund: it asks the homes of a captured payment's legs to give money back.

import (
	"time"

	"gongji/federation"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/domain/refund"
	"gongji/gateway/internal/formats/wire/wirepb"
	"gongji/gateway/internal/fsm/state"
)

// createRefund begins a refund of a captured payment. If two refunds compete for what is left, the first in the log
// gets it.
func (x *tx) createRefund(now time.Time, c *CreateRefund) state.Outcome {
	p, out, done := x.checkPaymentRequest(c.Request, c.PaymentID)
	if done {
		return out
	}
	if p.Refunds >= refund.Max {
		return state.Outcome{
			Code: code.WrongState, Detail: "The payment has reached the maximum number of refunds.",
			DetailZH: "该笔支付的退费次数已达上限。",
		}
	}
	if out, done = x.checkRefundRetry(c, p); done {
		return out
	}
	share := p.Refund
	if x.Format >= FormatAlarms {
		share = p.RefundAny
	}
	shares, errCode := share(c.Amount)
	if errCode == code.WrongState {
		return state.Refuse(errCode)
	}
	if errCode != "" {
		return state.Outcome{Code: errCode, Field: "/amount"}
	}
	p.Refunds = x.nextRefundNumber(p)
	r := &RefundRecord{
		Refund: refund.Refund{
			ID: refund.ID(p.ID, p.Refunds), PaymentID: p.ID, Amount: c.Amount, Reason: c.Reason,
		},
		Request: c.Request.withoutAuth(),
	}
	for _, s := range shares {
		l := &p.Legs[s.Leg]
		r.Legs = append(r.Legs, refund.Leg{HoldID: l.HoldID, GrantID: l.GrantID, Region: l.Region, Amount: s.Amount})
	}
	x.rememberRequest(now, c.Request, RequestResultRefund, r.ID)
	x.actOnRefund(r, r.Start(now))
	x.actOnPayment(p, nil)
	return state.Outcome{ID: r.ID}
}

// actOnRefund asks the homes of the legs in tell, and stores the refund and its deadline.
func (x *tx) actOnRefund(r *RefundRecord, tell []int) {
	for _, i := range tell {
		l := &r.Legs[i]
		x.sendTo(federation.Region(l.Region), &wirepb.Body{Kind: &wirepb.Body_Refund{Refund: &wirepb.Refund{
			RefundId: r.ID, HoldId: l.HoldID, PaymentId: r.PaymentID, Amount: l.Amount.Fen(),
			RequestTag: x.tagRefund(&r.Request),
		}}}, nil, nil)
	}
	wake := r.NextDeadline()
	x.SetDeadline(state.DueRefund, r.ID, &r.Due, wake)
	before := refund.State(lastState(r.StateChanges))
	r.StateChanges = addStateChange(r.StateChanges, x.Now, uint8(r.State()))
	x.publishRefund(r, before)
	x.refunds.Put(r.ID, r)
	x.effects.Payments = appendOnce(x.effects.Payments, r.PaymentID)
}

// acceptRefundCode replaces a code that older nodes of this region would not store.
func (x *tx) acceptRefundCode(sent string) code.Code {
	if code.Code(sent) == code.PaymentDeleted && x.Format < FormatRoutine {
		return code.CoreUnavailable
	}
	return code.Code(sent)
}

// handleRefundAnswer applies the answer of a leg's home. No other region may send it.
func (x *tx) handleRefundAnswer(peer federation.Region, m *wirepb.RefundAnswer) {
	r := x.refunds.Get(m.GetRefundId())
	said, ok := refund.ParseState(m.GetState())
	if r == nil || !ok {
		x.reportViolation(peer, ViolationRefund, m.GetRefundId())
		return
	}
	l := r.Leg(m.GetHoldId())
	if l == nil || l.Region != string(peer) {
		x.reportViolation(peer, ViolationRefund, m.GetRefundId())
		return
	}
	p := x.payments.Get(r.PaymentID)
	if p == nil {
		return
	}
	before := r.State()
	x.storeRefundAnswer(p, r, r.OnAnswer(l.HoldID, said, x.acceptRefundCode(m.GetCode())), before)
}

// storeRefundAnswer stores a refund after a home's response. ended is the leg that the response has ended, or nil.
func (x *tx) storeRefundAnswer(p *PaymentRecord, r *RefundRecord, ended *refund.Leg, before refund.State) {
	if ended != nil {
		var back money.Amount
		if ended.State == refund.Done {
			back = ended.Amount
		}
		p.OnRefundEnd(ended.HoldID, ended.Amount, back)
		x.countRefundLeg(r, ended, x.Now)
		if ended.Region != string(x.Self) {
			x.appendToFeed(FeedEntry{At: x.Now, Kind: MovedRefund, ID: ended.HoldID, Part: r.ID, Amount: back, Visit: true})
		}
		x.noteRefunded(ended.HoldID, p.Leg(ended.HoldID).Refunded)
		x.actOnPayment(p, nil)
	}
	x.actOnRefund(r, nil)
	if before == refund.Requested && r.State() == refund.Failed {
		x.raiseMoneyAlarm(AlarmRefundFailed, r.ID, "", r.failedSum())
	}
}

// failedSum is the part of a refund that did not come back.
func (r *RefundRecord) failedSum() money.Amount {
	var sum money.Amount
	for i := range r.Legs {
		if r.Legs[i].State == refund.Failed {
			sum += r.Legs[i].Amount
		}
	}
	return sum
}

// expireRefund acts on a refund's deadline, and reports whether the deadline was still the refund's own.
func (x *tx) expireRefund(now time.Time, item state.Deadline) bool {
	r := x.refunds.Get(item.ID)
	if r == nil || !r.Due.Equal(item.At) {
		return false
	}
	tell, alarm := r.Expire(now)
	if alarm {
		x.raiseMoneyAlarm(AlarmRefundWaits, r.ID, "", r.Amount)
	}
	x.actOnRefund(r, tell)
	return true
}
