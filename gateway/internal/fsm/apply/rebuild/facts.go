package rebuild

// This file rebuilds holds, refunds and premiums from what a recovery has collected.

import (
	"cmp"
	"time"

	"gongji/federation"
	"gongji/gateway/internal/domain/hold"
	"gongji/gateway/internal/domain/payment"
	"gongji/gateway/internal/domain/policy"
	"gongji/gateway/internal/domain/refund"
	"gongji/gateway/internal/fsm/apply/visit"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
)

// rebuildHold adds facts to a hold, and reports whether they changed it.
func (x *Tx) rebuildHold(source federation.Region, f *ledger.HoldFacts) bool {
	h := x.FindOrAddHold(source, f)
	if h == nil {
		return false
	}
	before, account, end := h.Hold, h.Account, hold.ParseEnd(f.End)
	h.Void = h.Void || f.Void
	x.addProvenRequest(h, &f.Visit)
	h.RecoverPlaced(x.LostTime(f.PlacedAt), max(f.Placed, f.Captured))
	h.StateChanges = ledger.AddStateChange(h.StateChanges, cmp.Or(h.Placed, x.Now), uint8(h.State))
	actions := x.endRecoveredHold(source, h, f, end)
	if h.Year == 0 {
		x.SetPeriod(h, cmp.Or(h.Placed, x.Now))
	}
	if h.Checked && h.CheckedAt.IsZero() {
		h.CheckedAt = h.Placed
	}
	switch {
	case h.Account == "":
		x.Attribute(h, h.GrantID)
	case h.InCore:
		x.MarkDrawn(h)
	case !x.BookHold(h):
		x.RaiseMoneyAlarm(ledger.AlarmRecoveryIncomplete, h.ID, federation.Region(h.Origin), h.Amount)
	}
	x.AtTime(cmp.Or(h.Ended, x.Now), func() { x.RunHoldActions(x.Now, h, actions) })
	if h.IsUnattributed() {
		x.SetDeadline(state.DueUnattributed, h.ID, new(time.Time), x.Now)
	}
	return h.State != before.State || h.Account != account
}

// addProvenRequest adds a peer's hold request. It also corrects operators who have named another grant meanwhile.
func (x *Tx) addProvenRequest(h *ledger.HoldRecord, v *ledger.Visit) {
	if v.GrantID == "" || h.GrantID != "" && (x.Format < ledger.FormatRoutine || h.Purpose != "") {
		return
	}
	if g := x.FindNamedGrant(v.GrantID); g != nil && g.ID != h.GrantID && x.mayCorrect(h) {
		x.detach(h)
	}
	h.GrantID, h.Asked, h.DecideBy = cmp.Or(h.GrantID, v.GrantID), max(v.Asked, h.Asked), v.DecideBy
	x.DescribeHold(h, policy.Purpose(v.Purpose), v.Institution, v.VisitID)
	if h.State == hold.Placed {
		h.WakeAt = h.DecideBy.Add(hold.Grace)
	}
}

// endRecoveredHold records the end of a hold. The core system is read first, so an end that only a signature shows is
// missing there, and is carried out again.
func (x *Tx) endRecoveredHold(
	source federation.Region, h *ledger.HoldRecord, f *ledger.HoldFacts, end hold.State,
) []hold.Action {
	h.ByForce, h.Act = h.ByForce || f.Forced, cmp.Or(h.Act, f.Act)
	switch {
	case end == 0:
	case h.State == hold.Released && end == hold.CaptureFailed: // the core system shows only the release
		h.State, h.Take = end, min(f.Take, h.Amount)
		x.AtTime(h.Ended, func() { x.NoteHoldEnd(h) })
	case h.State.Final() && h.Captured != f.Captured:
		x.RaiseMoneyAlarm(ledger.AlarmRecoveryIncomplete, h.ID, federation.Region(h.Origin), max(h.Captured, f.Captured))
	case h.State.Final():
	case !h.InCore || source == x.Self:
		h.RecoverEnd(x.LostTime(f.EndedAt), end, f.Take, f.Captured)
		x.ReportPostedDebt(h, h.Amount-h.Captured)
	case end == hold.Captured:
		return h.Capture(x.Now, h.Act, f.Captured)
	default:
		return h.Release(x.Now, h.Act)
	}
	return nil
}

