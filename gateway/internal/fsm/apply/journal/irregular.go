package journal

// This file records shortfalls, claims and captures for cancelled payments in both regions, until each has ended
//

import (
	"gongji/federation"
	"gongji/gateway/internal/domain/hold"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/domain/payment"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
)

// StoreIrregular stores an irregular item, and lists it as unsettled until it has ended.
func (x *Tx) StoreIrregular(i *ledger.Irregular) {
	x.Store(state.KeyClearing, ledger.PartIrregular+i.Day.String()+i.ID, i)
	if i.End == "" {
		x.Store(state.KeyClearing, ledger.PartUnsettled+i.ID, i)
	} else {
		x.Remove(state.KeyClearing, ledger.PartUnsettled+i.ID)
	}
}

// OpenIrregular adds an irregular item to the current day with a peer.
func (x *Tx) OpenIrregular(id, kind, peer string, amount money.Amount) {
	d := x.FindPairDay(federation.Region(peer), x.Today())
	x.KeepPairDay(d) // the day is listed even if it has no movement
	x.StoreIrregular(&ledger.Irregular{ID: id, Kind: kind, Peer: d.Peer, Day: d.Day, Amount: amount})
}

// NoteLegEnd is the origin's side. The leg has just ended.
func (x *Tx) NoteLegEnd(p *ledger.PaymentRecord, l *payment.Leg) {
	switch {
	case x.ReplaysBefore(ledger.FormatAlarms) || l.Region == string(x.Self) && !l.Claim: // the home's side has recorded it
	case l.Claim:
		x.OpenIrregular(l.HoldID, ledger.IrregularClaim, l.Region, l.Shortfall())
	case l.Shortfall() > 0:
		x.OpenIrregular(l.HoldID, ledger.IrregularShortfall, l.Region, l.Shortfall())
	case l.Share == 0 && l.Captured > 0:
		x.OpenIrregular(l.HoldID, ledger.IrregularCancelled, l.Region, l.Captured)
		x.RaiseMoneyAlarm(ledger.AlarmCoreWon, p.ID, federation.Region(l.Region), p.UnexpectedCaptures())
	}
}

// NoteClaim records at the home that the origin has confirmed a hold that operators released by force.
func (x *Tx) NoteClaim(h *ledger.HoldRecord, act string, amount money.Amount) {
	if x.ReplaysBefore(ledger.FormatAlarms) || !h.ByForce || h.State == hold.Captured || h.Act != "" {
		return
	}
	h.Act, amount = act, min(amount, h.Amount) // the decision's id marks the claim as recorded
	x.OpenIrregular(h.ID, ledger.IrregularClaim, h.Origin, amount)
	x.RaiseMoneyAlarm(ledger.AlarmClaim, h.ID, federation.Region(h.Origin), amount)
}

// NoteRefunded ends the capture of a cancelled payment once all of it has been refunded.
func (x *Tx) NoteRefunded(holdID string, refunded money.Amount) {
	i := state.Load[ledger.Irregular](x.State, state.KeyClearing, ledger.PartUnsettled+holdID)
	if i == nil || i.Kind != ledger.IrregularCancelled || refunded <= i.Refunded {
		return
	}
	i.Refunded = refunded
	if refunded >= i.Amount {
		i.End, i.Ended = ledger.EndRefunded, x.Now
	}
	x.StoreIrregular(i)
}
