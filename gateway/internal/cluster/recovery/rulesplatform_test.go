//go:build integration

package recovery_test

// This file is a platform that follows only the rules of "After a restore" in docs/api.md. It knows nothing but its
// own requests and their responses. Some of its cashiers use settle and reverse, and the others use a released program.

import (
	"bytes"
	"context"
	"encoding/csv"
	"errors"
	"slices"
	"time"

	"gongji/federation"
	"gongji/gateway/client"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/simtest/regiontest"
)

// rule is a part of the rules, which a test can make the platform omit.
type rule string

const (
	reverseLost   rule = "reverse unpaid and reversed requests"
	resendChanges rule = "resend grant changes"
	retryOpen     rule = "retry requests without a result"
	spareSettled  rule = "do not retry a settled bill"
	compareBill   rule = "compare the daily bill"
)

// sentRequest is an entry of the platform's journal.
type sentRequest struct {
	id        string
	at        federation.Region
	last      time.Time // when the last attempt ended
	bill      *cashBill // nil for a grant change or a top-up
	takes     bool      // It can take money for the bill.
	hasResult bool
	rejected  string // the error code of the last attempt
	// send makes one attempt and records the response. It reports whether that is a result.
	send func(context.Context, *client.Client) (bool, error)
	// reverse is like send. It is nil unless this is a payment request of a cashier who uses settle and reverse.
	reverse func(context.Context, *client.Client) (bool, error)
}

// turnToReversal stores the decision to reverse the request. It is never settled again.
func (r *sentRequest) turnToReversal() {
	r.send, r.takes, r.hasResult = r.reverse, false, false
	r.bill.reversed = true
}

// cashBill is what the cashier knows of a bill.
type cashBill struct {
	id, payment            string
	form                   *client.PaymentRequest // nil unless the cashier can reverse it
	at                     federation.Region
	amount                 money.Amount
	paid, cash             money.Amount // once it is settled
	refundsSent, refunded  money.Amount
	held, decided, settled bool
	reversed               bool // paid and refunded are then as the reversal has reported them.
}

// toldGrant is what the platform knows of a grant.
type toldGrant struct {
	id, status, limit string
	payer             regiontest.Person
	wallet            bool
	putIn             money.Amount // the top-ups that were sent
	toppedUp          map[string]money.Amount
}

type rulesPlatform struct {
	ctx     context.Context
	clients map[federation.Region]*client.Client
	note    func(format string, args ...any)
	omitted rule
	journal []*sentRequest
	bills   []*cashBill
	grants  []*toldGrant
}

func parseYuan(text string) money.Amount {
	a, _ := money.Parse(text) // An absent amount is zero.
	return a
}

// settle collects in cash what the gateway does not pay.
func (b *cashBill) settle(paid money.Amount) {
	b.held, b.settled, b.paid, b.cash = false, true, paid, b.amount-paid
}

// record notes a payment's status, and reports whether it is a result.
func (b *cashBill) record(p *client.Payment) bool {
	b.payment = p.PaymentID
	switch {
	case b.settled:
	case p.Status == client.PaymentRequested:
		return false
	case p.Status == client.PaymentHeld:
		b.held = !b.decided
	default:
		b.settle(b.amount - parseYuan(p.CashDue))
	}
	return true
}

// attempt sends a request until it gets a response or ctx ends.
func (p *rulesPlatform) attempt(ctx context.Context, r *sentRequest) {
	hasResult, err := r.send(ctx, p.clients[r.at])
	r.last, r.hasResult, r.rejected = time.Now(), hasResult && err == nil, codeOf(err)
	if isRejection(err) {
		r.hasResult = !r.takes || p.readRejected(ctx, r.bill)
	}
	p.note("%s at %s: result %t %s, %+v", r.id, r.at, r.hasResult, r.rejected, r.bill)
}

func codeOf(err error) string {
	if e, ok := errors.AsType[*client.ProblemError](err); ok {
		return e.Problem.Code
	}
	return ""
}

// isRejection reports whether an error is a result.
func isRejection(err error) bool {
	return !errors.Is(err, client.ErrUnanswered) &&
		!slices.Contains([]string{"", "region_recovering", "possible_duplicate"}, codeOf(err))
}

