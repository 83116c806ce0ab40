package service

// This file reads what the insured person's home says about the year and the amount of a premium.

import (
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/domain/payment"
	"gongji/gateway/internal/formats/wire/wirepb"
	"gongji/gateway/internal/fsm/ledger"
)

// checkPremiumTicket rejects an amount that the home has found too high, and an insured year that one of the two
// regions cannot record. It sets the order's insured year to the one that the home has checked.
func (s *Service) checkPremiumTicket(o *payment.Order, ticket *wirepb.Ticket) error {
	year, refusal := int(ticket.GetInsuredYear()), code.Code(ticket.GetCode())
	isUpgraded := s.hasFormat(ledger.FormatWallet)
	switch {
	case !o.Purpose.Premium():
	case o.InsuredYear != 0 && !isUpgraded:
		return code.RefuseWith(code.NotSupported, "/insured_year",
			"This region supports insured_year only after its upgrade to data format 7. Omit the field to pay for the "+
				"year that the season collects for.",
			"本统筹区升级到数据格式 7 后才支持 insured_year。删去该字段即可缴纳缴费期对应年度的保费。")
	case refusal == code.InvalidAmount && ticket.GetPremiumAmount() == 0:
		return code.RefuseWith(code.InvalidAmount, "/amount", premiumIsNotDue.text, premiumIsNotDue.textZH)
	case refusal == code.InvalidAmount:
		full := money.Amount(min(max(ticket.GetPremiumAmount(), 0), money.Max.Fen())).String()
		return code.RefuseWith(code.InvalidAmount, "/amount",
			"The amount exceeds the premium of the person's home region. Request at most "+full+". If the person owes "+
				"more, have that region correct its amount first, because a premium can be paid only once.",
			"金额超过参保地规定的保费，最多可申请 "+full+" 元。保费只能缴纳一次，如应缴金额更高，请先由参保地更正。")
	case refusal != "" && refusal != code.PremiumPaid:
	case o.InsuredYear != 0 && year != o.InsuredYear:
		return code.RefuseWith(code.NotSupported, "/insured_year",
			"The person's home region does not support insured_year yet. Omit the field to pay for the year that its "+
				"season collects for.",
			"参保地尚不支持 insured_year。删去该字段即可缴纳其缴费期对应年度的保费。")
	case isUpgraded && ledger.IsInsuredYear(year, s.today()):
		o.InsuredYear = year
	}
	return nil
}
