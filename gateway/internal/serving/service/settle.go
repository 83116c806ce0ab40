package service

// This file settles a bill: it holds and confirms the money, and states a final result. Start reading at Settle.

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"gongji/consensus"
	"gongji/gateway/client"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/domain/payment"
	"gongji/gateway/internal/domain/policy"
	"gongji/gateway/internal/formats/wire"
	"gongji/gateway/internal/fsm/leader"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/serving/api"
)

// These messages explain the results that have no error code or decline.
//
//nolint:gochecknoglobals // texts that nothing changes
var (
	billWasReleased = explanation{"The payment was canceled or has expired.", "该支付已取消或已过期。"}
	premiumWasPaid  = explanation{
		"Another payment has paid this person's premium for the insured year, or is paying it. Collect nothing. " +
			"The premium is due again only if that payment is canceled.",
		"该参保人本参保年度的保费已由另一笔支付缴纳或正在缴纳，请勿收取。只有那笔支付被取消，保费才需要另行缴纳。",
	}
	premiumIsNotDue = explanation{
		"The person's home region states that no premium is due for this insured year. Collect nothing.",
		"参保地核定此人该参保年度无需缴费，请勿收取。",
	}
	billMayBePaid = explanation{
		"This request may have been paid before a restore. Collect nothing, and ask the region's operators.",
		"该请求可能在还原之前已经付款。请勿收款，并联系统筹区操作员。",
	}
	billIsInUse = explanation{
		"Another payment of this bill or premium has not ended yet. Collect nothing, and try again later.",
		"该账单或保费的另一笔支付尚未办结。请勿收款，稍后重试。",
	}
)

// Settle pays a stored request, or continues the payment that it already has. If the request cannot pay, Settle closes
// its ID before it says so. It waits at most the given time for the captures of a paid bill.
//
// An error means that the result is not known yet. The platform then calls again, or reverses the request.
func (s *Service) Settle(ctx context.Context, r *api.BillRequest, wait time.Duration) (api.BillOutcome, error) {
	ctx = leader.ShareReads(ctx)
	c := &billCall{BillRequest: r, s: s}
	var rejection error
	if !s.HasRequest(c.Key) {
		rejection = c.beginPayment(ctx, wait)
	}
	if p := c.payment; p != nil && p.IsConfirmed() && p.Reversal == nil && p.CompleteBy.IsZero() {
		// Nearly every bill ends here. Only a reversed or completed payment can be confirmed and have a Closing.
		return c.finish(c.result()), nil
	}
	if errors.Is(rejection, consensus.ErrBusy) {
		// An overloaded node avoids the round trip to the followers that a read needs.
		return api.BillOutcome{}, rejection
	}
	for range billStepsMax {
		result, err := c.takeSettleStep(ctx, rejection, wait)
		if err != nil {
			return api.BillOutcome{}, err
		}
		if result != nil {
			return c.finish(*result), nil
		}
	}
	return c.finish(newResult(client.ResultPending, client.ReasonInProgress, billIsUndecided)), nil
}

// beginPayment creates the request's payment, and waits for its holds and captures. It returns the reason if there is
// no payment.
func (c *billCall) beginPayment(ctx context.Context, wait time.Duration) error {
	if found, err := c.adoptLostPayment(ctx); found || err != nil {
		return err
	}
	if c.Invalid != nil {
		return c.Invalid
	}
	o := c.Order
	// Confirming automatically saves a log entry. But a completion would inherit that, and only its caller may choose it.
	o.AutoConfirm = o.Purpose != policy.PurposeEmergency
	in := c.s.newPass(c.Key.Platform)
	defer in.leave()
	command, err := c.s.paymentCommand(ctx, in, c.Key, &o)
	if err != nil {
		return err
	}
	out, err := in.propose(ctx, command)
	if err != nil || out.Replay {
		return err
	}
	c.outcome.Changed = true
	c.outcome.Began = true
	c.payment, err = c.s.awaitRecord(ctx, out.ID, holdsWait, func(p *ledger.PaymentRecord) bool {
		in.followLegs(p)
		return p.IsConfirmed() || hasAnswer(p)
	})
	in.leave()
	if err == nil && wait > 0 && !hasCaptures(c.payment) {
		c.payment, err = c.s.awaitRecord(ctx, out.ID, wait, hasCaptures)
	}
	return err
}

func hasCaptures(p *ledger.PaymentRecord) bool { return p.State != payment.Capturing }

