package service

// This file checks that a payment goes to a designated institution.

import (
	"context"

	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/payment"
	"gongji/gateway/internal/domain/policy"
	"gongji/gateway/internal/fsm/leader"
	"gongji/gateway/internal/fsm/ledger"
)

// checkInstitution rejects an institution that is not designated today for the order's kind and purpose. Only a
// rejection needs the newest state, so an accepted payment costs no call to the followers.
func (s *Service) checkInstitution(ctx context.Context, rules *policy.Rules, o *payment.Order) error {
	today := s.today()
	find := func(v ledger.View) (*policy.Designation, error) { return v.Institution(rules, o.Institution) }
	d, err := leader.ReadOwnState(s.Log, s.Ledger, find)
	if err != nil || !d.Covers(o.InstitutionKind, o.Purpose, today) {
		d, err = read(ctx, s, find)
	}
	if err != nil || d.Covers(o.InstitutionKind, o.Purpose, today) {
		return err
	}
	e := s.newRefusal(code.InstitutionNotDesignated)
	switch {
	case d == nil || d.IsValidOn(today):
	case today < d.From:
		e.Detail = "The institution's designation begins on " + d.From.String() + ". Use another payment method."
		e.DetailZH = "该机构的定点资格自 " + d.From.String() + " 起生效，请改用其他方式支付。"
	default:
		e.Detail = "The institution's designation ended on " + d.Until.String() + ". If it has been renewed, ask the " +
			"region's operators to import the new dates."
		e.DetailZH = "该机构的定点资格已于 " + d.Until.String() + " 到期。如已续签，请联系统筹区导入新的有效期。"
	}
	return e
}

// findTaxOffice returns the code of the institution at which the region collects a premium.
func (s *Service) findTaxOffice(ctx context.Context, rules *policy.Rules, p policy.Purpose) (string, error) {
	office, err := read(ctx, s, func(v ledger.View) (string, error) { return v.TaxOffice(rules, p, s.today()) })
	if err == nil && office == "" {
		err = code.Refuse(code.InstitutionNotDesignated, "")
	}
	return office, err
}
