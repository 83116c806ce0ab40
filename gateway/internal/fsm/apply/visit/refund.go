package visit

// This file is the origin's side of a refund: it asks the homes of a captured payment's legs to give money back.

import (
	"time"

	"gongji/federation"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/domain/refund"
	"gongji/gateway/internal/formats/wire"
	"gongji/gateway/internal/formats/wire/wirepb"
	"gongji/gateway/internal/fsm/apply/journal"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
)

// CreateRefund begins a refund of a captured payment. If two refunds compete for what is left, the first in the log
// gets it.
func CreateRefund(x *journal.Tx, now time.Time, c *ledger.CreateRefund) state.Outcome {
	p, out, done := checkPaymentRequest(x, c.Request, c.PaymentID)
	if done {
		return out
	}
	if p.Refunds >= refund.Max {
		return state.Outcome{
			Code: code.WrongState, Detail: "The payment has reached the maximum number of refunds.",
			DetailZH: "该笔支付的退费次数已达上限。",
		}
	}
	if out, done = checkRefundRetry(x, c, p); done {
		return out
	}
	share := p.Refund
	if x.Format >= ledger.FormatAlarms {
		share = p.RefundAny
	}
	shares, errCode := share(c.Amount)
	if errCode == code.WrongState {
		return state.Refuse(errCode)
	}
	if errCode != "" {
		return state.Outcome{Code: errCode, Field: "/amount"}
	}
	p.Refunds = nextRefundNumber(x, p)
	r := &ledger.RefundRecord{
		Refund: refund.Refund{
			ID: refund.ID(p.ID, p.Refunds), PaymentID: p.ID, Amount: c.Amount, Reason: c.Reason,
		},
		Request: c.Request.WithoutAuth(),
	}
	for _, s := range shares {
		l := &p.Legs[s.Leg]
		r.Legs = append(r.Legs, refund.Leg{HoldID: l.HoldID, GrantID: l.GrantID, Region: l.Region, Amount: s.Amount})
		followSuccessor(x, &r.Legs[len(r.Legs)-1], p.Created.Before(x.History.Began)) // a restore may have lost the first try
	}
	x.RememberRequest(now, c.Request, ledger.RequestResultRefund, r.ID)
	ActOnRefund(x, r, r.Start(now))
	ActOnPayment(x, p, nil)
	return state.Outcome{ID: r.ID}
}

// ActOnRefund asks the homes of the legs in tell, and stores the refund and its deadline.
func ActOnRefund(x *journal.Tx, r *ledger.RefundRecord, tell []int) {
	for _, i := range tell {
		l := &r.Legs[i]
		m := &wirepb.Refund{RefundId: r.ID, HoldId: l.HoldID, PaymentId: r.PaymentID, Amount: l.Amount.Fen()}
		wire.SetRefundTag(m, tagRefund(x, &r.Request))
		if l.Successor != "" {
			wire.SetRefundHome(m, l.Region, l.InDoubt)
		}
		x.SendTo(federation.Region(l.Receiver()), &wirepb.Body{Kind: &wirepb.Body_Refund{Refund: m}}, nil, nil)
	}
	wake := r.NextDeadline()
	x.SetDeadline(state.DueRefund, r.ID, &r.Due, wake)
	before := refund.State(journal.LastState(r.StateChanges))
	r.StateChanges = ledger.AddStateChange(r.StateChanges, x.Now, uint8(r.State()))
	x.PublishRefund(r, before)
	x.Refunds.Put(r.ID, r)
	x.Effects.Payments = ledger.AppendOnce(x.Effects.Payments, r.PaymentID)
}

// AcceptRefundCode replaces a code that older nodes of this region would not store.
func AcceptRefundCode(x *journal.Tx, sent string) code.Code {
	if code.Code(sent) == code.PaymentDeleted && x.Format < ledger.FormatRoutine {
		return code.CoreUnavailable
	}
	return code.Code(sent)
}

// HandleRefundAnswer applies the answer of a leg's home, or of its successor. No other region may send it.
func HandleRefundAnswer(x *journal.Tx, peer federation.Region, m *wirepb.RefundAnswer) {
	r := x.Refunds.Get(m.GetRefundId())
	said, ok := refund.ParseState(m.GetState())
	if r == nil || !ok {
		x.ReportViolation(peer, ledger.ViolationRefund, m.GetRefundId())
		return
	}
	l := r.Leg(m.GetHoldId())
	if l == nil || l.Region != string(peer) && l.Successor != string(peer) {
		x.ReportViolation(peer, ledger.ViolationRefund, m.GetRefundId())
		return
	}
	p := x.Payments.Get(r.PaymentID)
	if p == nil || l.Receiver() != string(peer) || x.HasLeft(peer) { // no day with such a region is signed any more
		return
	}
	if l.State == refund.Requested && IsRefusedBySuccessor(l, said, m.GetCode()) {
		l.Code, l.Resend = code.RegionUnreachable, x.Now.Add(refund.RefusedWait)
		ActOnRefund(x, r, nil)
		return
	}
	before := r.State()
	StoreRefundAnswer(x, p, r, r.OnAnswer(l.HoldID, said, AcceptRefundCode(x, m.GetCode())), before)
}

// StoreRefundAnswer stores a refund after a home's response. ended is the leg that the response has ended, or nil.
func StoreRefundAnswer(
	x *journal.Tx, p *ledger.PaymentRecord, r *ledger.RefundRecord, ended *refund.Leg, before refund.State,
) {
	if ended != nil {
		var back money.Amount
		if ended.State == refund.Done {
			back = ended.Amount
		}
		p.OnRefundEnd(ended.HoldID, ended.Amount, back)
		x.CountRefundLeg(r, ended, x.Now)
		if ended.Region != string(x.Self) {
			x.AppendToFeed(ledger.FeedEntry{
				At: x.Now, Kind: ledger.MovedRefund, ID: ended.HoldID, Part: r.ID, Amount: back, Visit: true,
			})
		}
		x.NoteRefunded(ended.HoldID, p.Leg(ended.HoldID).Refunded)
		ActOnPayment(x, p, nil)
	}
	ActOnRefund(x, r, nil)
	if before == refund.Requested && r.State() == refund.Failed {
		x.RaiseMoneyAlarm(ledger.AlarmRefundFailed, r.ID, "", r.FailedSum())
	}
}

// ExpireRefund acts on a refund's deadline, and reports whether the deadline was still the refund's own.
func ExpireRefund(x *journal.Tx, now time.Time, item state.Deadline) bool {
	r := x.Refunds.Get(item.ID)
	if r == nil || !r.Due.Equal(item.At) {
		return false
	}
	handOverRefund(x, r)
	tell, alarm := r.Expire(now)
	if alarm {
		x.RaiseMoneyAlarm(ledger.AlarmRefundWaits, r.ID, "", r.Amount)
	}
	ActOnRefund(x, r, tell)
	return true
}

// MayHaveLeft reports whether a payment or hold is not in the state and may be in an archive.
func MayHaveLeft(x *journal.Tx, letter byte, id string) bool {
	if !x.MayBeArchived(id) {
		return false
	}
	if letter == state.KeyHold {
		return x.Holds.Get(id) == nil
	}
	return x.Payments.Get(id) == nil
}
