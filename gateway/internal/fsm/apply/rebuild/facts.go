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
	"gongji/gateway/internal/fsm/apply/journal"
	"gongji/gateway/internal/fsm/apply/payer"
	"gongji/gateway/internal/fsm/apply/visit"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
)

// rebuildHold adds facts to a hold, and reports whether they changed it.
func rebuildHold(x *journal.Tx, source federation.Region, f *ledger.HoldFacts) bool {
	isLostInCore := source != x.Self && x.Holds.Get(f.ID) == nil // The core system is read first.
	h := payer.FindOrAddHold(x, source, f)
	if h == nil {
		return false
	}
	before, account, end := h.Hold, h.Account, hold.ParseEnd(f.End)
	h.Void = h.Void || f.Void
	addProvenRequest(x, h, &f.Visit)
	h.RecoverPlaced(payer.LostTime(x, f.PlacedAt), max(f.Placed, f.Captured))
	// A repair holds only the captured amount again, so the core system can show less than this region's response did.
	if h.InCore && h.State == hold.Captured && h.Amount == h.Captured && f.Placed > h.Amount &&
		!x.ReplaysBefore(ledger.FormatResults) {
		h.Amount, h.Asked = f.Placed, max(h.Asked, f.Placed)
		journal.OmitRemainder(h)
	}
	h.StateChanges = ledger.AddStateChange(h.StateChanges, cmp.Or(h.Placed, x.Now), uint8(h.State))
	actions := endRecoveredHold(x, source, h, f, end)
	if h.Year == 0 {
		x.SetPeriod(h, cmp.Or(h.Placed, x.Now))
	}
	if h.Checked && h.CheckedAt.IsZero() {
		h.CheckedAt = h.Placed
	}
	switch {
	case h.Account == "":
		if isLostInCore {
			payer.WidenGap(x, h)
		}
		payer.Attribute(x, h, h.GrantID)
	case h.InCore:
		payer.MarkDrawn(x, h)
	case !payer.BookHold(x, h):
		x.RaiseMoneyAlarm(ledger.AlarmRecoveryIncomplete, h.ID, federation.Region(h.Origin), h.Amount)
	}
	visit.AtTime(x, cmp.Or(h.Ended, x.Now), func() { payer.RunHoldActions(x, x.Now, h, actions) })
	if h.IsUnattributed() {
		x.SetDeadline(state.DueUnattributed, h.ID, new(time.Time), x.Now)
	}
	return h.State != before.State || h.Account != account
}

// addProvenRequest adds a peer's hold request. It also corrects operators who have named another grant meanwhile.
func addProvenRequest(x *journal.Tx, h *ledger.HoldRecord, v *ledger.Visit) {
	if v.GrantID == "" || h.GrantID != "" && (x.ReplaysBefore(ledger.FormatRoutine) || h.Purpose != "") {
		return
	}
	if g := payer.FindNamedGrant(x, v.GrantID); g != nil && g.ID != h.GrantID && mayCorrect(x, h) {
		detach(x, h)
	}
	h.GrantID, h.Asked, h.DecideBy = cmp.Or(h.GrantID, v.GrantID), max(v.Asked, h.Asked), v.DecideBy
	visit.DescribeHold(x, h, policy.Purpose(v.Purpose), v.Institution, v.VisitID)
	if h.State == hold.Placed {
		h.WakeAt = h.DecideBy.Add(hold.Grace)
	}
}

// endRecoveredHold records the end of a hold. The core system is read first, so an end that only a signature shows is
// missing there. It is carried out again, unless a repair will do that.
func endRecoveredHold(
	x *journal.Tx, source federation.Region, h *ledger.HoldRecord, f *ledger.HoldFacts, end hold.State,
) []hold.Action {
	h.ByForce, h.Act = h.ByForce || f.Forced, cmp.Or(h.Act, f.Act)
	switch {
	case end == 0:
	case h.State == hold.Released && end == hold.CaptureFailed: // the core system shows only the release
		h.State, h.Take = end, min(f.Take, h.Amount)
		visit.AtTime(x, h.Ended, func() { payer.NoteHoldEnd(x, h) })
	case h.State.Final() && h.Captured != f.Captured:
		x.RaiseMoneyAlarm(ledger.AlarmRecoveryIncomplete, h.ID, federation.Region(h.Origin), max(h.Captured, f.Captured))
	case h.State.Final():
	case !h.InCore || source == x.Self || x.CoreLoss.LeavesToRepair():
		h.RecoverEnd(payer.LostTime(x, f.EndedAt), end, f.Take, f.Captured)
		payer.ReportPostedDebt(x, h, h.Amount-h.Captured)
	case end == hold.Captured:
		return h.Capture(x.Now, h.Act, f.Captured)
	default:
		return h.Release(x.Now, h.Act)
	}
	return nil
}

