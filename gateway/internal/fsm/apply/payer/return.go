package payer

// This file is the payer's side of a refund. It pays captured money back to the account. In names, a Return is
// one leg of a refund in the payer's region, and the Book is the embedded account store.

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

// HandleRefund starts to refund money that a hold has captured. A repeated request refunds nothing, and only receives
// the current state.
//
// The grant, the payer's status and the limits are not checked. The money is refunded even if the grant has ended or
// the payer is suspended. An invalid request is reported as failed, because the visit region would otherwise resend it
// forever.
func HandleRefund(x *journal.Tx, now time.Time, peer federation.Region, m *wirepb.Refund) {
	amount := money.Amount(m.GetAmount())
	known := x.Returns.Get(ledger.ReturnKey(m.GetHoldId(), m.GetRefundId()))
	if known != nil && known.Origin == string(peer) {
		repeatRefundAnswer(x, known, amount)
		return
	}
	h := x.Holds.Get(m.GetHoldId())
	r := &ledger.ReturnRecord{Return: refund.Return{
		RefundID: m.GetRefundId(),
		HoldID:   m.GetHoldId(),
		Origin:   string(peer),
		Amount:   amount,
	}}
	// Home is set if the hold was in a region that has left the federation, and this region is asked as its successor.
	r.Home, r.InDoubt = readRefundHome(x, m)
	paymentID, _, isWellFormed := refund.OfID(r.RefundID)
	namesItsPayment := m.GetPaymentId() == paymentID
	if h == nil && r.Home != "" && namesItsPayment && isInheritable(r) {
		inheritRefund(x, now, r)
		return
	}
	if h == nil && ledger.IsIDOf("h", r.HoldID, peer) && mayBeDeleted(x, r.HoldID) {
		// The hold is older than the retention period, so the visit region has made no mistake.
		x.CountPeerCost(peer)
		rejectRefund(x, r, code.PaymentDeleted)
		return
	}
	hasValidID := isWellFormed && ledger.IsIDOf("r", r.RefundID, peer) && len(r.VoidRef()) <= adapters.RefMax
	ownsHold := h != nil && h.Origin == string(peer) && h.PaymentID == paymentID
	if !hasValidID || !ownsHold || !namesItsPayment || r.Home != "" {
		x.ReportViolation(peer, ledger.ViolationRefund, r.RefundID)
		rejectRefund(x, r, code.RefundExceedsCaptured)
		return
	}
	actions := r.Request(now, h.Refundable())
	RunReturnActions(x, now, h, r, actions)
}

// rejectRefund reports a failure without storing the refund. Either the request is invalid, or its hold is unknown.
func rejectRefund(x *journal.Tx, r *ledger.ReturnRecord, reason code.Code) {
	r.State = refund.ReturnFailed
	r.Code = reason
	SendRefundAnswer(x, &r.Return)
}

// repeatRefundAnswer responds to a request whose refund ID is already known. If the amount differs, the visit region
// has lost the first refund and reused its ID. That request fails, and the stored refund does not change.
func repeatRefundAnswer(x *journal.Tx, r *ledger.ReturnRecord, amount money.Amount) {
	answer := r.Return
	if !x.ReplaysBefore(ledger.FormatRecovery) && amount != r.Amount && r.State != refund.ReturnFailed {
		x.ReportViolation(federation.Region(r.Origin), ledger.ViolationRefund, r.RefundID)
		answer.State = refund.ReturnFailed
		answer.Code = code.Conflict
	}
	SendRefundAnswer(x, &answer)
}

// RunReturnActions finishes a step of a refund. It performs the step's actions and stores the refund. It also updates
// everything that depends on the refund's state: the hold's totals, a wallet, the limits, the payer's statement, the
// business day and the next deadline.
//
// The embedded account store is called immediately. A call to an external core system is only recorded here. The leader
// makes that call, and ApplyReturnResult continues with its result.
func RunReturnActions(
	x *journal.Tx, now time.Time, h *ledger.HoldRecord, r *ledger.ReturnRecord, actions []refund.Action,
) {
	for len(actions) > 0 && x.Err == nil {
		action := actions[0]
		actions = actions[1:]
		switch action {
		case refund.CallRefund, refund.CallVoid:
			if !h.InCore {
				next := refundInBook(x, now, h, r)
				actions = append(next, actions...)
			}
		case refund.Tell:
			SendRefundAnswer(x, &r.Return)
		case refund.Alarm:
			x.RaiseMoneyAlarm(ledger.AlarmRefundWaits, r.RefundID, federation.Region(r.Origin), r.Amount)
		}
	}
	if r.InSuspense() && r.BackInHold == 0 {
		// The account is closed, so this region keeps the money for the payer as a suspense item.
		openSuspense(x, h, r)
	}
	// OpenInHold and BackInHold are the pending and the refunded amount that the hold's totals already include. Only the
	// difference is applied below, so a repeated step counts nothing twice.
	newlyRefunded := r.ReturnedAmount() - r.BackInHold
	if !h.InCore && x.Config.Book != nil && h.Account != "" {
		refillReserve(x, now, h, newlyRefunded)
	}
	if newlyRefunded > 0 {
		x.PublishReturn(h, r)
	}
	h.Refunding += r.OpenAmount() - r.OpenInHold
	h.Refunded += newlyRefunded
	r.OpenInHold = r.OpenAmount()
	r.BackInHold = r.ReturnedAmount()
	updateHoldUse(x, h)
	x.Holds.Put(h.ID, h)
	x.PostReturn(h, r)
	x.CountReturn(h, r)
	x.NoteRefunded(h.ID, h.Refunded)
	CloseRefundedCapture(x, h.ID)
	if h.InCore {
		keepCall(x, r.Key(), r.PendingCall() != 0)
	}
	x.SetDeadline(state.DueReturn, r.Key(), &r.Due, r.WakeAt)
	r.StateChanges = ledger.AddStateChange(r.StateChanges, x.Now, uint8(r.State))
	x.Returns.Put(r.Key(), r)
}

