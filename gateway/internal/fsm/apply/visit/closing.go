package visit

// This file gives a payment request a final result other than "paid". The result is stored under the request ID,
// and CheckRequest then lets no later attempt create a payment with that ID.

import (
	"time"

	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/payment"
	"gongji/gateway/internal/fsm/apply/journal"
	"gongji/gateway/internal/fsm/apply/payer"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
)

// reversalReason is the reason that platforms and payers see on the refund of a reversal.
const reversalReason = "reversal"

// CloseRequest stores that a request has not paid its bill. If a payment or another result came first, it changes
// nothing and reports a Replay. The leader then reads the request again.
func CloseRequest(x *journal.Tx, now time.Time, c *ledger.CloseRequest) state.Outcome {
	if rejection := x.AdmitRequest(c.Request.Auth); rejection != "" {
		return state.Refuse(rejection)
	}
	rec := x.FindRequest(c.Request)
	if rec == nil {
		x.StoreClosing(now, c.Request, c.Closing)
		return state.Outcome{}
	}
	if rec.Closing != nil || rec.Result != ledger.RequestResultPayment || rec.ID != c.PaymentID {
		return state.Outcome{Replay: true}
	}
	p, rejection := findPaymentToChange(x, rec.ID)
	if rejection != "" {
		return state.Refuse(rejection)
	}
	if !p.IsUnpaid() {
		return state.Outcome{Replay: true}
	}
	x.StoreClosing(now, c.Request, c.Closing)
	if c.Closing.Result == ledger.ClosedAlreadyPaid {
		p.EndCompletion()
		ActOnPayment(x, p, nil)
	}
	return state.Accept(p.ID)
}

// ReverseRequest closes a request ID as reversed, and cancels or refunds its payment if that is possible now. It
// rejects an ID that belongs to another bill or another kind of request.
func ReverseRequest(x *journal.Tx, now time.Time, c *ledger.ReverseRequest) state.Outcome {
	if rejection := x.AdmitRequest(c.Request.Auth); rejection != "" {
		return state.Refuse(rejection)
	}
	rec := x.FindRequest(c.Request)
	var p *ledger.PaymentRecord
	if rec != nil && rec.Result == ledger.RequestResultPayment {
		var rejection code.Code
		p, rejection = findPaymentToChange(x, rec.ID)
		if rejection != "" {
			return state.Refuse(rejection)
		}
	}
	if rec != nil && !rec.IsForBill(c, p) {
		return state.Refuse(code.Conflict)
	}
	if rec == nil || !rec.IsReversed() {
		closing := ledger.Closing{Result: ledger.ClosedReversed, Institution: c.Institution, BillID: c.BillID, At: now}
		x.StoreClosing(now, c.Request, closing)
	}
	if p == nil {
		return state.Outcome{}
	}
	if p.Reversal == nil {
		markReversed(x, p)
	}
	return continueReversal(x, now, p)
}

// markReversed keeps a payment from taking any money that has not been confirmed yet.
func markReversed(x *journal.Tx, p *ledger.PaymentRecord) {
	p.Reversal = new(ledger.Reversal)
	p.AutoConfirm = false
	p.EndCompletion()
	if p.State == payment.Captured {
		x.RaiseReversedShortfall(p)
	}
	ActOnPayment(x, p, nil)
}

// followReversal starts the refund of a reversed payment as soon as the capture or refund that it waited for has ended.
// The money then usually goes back before the platform calls again. A mandate starts its own refund.
func followReversal(x *journal.Tx, p *ledger.PaymentRecord) {
	if p.Reversal != nil && p.Premium == "" && !x.History.InRecovery() && !awaitsRecovery(x, p) {
		continueReversal(x, x.Now, p) // The platform's next call gets any rejection.
	}
}

func continueReversal(x *journal.Tx, now time.Time, p *ledger.PaymentRecord) state.Outcome {
	switch p.ReversalStep() {
	case payment.ReversalCancels:
		// Cancel rejects only an overdue payment here, and its deadline releases that one.
		effects, _ := p.Cancel(now)
		ActOnPayment(x, p, effects)
	case payment.ReversalRefunds:
		return refundReversed(x, now, p)
	case payment.ReversalFailed:
		if !x.ReplaysBefore(ledger.FormatResults) {
			payer.UpdateRefundAlarms(x, p)
		} else if p.Reversal.RefundID == "" { // No refund can begin. A failed refund has its own alarm.
			payer.RaiseRefundFailed(x, p, p.ID, p.Unreturned())
		}
	case payment.ReversalWaits, payment.ReversalDone:
	}
	return state.Accept(p.ID)
}

// refundReversed refunds all that a payment has kept. The refund has the payment's own request ID.
//
// A restore can lose an earlier reversal. Its refund is then recovered from the payers' regions and reduces what the
// payment has kept. So once those regions have been compared, a second reversal cannot refund the same money.
func refundReversed(x *journal.Tx, now time.Time, p *ledger.PaymentRecord) state.Outcome {
	if mayLackRefunds(x, p) {
		return state.Refuse(code.RegionRecovering)
	}
	if payer.MayLackPayout(x, p) {
		return state.Refuse(code.PossibleDuplicate)
	}
	c := &ledger.CreateRefund{Request: p.Request, PaymentID: p.ID, Amount: p.KeptSum(), Reason: reversalReason}
	r, rejection := newRefund(x, c, p)
	if rejection != "" {
		return state.Refuse(rejection)
	}
	p.Reversal.RefundID = r.ID
	startRefund(x, now, r, p)
	return state.Accept(p.ID)
}
