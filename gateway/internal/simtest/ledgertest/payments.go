package ledgertest

// This file makes payments and refunds, and checks their results.

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"gongji/federation"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/grant"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/domain/payment"
	"gongji/gateway/internal/domain/policy"
	"gongji/gateway/internal/fsm/ledger"
)

// Offers are what the beneficiary's home offers for a payment.
func (f *Federation) Offers(s Someone) []ledger.Offer {
	f.T.Helper()
	v := f.View(s.Home)
	no, err := f.FindNumber(v, f.Person(s.Home, s))
	if err != nil {
		f.T.Fatal(err)
	}
	index, err := v.Index(no)
	if err != nil {
		f.T.Fatal(err)
	}
	listed, err := v.Order(no)
	if err != nil {
		f.T.Fatal(err)
	}
	entries := make([]grant.Entry, 0, len(index))
	homes := map[string]string{}
	for i := range index {
		entries = append(entries, index[i].Entry)
		homes[index[i].Entry.ID] = index[i].PayerRegion
	}
	var out []ledger.Offer
	for _, e := range grant.Arrange(listed, entries) {
		switch e.Disposition(date.Of(f.Now)) {
		case grant.Ask:
			out = append(out, ledger.Offer{GrantID: e.ID, Region: homes[e.ID]})
		case grant.Decline:
			out = append(out, ledger.Offer{GrantID: e.ID, Region: homes[e.ID], Code: code.GrantNotActive})
		case grant.PassOver:
		}
	}
	return out
}

// Bill is a command that asks amount for somebody at a visit region, of a bill of its own that is just as large.
func (f *Federation) Bill(at federation.Region, who Someone, amount string) *ledger.CreatePayment {
	f.T.Helper()
	a := Yuan(f.T, amount)
	c := &ledger.CreatePayment{
		Request: f.Request(), PaymentID: f.ID("p", at), Beneficiary: f.Person(at, who), Persons: f.Bundle(who),
		Credential: "e_credential", Institution: "H" + string(at) + "00001", InstKind: "hospital",
		Purpose: policy.PurposeOutpatient, VisitDate: date.Of(f.Now), Amount: a, AllowPartial: true,
		Bill: payment.Bill{Total: a, SelfBorne: a}, DecideWithin: 15 * time.Minute, Offers: f.Offers(who),
	}
	c.Bill.ID, c.VisitID = "bill of "+c.PaymentID, "visit of "+c.PaymentID
	c.Ticket = []byte(TicketOf(c.PaymentID))
	return c
}

// Pays makes a payment and lets the messages flow.
func (f *Federation) Pays(at federation.Region, who Someone, amount string) *ledger.PaymentRecord {
	f.T.Helper()
	id := f.Must(at, f.Bill(at, who, amount)).ID
	f.Flow()
	return f.Payment(id)
}

// Payment reads a payment, whose id names its region.
func (f *Federation) Payment(id string) *ledger.PaymentRecord {
	f.T.Helper()
	p, err := f.View(federation.Region(strings.Split(id, "-")[1])).Payment(id)
	if err != nil || p == nil {
		f.T.Fatal("no payment ", id, err)
	}
	return p
}

// Hold reads the hold of a leg at its home.
func (f *Federation) Hold(l *payment.Leg) *ledger.HoldRecord {
	f.T.Helper()
	h, err := f.View(federation.Region(l.Region)).Hold(l.HoldID)
	if err != nil || h == nil {
		f.T.Fatal("no hold ", l.HoldID, err)
	}
	return h
}

// Confirms confirms an amount of a payment.
func (f *Federation) Confirms(p *ledger.PaymentRecord, amount string) {
	f.T.Helper()
	f.Must(RegionOf(p), &ledger.Confirm{Request: f.Request(), PaymentID: p.ID, Amount: Yuan(f.T, amount)})
}

// Cancels cancels a payment.
func (f *Federation) Cancels(p *ledger.PaymentRecord) {
	f.T.Helper()
	f.Must(RegionOf(p), &ledger.Cancel{Request: f.Request(), PaymentID: p.ID})
}

// RegionOf returns the origin of a payment.
func RegionOf(p *ledger.PaymentRecord) federation.Region {
	return federation.Region(strings.Split(p.ID, "-")[1])
}

// Account is what the book says: balance and open holds.
func (f *Federation) Account(s Someone) (money.Amount, money.Amount) {
	f.T.Helper()
	v := f.View(s.Home)
	no, err := f.FindNumber(v, f.Person(s.Home, s))
	if err != nil {
		f.T.Fatal(err)
	}
	a, ok, err := v.Account(no)
	if err != nil || !ok {
		f.T.Fatal("no account of ", s, err)
	}
	return a.Balance, a.Held
}

// WantAccount checks a person's balance and what is held of it.
func (f *Federation) WantAccount(s Someone, balance, held string) {
	f.T.Helper()
	if b, h := f.Account(s); b != Yuan(f.T, balance) || h != Yuan(f.T, held) {
		f.T.Fatalf("%s has %s with %s held, want %s with %s", s.Name, b, h, balance, held)
	}
}

