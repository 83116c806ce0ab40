package payer

// This file is the payer's side of a refund: it gives captured money back to the account.

import (
	"time"

	"gongji/adapters"
	"gongji/federation"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/domain/refund"
	"gongji/gateway/internal/formats/wire/wirepb"
	"gongji/gateway/internal/fsm/apply/journal"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
)

// HandleRefund begins to return money that a hold captured, or answers with the state of that return. Grant, payer and
// limits are not checked: money goes back also when the grant has ended or the payer is suspended. A refund for a hold
// that is not the peer's, or not of that payment, is answered as failed, since the origin waits for an answer.
func HandleRefund(x *journal.Tx, now time.Time, peer federation.Region, m *wirepb.Refund) {
	r := x.Returns.Get(ledger.ReturnKey(m.GetHoldId(), m.GetRefundId()))
	if r != nil && r.Origin == string(peer) {
		repeatRefundAnswer(x, r, money.Amount(m.GetAmount()))
		return
	}
	paymentID, _, ok := refund.OfID(m.GetRefundId())
	h := x.Holds.Get(m.GetHoldId())
	r = &ledger.ReturnRecord{Return: refund.Return{
		RefundID: m.GetRefundId(), HoldID: m.GetHoldId(), Origin: string(peer), Amount: money.Amount(m.GetAmount()),
	}}
	r.Home, r.InDoubt = readRefundHome(x, m)
	if h == nil && r.Home != "" && m.GetPaymentId() == paymentID &&
		isInheritable(r) {
		inheritRefund(x, now, r)
		return
	}
	if h == nil && ledger.IsIDOf("h", r.HoldID, peer) && mayBeDeleted(x, r.HoldID) {
		x.CountPeerCost(peer)
		r.State, r.Code = refund.ReturnFailed, code.PaymentDeleted
		SendRefundAnswer(x, &r.Return)
		return
	}
	if !ok || !ledger.IsIDOf("r", m.GetRefundId(), peer) || h == nil || h.Origin != string(peer) ||
		h.PaymentID != paymentID || r.Home != "" ||
		m.GetPaymentId() != paymentID || len(r.VoidRef()) > adapters.RefMax {
		x.ReportViolation(peer, ledger.ViolationRefund, m.GetRefundId())
		r.State, r.Code = refund.ReturnFailed, code.RefundExceedsCaptured
		SendRefundAnswer(x, &r.Return)
		return
	}
	RunReturnActions(x, now, h, r, r.Request(now, h.Refundable()))
}

// repeatRefundAnswer responds to a refund whose id is known. With another amount it is another refund, from an origin
// that has lost the first one, and it fails.
func repeatRefundAnswer(x *journal.Tx, r *ledger.ReturnRecord, amount money.Amount) {
	answer := r.Return
	if x.Format >= ledger.FormatRecovery && amount != r.Amount && r.State != refund.ReturnFailed {
		x.ReportViolation(federation.Region(r.Origin), ledger.ViolationRefund, r.RefundID)
		answer.State, answer.Code = refund.ReturnFailed, code.Conflict
	}
	SendRefundAnswer(x, &answer)
}

// RunReturnActions carries out a return's actions: in this entry with a Book, by a call that the leader makes with a
// core outside. It stores the return and what follows from its state: what its hold counts, its deadline, the call
// under way.
func RunReturnActions(
	x *journal.Tx, now time.Time, h *ledger.HoldRecord, r *ledger.ReturnRecord, actions []refund.Action,
) {
	for len(actions) > 0 && x.Err == nil {
		a := actions[0]
		actions = actions[1:]
		switch a {
		case refund.CallRefund, refund.CallVoid:
			if !h.InCore {
				actions = append(refundInBook(x, now, h, r), actions...)
			}
		case refund.Tell:
			SendRefundAnswer(x, &r.Return)
		case refund.Alarm:
			x.RaiseMoneyAlarm(ledger.AlarmRefundWaits, r.RefundID, federation.Region(r.Origin), r.Amount)
		}
	}
	if r.InSuspense() && r.BackInHold == 0 {
		openSuspense(x, h, r)
	}
	if !h.InCore && x.Config.Book != nil && h.Account != "" {
		refillReserve(x, now, h, r.ReturnedAmount()-r.BackInHold)
	}
	if r.ReturnedAmount() > r.BackInHold {
		x.PublishReturn(h, r)
	}
	h.Refunding += r.OpenAmount() - r.OpenInHold
	h.Refunded += r.ReturnedAmount() - r.BackInHold
	r.OpenInHold, r.BackInHold = r.OpenAmount(), r.ReturnedAmount()
	updateHoldUse(x, h)
	x.Holds.Put(h.ID, h)
	x.PostReturn(h, r)
	x.CountReturn(h, r)
	x.NoteRefunded(h.ID, h.Refunded)
	if h.InCore {
		keepCall(x, r.Key(), r.PendingCall() != 0)
	}
	x.SetDeadline(state.DueReturn, r.Key(), &r.Due, r.WakeAt)
	r.StateChanges = ledger.AddStateChange(r.StateChanges, x.Now, uint8(r.State))
	x.Returns.Put(r.Key(), r)
}

