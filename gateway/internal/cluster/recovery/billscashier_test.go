//go:build integration

package recovery_test

// This file is the platform of the random test in bills_test.go. It follows docs/guides/hospital.md, and
// knows only its own requests and their responses.

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"gongji/gateway/client"
	"gongji/gateway/internal/domain/money"
)

const (
	reverseGivenUp rule = "reverse a request that is given up"
	reverseFirst   rule = "reverse before another request is sent"
)

// tillBill is a bill as the platform stores it.
type tillBill struct {
	id, kind string
	form     client.PaymentRequest
	grants   []string
	payers   []string // Only the judge reads this.

	requests   []*tillRequest
	due        money.Amount // the amount, less the refunds that are done
	cash       money.Amount // collected and not returned
	isCanceled bool         // All cash was returned.
	isOpen     bool         // A worker was still waiting for a result when the test ended.
	isExposed  bool         // It had a response that the restore has lost. Only the judge reads this.
}

// tillRequest is a stored payment request.
type tillRequest struct {
	bill *tillBill
	form client.PaymentRequest

	decided     chan struct{}     // closed when a result or the decision to give up is stored
	result      client.Settlement // not final if the cashier has given up
	isReversing bool
	reversal    client.Settlement
	endedAt     time.Time
	payment     string
	kept        money.Amount // what its payment should have in the daily bill, including a shortfall
}

// serve is the work of one patient's cashiers.
func (d *billsRun) serve(ctx context.Context, b *tillBill) {
	d.dawdle(ctx, rushTime)
	var last *tillRequest
	switch b.kind {
	case "split":
		d.pay(ctx, b, 60_00)
		last = d.pay(ctx, b, billAmount-60_00)
	case "race":
		last = d.payAtTwoWindows(ctx, b)
	default:
		last = d.pay(ctx, b, billAmount)
	}
	isPaid := last.result.Result == client.ResultPaid
	d.dawdle(ctx, draw(d, 100*time.Millisecond, 5*time.Second))
	switch next := draw(d, "", "again", "again", "refund"); {
	case next == "again" && b.kind == "whole" && isPaid && b.cash == 0:
		d.payAgain(ctx, b)
	case next == "refund" && isPaid:
		d.workers.Go(func() { d.refund(ctx, last, 10_00) })
		d.dawdle(ctx, time.Second)
	}
	if draw(d, true, false, false) {
		d.cancelBill(ctx, b)
	}
}

// pay gets an amount from relatives or in cash, and returns the last request for it. If a request is pending for too
// long, the patient pays cash or goes to another window.
func (d *billsRun) pay(ctx context.Context, b *tillBill, amount money.Amount) *tillRequest {
	r := d.begin(ctx, b, amount)
	if !d.giveUpLater(ctx, r) {
		d.collect(b, parseYuan(r.result.CashDue))
		return r
	}
	if draw(d, true, false) && ctx.Err() == nil {
		if d.omitted == reverseFirst {
			defer d.reverse(ctx, r)
			return d.pay(ctx, b, amount)
		}
		// The other window sends nothing while this request may still keep money.
		if d.reverse(ctx, r).Result == client.ResultReversed {
			return d.pay(ctx, b, amount)
		}
	}
	d.collect(b, amount)
	if d.omitted != reverseGivenUp {
		d.reverse(ctx, r)
	}
	return r
}

// payAgain is a second window that does not know that relatives have paid the whole bill.
func (d *billsRun) payAgain(ctx context.Context, b *tillBill) {
	r := d.begin(ctx, b, billAmount)
	if !d.giveUpLater(ctx, r) {
		d.collect(b, parseYuan(r.result.CashDue))
		return
	}
	d.collect(b, billAmount)
	d.collect(b, -parseYuan(d.reverse(ctx, r).OthersPaid))
}

// payAtTwoWindows sends two requests that know nothing of each other. The patient pays cash only once, and shows the
// receipt of a paid request. It returns the request that decides the cash.
func (d *billsRun) payAtTwoWindows(ctx context.Context, b *tillBill) *tillRequest {
	both := []*tillRequest{d.begin(ctx, b, billAmount), d.begin(ctx, b, billAmount)}
	for _, r := range both {
		select {
		case <-r.decided:
		case <-ctx.Done():
			d.decide(r, client.Settlement{})
		}
	}
	r := both[0]
	for _, result := range []string{client.ResultAlreadyPaid, client.ResultPaid} {
		if i := slices.IndexFunc(both, func(r *tillRequest) bool { return r.result.Result == result }); i >= 0 {
			r = both[i]
		}
	}
	d.collect(b, parseYuan(r.result.CashDue))
	return r
}

func (d *billsRun) collect(b *tillBill, cash money.Amount) {
	d.store(func() { b.cash += cash })
	d.note("%s: %d fen in cash", b.id, cash)
}

