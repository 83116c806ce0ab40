package service

// This file reverses a request whose outcome the platform need not know. The steps are applied in
// fsm/apply/visit/closing.go.

import (
	"context"
	"time"

	"gongji/gateway/client"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/domain/payment"
	"gongji/gateway/internal/fsm/leader"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/serving/api"
)

// reasonPremiumUnknown says that a reversal could not find out whether another payment pays the same premium.
const reasonPremiumUnknown = "premium_unknown"

//nolint:gochecknoglobals // texts that nothing changes
var (
	requestIsReversed = explanation{
		"This request was reversed. Relatives pay nothing under it.",
		"该请求已冲正，家庭共济不为其付款。",
	}
	reversalIsWaiting = explanation{
		"The reversal is waiting for a payer's region. Call reverse again later.",
		"冲正正在等待共济人参保地，请稍后再次调用冲正。",
	}
	reversalHasFailed = explanation{
		"The request was reversed, but its refund has failed. Ask the region's operators, and do not return it in cash.",
		"该请求已冲正，但退费失败。请联系统筹区操作员，不要以现金退还。",
	}
)

// Reverse undoes whatever a request has done or could still do. It closes the request ID, and cancels or refunds its
// payment. It waits up to refundWait for the payers' regions. The result is pending if they need longer, and the next
// call then continues.
func (s *Service) Reverse(ctx context.Context, r *api.BillRequest) (api.BillOutcome, error) {
	ctx = leader.ShareReads(ctx)
	c := &billCall{BillRequest: r, s: s}
	if err := c.findReversible(ctx); err != nil {
		return api.BillOutcome{}, err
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
	return nil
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

// reversalResult says how far the reversal of the request's own payment has come.
func (c *billCall) reversalResult() client.BillResult {
	step := payment.ReversalDone
	var kept money.Amount
	if c.payment != nil {
		step = c.payment.ReversalStep()
		kept = c.payment.KeptSum()
	}
	result := newResult(client.ResultReversed, "", requestIsReversed)
	switch step {
	case payment.ReversalWaits, payment.ReversalCancels, payment.ReversalRefunds:
		return newResult(client.ResultPending, client.ReasonInProgress, reversalIsWaiting)
	case payment.ReversalFailed:
		result = newResult(client.ResultRefundFailed, "", reversalHasFailed)
	case payment.ReversalDone:
	}
	result.RelativesPaid = kept.String()
	return result
}

// judgeReversal adds what other payments have paid. A cashier who has given up returns cash by that amount, so the
// result is pending while another payment could still pay this request's part of the bill.
func (c *billCall) judgeReversal(ctx context.Context) (client.BillResult, error) {
	result := c.reversalResult()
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
	if others.open > 0 && c.isCrowdedOut(others.paid+others.open) {
		return newResult(client.ResultPending, client.ReasonOtherPayment, billIsInUse), nil
	}
	result.OthersPaid = others.paid.String()
	result.Reason = c.warnAboutPremium(ctx)
	return result, nil
}

// warnAboutPremium returns a reason if a cashier who has given up may have collected a premium twice. It is only a
// warning, because the home may mean that cashier's own cash. So the result does not wait for the home.
func (c *billCall) warnAboutPremium(ctx context.Context) string {
	if c.payment != nil && c.payment.IsConfirmed() {
		return "" // The premium was this payment's own.
	}
	premium, err := c.findPremium(ctx)
	switch {
	case err != nil, premium == premiumUndecided:
		return reasonPremiumUnknown
	case premium == premiumTaken:
		return string(code.PremiumPaid)
	}
	return ""
}