// refundInBook refunds in the region's own Book, whose refusal is final. If the region has no Book any more, the return
// waits.
func refundInBook(x *journal.Tx, now time.Time, h *ledger.HoldRecord, r *ledger.ReturnRecord) []refund.Action {
	if x.Config.Book == nil {
		return nil
	}
	if h.Account == "" { // a recovered hold that no account was debited for
		ReportPostedDebt(x, h, r.Amount)
		return r.OnCoreRefunded(now)
	}
	err := x.Config.Book.Refund(x, now, r.Ref(), r.HoldID, r.Amount.Fen())
	if reason := BookRefusal(x, err); reason != "" {
		return suspendRefusedReturn(x, r, r.OnCoreRefused(now, refundRefusalCode(reason), true))
	}
	return r.OnCoreRefunded(now)
}

// refundRefusalCode is the code with which a refund fails when the core refuses.
func refundRefusalCode(r adapters.Reason) code.Code {
	switch r {
	case adapters.ReasonUnknownPerson, adapters.ReasonIdentity:
		return code.IdentityMismatch
	case adapters.ReasonStatus, adapters.ReasonScheme:
		return code.PayerNotInsured
	case adapters.ReasonClosed:
		return code.AccountClosed
	case adapters.ReasonAbove, adapters.ReasonNotHeld:
		return code.RefundExceedsCaptured
	case adapters.ReasonBalance, adapters.ReasonReleased, adapters.ReasonCaptured, adapters.ReasonLate,
		adapters.ReasonConflict, adapters.ReasonInvalid, adapters.ReasonPaid, adapters.ReasonOpenHolds,
		adapters.ReasonNoEntry:
	}
	return code.CoreUnavailable
}

// SendRefundAnswer includes the code of a return in suspense. The origin ignores it, and a recovery reads it.
func SendRefundAnswer(x *journal.Tx, r *refund.Return) {
	x.SendTo(federation.Region(r.Origin), &wirepb.Body{Kind: &wirepb.Body_RefundAnswer{RefundAnswer: &wirepb.RefundAnswer{
		RefundId: r.RefundID, HoldId: r.HoldID, State: r.State.ReportedState().String(), Code: string(r.Code),
	}}}, nil, nil)
}

// ExpireReturn acts on a return's deadline, and reports whether the deadline was still the return's own.
func ExpireReturn(x *journal.Tx, now time.Time, item state.Deadline) bool {
	r := x.Returns.Get(item.ID)
	if r == nil || !r.Due.Equal(item.At) {
		return false
	}
	h := x.Holds.Get(r.HoldID)
	if h == nil {
		return false
	}
	RunReturnActions(x, now, h, r, r.Expire(now))
	return true
}

// ApplyReturnResult applies the answer of a core outside, if the return still waits for that call.
func ApplyReturnResult(x *journal.Tx, now time.Time, c *ledger.ReturnResult) state.Outcome {
	r, h := x.Returns.Get(ledger.ReturnKey(c.HoldID, c.RefundID)), x.Holds.Get(c.HoldID)
	if r == nil || h == nil || !h.InCore || r.PendingCall() != c.Call {
		return state.Outcome{}
	}
	var next []refund.Action
	switch {
	case c.Call == refund.CallRefund && c.Refused == "":
		markEnded(x, h, r.Amount)
		next = r.OnCoreRefunded(now)
	case c.Call == refund.CallRefund:
		next = r.OnCoreRefused(now, refundRefusalCode(adapters.Reason(c.Refused)), c.Final)
	case c.Call == refund.CallVoid && c.Refused == "":
		next = r.OnCoreVoided(now)
	case c.Call == refund.CallVoid && c.Refused == string(adapters.ReasonCaptured):
		next = r.OnCoreRefunded(now) // an earlier call has refunded the money after all
	default:
		return state.Outcome{} // not confirmed: the call is repeated when the return wakes
	}
	RunReturnActions(x, now, h, r, suspendRefusedReturn(x, r, next))
	return state.Outcome{}
}
