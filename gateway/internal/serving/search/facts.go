package search

// This file converts records into the facts that regions tell each other.

import (
	"cmp"
	"time"

	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/hold"
	"gongji/gateway/internal/domain/payment"
	"gongji/gateway/internal/domain/refund"
	"gongji/gateway/internal/formats/wire/wirepb"
	"gongji/gateway/internal/fsm/ledger"
)

// What became of a notice.
const (
	noticeTaken     = "taken"
	noticeWaiting   = "waiting"
	noticeFailing   = "failing"
	noticeNoAddress = "no_address"
	unknown         = "unknown"
)

// spanOf is when a record was made, and when it changed last.
func spanOf(changes []ledger.StateChange) (time.Time, time.Time) {
	if len(changes) == 0 {
		return time.Time{}, time.Time{}
	}
	return changes[0].At, changes[len(changes)-1].At
}

func listChanges[S interface {
	~uint8
	String() string
}](what string, changes []ledger.StateChange) []*wirepb.TraceEvent {
	var out []*wirepb.TraceEvent
	before := ""
	for _, c := range changes {
		now := S(c.State).String()
		out = append(out, &wirepb.TraceEvent{Time: c.At.UnixMicro(), What: what, FromState: before, ToState: now})
		before = now
	}
	return out
}

func convertPayment(p *ledger.PaymentRecord) *wirepb.PaymentFacts {
	_, changed := spanOf(p.StateChanges)
	b := &p.Beneficiary
	out := &wirepb.PaymentFacts{
		Id: p.ID, Status: p.Status().String(), Created: p.Created.UnixMicro(), Changed: changed.UnixMicro(),
		DecideBy: p.DecideBy.UnixMicro(), Institution: p.Institution, BillId: p.Bill.ID, VisitId: p.VisitID,
		Patient: &wirepb.MaskedPerson{Number: b.MaskedNumber, Name: b.MaskedName, Region: b.Region},
		Amount:  p.Amount.Fen(), Shortfall: p.Shortfall().Fen(), Platform: p.Request.Platform,
		Changes: listChanges[payment.State]("payment", p.StateChanges), Repaid: p.Repaid.Fen(),
		IsOwed: p.Reversal != nil && !p.Reversal.IsSettled && p.ReversalStep() == payment.ReversalFailed,
	}
	if p.Status() == payment.Declined && len(p.Declines) > 0 {
		out.Code = string(p.Declines[0].Code)
	}
	for i := range p.Legs {
		l := &p.Legs[i]
		out.Legs = append(out.Legs, &wirepb.HoldFacts{
			Id: l.HoldID, Region: l.Region, State: l.State.String(), Amount: l.Amount.Fen(), Captured: l.Captured.Fen(),
			Refunded: l.Refunded.Fen(), Code: string(l.LimitedBy),
			Payer: &wirepb.MaskedPerson{Number: l.Payer, Name: l.PayerName},
		})
	}
	return out
}

func convertHold(self string, h *ledger.HoldRecord) *wirepb.HoldFacts {
	created, changed := spanOf(h.StateChanges)
	return &wirepb.HoldFacts{
		Id: h.ID, PaymentId: h.PaymentID, Region: self, State: h.State.String(), Created: created.UnixMicro(),
		Changed: changed.UnixMicro(), DecideBy: h.DecideBy.UnixMicro(), Institution: h.Institution, VisitId: h.VisitID,
		Asked: h.Asked.Fen(), Amount: h.Amount.Fen(), Captured: h.Captured.Fen(), Refunded: h.Refunded.Fen(),
		Code: string(cmp.Or(h.Code, h.LimitedBy)), Changes: listChanges[hold.State]("hold "+h.ID, h.StateChanges),
	}
}

// convertRefund returns nil for a refund that is done.
func convertRefund(r *ledger.RefundRecord) *wirepb.RefundFacts {
	for _, l := range r.Legs {
		if l.State == r.State() && l.State != refund.Done {
			return &wirepb.RefundFacts{
				Id: r.ID, Region: l.Receiver(), Failed: l.State == refund.Failed, Code: string(l.Code),
				Created: r.Created.UnixMicro(),
			}
		}
	}
	return nil
}

func convertReturn(self string, r *ledger.ReturnRecord) *wirepb.RefundFacts {
	return &wirepb.RefundFacts{
		Id: r.RefundID, Region: self, Code: string(code.CoreUnavailable), Created: r.Asked.UnixMicro(),
	}
}

func (f *Finder) addFacts(out *wirepb.Found, id string) {
	p, holds := f.readRecords(id)
	if p != nil {
		out.Payments = append(out.Payments, f.readPaymentFacts(p))
	}
	for _, h := range holds {
		out.Holds = append(out.Holds, f.readHoldFacts(h))
	}
}

func (f *Finder) readPaymentFacts(p *ledger.PaymentRecord) *wirepb.PaymentFacts {
	out := convertPayment(p)
	out.Notice = f.judgeNotice(p)
	for _, l := range out.GetLegs() {
		if f.Asker != f.Self && f.Asker != p.Beneficiary.Region && f.Asker != l.GetRegion() {
			HidePayer(l)
			out.Code = ""
		}
	}
	refunds, err := f.View.RefundsOf(p)
	f.keepError(err)
	for _, r := range refunds {
		if out.Refund = convertRefund(r); !r.State().Final() {
			break
		}
	}
	return out
}

// HidePayer leaves out what one payer's home is not to learn of another's payer: who it is, and why they gave less.
func HidePayer(h *wirepb.HoldFacts) { h.Payer, h.Code = nil, "" }

func (f *Finder) readHoldFacts(h *ledger.HoldRecord) *wirepb.HoldFacts {
	out := convertHold(f.Self, h)
	out.Payer = &wirepb.MaskedPerson{Number: h.Payer, Name: h.PayerName}
	out.Stranger = f.who.Mask != "" && h.Account != "" && !f.namesPersonOf(h)
	if !f.mayKnowPayer(h) {
		HidePayer(out)
	} else if f.Asker != f.Self && h.Placed.IsZero() {
		out.Payer = nil // a hold that is declined names nobody
	}
	b, err := f.View.Person(h.Beneficiary)
	if f.keepError(err); b != nil {
		out.Patient = &wirepb.MaskedPerson{Number: b.MaskedNumber, Name: b.MaskedName, Region: b.Region}
	}
	returns, err := f.View.ReturnsOf(h.ID)
	f.keepError(err)
	for _, r := range returns {
		if !r.State.Final() {
			out.Refund = convertReturn(f.Self, r)
			break
		}
	}
	return out
}

// judgeNotice says whether all addresses of a platform have taken the notice of a payment's present status.
func (f *Finder) judgeNotice(p *ledger.PaymentRecord) string {
	s, err := f.View.Subscription(p.Request.Platform)
	if f.keepError(err); len(s.Receivers) == 0 {
		return noticeNoAddress
	}
	number, err := findNotice(f.View, p)
	if f.keepError(err); number == 0 {
		return unknown
	}
	verdict := noticeNoAddress
	for _, r := range s.Receivers {
		switch {
		case r.Taken < number && r.Failure != "":
			return noticeFailing
		case r.Taken < number:
			verdict = noticeWaiting
		case r.Before < number && verdict == noticeNoAddress:
			verdict = noticeTaken
		}
	}
	return verdict
}
