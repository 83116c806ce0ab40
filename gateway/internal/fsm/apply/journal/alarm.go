package journal

// This file raises alarms, and keeps money alarms in the state until an operator resolves them.

import (
	"slices"
	"time"

	"gongji/federation"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/hold"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/domain/payment"
	"gongji/gateway/internal/fsm/alarmkind"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
)

// recurringAlarms are raised only when their cause occurs again.
var recurringAlarms = []string{
	ledger.AlarmLimitUncovered, ledger.AlarmGrantsEnding, ledger.AlarmCorrectionIncomplete, ledger.AlarmCorrectionPending,
}

// RaiseAlarm raises an alarm that has no peer and no amount.
func (x *Tx) RaiseAlarm(what, id string) { x.RaiseMoneyAlarm(what, id, "", 0) }

// RaiseMoneyAlarm raises an alarm about an amount, which is the total for that what and id so far. A resolved alarm
// opens again only for a new event: the amount has grown, or the kind is one of recurringAlarms.
func (x *Tx) RaiseMoneyAlarm(what, id string, peer federation.Region, amount money.Amount) {
	x.Effects.Alarms = ledger.AppendOnce(x.Effects.Alarms, ledger.Alarm{What: what, ID: id})
	if x.ReplaysBefore(ledger.FormatAlarms) || !alarmkind.Find(what).Money {
		return
	}
	a := x.FindAlarm(what, id)
	switch {
	case a == nil, !a.IsOpen() && (amount > a.Amount || slices.Contains(recurringAlarms, what)):
		x.OpenAlarm(&ledger.AlarmRecord{What: what, ID: id, Peer: peer, Amount: amount})
	case amount > a.Amount:
		a.Amount = amount
		x.Store(state.KeyAlarm, ledger.AlarmKey(what, id), a)
	}
}

// FindAlarm returns a stored money alarm, open or resolved, or nil.
func (x *Tx) FindAlarm(what, id string) *ledger.AlarmRecord {
	return state.Load[ledger.AlarmRecord](x.State, state.KeyAlarm, ledger.AlarmKey(what, id))
}

// OpenAlarm stores a money alarm as open from now on.
func (x *Tx) OpenAlarm(a *ledger.AlarmRecord) {
	a.Raised = x.Now
	if a.Peer == x.Self {
		a.Peer = ""
	}
	x.Store(state.KeyAlarm, ledger.AlarmKey(a.What, a.ID), a)
	x.Set(a.OpenKey(), nil)
}

// RaiseFoundAlarm stores an alarm that the leader has found outside Apply.
func (x *Tx) RaiseFoundAlarm(_ time.Time, c *ledger.RaiseAlarm) state.Outcome {
	if c.What == "" || c.ID == "" || len(c.What) > ledger.IDMax || len(c.ID) > ledger.TextMax {
		return state.Refuse(code.InvalidRequest)
	}
	switch a := x.FindAlarm(c.What, c.ID); {
	case a != nil && !x.ReplaysBefore(ledger.FormatRoutine) && a.WasCleared():
		x.Remove(state.KeyAlarm, ledger.AlarmKey(c.What, c.ID)) // so that it opens with any amount
	case a != nil && a.Amount >= c.Amount:
		return state.Outcome{ID: c.ID, Replay: true}
	}
	x.RaiseMoneyAlarm(c.What, c.ID, c.Peer, c.Amount)
	return state.Accept(c.ID)
}

// RaiseShortfall raises the alarm of a payment that has just become captured with less money than was confirmed.
func (x *Tx) RaiseShortfall(before payment.State, p *ledger.PaymentRecord) {
	if before == payment.Captured || p.State != payment.Captured {
		return
	}
	x.raiseForShortfall(ledger.AlarmShortfall, p)
	if p.Reversal != nil {
		x.RaiseReversedShortfall(p)
	}
}

// RaiseReversedShortfall raises the alarm of a captured payment that is reversed, if it has a shortfall. The payer's
// region is not notified of the reversal, so it would still pay that amount.
func (x *Tx) RaiseReversedShortfall(p *ledger.PaymentRecord) {
	x.raiseForShortfall(ledger.AlarmShortfallReversed, p)
}

func (x *Tx) raiseForShortfall(what string, p *ledger.PaymentRecord) {
	if at := slices.IndexFunc(p.Legs, func(l payment.Leg) bool { return l.Shortfall() > 0 }); at >= 0 {
		x.RaiseMoneyAlarm(what, p.ID, federation.Region(p.Legs[at].Region), p.Shortfall())
	}
}

// RaiseCoreWon raises the alarm of a hold that was to be released and turns out to be captured at the core system.
func (x *Tx) RaiseCoreWon(h *ledger.HoldRecord, captured money.Amount) {
	if h.State == hold.Releasing || h.State == hold.Abandoning {
		x.RaiseMoneyAlarm(ledger.AlarmCoreWon, h.ID, federation.Region(h.Origin), captured)
	}
}