// RaiseUnattributed opens the alarm for a hold that its origin's messages have not attributed either.
func RaiseUnattributed(x *journal.Tx, _ time.Time, d state.Deadline) bool {
	x.SetDeadline(d.Kind, d.ID, &d.At, time.Time{})
	if h := x.Holds.Get(d.ID); h != nil && h.IsUnattributed() {
		x.RaiseMoneyAlarm(ledger.AlarmUnattributed, h.ID, federation.Region(h.Origin), cmp.Or(h.Captured, h.Amount))
	}
	return true
}

// RegisterLostPremiums enters the recovered premiums of a grant in the register, when the index gets that grant back.
func RegisterLostPremiums(x *journal.Tx, rec *ledger.IndexRecord) {
	prefix := state.Key(state.KeyRecovery, ledger.PartPremium+state.JoinKey(rec.Entry.ID))
	for _, key := range x.ListKeys(prefix, ledger.PageMax) {
		x.Remove(state.KeyRecovery, key)
		if p := x.Payments.Get(state.SplitKey([]byte(key[len(ledger.PartPremium):]))[1]); p != nil &&
			p.Beneficiary.Region == "" {
			visit.NameBeneficiary(x, p, rec)
			visit.ActOnPayment(x, p, nil)
		}
	}
}

// findReceiver returns how a source takes part in the refund of a leg: as its home, or else as the successor that it
// returns. The result is false for any other source. The backup's directory may not name the successor yet, but this
// region's own request does.
func findReceiver(x *journal.Tx, source federation.Region, paid *payment.Leg, f *ledger.RefundFacts) (string, bool) {
	if paid.Region == string(source) || x.ReplaysBefore(ledger.FormatCenter) {
		return "", paid.Region == string(source)
	}
	r := x.Refunds.Get(f.RefundID)
	asked := f.Home == paid.Region || r != nil && r.Leg(f.HoldID) != nil && r.Leg(f.HoldID).Successor == string(source)
	return string(source), asked || x.Successor(federation.Region(paid.Region)) == source
}

// endRebuiltLeg applies a source's response to a leg, and returns the leg if that has ended it.
func endRebuiltLeg(x *journal.Tx, r *ledger.RefundRecord, successor string, f *ledger.RefundFacts) *refund.Leg {
	l := r.Leg(f.HoldID)
	if successor != "" && l.State == refund.Requested {
		l.Successor, l.InDoubt = successor, true
	}
	said, _ := refund.ParseState(f.State)
	if !said.Final() || l.Successor != successor || visit.IsRefusedBySuccessor(l, said, f.Code) {
		return nil
	}
	return r.OnAnswer(f.HoldID, said, visit.AcceptRefundCode(x, f.Code))
}

// MergeRefund adds facts to the part of a refund that a home or its successor has, and reports whether they changed
// it.
func MergeRefund(x *journal.Tx, home federation.Region, f *ledger.RefundFacts) bool {
	paymentID, n, _ := refund.OfID(f.RefundID)
	p := x.Payments.Get(paymentID)
	if p == nil || p.Leg(f.HoldID) == nil {
		return false
	}
	successor, concerned := findReceiver(x, home, p.Leg(f.HoldID), f)
	if !concerned {
		return false
	}
	at, paid, r := payer.LostTime(x, f.At), p.Leg(f.HoldID), x.Refunds.Get(f.RefundID)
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
	ended := endRebuiltLeg(x, r, successor, f)
	if ended == nil && !added && receiver == r.Leg(f.HoldID).Receiver() {
		return false
	}
	visit.MarkUnsettled(x, p, p.Created)
	visit.AtTime(x, at, func() { visit.StoreRefundAnswer(x, p, r, ended, refund.Requested) })
	return true
}
