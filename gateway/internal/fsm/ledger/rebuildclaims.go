package ledger

// This file records what a peer claims without proof, once two operators have accepted the differences with it.
// No claim debits an account, or decides anything about another region's leg.

import (
	"gongji/federation"
	"gongji/gateway/internal/domain/hold"
	"gongji/gateway/internal/domain/payment"
	"gongji/gateway/internal/domain/refund"
	"gongji/gateway/internal/fsm/state"
)

func (x *tx) acceptClaims(peer federation.Region) {
	var list []*Difference
	x.Fail(x.view().Differences(peer, func(d *Difference) bool {
		list = append(list, d)
		return true
	}))
	for _, d := range list { // in the order of their keys, legs come before refunds
		switch {
		case d.AmountThere <= 0:
		case x.isRefundOfThirdRegion(peer, d.ID): // Its alarm must not change the amount that the origin has claimed.
			x.raiseMoneyAlarm(AlarmRecoveryIncomplete, string(peer)+"/"+d.ID, peer, d.AmountThere)
		case d.Kind == ObligationLeg:
			x.acceptLegClaim(peer, d)
		case d.Kind == ObligationRefundLeg:
			if !x.deferRefundClaim(peer, d) {
				x.acceptRefundClaim(peer, d)
			}
		case d.Here != "" && d.Here != wordReleased: // the origin repeats its decision
		case d.Here == "" && d.There == wordCaptured && x.cfg.Book != nil && isIDOf("h", d.ID, peer):
			x.raiseMoneyAlarm(AlarmUnattributed, d.ID, peer, d.AmountThere)
		case x.acceptReturnClaim(peer, d):
		case d.There == wordCaptured || d.There == refund.Done.String():
			x.raiseMoneyAlarm(AlarmRecoveryIncomplete, d.ID, peer, d.AmountThere)
		}
	}
}

func (x *tx) isRefundOfThirdRegion(peer federation.Region, id string) bool {
	_, holdID := splitRefundLegID(id)
	return x.Format >= FormatRoutine && holdID != "" && !isIDOf("h", holdID, peer) && !isIDOf("h", holdID, x.Self)
}

// acceptReturnClaim makes a refund that the origin has as done and that this region has lost. The origin could request
// it at any time, so it needs no proof. The result is false if the refund was not made. A claim has no date, so the
// refund gets that of its payment, as in acceptRefundClaim.
func (x *tx) acceptReturnClaim(origin federation.Region, d *Difference) bool {
	refundID, holdID := splitRefundLegID(d.ID)
	if x.Format < FormatRoutine || d.Kind != ObligationReturn || d.Here != "" || d.There != refund.Done.String() {
		return false
	}
	h := x.holds.Get(holdID) // An open one is captured first, when the origin repeats its decision.
	made := h != nil && h.State.Final() && x.rebuildReturn(origin, &RefundFacts{
		RefundID: refundID, HoldID: holdID, Amount: d.AmountThere, State: d.There, At: idTime(holdID),
	})
	if made {
		x.resolveAlarm(x.Now, &ResolveAlarm{What: AlarmRecoveryIncomplete, ID: d.ID, Reason: "refunded", By: byGateway})
	}
	return made
}

// acceptReturnClaims makes the claimed refunds of a hold whose capture was not recorded until now, unless operators
// have resolved their alarms in another way.
func (x *tx) acceptReturnClaims(h *HoldRecord) {
	if x.History.IsPending(federation.Region(h.Origin)) { // Its comparison will bring the claims.
		return
	}
	for n := 1; n <= refund.Max; n++ {
		id := refundLegID(refund.ID(h.PaymentID, n), h.ID)
		a := state.Load[AlarmRecord](x.Tx, state.KeyAlarm, alarmKey(AlarmRecoveryIncomplete, id))
		if a != nil && a.IsOpen() {
			x.acceptReturnClaim(a.Peer,
				&Difference{Kind: ObligationReturn, ID: id, There: refund.Done.String(), AmountThere: a.Amount})
		}
	}
}

func (x *tx) acceptLegClaim(home federation.Region, d *Difference) {
	f := &LegFacts{ID: d.ID, Visit: Visit{Asked: d.AmountThere}, Placed: d.AmountThere, At: idTime(d.ID)}
	switch d.There {
	case wordCaptured:
		f.Share, f.Captured, f.End = f.Placed, f.Placed, hold.Captured.String()
	case wordCapturing:
		f.Share = f.Placed
	case wordPlaced:
	default:
		return
	}
	id, _ := payment.OfHold(d.ID)
	if p := x.payments.Get(id); p != nil && p.Leg(d.ID) == nil && !p.mayGetLegs() {
		x.raiseMoneyAlarm(AlarmRecoveryIncomplete, d.ID, home, d.AmountThere)
	} else if x.rebuildLeg(home, f) {
		x.payments.Get(id).Recovery.Claimed = true // rebuildLeg has marked the record as changed
	}
}

// mayGetLegs reports whether a payment can have asked further payers in the lost interval.
func (p *PaymentRecord) mayGetLegs() bool {
	if p.Recovery != nil && (p.Purpose == "" || p.HasGap()) {
		return true
	}
	return p.CoveredSum() < p.Amount && (p.Recovery != nil || p.State == payment.Requested) ||
		!p.CompletableUntil().IsZero()
}

func (x *tx) acceptRefundClaim(home federation.Region, d *Difference) {
	refundID, holdID := splitRefundLegID(d.ID)
	p := x.payments.Get(paymentOfRefund(refundID))
	if d.Here == "" && (p == nil || p.Leg(holdID) == nil || d.AmountThere > p.Leg(holdID).Refundable()) {
		if d.There != refund.Failed.String() {
			x.raiseMoneyAlarm(AlarmRecoveryIncomplete, d.ID, home, d.AmountThere)
		}
		return
	}
	x.rebuildRefund(home, &RefundFacts{
		RefundID: refundID, HoldID: holdID, Amount: d.AmountThere, State: d.There, At: idTime(holdID),
	})
}

// adoptClaimedHold makes the record of a capture from the Book that only its origin knows. It returns nil unless
// operators have accepted that claim and its alarm is open.
func (x *tx) adoptClaimedHold(id string) *HoldRecord {
	a := state.Load[AlarmRecord](x.Tx, state.KeyAlarm, alarmKey(AlarmUnattributed, id))
	if a == nil || !a.IsOpen() || x.cfg.Book == nil {
		return nil
	}
	at := x.lostTime(idTime(id))
	h := x.findOrAddHold(a.Peer, &HoldFacts{ID: id, Placed: a.Amount, PlacedAt: at})
	if h != nil {
		h.RecoverPlaced(at, a.Amount)
		h.RecoverEnd(at, hold.Captured, a.Amount, a.Amount)
		h.CheckedAt = at
		x.setPeriod(h, at)
	}
	return h
}
