package rebuild

// This file records what a peer claims without proof, once two operators have accepted the differences with it.
// No claim debits an account, or decides anything about another region's leg.

import (
	"gongji/federation"
	"gongji/gateway/internal/domain/hold"
	"gongji/gateway/internal/domain/payment"
	"gongji/gateway/internal/domain/refund"
	"gongji/gateway/internal/fsm/apply/journal"
	"gongji/gateway/internal/fsm/apply/payer"
	"gongji/gateway/internal/fsm/apply/visit"
	"gongji/gateway/internal/fsm/ledger"
)

func acceptClaims(x *journal.Tx, peer federation.Region) {
	var list []*ledger.Difference
	x.Fail(x.View().Differences(peer, func(d *ledger.Difference) bool {
		list = append(list, d)
		return true
	}))
	for _, d := range list { // in the order of their keys, legs come before refunds
		switch {
		case d.AmountThere <= 0:
		case isRefundOfThirdRegion(x, peer, d.ID): // Its alarm must not change the amount that the origin has claimed.
			x.RaiseMoneyAlarm(ledger.AlarmRecoveryIncomplete, string(peer)+"/"+d.ID, peer, d.AmountThere)
		case d.Kind == ledger.ObligationLeg:
			acceptLegClaim(x, peer, d)
		case d.Kind == ledger.ObligationRefundLeg:
			if !deferRefundClaim(x, peer, d) {
				AcceptRefundClaim(x, peer, d)
			}
		case d.Here == refund.Failed.String() && d.There == refund.Done.String() && !x.ReplaysBefore(ledger.FormatResults):
			x.RaiseMoneyAlarm(ledger.AlarmRecoveryIncomplete, d.ID, peer, d.AmountThere) // The payer is owed this refund.
		case d.Here != "" && d.Here != ledger.WordReleased: // the origin repeats its decision
		case d.Here == "" && d.There == ledger.WordCaptured && x.Config.Book != nil && ledger.IsIDOf("h", d.ID, peer):
			x.RaiseMoneyAlarm(ledger.AlarmUnattributed, d.ID, peer, d.AmountThere)
		case payer.AcceptReturnClaim(x, peer, d):
		case d.There == ledger.WordCaptured || d.There == refund.Done.String():
			x.RaiseMoneyAlarm(ledger.AlarmRecoveryIncomplete, d.ID, peer, d.AmountThere)
		}
	}
}

func isRefundOfThirdRegion(x *journal.Tx, peer federation.Region, id string) bool {
	_, holdID := ledger.SplitRefundLegID(id)
	return !x.ReplaysBefore(ledger.FormatRoutine) && holdID != "" && !ledger.IsIDOf("h", holdID, peer) &&
		!ledger.IsIDOf("h", holdID, x.Self)
}

func acceptLegClaim(x *journal.Tx, home federation.Region, d *ledger.Difference) {
	f := &ledger.LegFacts{
		ID: d.ID, Visit: ledger.Visit{Asked: d.AmountThere}, Placed: d.AmountThere, At: ledger.IDTime(d.ID),
	}
	switch d.There {
	case ledger.WordCaptured:
		f.Share, f.Captured, f.End = f.Placed, f.Placed, hold.Captured.String()
	case ledger.WordCapturing:
		f.Share = f.Placed
	case ledger.WordPlaced:
	default:
		return
	}
	id, _ := payment.OfHold(d.ID)
	if p := x.Payments.Get(id); p != nil && p.Leg(d.ID) == nil && !p.MayGetLegs() {
		x.RaiseMoneyAlarm(ledger.AlarmRecoveryIncomplete, d.ID, home, d.AmountThere)
	} else if visit.RebuildLeg(x, home, f) {
		x.Payments.Get(id).Recovery.Claimed = true // RebuildLeg has marked the record as changed
	}
}

// AcceptRefundClaim records what a payer's home claims about a refund that this region knows differently.
func AcceptRefundClaim(x *journal.Tx, home federation.Region, d *ledger.Difference) {
	refundID, holdID := ledger.SplitRefundLegID(d.ID)
	p := x.Payments.Get(ledger.PaymentOfRefund(refundID))
	if d.Here == "" && (p == nil || p.Leg(holdID) == nil || d.AmountThere > p.Leg(holdID).Refundable()) {
		if d.There != refund.Failed.String() {
			x.RaiseMoneyAlarm(ledger.AlarmRecoveryIncomplete, d.ID, home, d.AmountThere)
		}
		return
	}
	MergeRefund(x, home, &ledger.RefundFacts{
		RefundID: refundID, HoldID: holdID, Amount: d.AmountThere, State: d.There, At: ledger.IDTime(holdID),
	})
}

// adoptClaimedHold makes the record of a capture from the Book that only its origin knows. It returns nil unless
// operators have accepted that claim and its alarm is open.
func adoptClaimedHold(x *journal.Tx, id string) *ledger.HoldRecord {
	a := x.FindAlarm(ledger.AlarmUnattributed, id)
	if a == nil || !a.IsOpen() || x.Config.Book == nil {
		return nil
	}
	at := payer.LostTime(x, ledger.IDTime(id))
	h := payer.FindOrAddHold(x, a.Peer, &ledger.HoldFacts{ID: id, Placed: a.Amount, PlacedAt: at})
	if h != nil {
		h.RecoverPlaced(at, a.Amount)
		h.RecoverEnd(at, hold.Captured, a.Amount, a.Amount)
		h.CheckedAt = at
		x.SetPeriod(h, at)
	}
	return h
}

// suspectClaimedLeg holds back the retry of a payment that a peer claims, even if Kafka has lost its trace.
func suspectClaimedLeg(x *journal.Tx, peer federation.Region, d *ledger.Difference) {
	id, isHold := payment.OfHold(d.ID)
	if !x.ReplaysBefore(ledger.FormatRoutine) && x.History.IsUnsettled(peer) && d.Kind == ledger.ObligationLeg &&
		d.Here == "" && d.AmountThere > 0 && isHold && ledger.IsIDOf("p", id, x.Self) {
		visit.KeepSuspect(x, peer, id)
	}
}