// begin stores a request, and lets several workers send it.
func (d *billsRun) begin(ctx context.Context, b *tillBill, amount money.Amount) *tillRequest {
	r := &tillRequest{bill: b, form: b.form, decided: make(chan struct{})}
	r.form.Amount, r.form.Confirm = amount.String(), draw(d, "", client.ConfirmManual, client.ConfirmAuto)
	d.store(func() {
		r.form.RequestID = fmt.Sprint(b.id, "-", len(b.requests))
		b.requests = append(b.requests, r)
	})
	d.note("%s: stored for %s, confirm %q", r.form.RequestID, amount, r.form.Confirm)
	for range draw(d, 1, 2, 3) {
		d.workers.Go(func() { d.settle(ctx, r) })
	}
	if b.kind == "emergency" {
		d.workers.Go(func() { d.complete(ctx, r) })
	} else if draw(d, true, false) {
		d.workers.Go(func() { d.useReleasedCalls(ctx, r) })
	}
	return r
}

func (r *tillRequest) isDecided() bool {
	select {
	case <-r.decided:
		return true
	default:
		return false
	}
}

// decide stores a final result, or the decision to give up. Only the first one counts, and decide reports that.
func (d *billsRun) decide(r *tillRequest, s client.Settlement) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	if r.isDecided() {
		return false
	}
	r.result, r.isReversing, r.endedAt = s, !s.Final, time.Now()
	if s.Result == client.ResultPaid {
		r.payment, r.kept = s.Payment.PaymentID, parseYuan(r.form.Amount)-parseYuan(s.CashDue)
	}
	close(r.decided)
	return true
}

// giveUpLater waits for a result as long as the patient does. It reports whether the cashier has given up.
func (d *billsRun) giveUpLater(ctx context.Context, r *tillRequest) bool {
	select {
	case <-r.decided:
	case <-time.After(d.drawTime(draw(d, time.Second, 4*time.Second, 20*time.Second, 24*time.Hour))):
	case <-ctx.Done():
	}
	return d.decide(r, client.Settlement{})
}

// persist repeats a call until it reports a result. It marks the bill as open if the test ends first.
func (d *billsRun) persist(ctx context.Context, b *tillBill, call func() bool) {
	for pause := 500 * time.Millisecond; d.dawdle(ctx, pause); pause = min(2*pause, time.Minute) {
		if call() {
			return
		}
	}
	d.store(func() { b.isOpen = true })
}

func (d *billsRun) settle(ctx context.Context, r *tillRequest) {
	d.dawdle(ctx, draw(d, time.Millisecond, time.Millisecond, 3*time.Second))
	d.persist(ctx, r.bill, func() bool {
		if r.isDecided() {
			return true
		}
		s := d.cashier.Settle(ctx, r.form)
		d.note("%s: settle is %s %s, cash %q", r.form.RequestID, s.Result, s.Reason, s.CashDue)
		if s.Final {
			d.decide(r, s)
		}
		return d.hasResult(r, s)
	})
}

// useReleasedCalls creates the payment, and may confirm or cancel it. It leaves every other result to settle.
func (d *billsRun) useReleasedCalls(ctx context.Context, r *tillRequest) {
	d.dawdle(ctx, 200*time.Millisecond)
	p, err := d.cashier.CreatePayment(ctx, r.form)
	if err == nil && p.Status == client.PaymentHeld {
		switch id := r.form.RequestID + "-decision"; draw(d, "confirm", "confirm", "cancel", "") {
		case "confirm":
			p, err = d.cashier.Confirm(ctx, p.PaymentID, client.Confirmation{RequestID: id}, 0)
		case "cancel":
			p, err = d.cashier.Cancel(ctx, p.PaymentID, id)
		}
	}
	d.note("%s: the released calls end with %s %s", r.form.RequestID, p.Status, codeOf(err))
	if err == nil && isConfirmed(&p) {
		d.decide(r, client.Settlement{Final: true, Result: client.ResultPaid, CashDue: p.CashDue, Payment: &p})
	}
}

func isConfirmed(p *client.Payment) bool {
	return p.Status == client.PaymentCapturing || p.Status == client.PaymentCaptured
}

// insist repeats a released call until it returns a payment that is no longer requested, or a rejection.
func (d *billsRun) insist(ctx context.Context, r *tillRequest, call func() (client.Payment, error)) client.Payment {
	var p client.Payment
	d.persist(ctx, r.bill, func() bool {
		var err error
		p, err = call()
		d.note("%s: a step of the completion ends with %s %s", r.form.RequestID, p.Status, codeOf(err))
		return err == nil && p.Status != client.PaymentRequested || isRejection(err)
	})
	return p
}