// RaiseUnattributed opens the alarm for a hold that its origin's messages have not attributed either.
func (x *Tx) RaiseUnattributed(_ time.Time, d state.Deadline) bool {
	x.SetDeadline(d.Kind, d.ID, &d.At, time.Time{})
	if h := x.Holds.Get(d.ID); h != nil && h.IsUnattributed() {
		x.RaiseMoneyAlarm(ledger.AlarmUnattributed, h.ID, federation.Region(h.Origin), cmp.Or(h.Captured, h.Amount))
	}
	return true
}

// RegisterLostPremiums enters the recovered premiums of a grant in the register, when the index gets that grant back.
func (x *Tx) RegisterLostPremiums(rec *ledger.IndexRecord) {
	prefix := state.Key(state.KeyRecovery, ledger.PartPremium+state.JoinKey(rec.Entry.ID))
	for _, key := range state.Keys(x.Txn, prefix, "", ledger.PageMax) {
		x.Delete(state.Key(state.KeyRecovery, key))
		if p := x.Payments.Get(state.SplitKey([]byte(key[len(ledger.PartPremium):]))[1]); p != nil &&
			p.Beneficiary.Region == "" {
			x.NameBeneficiary(p, rec)
			x.ActOnPayment(p, nil)
		}
	}
}

// findReceiver returns how a source takes part in the refund of a leg: as its home, or else as the successor that it
// returns. The result is false for any other source. The backup's directory may not name the successor yet, but this
// region's own request does.
func (x *Tx) findReceiver(source federation.Region, paid *payment.Leg, f *ledger.RefundFacts) (string, bool) {
	if paid.Region == string(source) || x.Format < ledger.FormatCenter {
		return "", paid.Region == string(source)
	}
	r := x.Refunds.Get(f.RefundID)
	asked := f.Home == paid.Region || r != nil && r.Leg(f.HoldID) != nil && r.Leg(f.HoldID).Successor == string(source)
	return string(source), asked || x.Successor(federation.Region(paid.Region)) == source
}

// endRebuiltLeg applies a source's response to a leg, and returns the leg if that has ended it.
func (x *Tx) endRebuiltLeg(r *ledger.RefundRecord, successor string, f *ledger.RefundFacts) *refund.Leg {
	l := r.Leg(f.HoldID)
	if successor != "" && l.State == refund.Requested {
		l.Successor, l.InDoubt = successor, true
	}
	said, _ := refund.ParseState(f.State)
	if !said.Final() || l.Successor != successor || visit.IsRefusedBySuccessor(l, said, f.Code) {
		return nil
	}
	return r.OnAnswer(f.HoldID, said, x.AcceptRefundCode(f.Code))
}

// RebuildRefund adds facts to the part of a refund that a home or its successor has, and reports whether they changed
// it.
func (x *Tx) RebuildRefund(home federation.Region, f *ledger.RefundFacts) bool {
	paymentID, n, _ := refund.OfID(f.RefundID)
	p := x.Payments.Get(paymentID)
	if p == nil || p.Leg(f.HoldID) == nil {
		return false
	}
	successor, concerned := x.findReceiver(home, p.Leg(f.HoldID), f)
	if !concerned {
		return false
	}
	at, paid, r := x.LostTime(f.At), p.Leg(f.HoldID), x.Refunds.Get(f.RefundID)
	if r == nil {
		r = &ledger.RefundRecord{Refund: refund.Refund{ID: f.RefundID, PaymentID: p.ID, Created: at}}
	}
	added := r.Leg(f.HoldID) == nil
	if added {
		if f.Amount <= 0 || r.Request.ID != "" {
			return false
		}
		r.Legs = append(r.Legs, refund.Leg{
			HoldID: f.HoldID, GrantID: paid.GrantID, Region: paid.Region, Amount: f.Amount, State: refund.Requested,
			Wait: refund.ResendFirst, Resend: x.Now,
		})
		r.Amount, paid.Refunding, p.Refunds = r.Amount+f.Amount, paid.Refunding+f.Amount, max(p.Refunds, n)
	}
	receiver := r.Leg(f.HoldID).Receiver()
	ended := x.endRebuiltLeg(r, successor, f)
	if ended == nil && !added && receiver == r.Leg(f.HoldID).Receiver() {
		return false
	}
	x.MarkUnsettled(p, p.Created)
	x.AtTime(at, func() { x.StoreRefundAnswer(p, r, ended, refund.Requested) })
	return true
}
