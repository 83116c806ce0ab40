package corerepair

// This file registers the premiums of a period again.

import (
	"context"

	"gongji/adapters"
	"gongji/gateway/internal/fsm/leader"
	"gongji/gateway/internal/fsm/ledger"
)

type premium struct {
	*ledger.PremiumRecord

	who      adapters.Person
	register adapters.Premiums
}

// readPremium returns nil if the core system registers no premiums.
func (r *Repairer) readPremium(t task) (*premium, error) {
	register, ok := r.Core.(adapters.Premiums)
	who, err := r.openPerson(t.account)
	if err != nil || !ok || !r.Core.Capabilities().Premiums {
		return nil, err
	}
	record, err := leader.FindInOwnState(r.Log, r.Ledger, ledger.View.Premium, t.id)
	if record == nil {
		return nil, err
	}
	return &premium{PremiumRecord: record, who: who, register: register}, err
}

func (r *run) repairPremium(ctx context.Context, t task) error {
	p, err := r.readPremium(t)
	if p == nil {
		return err
	}
	purpose, gap := string(p.Purpose), ledger.CoreGap{Ref: p.PaymentID}
	err = r.move(ctx, p.PaymentID, func(ctx context.Context) error {
		// A rejection of the person would use up the reference.
		if _, failed := p.register.PremiumPaid(ctx, p.who, purpose, p.Year); failed != nil {
			return failed
		}
		return p.register.PayPremium(ctx, adapters.Call{Ref: p.PaymentID}, p.who, purpose, p.Year, p.Amount.Fen())
	})
	switch reason := adapters.ReasonOf(err); {
	case reason == adapters.ReasonPaid:
		return r.propose(ctx, &ledger.RaiseAlarm{What: ledger.AlarmPremiumTwice, ID: p.PaymentID})
	case err != nil && reason != adapters.ReasonConflict: // After a conflict, it is registered under an earlier name.
		gap.Other = p.Amount
	}
	r.note(func(report *ledger.ReportRepair) { report.Gaps = append(report.Gaps, gap) })
	return ctx.Err()
}
