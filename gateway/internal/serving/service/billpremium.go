package service

// This file finds out whether a premium is still due, before settle or reverse lets a cashier keep cash.
// Another request can pay the same premium under another bill ID, so only the person's home region knows.

import (
	"cmp"
	"context"

	"gongji/federation"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/payment"
	"gongji/gateway/internal/formats/wire/wirepb"
	"gongji/gateway/internal/fsm/ledger"
)

// premiumState is the state of a request's premium.
type premiumState uint8

const (
	premiumFree      premiumState = iota // No payment counts. This is also the state of a bill that is no premium.
	premiumUndecided                     // A payment of this region has not ended.
	premiumTaken                         // Another payment has paid it, or holds it in another region.
	premiumNotDue                        // The person owes nothing.
)

// findPremium queries the person's home region. An error means that the state is unknown for now. If this region's
// own checks reject the request, it may not query for that person, and the premium counts as free.
func (c *billCall) findPremium(ctx context.Context) (premiumState, error) {
	if !c.Order.Purpose.Premium() || c.Invalid != nil {
		return premiumFree, nil
	}
	o := c.Order
	o.Amount = 1 // The home rejects one fen only if nothing is due.
	o.KinCodeAccepted = c.s.acceptsKinCode()
	if c.payment != nil {
		o.InsuredYear = cmp.Or(c.payment.InsuredYear, o.InsuredYear)
	}
	err := c.s.checkOrder(ctx, &o)
	if endsRequest(err) && !c.s.Ledger.InForce().IsPaused(federation.Region(o.Beneficiary.Region)) {
		return premiumFree, nil
	}
	if err != nil {
		return premiumFree, err
	}
	in := c.s.newPass(c.Key.Platform)
	defer in.leave()
	ticket, _, err := c.s.requestTicket(ctx, in, &o, "")
	if err != nil {
		return premiumFree, err
	}
	return c.judgeTicket(ctx, &o, ticket)
}

// judgeTicket reads what the home's ticket says about the premium.
func (c *billCall) judgeTicket(ctx context.Context, o *payment.Order, ticket *wirepb.Ticket) (premiumState, error) {
	state, err := c.judgePremiumPayment(ctx, ticket.GetPremiumPayment())
	// When a region queries itself, the ticket's code only repeats that the named payment exists.
	isCodeRepeated := ticket.GetPremiumPayment() != "" && !ticket.GetKeepsPremiums()
	if err != nil || state != premiumFree || isCodeRepeated || ticket.GetCode() == "" {
		return state, err
	}
	return judgePremiumRejection(ticket, c.s.ticketError(o, ticket))
}

// judgePremiumPayment reads the payment of this region that the home has registered. id is empty if there is none.
func (c *billCall) judgePremiumPayment(ctx context.Context, id string) (premiumState, error) {
	if id == "" {
		return premiumFree, nil
	}
	p, err := readByID(ctx, c.s, ledger.View.Payment, id)
	switch {
	case err != nil:
		return premiumFree, err
	case p == nil: // A restore has lost it, and the home's operators have the alarm premium_lost.
		return premiumFree, c.s.newRefusal(code.PossibleDuplicate)
	case p.PremiumAmount(c.s.Ledger.InForce().Format) == 0:
		return premiumFree, nil
	case shareOfBill(p).Paid == 0:
		return premiumUndecided, nil
	}
	return premiumTaken, nil
}

// judgePremiumRejection returns the rejection if the home is paused, recovering or otherwise unable to tell.
func judgePremiumRejection(ticket *wirepb.Ticket, rejection error) (premiumState, error) {
	switch found := code.Code(ticket.GetCode()); {
	case found == code.PremiumPaid:
		return premiumTaken, nil
	case found == code.InvalidAmount:
		return premiumNotDue, nil
	case found == code.RegionPairClosed, !endsRequest(rejection):
		return premiumFree, rejection
	}
	return premiumFree, nil
}