// takeSettleStep reads the request and does what is due. It returns nil after a step that needs another read.
// rejection is why beginPayment has created no payment. It counts only if no other call has created one either.
func (c *billCall) takeSettleStep(
	ctx context.Context, rejection error, wait time.Duration,
) (*client.BillResult, error) {
	if err := c.read(ctx); err != nil {
		return nil, err
	}
	if c.record == nil {
		return c.closeRejected(ctx, rejection)
	}
	if !c.isOwnRecord() {
		return nil, c.conflict()
	}
	if err := c.awaitProgress(ctx, wait); err != nil {
		return nil, err
	}
	switch p := c.payment; {
	case c.record.Closing != nil:
		return new(c.closedResult()), nil
	case c.mayLackShortfall:
		return new(newResult(client.ResultPending, client.ReasonInProgress, billMayBePaid)), nil
	case p.State == payment.Held && !p.MayBeCompletion():
		return nil, c.confirm(ctx)
	case p.IsUnpaid() && !isBlockingPremium(p):
		return c.closeUnpaid(ctx)
	}
	return new(c.result()), nil
}

// isBlockingPremium reports whether a premium is still being released. Until then, the home reports only this payment,
// even if the person has paid in another way.
func isBlockingPremium(p *ledger.PaymentRecord) bool {
	return p.Purpose.Premium() && p.UsedAmount() > 0
}

// isOwnRecord reports whether the record under the request's ID belongs to this request. A reversal may have had other
// content, so only its bill is compared.
func (c *billCall) isOwnRecord() bool {
	if c.record.IsReversed() {
		return c.record.IsForBill(c.newReversal(), c.payment)
	}
	for key := range c.Variants {
		if c.record.Matches(&key) {
			return true
		}
	}
	return false
}

// awaitProgress waits for the holds that another call has requested, and then for the captures of a confirmed payment.
func (c *billCall) awaitProgress(ctx context.Context, wait time.Duration) error {
	if c.record.Closing != nil {
		return nil
	}
	err := c.awaitPayment(ctx, holdsWait, func(p *ledger.PaymentRecord) bool { return p.State != payment.Requested })
	if err != nil {
		return err
	}
	return c.awaitPayment(ctx, wait, hasCaptures)
}

// confirm confirms a held payment. It is no error if another decision comes first, because the next read shows that.
func (c *billCall) confirm(ctx context.Context) error {
	// No platform can use this request ID, because a colon is not allowed in one.
	key := ledger.Request{Platform: c.Key.Platform, ID: c.Key.ID + ":confirm", Auth: c.Key.Auth}
	out, err := c.propose(ctx, &ledger.Confirm{Request: key, PaymentID: c.payment.ID, All: true})
	if out.Code == code.WrongState || out.Code == code.Expired {
		return nil
	}
	return err
}

// closeRejected closes a request that has no payment, if the rejection was about its content or a rule. It returns any
// other rejection, such as an outage or overload, so that the platform can try again.
func (c *billCall) closeRejected(ctx context.Context, rejection error) (*client.BillResult, error) {
	if !endsRequest(rejection) {
		return nil, cmp.Or(rejection, consensus.ErrNoLeader) // Without a rejection, the node's own state was unreadable.
	}
	e := asAPIError(rejection)
	return c.close(ctx, ledger.Closing{
		Reason:    e.Code,
		Field:     e.Field,
		Message:   cmp.Or(e.Detail, e.Code.Message()),
		MessageZH: cmp.Or(e.DetailZH, e.Code.MessageZH()),
	})
}

// endsRequest reports whether an error is about a request's content or a rule.
func endsRequest(err error) bool {
	e := asAPIError(err)
	return e != nil && e.Code.EndsRequest()
}

// closeUnpaid closes a request whose payment was declined, canceled or has expired.
func (c *billCall) closeUnpaid(ctx context.Context) (*client.BillResult, error) {
	if slices.ContainsFunc(c.payment.Declines, func(d payment.Decline) bool { return d.Code == code.PremiumPaid }) {
		return c.close(ctx, ledger.Closing{Reason: code.PremiumPaid})
	}
	shown := c.s.clientPayment(c.payment)
	why := cmp.Or(shown.DeclineReason, billWasReleased.reason(code.Code(shown.Status), ""))
	return c.close(ctx, ledger.Closing{Reason: code.Code(why.Code), Message: why.Message, MessageZH: why.MessageZH})
}

