package service

// This file has what settle and reverse share. Both read the request's records, propose the step that is due,
// and read again, until the records show a result. The log checks each step, so any number of calls can run at once.
//
// The difficult case is an unknown request ID. It usually means that nothing was paid, but a restore or the retention
// period can also remove a request. checkNothingLost excludes those causes before the ID is closed.

import (
	"context"
	"errors"
	"slices"
	"time"

	"gongji/gateway/client"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
	"gongji/gateway/internal/serving/api"
)

// billStepsMax limits the steps of one call, beyond which its result is pending. Only competing calls need over three.
const billStepsMax = 6

// billCall is one call of settle or reverse. It belongs to that request's goroutine.
type billCall struct {
	*api.BillRequest

	s       *Service
	outcome api.BillOutcome

	// These are the records as the last read has found them. Each is nil if there is none.
	record  *ledger.RequestRecord
	payment *ledger.PaymentRecord
	// mayLackShortfall means that a restore may have lost a shortfall of the payment, and its alarm is open.
	mayLackShortfall bool
}

// read reads the request's record and its payment. It fails while a recovery may still change either.
func (c *billCall) read(ctx context.Context) error {
	_, err := read(ctx, c.s, func(v ledger.View) (bool, error) { return true, c.readFrom(v) })
	return err
}

func (c *billCall) readFrom(v ledger.View) error {
	history, err := v.History()
	if err != nil {
		return err
	}
	if history.InRecovery() {
		return c.s.newRefusal(code.RegionRecovering)
	}
	c.record, err = v.Request(c.Key.Platform, c.Key.ID)
	if err != nil || c.record == nil || c.record.Result != ledger.RequestResultPayment {
		return err
	}
	c.payment, err = v.Payment(c.record.ID)
	switch {
	case err != nil:
		return err
	case c.payment == nil:
		return c.s.newRefusal(code.ArchiveUnavailable)
	case v.IsIncomplete(&history, c.payment.ID, c.payment):
		return c.s.newRefusal(code.RegionRecovering)
	case c.payment.Recovery == nil:
		return nil
	}
	marks := state.Keys(v.State, state.Key(state.KeyRecovery, ledger.PartUnproven+c.payment.ID), "", 1)
	a, err := v.Alarm(ledger.AlarmRecoveryIncomplete, c.payment.ID)
	c.mayLackShortfall = len(marks) > 0 && a != nil && a.IsOpen()
	return err
}

// awaitPayment waits at most the given time until enough reports true for the payment. It reads the records again.
func (c *billCall) awaitPayment(
	ctx context.Context, timeout time.Duration, enough func(*ledger.PaymentRecord) bool,
) error {
	if timeout <= 0 || enough(c.payment) {
		return nil
	}
	wait, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	return c.s.Exchange.WaitForChange(wait, c.payment.ID, func() (bool, error) {
		err := c.read(ctx)
		return err != nil || enough(c.payment), err
	})
}

// propose writes a command about the request. An archived payment must first be copied back into the state.
func (c *billCall) propose(ctx context.Context, command state.Command) (state.Outcome, error) {
	if c.payment != nil {
		if err := c.s.recallPayment(ctx, c.payment.ID); err != nil {
			return state.Outcome{}, err
		}
	}
	out, err := c.s.propose(ctx, command)
	c.outcome.Changed = c.outcome.Changed || err == nil && !out.Replay
	return out, err
}

// adoptLostPayment gives a recovered payment this request, if the tag in its ID shows that exactly this request created
// it. It reports whether there was such a payment. The payment is not confirmed, whatever the request says.
func (c *billCall) adoptLostPayment(ctx context.Context) (bool, error) {
	if !c.s.Ledger.InForce().History.MayBeRetry(c.Order.VisitDate) {
		return false, nil
	}
	o := c.Order
	o.AutoConfirm = false
	for key := range c.Variants {
		id := c.s.newPaymentID(key, &o)
		lost, err := readByID(ctx, c.s, ledger.View.FindLostPayment, id)
		if lost == nil {
			return false, err
		}
		if ledger.TagOf(lost.ID) != ledger.TagOf(id) {
			continue
		}
		command, err := c.s.retryCommand(key, id, &o)
		if err == nil {
			_, err = c.propose(ctx, command)
		}
		return true, err
	}
	return false, nil
}

// checkNothingLost returns an error while this request or its bill may have a payment that the state does not show.
func (c *billCall) checkNothingLost(ctx context.Context) error {
	if c.record == nil {
		if err := c.checkRetention(ctx); err != nil {
			return err
		}
	}
	id := c.s.newPaymentID(c.Key, &c.Order)
	_, err := read(ctx, c.s, func(v ledger.View) (bool, error) { return true, c.checkRecovered(v, id) })
	if err != nil {
		return err
	}
	return c.s.checkBillsKnown(ctx)
}

