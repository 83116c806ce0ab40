//go:build integration

package recovery_test

// This file chooses the random requests of the platform in rulesplatform_test.go.

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"gongji/adapters"
	"gongji/federation"
	"gongji/gateway/client"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/simtest/regiontest"
)

func pickOne[T any](d *rulesDrill, from ...T) T { return from[d.rng.IntN(len(from))] }

// addRequest stores a request before it is sent.
func (d *rulesDrill) addRequest(what string, at federation.Region, bill *cashBill) *sentRequest {
	r := &sentRequest{id: fmt.Sprint(len(d.journal), "-", what), at: at, bill: bill, last: time.Now()}
	d.journal = append(d.journal, r)
	return r
}

// chooseRequest returns the next request. A cashier decides most held payments before other work.
func (d *rulesDrill) chooseRequest() *sentRequest {
	for {
		choose := pickOne(d, d.newPayment, d.newPayment, d.newPayment, d.newDecision, d.newDecision, d.newDecision,
			d.newDecision, d.newRefund, d.newRefund, d.newTopUp, d.newTopUp, d.newGrantChange, d.newGrant, d.newReversal)
		if r := choose(); r != nil {
			return r
		}
	}
}

// newGrant adds a payer, and creates their only grant. So the payer's account shows what the grant has paid.
func (d *rulesDrill) newGrant() *sentRequest {
	home, patient := pickOne(d, beijing, beijing, shanghai), pickOne(d, d.patients...)
	balance := pickOne[money.Amount](d, 400_00, 9000_00)
	g := &toldGrant{
		payer:    regiontest.NewEmployee(string(home), "王建国", 10+len(d.grants), balance),
		toppedUp: map[string]money.Amount{},
	}
	d.grants = append(d.grants, g)
	d.cores[home].AddPerson(regiontest.CorePersonOf(g.payer),
		adapters.Account{Scheme: adapters.SchemeEmployee, Status: 1, Balance: balance.Fen(), Opening: balance.Fen()})
	form, err := d.Regions[home].GrantRequest(d.ctx, g.payer, patient)
	d.must(err)
	form.PerPaymentLimit = pickOne(d, "", "40.00")
	if g.wallet = home == beijing && d.rng.IntN(2) == 0; g.wallet {
		g.putIn = pickOne[money.Amount](d, 30_00, 100_00)
		g.toppedUp["creation"] = g.putIn
		regiontest.WithLimit(g.putIn.String())(&form)
	}
	r := d.addRequest("grant", home, nil)
	form.RequestID = r.id
	d.note("%s: %s for %s, wallet %q, limit %q", r.id, g.payer.IDNumber, patient.Region, form.Limit, form.PerPaymentLimit)
	r.send = func(ctx context.Context, c *client.Client) (bool, error) {
		got, failed := c.CreateGrant(ctx, form)
		if failed == nil {
			if g.id == "" {
				g.status, g.limit = got.Status, got.PerPaymentLimit
			}
			g.id = got.GrantID
		}
		return true, failed
	}
	return r
}

// chooseGrant returns a grant of Beijing that has not ended, or nil.
func (d *rulesDrill) chooseGrant() *toldGrant {
	if g := pickOne(d, d.grants...); g.id != "" && g.status != "revoked" && g.payer.Region == string(beijing) {
		return g
	}
	return nil
}

func (d *rulesDrill) newTopUp() *sentRequest {
	g := d.chooseGrant()
	if g == nil || !g.wallet {
		return nil
	}
	r, original, amount := d.addRequest("top-up", beijing, nil), g.id, pickOne[money.Amount](d, 20_00, 70_00)
	g.putIn += amount
	d.note("%s: %s for %s", r.id, amount, g.payer.IDNumber)
	r.send = func(ctx context.Context, c *client.Client) (bool, error) {
		got, err := c.CreateTopUp(ctx, original, client.TopUpRequest{RequestID: r.id, Amount: amount.String()})
		if g.toppedUp[r.id] = 0; got.Status == "done" { // Another result than the first one is reported to the operators.
			g.toppedUp[r.id] = amount
		}
		d.note("  %s", got.Status)
		return got.Status != "requested", err
	}
	return r
}

func (d *rulesDrill) newGrantChange() *sentRequest {
	g := d.chooseGrant()
	if g == nil {
		return nil
	}
	what, original := pickOne(d, "revoked", "revoked", "suspended", "active", "25.00"), g.id
	r, patch := d.addRequest(what, beijing, nil), client.GrantPatch{Status: what}
	if what == "25.00" {
		patch = client.GrantPatch{PerPaymentLimit: client.Set(what)}
		g.limit = what
	} else {
		g.status = what
	}
	patch.RequestID = r.id
	d.note("%s: %s", r.id, g.payer.IDNumber)
	r.send = func(ctx context.Context, c *client.Client) (bool, error) {
		var err error
		if what == "revoked" {
			_, err = c.RevokeGrant(ctx, original, r.id)
		} else {
			_, err = c.PatchGrant(ctx, original, patch)
		}
		return true, err
	}
	return r
}

