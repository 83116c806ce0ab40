package ledgertest

// This file plays a core system outside the gateway.

import (
	"testing"
	"time"

	"gongji/adapters"
	"gongji/gateway/internal/domain/hold"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/domain/payment"
	"gongji/gateway/internal/domain/refund"
	"gongji/gateway/internal/formats/wire/wirepb"
	"gongji/gateway/internal/fsm/ledger"
)

// WithCore is a beneficiary in Fuzhou whose payer's money a core system outside keeps, in Beijing; visits are in
// Shanghai.
func WithCore(t testing.TB) *Federation {
	t.Helper()
	f := New(t, "core:"+Beijing, Shanghai, Fuzhou)
	f.Son = Someone{"110101199003070011", "Son", Beijing}
	f.Mother = f.Live("Mother", Fuzhou, Resident())
	c := f.GrantCommand(f.Son, f.Mother, f.Terms(Beijing))
	c.PayerFacts = new(Employee(20000, 20000))
	f.Must(Beijing, c)
	f.Flow()
	return f
}

// Asks begins a payment and returns its first leg, whose home has been asked.
func (f *Federation) Asks(amount string) (*ledger.PaymentRecord, *payment.Leg) {
	f.T.Helper()
	p := f.Payment(f.Must(Shanghai, f.Bill(Shanghai, f.Mother, amount)).ID)
	f.Flow()
	return p, &f.Payment(p.ID).Legs[0]
}

// Answers brings the core's answer to the log.
func (f *Federation) Answers(l *payment.Leg, call hold.Action, change func(c *ledger.CoreResult)) {
	f.T.Helper()
	c := &ledger.CoreResult{HoldID: l.HoldID, Call: call}
	if change != nil {
		change(c)
	}
	f.Must(Beijing, c)
	f.Flow()
}

// Facts makes a core system report an employee's account.
func Facts(balance, held int64) func(c *ledger.CoreResult) {
	return func(c *ledger.CoreResult) {
		c.Facts = ledger.Facts{
			Known: true, Scheme: adapters.SchemeEmployee, Status: adapters.StatusNormal,
			Balance: money.Amount(balance), Held: money.Amount(held), Year: 2026, Opening: money.Amount(balance),
		}
	}
}

// WithHeld makes a core system report an amount.
func WithHeld(fen int64) func(c *ledger.CoreResult) {
	return func(c *ledger.CoreResult) { c.Amount = money.Amount(fen) }
}

// WithRefusal makes a core system reject the call.
func WithRefusal(reason adapters.Reason) func(c *ledger.CoreResult) {
	return func(c *ledger.CoreResult) { c.Refused = string(reason) }
}

// Doubt is a hold in Beijing of a payment in Shanghai that lost its decision on the way.
func Doubt(t testing.TB) (*Federation, *ledger.PaymentRecord, *payment.Leg) {
	t.Helper()
	f := Family(t)
	p := f.Pays(Shanghai, f.Mother, "100.00")
	f.Cut(Shanghai, Beijing)
	return f, p, &f.Payment(p.ID).Legs[0]
}

// WantHold returns the hold of a leg, and checks its state.
func (f *Federation) WantHold(l *payment.Leg, want hold.State) *ledger.HoldRecord {
	f.T.Helper()
	h := f.Hold(l)
	if h.State != want {
		f.T.Fatalf("the hold is %s, want %s", h.State, want)
	}
	return h
}

// Request is a good hold request of Shanghai for the mother, of the son's grant.
func Request(f *Federation, name string) *wirepb.Body {
	return &wirepb.Body{Kind: &wirepb.Body_HoldRequest{HoldRequest: &wirepb.HoldRequest{
		HoldId: "h-310000-" + name + "-1", PaymentId: "p-310000-" + name, GrantId: f.GrantIn("110000", f.Mother),
		Amount: 5000, DecideBy: f.Now.Add(15 * time.Minute).UnixMicro(), Purpose: "outpatient",
		Institution: "H31000000001", VisitId: "visit", Ticket: []byte(TicketOf("p-310000-" + name)),
	}}}
}

// GrantIn is the beneficiary's grant that a region keeps.
func (f *Federation) GrantIn(payerRegion string, s Someone) string {
	f.T.Helper()
	for _, rec := range f.IndexOf(s) {
		if rec.PayerRegion == payerRegion {
			return rec.Entry.ID
		}
	}
	f.T.Fatal("no grant in ", payerRegion)
	return ""
}

// WithReturn is a refund of 60.00 of what the core outside has captured.
func WithReturn(t testing.TB) (*Federation, *ledger.PaymentRecord, string) {
	t.Helper()
	f := WithCore(t)
	p, l := f.Asks("100.00")
	f.Answers(l, hold.CallPerson, Facts(20000, 0))
	f.Answers(l, hold.CallHold, WithHeld(10000))
	f.Confirms(p, "100.00")
	f.Flow()
	f.Answers(l, hold.CallCapture, nil)
	return f, p, f.Refunds(p, "60.00")
}

// Back brings the core's answer to a return.
func (f *Federation) Back(id string, call refund.Action, refused adapters.Reason, final bool) {
	f.T.Helper()
	l := f.Refund(id).Legs[0]
	f.Must(Beijing, &ledger.ReturnResult{
		HoldID: l.HoldID, RefundID: id, Call: call, Refused: string(refused), Final: final,
	})
	f.Flow()
}