// checkRetention rejects an unknown request whose record may have been deleted because of its age. A reversal's date
// may be missing or wrong, so the bill's payments are checked too.
func (c *billCall) checkRetention(ctx context.Context) error {
	lastDeleted := date.Of(c.s.Now()).AddDays(-ledger.RequestDays)
	payments, err := c.s.PaymentsOfBill(ctx, c.Order.Institution, c.Order.Bill.ID)
	hasOldPayment := slices.ContainsFunc(payments, func(p api.BillPayment) bool {
		return p.Maker == c.Key.Platform && p.RequestID == c.Key.ID && date.Of(p.Created) <= lastDeleted
	})
	if hasOldPayment || c.Order.VisitDate.Valid() && c.Order.VisitDate <= lastDeleted {
		return code.RefuseWith(code.InvalidRequest, "/visit_date",
			"The visit was 400 or more days ago, so its request ID may have been deleted. Search for the bill's payments, "+
				"and refund them if necessary.",
			"就诊日期距今已满 400 天，其请求号可能已被删除。请按账单查询支付，必要时办理退费。")
	}
	return err
}

// checkRecovered is the part of checkNothingLost that reads the state. id has the tags of the request and its bill.
func (c *billCall) checkRecovered(v ledger.View, id string) error {
	history, err := v.History()
	if err != nil {
		return err
	}
	mayBeLost := history.MayBeRetry(c.Order.VisitDate)
	// The date in a reversal may be wrong, but its tag is right.
	isSuspect := v.HasUnsettledSuspect(&history, ledger.SuspectKey(id))
	if isIncomplete(history) && (mayBeLost || isSuspect) {
		return c.s.newRefusal(code.RegionRecovering)
	}
	lost, err := v.FindLostPayment(id)
	if lost == nil || c.record != nil {
		return err
	}
	// Either the recovery has only just found the payment, or the request has changed.
	return code.RefuseWith(code.Conflict, "",
		"A payment with this request ID was recovered after a restore. Send exactly the stored request.",
		"还原之后找回了使用该请求号的支付，请原样发送所保存的请求。")
}

// otherPayments is what the payments of other requests use of the bill.
type otherPayments struct {
	paid money.Amount // paid is confirmed, and is not being returned.
	open money.Amount // open belongs to the payments for which this request must wait.
	// alien belongs to other or canceled bills with the same ID. It pays nothing of this bill, but the log counts it.
	alien money.Amount
}

func (c *billCall) sumOtherPayments(ctx context.Context) (otherPayments, error) {
	payments, err := c.s.PaymentsOfBill(ctx, c.Order.Institution, c.Order.Bill.ID)
	return c.sumOthers(payments), err
}

func (c *billCall) sumOthers(payments []api.BillPayment) otherPayments {
	facts := c.Order.Facts()
	if c.payment != nil {
		facts = c.payment.BillFacts()
	}
	var sum otherPayments
	for _, p := range payments {
		if c.payment != nil && p.ID == c.payment.ID {
			continue
		}
		sum.alien += p.Settled
		if p.Facts.IsOtherBill(facts) {
			sum.alien += p.Paid + p.Open
			continue
		}
		sum.paid += p.Paid
		if c.mustAwait(p) {
			sum.open += p.Open
		}
	}
	return sum
}

// mustAwait reports whether another payment can still change this request's result. A reversal waits only for earlier
// payments that can still be confirmed, so that the bill's next request does not make it pending again.
func (c *billCall) mustAwait(p api.BillPayment) bool {
	if c.record == nil || !c.record.IsReversed() {
		return p.Open > 0
	}
	return p.IsUndecided && p.Created.Before(c.record.Closing.At)
}

// payableAmount returns the part of the bill that relatives may pay.
func (c *billCall) payableAmount() money.Amount {
	return c.Order.Bill.SelfBorne.Less(c.Order.Bill.OwnPaid)
}

// cashDue returns what the patient pays if relatives pay nothing under this request.
func (c *billCall) cashDue() money.Amount { return min(c.Order.Amount, c.payableAmount()) }

// result returns the request's result as the last read has found it.
func (c *billCall) result() client.BillResult {
	if c.record == nil {
		return ResultOf(nil, c.payment)
	}
	return ResultOf(c.record.Closing, c.payment)
}

// isCrowdedOut reports whether other payments with the given sum leave less of the bill than this request asks for.
func (c *billCall) isCrowdedOut(others money.Amount) bool {
	return others > 0 && others+c.Order.Amount > c.payableAmount()
}

// conflict is the error for a request ID that the platform has used for something else.
func (c *billCall) conflict() error {
	return c.s.newExplainedRefusal(code.Conflict,
		"This request ID was already used for another request, so this call has changed nothing. Check that you "+
			"sent the stored request, and that your program gives each request a new ID.",
		"该请求号已用于其他请求，本次调用未作任何更改。请核对发送的是否为所保存的请求，以及程序是否为每个请求生成新的请求号。")
}

// finish completes a result with the request and its payment.
func (c *billCall) finish(r client.BillResult) api.BillOutcome {
	r.RequestID = c.Key.ID
	r.BillID = c.Order.Bill.ID
	if c.payment != nil {
		r.Payment = new(c.s.clientPayment(c.payment))
	}
	c.outcome.BillResult = r
	return c.outcome
}

// asAPIError returns the rejection in an error, or nil if the error is not one.
func asAPIError(err error) *api.Error {
	if r, ok := code.AsRefusal(err); ok {
		return &api.Error{Code: r.Code, Field: r.Field, Detail: r.Detail, DetailZH: r.DetailZH}
	}
	e, _ := errors.AsType[*api.Error](err)
	return e
}