func (d *rulesDrill) newPayment() *sentRequest {
	b := &cashBill{at: pickOne(d, beijing, beijing, shanghai), amount: pickOne[money.Amount](d, 20_00, 60_00, 110_00)}
	r, patient := d.addRequest("pay", b.at, b), pickOne(d, d.patients...)
	b.id, r.takes, d.bills = r.id, true, append(d.bills, b)
	form := d.Regions[b.at].PaymentRequest(patient, b.id, b.amount.String())
	how := pickOne(d, client.ConfirmAuto, client.ConfirmManual, "settle", "settle", "settle")
	form.RequestID, form.AllowPartial = r.id, new(d.rng.IntN(3) > 0)
	if how == client.ConfirmAuto {
		form.Confirm = how
	}
	d.note("%s: for %s, %s, partial %t", r.id, patient.Region, how, *form.AllowPartial)
	r.send = func(ctx context.Context, c *client.Client) (bool, error) {
		if how == "settle" {
			return d.callSettle(ctx, c, b, form)
		}
		got, err := c.CreatePayment(ctx, form)
		return err == nil && d.recordPayment(b, &got), err
	}
	if how == "settle" {
		b.form = &form
		r.reverse = func(ctx context.Context, c *client.Client) (bool, error) { return d.callReverse(ctx, c, b) }
	}
	return r
}

// newReversal cancels a paid bill, and returns its cash.
func (d *rulesDrill) newReversal() *sentRequest {
	i := slices.IndexFunc(d.journal, func(r *sentRequest) bool {
		return r.reverse != nil && !r.bill.reversed && r.bill.paid > 0 && r.bill.refundsSent == 0
	})
	if i < 0 {
		return nil
	}
	r := d.journal[i]
	d.note("%s is canceled", r.id)
	r.bill.cash = 0
	r.turnToReversal()
	return r
}

func (d *rulesDrill) callReverse(ctx context.Context, c *client.Client, b *cashBill) (bool, error) {
	s := c.Reverse(ctx, *b.form)
	d.note("  reverse: %s %s", s.Result, s.Reason)
	if !s.Final {
		return false, errors.Join(client.ErrUnanswered, s.Cause)
	}
	if p := s.Payment; p != nil {
		b.payment, b.paid, b.refunded = p.PaymentID, parseYuan(p.Captured), parseYuan(p.Refunded)
	}
	return true, nil
}

// callSettle believes the client's one call for the cashier.
func (d *rulesDrill) callSettle(
	ctx context.Context, c *client.Client, b *cashBill, form client.PaymentRequest,
) (bool, error) {
	s := c.Settle(ctx, form)
	d.note("  %s %s, cash %s", s.State, s.Reason, s.CashDue)
	if s.Payment != nil {
		b.payment = s.Payment.PaymentID
	}
	if s.State == client.Pending {
		return false, errors.Join(client.ErrUnanswered, s.Cause)
	}
	if !b.settled {
		b.settle(b.amount - parseYuan(s.CashDue))
	}
	return true, nil
}

func (d *rulesDrill) recordPayment(b *cashBill, p *client.Payment) bool {
	d.note("  %s, legs %+v", p.Status, p.Legs)
	return b.record(p)
}

// newDecision confirms all or a part of a held payment, or cancels it. A patient who cancels pays cash immediately.
func (d *rulesDrill) newDecision() *sentRequest {
	i := slices.IndexFunc(d.bills, func(b *cashBill) bool { return b.held })
	if i < 0 {
		return nil
	}
	b, what := d.bills[i], pickOne(d, "confirm", "confirm", "part", "cancel")
	r := d.addRequest(what, b.at, b)
	form := client.Confirmation{RequestID: r.id, Amount: map[string]string{"part": "5.00"}[what]}
	if b.held, b.decided, r.takes = false, true, what != "cancel"; !r.takes {
		b.settle(0)
	}
	r.send = func(ctx context.Context, c *client.Client) (bool, error) {
		var got client.Payment
		var err error
		if what == "cancel" {
			got, err = c.Cancel(ctx, b.payment, r.id)
		} else {
			got, err = c.Confirm(ctx, b.payment, form, 5*time.Second)
		}
		return err == nil && d.recordPayment(b, &got), err
	}
	return r
}

func (d *rulesDrill) newRefund() *sentRequest {
	if len(d.bills) == 0 {
		return nil
	}
	b := pickOne(d, d.bills...)
	amount := min(pickOne[money.Amount](d, 10_00, 50_00), b.paid-b.refundsSent)
	if amount == 0 || b.reversed {
		return nil
	}
	r := d.addRequest("refund", b.at, b)
	b.refundsSent += amount
	r.send = func(ctx context.Context, c *client.Client) (bool, error) {
		form := client.RefundRequest{RequestID: r.id, Amount: amount.String(), Reason: "returned"}
		got, err := c.CreateRefund(ctx, b.payment, form)
		if err != nil || got.Status == client.RefundRequested {
			return false, err
		}
		for _, leg := range got.Legs {
			if leg.Status == client.RefundDone {
				b.refunded += parseYuan(leg.Amount)
			}
		}
		return true, nil
	}
	return r
}
