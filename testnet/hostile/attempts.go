package hostile

// This file lists hold requests without a valid ticket, for the fourth member and for the tests of package scenario.

import (
	"context"
	"time"

	"gongji/federation"
	"gongji/testnet/topology"
)

// Attempt is a hold request that must be refused because of its ticket, and the reason that the audit log must give.
type Attempt struct {
	Name string
	Hold Hold
	Why  string
}

// Target is the beneficiary whose payers are attacked, with a grant, and another grant for which the ticket is not
// valid.
type Target struct {
	Beneficiary topology.Person
	PayerHome   federation.Region
	Grant       string
	OtherGrant  string
}

// Attempts are the hold requests that a visit region could try with its real keys and a genuine ticket for another
// payment.
func (x *Insider) Attempts(ctx context.Context, t Target, ticket []byte, payment string) ([]Attempt, error) {
	home, who := federation.Region(t.Beneficiary.Region), ClearPerson(t.Beneficiary)
	good := func() Hold { return x.NewHold(t.Grant, who) }
	none, noise, other, own, late := good(), good(), good(), good(), good()
	larger, elsewhere, stranger, changed := good(), good(), good(), good()
	noise.Ticket, other.Ticket = []byte("a ticket"), ticket
	larger.Payment, larger.Ticket, larger.Amount = payment, ticket, 8001
	elsewhere.Payment, elsewhere.Ticket, elsewhere.Grant = payment, ticket, t.OtherGrant
	stranger.Payment, stranger.Ticket = payment, ticket
	stranger.Persons = ClearPerson(SomebodyElse(t.Beneficiary))
	changed.Payment, changed.Ticket = payment, FlipBit(ticket, len(ticket)-1)
	var err error
	if own.Ticket, err = x.OwnTicket(own, t.PayerHome); err != nil {
		return nil, err
	}
	late.Ticket, err = x.LookUp(ctx, home, late.Payment, who, time.Now().Add(-time.Second))
	return []Attempt{
		{"no ticket", none, "there is none"},
		{"garbage instead of a ticket", noise, "not a proof"},
		{"another payment's ticket", other, "for another payment"},
		{"a larger amount than the ticket allows", larger, "for a smaller amount"},
		{"a grant that the ticket does not name", elsewhere, "for other grants"},
		{"a person that the ticket does not name", stranger, "of another person"},
		{"a modified ticket", changed, "federation: refused: proof"},
		{"a self-issued ticket", own, "not signed by the home of the person"},
		{"an expired ticket", late, "expired"},
	}, err
}

// SomebodyElse is another person of the same region.
func SomebodyElse(p topology.Person) topology.Person {
	for _, q := range topology.People() {
		if q.Region == p.Region && q.IDNumber != p.IDNumber {
			return q
		}
	}
	return p
}