// refundInBook calls the embedded account store. No call to that store can be delayed, so its rejection is final. If
// the region no longer has the store, the refund stays pending.
func refundInBook(x *journal.Tx, now time.Time, h *ledger.HoldRecord, r *ledger.ReturnRecord) []refund.Action {
	if x.Config.Book == nil {
		return nil
	}
	if h.Account == "" {
		// The hold was recovered after a restore, and its payer is not known. No account was debited, so none is credited.
		ReportPostedDebt(x, h, r.Amount)
		return r.OnCoreRefunded(now)
	}
	err := x.Config.Book.Refund(x, now, r.Ref(), r.HoldID, r.Amount.Fen())
	if reason := BookRefusal(x, err); reason != "" {
		actions := r.OnCoreRefused(now, refundRefusalCode(reason), true)
		return suspendRefusedReturn(x, r, actions)
	}
	return r.OnCoreRefunded(now)
}

// refundRefusalCode translates a core system's reason for rejecting a refund into the code that the platform receives.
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

// SendRefundAnswer reports the state of a refund to the visit region. A suspense item is reported as done, but with a
// code. The visit region ignores that code, and a recovery uses it to rebuild the item.
func SendRefundAnswer(x *journal.Tx, r *refund.Return) {
	answer := &wirepb.RefundAnswer{
		RefundId: r.RefundID,
		HoldId:   r.HoldID,
		State:    r.State.ReportedState().String(),
		Code:     string(r.Code),
	}
	x.SendTo(federation.Region(r.Origin), &wirepb.Body{Kind: &wirepb.Body_RefundAnswer{RefundAnswer: answer}}, nil, nil)
}

// ExpireReturn retries a call that the core system has not completed, and raises an alarm if the refund is overdue. The
// result is false if the refund has a different deadline by now.
func ExpireReturn(x *journal.Tx, now time.Time, item state.Deadline) bool {
	r := x.Returns.Get(item.ID)
	if r == nil || !r.Due.Equal(item.At) {
		return false
	}
	h := x.Holds.Get(r.HoldID)
	if h == nil {
		return false
	}
	actions := r.Expire(now)
	RunReturnActions(x, now, h, r, actions)
	return true
}

// ApplyReturnResult continues a refund with the response of the external core system. A call can be made more than
// once, so a result is ignored unless the refund still waits for that call.
func ApplyReturnResult(x *journal.Tx, now time.Time, c *ledger.ReturnResult) state.Outcome {
	r := x.Returns.Get(ledger.ReturnKey(c.HoldID, c.RefundID))
	h := x.Holds.Get(c.HoldID)
	if r == nil || h == nil || !h.InCore || r.PendingCall() != c.Call {
		return state.Outcome{}
	}
	if c.Offset > 0 && !offsetLack(x, h.ID, c.Offset) {
		return state.Outcome{}
	}
	rejection := adapters.Reason(c.Refused)
	var next []refund.Action
	switch {
	case c.Call == refund.CallRefund && rejection == "":
		if c.Offset < r.Amount {
			markRefund(x, h, r, r.Ref())
		}
		next = r.OnCoreRefunded(now)
	case c.Call == refund.CallRefund:
		next = r.OnCoreRefused(now, refundRefusalCode(rejection), c.Final)
	case c.Call == refund.CallVoid && rejection == "":
		MarkWrite(x, ledger.CoreMark{Voided: r.Ref()})
		next = r.OnCoreVoided(now)
	case c.Call == refund.CallVoid && rejection == adapters.ReasonCaptured:
		// The reference could not be voided, because an earlier call has refunded the money after all.
		if !x.ReplaysBefore(ledger.FormatResults) {
			markRefund(x, h, r, r.Ref())
		}
		next = r.OnCoreRefunded(now)
	default:
		// A delayed call may still refund the money. Voiding is retried at the refund's next deadline.
		return state.Outcome{}
	}
	next = suspendRefusedReturn(x, r, next)
	RunReturnActions(x, now, h, r, next)
	return state.Outcome{}
}