// Shape is a payment in one line.
func Shape(p *ledger.PaymentRecord) string {
	var b strings.Builder
	fmt.Fprintf(&b, "%s %s/%s", p.State, p.Held, p.Amount)
	for i := range p.Legs {
		l := &p.Legs[i]
		fmt.Fprintf(&b, "; %s %s %s", l.Region, l.State, l.Amount)
		if l.State == payment.LegCaptured {
			fmt.Fprintf(&b, " took %s", l.Captured)
		}
		if l.LimitedBy != "" {
			fmt.Fprintf(&b, " %s", l.LimitedBy)
		}
	}
	for _, d := range p.Declines {
		fmt.Fprintf(&b, "; -%s %s", d.Region, d.Code)
	}
	return b.String()
}

// Want checks the Shape of a payment.
func (f *Federation) Want(p *ledger.PaymentRecord, line string) {
	f.T.Helper()
	if got := Shape(f.Payment(p.ID)); got != line {
		f.T.Fatalf("\n got %s\nwant %s", got, line)
	}
}

// Family is a beneficiary in Fuzhou with payers in Beijing and Shanghai.
func Family(t testing.TB) *Federation {
	t.Helper()
	f := New(t, Beijing, Shanghai, Fuzhou)
	f.Son = f.Live("Son", Beijing, Employee(20000, 20000))
	f.Daughter = f.Live("Daughter", Shanghai, Employee(100000, 100000))
	f.Mother = f.Live("Mother", Fuzhou, Resident())
	f.Grants(f.Son, f.Mother)
	f.Grants(f.Daughter, f.Mother)
	return f
}

// Kin are the son (200.00), the daughter (1000.00) and the mother of the family.
func (f *Federation) Kin() (Someone, Someone, Someone) { return f.Son, f.Daughter, f.Mother }

// Completion is the command that completes a payment with the grants of now.
func (f *Federation) Completion(p *ledger.PaymentRecord, who Someone) *ledger.Complete {
	f.T.Helper()
	beneficiary := f.Person(federation.Region(p.ID[2:8]), who)
	return &ledger.Complete{
		Beneficiary: &beneficiary,
		Request:     f.Request(), PaymentID: p.ID, DecideWithin: 15 * time.Minute, Offers: f.Offers(who),
		Ticket: []byte(TicketOf(p.ID)),
	}
}

// RefundCommand is the command of a refund.
func (f *Federation) RefundCommand(p *ledger.PaymentRecord, amount string) *ledger.CreateRefund {
	f.T.Helper()
	return &ledger.CreateRefund{
		Request: f.Request(), PaymentID: p.ID, Amount: Yuan(f.T, amount), Reason: "cancelled",
	}
}

// Refunds gives back, lets the messages flow, and returns the refund's id.
func (f *Federation) Refunds(p *ledger.PaymentRecord, amount string) string {
	f.T.Helper()
	id := f.Must(RegionOf(p), f.RefundCommand(p, amount)).ID
	f.Flow()
	return id
}

// Refund returns a refund at its origin.
func (f *Federation) Refund(id string) *ledger.RefundRecord {
	f.T.Helper()
	r, err := f.View(federation.Region(strings.Split(id, "-")[1])).Refund(id)
	if err != nil || r == nil {
		f.T.Fatal("no refund ", id, err)
	}
	return r
}

// WantRefund compares a refund in one line.
func (f *Federation) WantRefund(id, line string) {
	f.T.Helper()
	r := f.Refund(id)
	parts := []string{fmt.Sprintf("%s %s", r.State(), r.Amount)}
	for _, l := range r.Legs {
		parts = append(parts, strings.TrimSpace(fmt.Sprintf("%s %s %s %s", l.Region, l.State, l.Amount, l.Code)))
	}
	if got := strings.Join(parts, "; "); got != line {
		f.T.Fatalf("\n got %s\nwant %s", got, line)
	}
}

// WantBack compares what is back of a payment and what its bill counts.
func (f *Federation) WantBack(p *ledger.PaymentRecord, refunded, billed string) {
	f.T.Helper()
	p = f.Payment(p.ID)
	used, err := f.View(RegionOf(p)).BillUsed(p.Institution, p.Bill.ID)
	if err != nil || p.RefundedSum() != Yuan(f.T, refunded) || used != Yuan(f.T, billed) {
		f.T.Fatalf("%s are back, want %s; the bill counts %s, want %s; %v", p.RefundedSum(), refunded, used, billed, err)
	}
}

// WantAlarms compares the open alarms of a region, oldest first, each as what, id, peer and amount.
func (f *Federation) WantAlarms(at federation.Region, want ...string) {
	f.T.Helper()
	list, err := f.View(at).OpenAlarms(100)
	var got []string
	for _, a := range list {
		got = append(got, fmt.Sprint(a.What, " ", a.ID, " ", a.Peer, " ", a.Amount))
	}
	if err != nil || fmt.Sprintf("%q", got) != fmt.Sprintf("%q", want) {
		f.T.Errorf("open alarms of %s: got %q, want %q, %v", at, got, want, err)
	}
}