// readRejected settles a bill whose payment or confirmation was rejected.
func (p *rulesPlatform) readRejected(ctx context.Context, b *cashBill) bool {
	if b.payment != "" {
		payment, err := p.clients[b.at].Payment(ctx, b.payment)
		if !isRejection(err) {
			return err == nil && b.record(&payment)
		}
	}
	b.settle(0)
	return true
}

// reverseUnpaid reverses the requests that ended unpaid or reversed after lostFrom.
func (p *rulesPlatform) reverseUnpaid(lostFrom time.Time) {
	for _, r := range p.journal {
		isLost := r.reverse != nil && r.at == beijing && r.hasResult && !r.last.Before(lostFrom)
		if isLost && (r.bill.paid == 0 || r.bill.reversed) && p.omitted != reverseLost {
			r.turnToReversal()
			p.attempt(p.ctx, r)
		}
	}
}

// resend sends the changes that ended after lostFrom again, and retries the requests without a result. The payment
// request of a bill that is only held has no result yet.
func (p *rulesPlatform) resend(lostFrom time.Time) {
	for _, r := range p.journal {
		isLostChange := r.bill == nil && r.at == beijing && r.rejected == "" && !r.last.Before(lostFrom)
		isOpen := !r.hasResult || r.takes && !r.bill.settled
		switch {
		case isLostChange && p.omitted != resendChanges:
			p.attempt(p.ctx, r)
		case !isOpen || p.omitted == retryOpen:
		case r.takes && r.bill.cash == r.bill.amount && p.omitted != spareSettled:
			p.cancelSettled(r)
		default:
			p.attempt(p.ctx, r)
		}
	}
}

// cancelSettled cancels the payment of a bill that was paid in cash, if its ID is known. The result does not matter,
// because a held payment expires, and a captured one is in the daily bill.
func (p *rulesPlatform) cancelSettled(r *sentRequest) {
	if r.hasResult = true; r.bill.payment != "" {
		_, err := p.clients[r.at].Cancel(p.ctx, r.bill.payment, "x"+r.id)
		p.note("%s is canceled instead: %s", r.id, codeOf(err))
	}
}

// billedSums are the amounts of one payment.
type billedSums struct{ paid, refunded money.Amount }

// downloadBills adds up the rows of each payment in both hospitals' daily bills since a day.
func (p *rulesPlatform) downloadBills(first date.Date) (map[string]billedSums, error) {
	sums := map[string]billedSums{}
	for _, at := range []federation.Region{beijing, shanghai} {
		if err := addDailyBills(p.ctx, p.clients[at], first, sums); err != nil {
			return nil, err
		}
	}
	return sums, nil
}

// addDailyBills adds the rows of one region's daily bills since a day to the sums of their payments.
func addDailyBills(ctx context.Context, c *client.Client, first date.Date, sums map[string]billedSums) error {
	for day := first; day <= date.Of(time.Now()); day = day.AddDays(1) {
		bill, err := c.DailyBill(ctx, client.BillQuery{Day: day.String()})
		rows, failed := csv.NewReader(bytes.NewReader(bill.CSV)).ReadAll()
		if err != nil || failed != nil {
			return errors.Join(err, failed)
		}
		for _, row := range rows[1 : len(rows)-1] {
			paid, refunded, id := parseYuan(row[2]), parseYuan(row[3]), row[4]
			sums[id] = billedSums{sums[id].paid + paid, sums[id].refunded + refunded}
		}
	}
	return nil
}

// compare compares the daily bills, and returns the payments that the platform reports to the operators.
func (p *rulesPlatform) compare(billed map[string]billedSums) map[string]bool {
	reported := map[string]bool{}
	if p.omitted == compareBill {
		return reported
	}
	own := map[string]billedSums{}
	for _, b := range p.bills {
		own[b.payment] = billedSums{b.paid, b.refunded}
	}
	for _, side := range []map[string]billedSums{own, billed} {
		for id := range side {
			if own[id] != billed[id] {
				reported[id] = true
			}
		}
	}
	return reported
}