// complete completes a declined emergency with all grants, and returns the cash if that pays the bill.
func (d *billsRun) complete(ctx context.Context, r *tillRequest) {
	p := d.insist(ctx, r, func() (client.Payment, error) { return d.cashier.CreatePayment(ctx, r.form) })
	if p.CompletableUntil == "" || !d.dawdle(ctx, draw(d, time.Millisecond, 5*time.Second)) {
		return
	}
	id, form := p.PaymentID, client.Completion{
		RequestID: r.form.RequestID + "-completion", Grants: r.bill.grants,
		Confirm: draw(d, client.ConfirmAuto, client.ConfirmManual, client.ConfirmManual),
	}
	p = d.insist(ctx, r, func() (client.Payment, error) { return d.cashier.Complete(ctx, id, form) })
	if p.Status == client.PaymentHeld && d.dawdle(ctx, 3*time.Second) {
		p = d.decideCompletion(ctx, r, id)
	}
	<-r.decided
	if isConfirmed(&p) && r.result.Result == client.ResultNotPaid {
		d.store(func() { r.payment, r.kept = id, billAmount })
		d.collect(r.bill, -billAmount)
	}
}

// decideCompletion confirms or cancels a held completion, and returns the payment.
func (d *billsRun) decideCompletion(ctx context.Context, r *tillRequest, id string) client.Payment {
	form, confirms := client.Confirmation{RequestID: r.form.RequestID + "-decision"}, draw(d, true, false)
	d.insist(ctx, r, func() (client.Payment, error) {
		if confirms {
			return d.cashier.Confirm(ctx, id, form, 0)
		}
		return d.cashier.Cancel(ctx, id, form.RequestID)
	})
	p := d.insist(ctx, r, func() (client.Payment, error) { return d.cashier.Payment(ctx, id) })
	if !confirms && isConfirmed(&p) && !p.Recovered {
		d.fail("confirmed: only settle can have confirmed the completion of %s", r.form.RequestID)
	}
	return p
}

func (d *billsRun) refund(ctx context.Context, r *tillRequest, amount money.Amount) {
	form := client.RefundRequest{RequestID: r.form.RequestID + "-refund", Amount: amount.String(), Reason: "returned"}
	d.persist(ctx, r.bill, func() bool {
		got, err := d.cashier.CreateRefund(ctx, r.result.Payment.PaymentID, form)
		d.note("%s: %s %s", form.RequestID, got.Status, codeOf(err))
		if err != nil || got.Status == client.RefundRequested {
			return isRejection(err)
		}
		for _, leg := range got.Legs {
			if leg.Status == client.RefundDone {
				d.store(func() {
					r.bill.due -= parseYuan(leg.Amount)
					r.kept -= parseYuan(leg.Amount)
				})
			}
		}
		return true
	})
}

// cancelBill returns the cash, and reverses all requests.
func (d *billsRun) cancelBill(ctx context.Context, b *tillBill) {
	d.note("%s is canceled", b.id)
	d.store(func() { b.isCanceled = true })
	for _, r := range b.requests {
		d.workers.Go(func() { d.reverse(ctx, r) })
	}
}

// reverse stores the decision, lets one or two workers reverse the request, and returns the final result.
func (d *billsRun) reverse(ctx context.Context, r *tillRequest) client.Settlement {
	d.store(func() { r.isReversing = true })
	var workers sync.WaitGroup
	for range draw(d, 1, 2) {
		workers.Go(func() {
			d.persist(ctx, r.bill, func() bool {
				s := d.cashier.Reverse(ctx, r.form)
				d.note("%s: reverse is %s %s, relatives %q, others %q",
					r.form.RequestID, s.Result, s.Reason, s.RelativesPaid, s.OthersPaid)
				if s.Final {
					d.checkReturned(r, s)
					d.store(func() { r.reversal, r.endedAt = s, time.Now() })
				}
				return d.hasResult(r, s)
			})
		})
	}
	workers.Wait()
	d.mu.Lock()
	defer d.mu.Unlock()
	return r.reversal
}

// reverseLostInterval reverses the requests that ended unpaid or reversed in the interval that the restore has lost.
// The workers of the requests without a result have never stopped.
func (d *billsRun) reverseLostInterval(ctx context.Context) {
	info, err := d.cashier.Info(ctx)
	d.Must(err)
	lostFrom, err := time.Parse(time.RFC3339, info.LostFrom)
	d.Must(err)
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, b := range d.bills {
		for _, r := range b.requests {
			isCompletable := b.kind == "emergency" && r.result.Result == client.ResultNotPaid && r.result.Payment != nil
			isUnpaid := r.result.Final && r.result.Result != client.ResultPaid && !isCompletable
			if (isUnpaid || r.isReversing) && !r.endedAt.Before(lostFrom) {
				d.workers.Go(func() { d.reverse(ctx, r) })
			}
		}
	}
}