// close writes the result of a request that has not paid. why has the rejection or the decline. While the result
// depends on another payment that has not ended, close writes nothing and returns a pending result.
func (c *billCall) close(ctx context.Context, why ledger.Closing) (*client.BillResult, error) {
	if err := c.checkNothingLost(ctx); err != nil {
		return nil, err
	}
	if c.record == nil && c.Order.IDError != nil {
		return nil, c.Order.IDError
	}
	premium, err := c.findPremium(ctx)
	if err != nil {
		return nil, err
	}
	others, err := c.sumOtherPayments(ctx)
	if err != nil {
		return nil, err
	}
	closing, isFinal := c.chooseClosing(why, premium, others)
	if !isFinal {
		return new(newResult(client.ResultPending, client.ReasonOtherPayment, billIsInUse)), nil
	}
	closing.Institution = c.Order.Institution
	closing.BillID = c.Order.Bill.ID
	closing.OthersPaid = others.paid
	if closing.Result == ledger.ClosedNotPaid && others.paid > 0 {
		e := explanation{closing.Message, closing.MessageZH}.add(formatExplanation(
			"Other requests have paid %s yuan of this bill, so check that the cash was not collected with them.",
			"其他请求已为该账单支付 %s 元，须核实现金是否已随之收取。", others.paid))
		closing.Message, closing.MessageZH = e.text, e.textZH
	}
	command := &ledger.CloseRequest{Request: c.Key, Closing: closing}
	if c.payment != nil {
		command.PaymentID = c.payment.ID
	}
	out, err := c.propose(ctx, command)
	c.outcome.Began = c.outcome.Began || c.record == nil && !out.Replay
	return nil, err
}

// chooseClosing decides between not_paid and already_paid. It reports false if neither is certain yet.
func (c *billCall) chooseClosing(
	why ledger.Closing, premium wire.PremiumState, others otherPayments,
) (ledger.Closing, bool) {
	isBillFull := why.Reason == code.AmountExceedsSelfBorne && c.Order.Amount <= c.payableAmount()
	switch {
	case c.isCrowdedOut(others.paid):
		return newAlreadyPaid(code.AmountExceedsSelfBorne, formatExplanation(
			"Other payments have already paid %s yuan under this bill ID, so collect nothing for this request. "+
				"Check that they are for the same bill, and whether the rest was collected.",
			"该账单号下已有其他支付付款 %s 元，本请求请勿收款。请核对那些支付是否属于同一张账单，以及其余部分是否已收取。",
			others.paid)), true
	case c.isCrowdedOut(others.paid + others.open), premium == wire.PremiumHeld:
		return why, false
	case premium == wire.PremiumNotDue:
		return newAlreadyPaid(code.InvalidAmount, premiumIsNotDue), true
	case premium == wire.PremiumPaid, why.Reason == code.PremiumPaid && c.payment != nil:
		// A payer's region also declines with that code if it has paid the premium at the person's former home.
		return newAlreadyPaid(code.PremiumPaid, premiumWasPaid), true
	case isBillFull && c.isCrowdedOut(others.paid+others.open+others.alien):
		return c.newNotPaid(client.ReasonBillIDReused, "/bill/id", formatExplanation(
			"The bill ID %q was already used for an earlier bill.", "账单号“%s”已用于先前的账单。", c.Order.Bill.ID)), true
	case isBillFull, why.Reason == code.PremiumPaid:
		// The other payment is being released, or has just ended. This request has no payment, so a later call can pay.
		return why, false
	}
	return c.newNotPaid(why.Reason, why.Field, explanation{why.Message, why.MessageZH}.withoutAdvice()), true
}

func newAlreadyPaid(reason code.Code, e explanation) ledger.Closing {
	return ledger.Closing{Result: ledger.ClosedAlreadyPaid, Reason: reason, Message: e.text, MessageZH: e.textZH}
}

func (c *billCall) newNotPaid(reason code.Code, field string, why explanation) ledger.Closing {
	e := describeAmounts(0, c.cashDue()).add(why)
	closing := ledger.Closing{
		Result: ledger.ClosedNotPaid, Reason: reason, Field: field, Message: e.text, MessageZH: e.textZH,
	}
	if c.s.Ledger.InForce().Format >= ledger.FormatResults {
		closing.CashDue = c.cashDue()
	}
	return closing
}

// closedResult is the result of a closed request as settle shows it. Only reverse reports a failed refund.
func (c *billCall) closedResult() client.BillResult {
	r := c.result()
	switch r.Result {
	case client.ResultReversed, client.ResultRefundFailed:
		r.Result = client.ResultReversed
		r.CashDue = money.Amount(0).String()
	case client.ResultNotPaid:
		r.CashDue = c.cashDue().String() // An older record lacks it.
	}
	return r
}
