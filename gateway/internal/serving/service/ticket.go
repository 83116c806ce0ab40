package service

// This file requests a ticket from the beneficiary's region, which says who may pay for that person.

import (
	"context"

	"gongji/federation"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/payment"
	"gongji/gateway/internal/domain/policy"
	"gongji/gateway/internal/formats/wire/wirepb"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/serving/exchange"
)

// lookUp requests a ticket from the beneficiary's region. It returns the ticket, and its signed form for the hold
// requests. A look-up changes no state, so a lost query or response is harmless. Exchange.Ask resends the query until
// it gets a response or times out.
//
// For a quote, paymentID is empty, and the ticket cannot be used for a hold.
func (s *Service) lookUp(
	ctx context.Context, in *pass, o *payment.Order, paymentID string,
) (*wirepb.Ticket, []byte, error) {
	ticket, proof, err := s.requestTicket(ctx, in, o, paymentID)
	if err != nil {
		return nil, nil, err
	}
	if err = s.checkPremiumTicket(o, ticket); err != nil {
		return nil, nil, err
	}
	if ticket.GetCode() != "" {
		return nil, nil, s.ticketError(o, ticket)
	}
	err = s.checkEarlierPremium(ctx, ticket.GetPremiumPayment())
	return ticket, proof, err
}

// requestTicket is the query of lookUp. It also returns a ticket that contains a rejection. An order without an amount
// asks only for the state of its premium.
func (s *Service) requestTicket(
	ctx context.Context, in *pass, o *payment.Order, paymentID string,
) (*wirepb.Ticket, []byte, error) {
	region := federation.Region(o.Beneficiary.Region)
	if err := in.enter(ctx, o.Beneficiary); err != nil {
		return nil, nil, err
	}
	query := &wirepb.LookUp{
		PaymentId:      paymentID,
		Amount:         o.Amount.Fen(),
		SelfBorne:      o.Bill.SelfBorne.Fen(),
		OwnAccountPaid: o.Bill.OwnPaid.Fen(),
		Credential:     o.EffectiveCredential(),
		RemoteUse:      o.RemoteUse,
		Grants:         o.Grants,
		Named:          len(o.Grants) > 0,
		Expires:        s.Now().Add(o.DecideWithin).UnixMicro(),
	}
	// A look-up discloses the purpose of a payment only if it is a premium.
	if o.Purpose.Premium() {
		query.Premium = string(o.Purpose)
		query.InsuredYear = ledger.WireYear(o.InsuredYear)
		query.PremiumOnly = o.Amount == 0
		query.Amount = max(query.GetAmount(), 1) // A home on release 0.6.0 rejects one fen only if nothing is due.
	}
	began := s.Now()
	response, err := s.Exchange.Ask(ctx, region, &wirepb.Body{Kind: &wirepb.Body_LookUp{LookUp: query}}, o.Beneficiary)
	in.endLookUp(ctx, response, err)
	s.Exchange.RecordLookUp(ctx, region, query, began, err)
	if err != nil {
		return nil, nil, s.queryError(err, region)
	}
	ticket := response.Body.GetTicket()
	matchesQuery := ticket != nil && ticket.GetPaymentId() == paymentID && ticket.GetVisitRegion() == string(s.Self)
	if !matchesQuery || isForOtherYear(o, ticket) {
		return nil, nil, s.queryError(errAnswer, region)
	}
	return ticket, response.Proof, nil
}

// ticketError explains to the platform why the beneficiary's region has rejected a look-up.
func (s *Service) ticketError(o *payment.Order, ticket *wirepb.Ticket) error {
	e := s.newRefusal(code.Code(ticket.GetCode()))
	e.Origin = o.Beneficiary.Region // In an error, Origin is the region that rejected the request.
	if e.Code == code.IdentityMismatch || e.Code == code.BeneficiaryNotInsured {
		e.Field = "/beneficiary"
	}
	if e.Code == code.BeneficiaryNotInsured && o.Purpose == policy.PurposeResidentPremium {
		e.Detail = "A resident premium requires active insurance in the resident scheme. Check the person's scheme and " +
			"insurance status."
		e.DetailZH = "缴纳居民医保保费须为正常参保的城乡居民医保参保人，请核对参保险种和参保状态。"
	}
	if e.Code == code.RegionPairClosed { // A region does not respond at all if the pair is closed.
		e.Detail = "The patient's region has paused new payments with this region. Use another payment method."
		e.DetailZH = "使用人参保地已暂停与本统筹区的共济支付，请改用其他方式支付。"
	}
	if why, known := homeCauses[exchange.CauseOfTicket(ticket)]; known {
		e.Region = e.Origin
		e.Detail = why.text
		e.DetailZH = why.textZH
	}
	return e
}
