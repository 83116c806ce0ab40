package payment_test

import (
	"fmt"
	"testing"

	"pgregory.net/rapid"

	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/domain/payment"
)

// newCapturedPayment is a payment that has captured the amounts, leg by leg.
func newCapturedPayment(amounts ...int64) *payment.Payment {
	p := &payment.Payment{ID: "p-310000-x", State: payment.Captured, Confirmed: 0}
	for i, a := range amounts {
		l := payment.Leg{
			HoldID: payment.HoldID(p.ID, i+1), State: payment.LegCaptured, Asked: money.Amount(a), Amount: money.Amount(a),
			Share: money.Amount(a), Captured: money.Amount(a),
		}
		if a == 0 {
			l.State = payment.LegReleased
		}
		p.Amount += l.Amount
		p.Legs = append(p.Legs, l)
	}
	p.Held, p.Confirmed = p.Amount, p.Amount
	return p
}

// TestRefundOrder: the last used payer first, each at most what it gave and has not back yet.
func TestRefundOrder(t *testing.T) {
	t.Parallel()
	p := newCapturedPayment(12000, 0, 8000)
	for i, step := range []struct {
		amount int64
		shares string
		code   code.Code
	}{
		{3000, "[{2 30.00}]", ""},
		{6000, "[{2 50.00} {0 10.00}]", ""},
		{11001, "[]", code.RefundExceedsCaptured},
		{11000, "[{0 110.00}]", ""},
		{1, "[]", code.RefundExceedsCaptured},
		{0, "[]", code.InvalidAmount},
		{-5, "[]", code.InvalidAmount},
	} {
		shares, code := p.Refund(money.Amount(step.amount))
		if fmt.Sprint(shares) != step.shares || code != step.code {
			t.Errorf("step %d: %v %s", i, shares, code)
		}
	}
	if p.RefundedSum() != 0 || p.UsedAmount() != 20000 {
		t.Errorf("nothing is back yet: %s, the bill counts %s", p.RefundedSum(), p.UsedAmount())
	}
	p.OnRefundEnd(p.Legs[2].HoldID, 3000, 3000)
	p.OnRefundEnd(p.Legs[2].HoldID, 5000, 0) // failed: it can be asked for again
	p.OnRefundEnd("h-310000-x-9", 5000, 5000)
	if p.RefundedSum() != 3000 || p.UsedAmount() != 17000 || p.Legs[2].Refundable() != 5000 || p.CashDue() != 0 {
		t.Errorf("%s back, the bill counts %s, %s left", p.RefundedSum(), p.UsedAmount(), p.Legs[2].Refundable())
	}
}

// TestRefundState: only a captured payment is refunded.
func TestRefundState(t *testing.T) {
	t.Parallel()
	for _, s := range payment.States() {
		p := newCapturedPayment(100)
		p.State = s
		_, errCode := p.Refund(100)
		if (errCode == "") != (s == payment.Captured) || (errCode != "" && errCode != code.WrongState) {
			t.Errorf("%s: %q", s, errCode)
		}
	}
}

// refundCheck is a payment under random refunds, with what has to hold of it.
type refundCheck struct {
	*payment.Payment
	under       []payment.Share // not answered yet
	back, waits money.Amount
}

// TestRefundsAtRandom: whole, partial, repeated, failed and done in any order: never beyond what was
// captured, by leg and in sum, and what failed can be asked for again.
func TestRefundsAtRandom(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		captured := rapid.SliceOfN(rapid.Int64Range(0, 300), 1, payment.LegsMax).Draw(t, "captured")
		r := &refundCheck{Payment: newCapturedPayment(captured...)}
		for range rapid.IntRange(0, 40).Draw(t, "events") {
			if len(r.under) > 0 && rapid.Bool().Draw(t, "answer") {
				r.answerRefund(t)
			} else {
				r.askRefund(t)
			}
			if r.RefundedSum() != r.back || r.UsedAmount() != r.CapturedSum()-r.back {
				t.Fatalf("%s are back, the payment says %s and counts %s", r.back, r.RefundedSum(), r.UsedAmount())
			}
			for i := range r.Legs {
				if l := &r.Legs[i]; l.Refunded+l.Refunding > l.Captured || l.Refunded < 0 || l.Refunding < 0 {
					t.Fatalf("leg %d: %+v", i, l)
				}
			}
		}
	})
}

func (r *refundCheck) answerRefund(t *rapid.T) {
	i := rapid.IntRange(0, len(r.under)-1).Draw(t, "which")
	s := r.under[i]
	r.under = append(r.under[:i], r.under[i+1:]...)
	r.waits -= s.Amount
	var back money.Amount
	if rapid.Bool().Draw(t, "done") {
		back = s.Amount
	}
	r.back += back
	r.OnRefundEnd(r.Legs[s.Leg].HoldID, s.Amount, back)
}

func (r *refundCheck) askRefund(t *rapid.T) {
	want := money.Amount(rapid.Int64Range(1, 400).Draw(t, "amount"))
	shares, code := r.Refund(want)
	if (code == "") != (want <= r.CapturedSum()-r.back-r.waits) {
		t.Fatalf("%s of %s, %s back, %s on their way: %q", want, r.CapturedSum(), r.back, r.waits, code)
	}
	var sum money.Amount
	for _, s := range shares {
		sum += s.Amount
	}
	if code == "" && sum != want {
		t.Fatalf("%s were asked, the shares are %s", want, sum)
	}
	r.under, r.waits = append(r.under, shares...), r.waits+sum
}

// TestRefundFreesTheBillInEveryState: a completion or a recovery can reopen a payment that has refunds.
func TestRefundFreesTheBillInEveryState(t *testing.T) {
	t.Parallel()
	for _, s := range payment.States() {
		p := newCapturedPayment(6000, 4000)
		p.State, p.Legs[1].Refunded, p.Legs[1].Refunding = s, 3000, 1000
		if p.UsedAmount() != 7000 {
			t.Errorf("%s: the bill counts %s, want 70.00", s, p.UsedAmount())
		}
	}
	p := &payment.Payment{State: payment.Releasing, Held: 10000, Legs: []payment.Leg{
		{State: payment.LegCaptured, Captured: 4000, Refunded: 4000, Earlier: true},
		{State: payment.LegReleasing, Amount: 10000},
	}}
	if p.UsedAmount() != 10000 {
		t.Errorf("the refund of an earlier attempt leaves %s of 100.00 that are still held", p.UsedAmount())
	}
}
