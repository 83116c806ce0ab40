package simtest_test

// This file plays cashiers who end their bills with settle and reverse.

import (
	"errors"
	"net/http"
	"slices"
	"time"

	"gongji/gateway/client"
)

// storedRequest is a payment request that a cashier has settled or reversed, and what the cashier was told.
type storedRequest struct {
	bill *bill
	form client.PaymentRequest

	settled  toldResult // the first final result of settle other than "reversed"
	reversed toldResult // the first final result of reverse

	isGivenUp   bool // the cashier has decided to reverse it
	isUnguarded bool // a restore may have lost its closing, so it may not be settled before it is reversed
	isEmergency bool // it was shown as an emergency that can be completed
}

// toldResult is a final result. It is zero if there is none, or if a restore may have lost it.
type toldResult struct {
	client.BillResult

	at time.Time
}

func (s *swarm) storeRequest(b *bill, form client.PaymentRequest) *storedRequest {
	i := slices.IndexFunc(s.stored, func(q *storedRequest) bool { return q.form.RequestID == form.RequestID })
	if i >= 0 {
		return s.stored[i]
	}
	q := &storedRequest{bill: b, form: form}
	s.stored = append(s.stored, q)
	return q
}

// newStoredCall prepares settle or reverse. The call stays open until it has a final result or is rejected.
func (s *swarm) newStoredCall(q *storedRequest, call string, note func(*client.BillResult)) *request {
	b := q.bill
	var r *request
	r = newRequest(b.at, http.MethodPost, "/v1/payments/"+call, q.form, func(result *client.BillResult) {
		s.tell("%s is %s %s, cash due %q", result.RequestID, result.Result, result.Reason, result.CashDue)
		s.outside.expectNoError(s.addResult(b, result))
		if result.Payment != nil {
			s.notePayment(b, result.Payment)
			q.isEmergency = q.isEmergency || result.Payment.CompletableUntil != ""
		}
		r.isOpen = !result.Final
		if result.Final {
			note(result)
		}
	})
	r.once, r.idUsed = b.platform, b.created
	r.mayBeDone = true // Even an error without an effect means "pending" to a cashier.
	return r
}

// addResult records a response. The audit does not show what operators have repaid, so package testnet/check would
// take it for money that a reversed request has kept. checkUnpaidRequests judges such a result.
func (s *swarm) addResult(b *bill, r *client.BillResult) error {
	if r.Result == client.ResultReversed && r.Payment != nil && b.findRepaid(r.Payment.PaymentID) > 0 {
		return s.outside.journal.AddPayment(b.at.code, r.Payment)
	}
	return s.outside.journal.AddResult(b.at.code, r)
}

func (s *swarm) settle(q *storedRequest) error {
	call := pickOne(s.dice, []string{"settle", "settle?wait=2"})
	r := s.newStoredCall(q, call, func(result *client.BillResult) { s.noteSettled(q, result) })
	r.isWithheld = func() bool { return q.isUnguarded }
	return s.sendPrepared(r)
}

func (s *swarm) reverse(q *storedRequest) error {
	q.isGivenUp = true
	return s.sendPrepared(s.newStoredCall(q, "reverse", func(result *client.BillResult) { s.noteReversed(q, result) }))
}

// settlePayment settles a new bill, or one that POST /v1/payments has begun.
func (s *swarm) settlePayment() error {
	b := s.drawBill()
	if s.oneIn(6) {
		b.form.Purpose = "emergency"
	}
	isBegun := s.oneIn(3)
	if isBegun && !s.oneIn(4) {
		b.form.Confirm = client.ConfirmManual
		b.form.DecideWithinSeconds = new(10 + s.dice.IntN(60))
	}
	q := s.storeRequest(b, b.form)
	if s.oneIn(2) {
		q.form.Confirm = "" // It is the same request with any value.
	}
	settle := func() error {
		s.later("continueBill", func() error { return s.continueBill(q) })
		return s.settle(q)
	}
	if !isBegun {
		return settle()
	}
	if err := allowNoEffect(s.sendForBill(b, "", b.form)); err != nil {
		return err
	}
	return s.nowOrLater("settlePayment", settle)
}

// reversePayment reverses an earlier request, or a new one that is unknown, held, captured or partly refunded.
func (s *swarm) reversePayment() error {
	reverse := func(b *bill) error {
		q := s.storeRequest(b, b.form)
		s.later("continueBill", func() error { return s.continueBill(q) })
		return s.reverse(q)
	}
	if s.oneIn(3) {
		return withOne(s, s.bills, func(*bill) bool { return true }, reverse)
	}
	b := s.drawBill()
	var err error
	switch s.dice.IntN(4) {
	case 0: // The request has not arrived yet.
	case 1:
		b.form.Confirm = client.ConfirmManual
		err = s.sendForBill(b, "", b.form)
	default:
		err = s.settle(s.storeRequest(b, b.form))
		if err == nil && b.isPaid() && s.oneIn(2) {
			err = s.refundBill(b)
		}
	}
	if err = allowNoEffect(err); err != nil {
		return err
	}
	return reverse(b)
}

// continueBill sends what can follow a result: late and repeated calls, a completion, or another request for the bill.
func (s *swarm) continueBill(q *storedRequest) error {
	b := q.bill
	var err error
	switch {
	case b.last.CompletableUntil != "":
		form := client.Completion{RequestID: s.newID("complete"), Confirm: client.ConfirmAuto}
		err = s.sendForBill(b, "/"+b.last.PaymentID+"/complete", form)
	case q.isGivenUp && s.oneIn(3):
		err = s.reverse(q)
	case q.reversed.Final && s.oneIn(2):
		late := s.newBillRequest(b, "", q.form)
		late.once, late.idUsed = b.platform, b.created
		err = s.sendPrepared(late)
	}
	if err = errors.Join(allowNoEffect(err), allowNoEffect(s.settle(q))); err != nil || s.oneIn(2) {
		return err
	}
	if !q.settled.Final && !q.reversed.Final { // A cashier reverses an unfinished request before sending another one.
		if err = allowNoEffect(s.reverse(q)); err != nil || !q.reversed.Final {
			return err
		}
	}
	form := q.form
	form.RequestID = s.newID("again")
	return s.settle(s.storeRequest(b, form))
}

func allowNoEffect(err error) error {
	if errors.Is(err, errNoEffect) {
		return nil
	}
	return err
}

// forgetLostResults drops the results that a region's restore may have lost. It returns the requests that the platform
// has to reverse before it retries anything.
func (s *swarm) forgetLostResults(r *region) []*storedRequest {
	var closed []*storedRequest
	for _, q := range s.stored {
		if q.bill.at != r {
			continue
		}
		if q.settled.Final && !q.settled.at.Before(r.backupEnd) {
			q.isUnguarded = q.isUnguarded || q.settled.Result != client.ResultPaid && !q.mayBeCompleted()
			q.settled = toldResult{}
		}
		if q.reversed.Final && !q.reversed.at.Before(r.backupEnd) {
			q.isUnguarded = true
			q.reversed = toldResult{}
		}
		if q.isUnguarded {
			closed = append(closed, q)
		}
	}
	return closed
}

func (q *storedRequest) mayBeCompleted() bool {
	return q.isEmergency && q.settled.Result == client.ResultNotPaid
}

func (s *swarm) reverseAll(closed []*storedRequest) error {
	for _, q := range closed {
		if err := allowNoEffect(s.reverse(q)); err != nil {
			return err
		}
	}
	return nil
}
