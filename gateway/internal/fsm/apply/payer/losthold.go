package payer

// This file adopts the holds and returns that a restore has lost.

import (
	"time"

	"gongji/federation"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/hold"
	"gongji/gateway/internal/domain/payment"
	"gongji/gateway/internal/domain/refund"
	"gongji/gateway/internal/fsm/apply/journal"
	"gongji/gateway/internal/fsm/ledger"
)

// LongestDecision is the latest deadline that a payment made at a time can have had.
func LongestDecision(x *journal.Tx, made time.Time) time.Time {
	if rules, err := x.Rules.At(date.Of(made)); err == nil {
		return made.Add(time.Duration(rules.DecideWithinSecondsMax) * time.Second)
	}
	return made
}

// FindOrAddHold returns nil if the source cannot speak about the hold, or if an unknown one was only declined.
func FindOrAddHold(x *journal.Tx, source federation.Region, f *ledger.HoldFacts) *ledger.HoldRecord {
	origin := ledger.RegionOfID(f.ID)
	paymentID, ok := payment.OfHold(f.ID)
	if !ok || !origin.Valid() || source != x.Self && source != origin {
		return nil
	}
	if h := x.Holds.Get(f.ID); h != nil || x.MayBeArchived(f.ID) { // an archived hold must not be booked again
		return h
	}
	if f.Placed <= 0 && f.Captured <= 0 {
		if end := hold.ParseEnd(f.End); end != hold.Released && (end != hold.Declined || !f.Void) {
			return nil
		}
		f.End = hold.Released.String() // the origin has given it up, and has a released leg for it
	}
	return &ledger.HoldRecord{
		Hold: hold.Hold{
			ID: f.ID, PaymentID: paymentID, Origin: string(origin), State: hold.Requested,
			DecideBy: LongestDecision(x, LostTime(x, f.PlacedAt)),
		},
		InCore: x.Config.Book == nil,
	}
}

// RebuildReturn records how the refund of one of this region's holds has ended, and reports whether that was new.
func RebuildReturn(x *journal.Tx, source federation.Region, f *ledger.RefundFacts) bool {
	h, r := x.Holds.Get(f.HoldID), x.Returns.Get(ledger.ReturnKey(f.HoldID, f.RefundID))
	if h == nil && r == nil && f.Home != "" && !x.ReplaysBefore(ledger.FormatCenter) {
		return rebuildInherited(x, source, f)
	}
	said, _ := refund.ParseState(f.State)
	if h == nil || source != x.Self && string(source) != h.Origin || ledger.PaymentOfRefund(f.RefundID) != h.PaymentID ||
		!said.Final() || r != nil && r.State.Final() {
		return false
	}
	if source == x.Self && isOffsetAgain(x, h, r) {
		return false
	}
	at := LostTime(x, f.At)
	if r == nil {
		if said == refund.Done && (f.Amount <= 0 || f.Amount > h.Captured.Less(h.Refunded)) {
			x.RaiseMoneyAlarm(ledger.AlarmRecoveryIncomplete, h.ID, federation.Region(h.Origin), max(f.Amount, 0))
			return false
		}
		r = &ledger.ReturnRecord{Return: refund.Return{
			RefundID: f.RefundID, HoldID: h.ID, Origin: h.Origin, Amount: f.Amount, Asked: at,
		}}
	}
	switch {
	case !x.ReplaysBefore(ledger.FormatWallet) && said == refund.Done && code.Code(f.Code) == code.AccountClosed:
		r.RecoverEnd(at, refund.Failed, code.AccountClosed)
		r.Suspend()
	case h.InCore && source != x.Self && said == refund.Done && !x.CoreLoss.LeavesToRepair():
		// The core system has not shown it, and no repair will repeat it.
		RunReturnActions(x, x.Now, h, r, r.Request(x.Now, r.Amount))
		return true
	default:
		r.RecoverEnd(at, said, code.Code(f.Code))
	}
	if r.State == refund.ReturnDone {
		ReportPostedDebt(x, h, r.Amount)
	}
	bookReturn(x, h, r)
	RunReturnActions(x, x.Now, h, r, nil)
	return true
}

