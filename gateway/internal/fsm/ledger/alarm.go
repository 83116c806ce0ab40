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

// Alarm is an event that operators have to look at.
type Alarm struct {
	What string // a name from package alarmkind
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
