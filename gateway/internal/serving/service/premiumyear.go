package service

// This file reads what the insured person's home says about the year and the amount of a premium.

import (
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/domain/payment"
	"gongji/gateway/internal/formats/wire/wirepb"
	"gongji/gateway/internal/fsm/ledger"
)

// checkPremiumTicket rejects an amount that the home has found too high. It sets the order's insured year to the one
// that the home has checked.
func (s *Service) checkPremiumTicket(o *payment.Order, ticket *wirepb.Ticket) error {
	year, refusal := int(ticket.GetInsuredYear()), code.Code(ticket.GetCode())
	switch {
	case !o.Purpose.Premium():
	case refusal == code.InvalidAmount && ticket.GetPremiumAmount() == 0:
		return code.RefuseWith(code.InvalidAmount, "/amount", premiumIsNotDue.text, premiumIsNotDue.textZH)
	case refusal == code.InvalidAmount:
		full := money.Amount(min(max(ticket.GetPremiumAmount(), 0), money.Max.Fen())).String()
		return code.RefuseWith(code.InvalidAmount, "/amount",
			"The amount exceeds the premium of the person's home region. Request at most "+full+". If the person owes "+
				"more, have that region correct its amount first, because a premium can be paid only once.",
			"金额超过参保地规定的保费，最多可申请 "+full+" 元。保费只能缴纳一次，如应缴金额更高，请先由参保地更正。")
	case refusal != "" && refusal != code.PremiumPaid:
	case ledger.IsInsuredYear(year, s.today()):
		o.InsuredYear = year
	}
	return nil
}

// isForOtherYear reports whether a ticket offers a premium, or reports it as paid, for another year than the requested
// one. Such a response is invalid, because the requested premium may already be paid.
func isForOtherYear(o *payment.Order, ticket *wirepb.Ticket) bool {
	found := code.Code(ticket.GetCode())
	return o.Purpose.Premium() && (found == "" || found == code.PremiumPaid) &&
		o.InsuredYear != 0 && int(ticket.GetInsuredYear()) != o.InsuredYear
}
