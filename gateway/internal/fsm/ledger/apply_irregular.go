package ledger

// This file records shortfalls, claims and captures for cancelled payments in both regions, until each has ended
//

import (
	"math"
	"slices"
	"strings"
	"time"

	"gongji/federation"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/hold"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/domain/payment"
	"gongji/gateway/internal/fsm/state"
)

// The kinds of irregular items, and their ends. The words are part of the operators' API.
const (
	IrregularShortfall = "shortfall"         // the home could not take what the platform had confirmed
	IrregularClaim     = "claim"             // the home's operators had released the hold by force
	IrregularCancelled = "cancelled_capture" // the home's core system took money that was to be released

	EndRefunded   = "refunded"
	EndPaid       = "paid" // through the bank, outside the clearing rounds
	EndWrittenOff = "written_off"
)

// The parts of state.KeyClearing that hold irregular items.
const (
	partIrregular = "i" // day, hold → Irregular
	partUnsettled = "o" // hold → Irregular, while it is open
)

func (x *tx) storeIrregular(i *Irregular) {
	x.Store(state.KeyClearing, partIrregular+i.Day.String()+i.ID, i)
	if i.End == "" {
		x.Store(state.KeyClearing, partUnsettled+i.ID, i)
	} else {
		x.Delete(state.Key(state.KeyClearing, partUnsettled+i.ID))
	}
}

func (x *tx) openIrregular(id, kind, peer string, amount money.Amount) {
	d := x.findPairDay(federation.Region(peer), date.Of(x.Now))
	x.keepPairDay(d) // the day is listed even if it has no movement
	x.storeIrregular(&Irregular{ID: id, Kind: kind, Peer: d.Peer, Day: d.Day, Amount: amount})
}

// noteLegEnd is the origin's side. The leg has just ended.
func (x *tx) noteLegEnd(p *PaymentRecord, l *payment.Leg) {
	switch {
	case x.Format < FormatAlarms || l.Region == string(x.Self) && !l.Claim: // the home's side has recorded it
	case l.Claim:
		x.openIrregular(l.HoldID, IrregularClaim, l.Region, l.Shortfall())
	case l.Shortfall() > 0:
		x.openIrregular(l.HoldID, IrregularShortfall, l.Region, l.Shortfall())
	case l.Share == 0 && l.Captured > 0:
		x.openIrregular(l.HoldID, IrregularCancelled, l.Region, l.Captured)
		x.raiseMoneyAlarm(AlarmCoreWon, p.ID, federation.Region(l.Region), p.UnexpectedCaptures())
	}
}

// noteHoldEnd is the home's side. The hold has just ended.
func (x *tx) noteHoldEnd(h *HoldRecord) {
	if h.Account == "" && h.Checked {
		x.noteUnattributedEnd(h)
	}
	switch {
	case x.Format < FormatAlarms:
	case h.Take > h.Captured:
		x.openIrregular(h.ID, IrregularShortfall, h.Origin, h.Take-h.Captured)
	case h.Take == 0 && h.Captured > 0:
		x.openIrregular(h.ID, IrregularCancelled, h.Origin, h.Captured)
	}
}

// noteClaim records at the home that the origin has confirmed a hold that operators released by force.
func (x *tx) noteClaim(h *HoldRecord, act string, amount money.Amount) {
	if x.Format < FormatAlarms || !h.ByForce || h.State == hold.Captured || h.Act != "" {
		return
	}
	h.Act, amount = act, min(amount, h.Amount) // the decision's id marks the claim as recorded
	x.openIrregular(h.ID, IrregularClaim, h.Origin, amount)
	x.raiseMoneyAlarm(AlarmClaim, h.ID, federation.Region(h.Origin), amount)
}

// noteRefunded ends the capture of a cancelled payment once all of it has been refunded.
func (x *tx) noteRefunded(holdID string, refunded money.Amount) {
	i := state.Load[Irregular](x.Tx, state.KeyClearing, partUnsettled+holdID)
	if i == nil || i.Kind != IrregularCancelled || refunded <= i.Refunded {
		return
	}
	if i.Refunded = refunded; refunded >= i.Amount {
		i.End, i.Ended = EndRefunded, x.Now
	}
	x.storeIrregular(i)
}

func (x *tx) settleIrregular(now time.Time, c *SettleIrregular) state.Outcome {
	i := state.Load[Irregular](x.Tx, state.KeyClearing, partIrregular+c.Item.Day.String()+c.Item.ID)
	if i == nil || *i != c.Item || c.End == "" {
		return state.Outcome{
			Code: code.WrongState, Detail: "The item has ended or changed. See gateway clearing show.",
			DetailZH: "该异常项已了结或已有变动，请查看 gateway clearing show。",
		}
	}
	if i.Kind == IrregularSuspense {
		return x.settleSuspense(now, i, c)
	}
	i.End, i.Ended, i.Reference = c.End, now, c.Reference
	x.storeIrregular(i)
	ids := []string{i.ID}
	legs := state.Key(state.KeyClearing, partUnsettled+i.ID[:strings.LastIndexByte(i.ID, '-')+1])
	open := state.Keys(x.Txn, legs, "", math.MaxInt) // at most one for each leg and for each of its refunds
	isLeg := func(key string) bool { return !(&PairMovement{ID: key}).IsRefund() }
	if id, ok := payment.OfHold(i.ID); ok && !slices.ContainsFunc(open, isLeg) {
		ids = append(ids, id)
	}
	for _, id := range ids {
		for _, what := range []string{
			AlarmShortfall, AlarmCaptureFailed, AlarmClaim, AlarmCoreWon, AlarmSettlementDiffers,
		} {
			x.resolveAlarm(now, &ResolveAlarm{What: what, ID: id, Reason: c.End + ": " + c.Reference, By: c.Operator})
		}
	}
	return state.Outcome{ID: i.ID}
}

// Irregulars visits the irregular items of the days that begin with prefix, such as a month or one day, in order.
func (v View) Irregulars(prefix string, visit func(*Irregular) bool) error {
	return state.Each(v.State, state.Key(state.KeyClearing, partIrregular+prefix), visit)
}

// OpenIrregulars visits the irregular items that have not ended.
func (v View) OpenIrregulars(visit func(*Irregular) bool) error {
	return state.Each(v.State, state.Key(state.KeyClearing, partUnsettled), visit)
}

// OpenIrregular reads a hold's irregular item. It returns nil if there is none, or if it has ended.
func (v View) OpenIrregular(holdID string) (*Irregular, error) {
	return state.Read[Irregular](v.State, state.KeyClearing, partUnsettled+holdID)
}
