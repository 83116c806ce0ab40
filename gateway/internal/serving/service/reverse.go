package service

// This file reverses a request whose outcome the platform need not know. The steps are applied in
// fsm/apply/visit/closing.go.

import (
	"cmp"
	"context"
	"time"

	"gongji/gateway/client"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/payment"
	"gongji/gateway/internal/formats/wire"
	"gongji/gateway/internal/fsm/leader"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/serving/api"
)

// reasonPremiumUnknown says that a reversal could not find out whether another payment pays the same premium.
const reasonPremiumUnknown = "premium_unknown"

// Reverse undoes whatever a request has done or could still do. It closes the request ID, and cancels or refunds its
// payment. It waits up to refundWait for the payers' regions. The result is pending if they need longer, and the next
// call then continues.
func (s *Service) Reverse(ctx context.Context, r *api.BillRequest) (api.BillOutcome, error) {
	ctx = leader.ShareReads(ctx)
	c := &billCall{BillRequest: r, s: s}
	if err := c.findReversible(ctx); err != nil {
		return api.BillOutcome{}, err
	}
	if c.record == nil && c.HasPersonalID && s.Ledger.InForce().Format >= ledger.FormatResults {
		// No node takes a payment with such an ID, so the request is closed without storing the identity number.
		c.record = &ledger.RequestRecord{Closing: &ledger.Closing{Result: ledger.ClosedReversed, At: s.Now()}}
	}
	if err := c.takeReversalSteps(ctx); err != nil {
		return api.BillOutcome{}, err
	}
	result, err := c.judgeReversal(ctx)
	if err != nil {
		return api.BillOutcome{}, err
	}
	return c.finish(result), nil
}

func (c *billCall) newReversal() *ledger.ReverseRequest {
	return &ledger.ReverseRequest{Request: c.Key, Institution: c.Order.Institution, BillID: c.Order.Bill.ID}
}

// findReversible reads the request's records, and returns an error if the request may not be reversed now.
func (c *billCall) findReversible(ctx context.Context) error {
	if !c.s.HasRequest(c.Key) {
		// If the ID is closed, another call has just reversed the request, and the read shows that.
		_, err := c.adoptLostPayment(ctx)
		if e := asAPIError(err); err != nil && (e == nil || e.Code != code.RequestClosed) {
			return err
		}
	}
	if err := c.read(ctx); err != nil {
		return err
	}
	if c.record == nil {
		// Closing the ID would hide a payment that the recovery finds later.
		return c.checkNothingLost(ctx)
	}
	if !c.record.IsForBill(c.newReversal(), c.payment) {
		return c.conflict()
	}
	if !c.record.IsReversed() && c.differsFromPayment() {
		return c.s.newExplainedRefusal(code.Conflict,
			"The request with this ID has another amount or patient, so nothing was reversed. Send the stored request. "+
				"To return a part of a bill, use a refund.",
			"该请求号对应的请求金额或使用人与本次不同，未作任何冲正。请原样发送所保存的请求。如需退还部分金额，请办理退费。")
	}
	return nil
}

// differsFromPayment reports whether the reversal names another amount or patient than the request's payment. A
// reversal may leave both out.
func (c *billCall) differsFromPayment() bool {
	p := c.payment
	return p != nil && (c.Order.Amount != 0 && c.Order.Amount != p.Amount || p.BillFacts().IsOtherPatient(c.Order.Facts()))
}

// takeReversalSteps proposes each step when it becomes possible, until the reversal has ended or refundWait has passed.
func (c *billCall) takeReversalSteps(ctx context.Context) error {
	deadline := time.Now().Add(refundWait)
	for range billStepsMax {
		if c.isReversalDue() {
			if _, err := c.propose(ctx, c.newReversal()); err != nil {
				return err
			}
			if err := c.read(ctx); err != nil {
				return err
			}
		}
		if c.payment == nil {
			return nil
		}
		err := c.awaitPayment(ctx, time.Until(deadline), func(p *ledger.PaymentRecord) bool {
			return p.ReversalStep() != payment.ReversalWaits
		})
		if err != nil || !c.isReversalDue() {
			return err
		}
	}
	return nil
}

func (c *billCall) isReversalDue() bool {
	if c.record == nil || !c.record.IsReversed() {
		return true
	}
	if c.payment == nil {
		return false
	}
	step := c.payment.ReversalStep()
	return step == payment.ReversalCancels || step == payment.ReversalRefunds
}

// judgeReversal adds what other payments have paid. A cashier who has given up returns cash by that amount, so the
// result is pending while another payment could still pay this request's part of the bill.
func (c *billCall) judgeReversal(ctx context.Context) (client.BillResult, error) {
	result := c.result()
	if result.Result == client.ResultPending {
		return result, nil
	}
	if err := c.checkNothingLost(ctx); err != nil {
		return client.BillResult{}, err
	}
	others, err := c.sumOtherPayments(ctx)
	if err != nil {
		return client.BillResult{}, err
	}
	if result = c.addOthers(result, others); result.Final {
		result.Reason = cmp.Or(c.warnAboutPremium(ctx), result.Reason)
	}
	return result, nil
}

// addOthers is the part of judgeReversal that reads nothing.
func (c *billCall) addOthers(result client.BillResult, others otherPayments) client.BillResult {
	if others.open > 0 && c.isCrowdedOut(others.paid+others.open) {
		return newResult(client.ResultPending, client.ReasonOtherPayment, billIsInUse)
	}
	if others.paid > 0 && result.Result == client.ResultReversed {
		e := formatExplanation(
			"This request was reversed, but another request still pays %s yuan of the bill. If the bill is canceled, "+
				"reverse that request too.",
			"该请求已冲正，但另一个请求仍为该账单支付 %s 元。如账单已作废，请一并冲正那个请求。", others.paid)
		result.Reason, result.Message, result.MessageZH = client.ReasonOtherRequestPays, e.text, e.textZH
	}
	result.OthersPaid = others.paid.String()
	return result
}

// warnAboutPremium returns a reason if a cashier who has given up may have collected a premium twice. It is only a
// warning, because the home may mean that cashier's own cash. So the result does not wait for the home.
func (c *billCall) warnAboutPremium(ctx context.Context) string {
	if c.payment != nil && c.payment.IsConfirmed() {
		return "" // The premium was this payment's own.
	}
	premium, err := c.findPremium(ctx)
	switch {
	case err != nil, premium == wire.PremiumHeld:
		return reasonPremiumUnknown
	case premium == wire.PremiumPaid:
		return string(code.PremiumPaid)
	}
	return ""
}