// noteUnattributedEnd resolves the alarm of a hold that has ended without taking money, and opens it again for one that
// has been captured since operators looked at it.
func noteUnattributedEnd(x *journal.Tx, h *ledger.HoldRecord) {
	ResolveAlarm(x, x.Now, &ledger.ResolveAlarm{
		What: ledger.AlarmHoldForgotten, ID: h.ID, Reason: h.State.String(), By: ledger.ByGateway,
	})
	a := x.FindAlarm(ledger.AlarmUnattributed, h.ID)
	switch {
	case a == nil:
	case h.Captured == 0:
		ResolveAlarm(x, x.Now, &ledger.ResolveAlarm{What: a.What, ID: a.ID, Reason: "released", By: ledger.ByGateway})
	case !a.IsOpen():
		x.OpenAlarm(&ledger.AlarmRecord{What: a.What, ID: a.ID, Peer: a.Peer, Amount: h.Captured})
		TrackDoubt(x, h, nil)
	}
}

// adoptForgottenHold makes a hold in doubt of one that the daily comparison has found open in the core system. It
// returns nil for any other id.
func adoptForgottenHold(x *journal.Tx, id string) *ledger.HoldRecord {
	a := x.FindAlarm(ledger.AlarmHoldForgotten, id)
	if x.ReplaysBefore(ledger.FormatRecovery) || a == nil || !a.IsOpen() {
		return nil
	}
	h := FindOrAddHold(x, x.Self, &ledger.HoldFacts{ID: id, Placed: a.Amount, PlacedAt: x.Now})
	if h != nil {
		h.RecoverPlaced(x.Now, a.Amount)
		h.State = hold.InDoubt
	}
	return h
}

// AcceptReturnClaim makes a refund that the origin has as done and that this region has lost. The origin could request
// it at any time, so it needs no proof. The result is false if the refund was not made. A claim has no date, so the
// refund gets that of its payment, as in AcceptRefundClaim.
func AcceptReturnClaim(x *journal.Tx, origin federation.Region, d *ledger.Difference) bool {
	refundID, holdID := ledger.SplitRefundLegID(d.ID)
	if x.ReplaysBefore(ledger.FormatRoutine) || d.Kind != ledger.ObligationReturn || d.Here != "" ||
		d.There != refund.Done.String() {
		return false
	}
	h := x.Holds.Get(holdID) // An open one is captured first, when the origin repeats its decision.
	made := h != nil && h.State.Final() && RebuildReturn(x, origin, &ledger.RefundFacts{
		RefundID: refundID, HoldID: holdID, Amount: d.AmountThere, State: d.There, At: ledger.IDTime(holdID),
	})
	if made {
		ResolveAlarm(x, x.Now, &ledger.ResolveAlarm{
			What: ledger.AlarmRecoveryIncomplete, ID: d.ID, Reason: "refunded", By: ledger.ByGateway,
		})
	}
	return made
}

// acceptReturnClaims makes the claimed refunds of a hold whose capture was not recorded until now, unless operators
// have resolved their alarms in another way.
func acceptReturnClaims(x *journal.Tx, h *ledger.HoldRecord) {
	if x.History.IsPending(federation.Region(h.Origin)) { // Its comparison will bring the claims.
		return
	}
	for n := 1; n <= refund.Max; n++ {
		id := ledger.RefundLegID(refund.ID(h.PaymentID, n), h.ID)
		a := x.FindAlarm(ledger.AlarmRecoveryIncomplete, id)
		if a != nil && a.IsOpen() {
			AcceptReturnClaim(x, a.Peer,
				&ledger.Difference{Kind: ledger.ObligationReturn, ID: id, There: refund.Done.String(), AmountThere: a.Amount})
		}
	}
}

// NoteHoldEnd is the home's side. The hold has just ended.
func NoteHoldEnd(x *journal.Tx, h *ledger.HoldRecord) {
	if h.Account == "" && h.Checked {
		noteUnattributedEnd(x, h)
	}
	switch {
	case x.ReplaysBefore(ledger.FormatAlarms):
	case h.Take > h.Captured:
		x.OpenIrregular(h.ID, ledger.IrregularShortfall, h.Origin, h.Take-h.Captured)
	case h.Take == 0 && h.Captured > 0:
		x.OpenIrregular(h.ID, ledger.IrregularCancelled, h.Origin, h.Captured)
	}
}
