package exchange

// This file checks a look-up for a premium at the beneficiary's home. The log decides between requests that
// compete; these checks refuse all others before a payment exists.

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"gongji/adapters"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/policy"
	"gongji/gateway/internal/formats/wire/wirepb"
	"gongji/gateway/internal/fsm/leader"
	"gongji/gateway/internal/fsm/ledger"
)

// checkPremium writes a refusal into the ticket if the person is in the wrong scheme, the amount is too high or the
// premium is already paid.
func (t *term) checkPremium(ctx context.Context, q *wirepb.LookUp, i InsuredPerson, ticket *wirepb.Ticket) error {
	purpose := policy.Purpose(q.GetPremium())
	if purpose == policy.PurposeResidentPremium && policy.Scheme(i.Facts.Scheme) != policy.SchemeResident {
		return t.rejectUninsured(ctx, q, i, ticket, code.BeneficiaryNotInsured)
	}
	in := t.s.Ledger.InForce()
	if !purpose.Premium() {
		return nil
	}
	year := cmp.Or(int(q.GetInsuredYear()), ledger.InsuredYear(in.Rules, purpose, t.s.Now()))
	if t.checkPremiumTerms(q, year, ticket); ticket.GetCode() != "" {
		return nil
	}
	status, err := t.checkRegister(ctx, purpose, year, i.No, ticket)
	if err != nil || ticket.GetCode() != "" {
		return err
	}
	found, err := t.findPremiumAtCore(ctx, purpose, year, i)
	switch {
	case err != nil:
	case found.Paid && ticket.GetPremiumPayment() == "" && !status.RegistrationRefunded: // for example, in cash
		ticket.Code = string(code.PremiumPaid)
	case found.HasDue && q.GetAmount() > found.Due:
		ticket.Code, ticket.PremiumAmount = string(code.InvalidAmount), found.Due
	}
	if err != nil || ticket.GetCode() != "" {
		return err
	}
	return t.checkFormerHomes(ctx, purpose, year, i, ticket)
}

// checkRegister writes into the ticket which payment counts as the person's premium, if one does.
func (t *term) checkRegister(
	ctx context.Context, purpose policy.Purpose, year int, no string, ticket *wirepb.Ticket,
) (ledger.PremiumStatus, error) {
	status, err := leader.ReadState(ctx, t.s.Log, t.s.Ledger, func(v ledger.View) (ledger.PremiumStatus, error) {
		return v.PremiumStatus(purpose, year, no)
	})
	if err != nil {
		return status, err
	}
	ticket.KeepsPremiums = ticket.GetVisitRegion() != string(t.s.Self)
	switch {
	case status.Incomplete:
		ticket.Code = string(code.Timeout)
	case ticket.GetKeepsPremiums() && string(status.Origin) == ticket.GetVisitRegion():
		ticket.PremiumPayment = status.PaymentID
	case status.PaymentID != "":
		ticket.Code = string(code.PremiumPaid)
		if string(status.Origin) == ticket.GetVisitRegion() { // This region asks itself, and can read that payment.
			ticket.PremiumPayment = status.PaymentID
		}
	}
	return status, nil
}

// rejectUninsured writes the rejection into the ticket. A premium that was paid while the person was insured is
// reported too, because the cashier would otherwise collect it again. A query whose name does not match its
// number learns nothing.
func (t *term) rejectUninsured(
	ctx context.Context, q *wirepb.LookUp, i InsuredPerson, ticket *wirepb.Ticket, rejection code.Code,
) error {
	purpose := policy.Purpose(q.GetPremium())
	in := t.s.Ledger.InForce()
	if purpose.Premium() && i.No != "" && i.Facts.Known {
		year := cmp.Or(int(q.GetInsuredYear()), ledger.InsuredYear(in.Rules, purpose, t.s.Now()))
		ticket.InsuredYear = ledger.WireYear(year)
		if _, err := t.checkRegister(ctx, purpose, year, i.No, ticket); err != nil {
			return err
		}
	}
	ticket.Code = cmp.Or(ticket.GetCode(), string(rejection))
	return nil
}

// checkPremiumTerms writes the insured year into the ticket, and refuses more than the ceiling of the rules. A lower
// amount is a reduced premium.
func (t *term) checkPremiumTerms(q *wirepb.LookUp, year int, ticket *wirepb.Ticket) {
	day := date.Of(t.s.Now())
	if !ledger.IsInsuredYear(year, day) {
		ticket.Code = string(code.InvalidRequest)
		return
	}
	ticket.InsuredYear = ledger.WireYear(year)
	rule, ok := t.s.Ledger.InForce().Rules.PremiumAt(day, policy.Purpose(q.GetPremium()))
	if ok && q.GetAmount() > rule.Ceiling().Fen() {
		ticket.Code, ticket.PremiumAmount = string(code.InvalidAmount), rule.Ceiling().Fen()
	}
}

// findPremiumAtCore reads a premium from the core system, if that registers premiums.
func (t *term) findPremiumAtCore(
	ctx context.Context, purpose policy.Purpose, year int, i InsuredPerson,
) (adapters.Premium, error) {
	var found adapters.Premium
	register, ok := t.s.Core.(adapters.Premiums)
	if !ok || !t.s.Core.Capabilities().Premiums {
		return found, nil
	}
	who, err := t.s.Ledger.InForce().Rules.NameDocument(i.Who, date.Of(t.s.Now()))
	if err != nil {
		return found, fmt.Errorf("exchange: check a premium in the core system: %w", err)
	}
	err = t.s.CheckCore(ctx)
	ctx, cancel := context.WithTimeout(ctx, t.s.Timing.CoreCall)
	defer cancel()
	if err == nil {
		found, err = adapters.FindPremium(ctx, register, ledger.CorePerson(who), string(purpose), year)
	}
	t.s.Metrics.countCoreCall(ctx, err)
	if err != nil {
		return found, fmt.Errorf("exchange: check a premium in the core system: %w", err)
	}
	return found, nil
}

// rejectsMandates reports whether no mandate could pay a premium here. The payer's home does not name the purpose, so
// the rules must turn off the mandates of all their premiums.
func (t *term) rejectsMandates() bool {
	if t.s.Core != nil && !t.s.Core.Capabilities().Premiums {
		return true
	}
	rules, err := t.s.Ledger.InForce().Rules.At(date.Of(t.s.Now()))
	return err == nil && len(rules.Premiums) > 0 &&
		!slices.ContainsFunc(rules.Premiums, func(p policy.Premium) bool { return !p.MandatesOff })
}
