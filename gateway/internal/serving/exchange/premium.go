package exchange

// This file checks a look-up for a premium at the beneficiary's home. The log decides between requests that
// compete; these checks refuse all others before a payment exists.

import (
	"context"
	"fmt"

	"gongji/adapters"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/policy"
	"gongji/gateway/internal/formats/wire/wirepb"
	"gongji/gateway/internal/fsm/leader"
	"gongji/gateway/internal/fsm/ledger"
)

// checkPremium writes a refusal into the ticket if the person is in the wrong scheme or the premium is already paid.
func (t *term) checkPremium(ctx context.Context, purpose policy.Purpose, i InsuredPerson, ticket *wirepb.Ticket) error {
	if purpose == policy.PurposeResidentPremium && policy.Scheme(i.Facts.Scheme) != policy.SchemeResident {
		ticket.Code = string(code.BeneficiaryNotInsured)
		return nil
	}
	in := t.s.Ledger.InForce()
	if !purpose.Premium() || in.Format < ledger.FormatAlarms {
		return nil
	}
	year := ledger.InsuredYear(in.Rules, purpose, t.s.Now())
	status, err := leader.ReadState(ctx, t.s.Log, t.s.Ledger, func(v ledger.View) (ledger.PremiumStatus, error) {
		return v.PremiumStatus(purpose, year, i.No)
	})
	if err != nil {
		return err
	}
	ticket.KeepsPremiums = ticket.GetVisitRegion() != string(t.s.Self)
	switch {
	case status.Incomplete:
		ticket.Code = string(code.Timeout)
	case ticket.GetKeepsPremiums() && string(status.Origin) == ticket.GetVisitRegion():
		ticket.PremiumPayment = status.PaymentID
	case status.PaymentID != "":
		ticket.Code = string(code.PremiumPaid)
	case !status.RegistrationRefunded:
		return t.checkPremiumAtCore(ctx, purpose, year, i, ticket)
	}
	return nil
}

// checkPremiumAtCore refuses a premium that the core system has as paid, for example in cash.
func (t *term) checkPremiumAtCore(
	ctx context.Context, purpose policy.Purpose, year int, i InsuredPerson, ticket *wirepb.Ticket,
) error {
	register, ok := t.s.Core.(adapters.Premiums)
	if !ok || !t.s.Core.Capabilities().Premiums {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, t.s.Timing.CoreCall)
	defer cancel()
	paid, err := register.PremiumPaid(ctx, ledger.CorePerson(i.Who), string(purpose), year)
	t.s.Metrics.countCoreCall(ctx, err)
	if err != nil {
		return fmt.Errorf("exchange: check a premium in the core system: %w", err)
	}
	if paid {
		ticket.Code = string(code.PremiumPaid)
	}
	return nil
}
