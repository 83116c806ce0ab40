package corerepair

// This file finds the premiums whose registration the core system has lost, and registers them again.

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"gongji/adapters"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/payment"
	"gongji/gateway/internal/domain/policy"
	"gongji/gateway/internal/fsm/leader"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
)

// premiumDaysMax is how many days a premium's payment can stay open.
const premiumDaysMax = 7

type premium struct {
	*ledger.PremiumRecord

	who      adapters.Person
	register adapters.Premiums
}

// readRegistered returns the premium that a payment has registered, or nil. That of a refunded payment is nil too,
// because the agency then withdraws the registration.
func readRegistered(v ledger.View, paymentID string) (*ledger.PremiumRecord, error) {
	key, counts := v.State.Get(ledger.RegisterKey(ledger.KeyPremiumOf, paymentID))
	if !counts {
		return nil, nil //nolint:nilnil // There is none.
	}
	p, err := v.Premium(string(key))
	if err != nil || p != nil && p.Registered && p.PaymentID == paymentID {
		return p, err
	}
	return readRecovered(v, string(key), paymentID)
}

// readRecovered describes a premium that a mandate has collected in the lost interval of a restore, or returns nil. The
// gateway captures such a payment only after its registration. The result is not marked as Registered.
func readRecovered(v ledger.View, key, paymentID string) (*ledger.PremiumRecord, error) {
	paid, err := v.Payment(paymentID)
	if paid == nil || paid.Recovery == nil || paid.Recovery.Unsettled || paid.State != payment.Captured {
		return nil, err
	}
	history, err := v.History()
	mayBeCollected := paid.Recovery.Untagged || v.FitsPlatform(history.ID, paymentID, ledger.PremiumPlatform)
	if paid.Premium == "" && (!paid.Recovery.Lost || !mayBeCollected) {
		return nil, err
	}
	parts := state.SplitKey([]byte(key))
	return &ledger.PremiumRecord{
		Purpose: policy.Purpose(parts[1]), Year: ledger.ParsePeriod(parts[2]), Person: parts[3],
		Amount: paid.CapturedSum(), PaymentID: paymentID,
	}, err
}

// readPremium returns nil if the core system need not have the premium of a payment.
func (r *Repairer) readPremium(paymentID string) (*premium, error) {
	register, ok := r.Core.(adapters.Premiums)
	record, err := leader.FindInOwnState(r.Log, r.Ledger, readRegistered, paymentID)
	if record == nil || !ok || !r.Core.Capabilities().Premiums {
		return nil, err
	}
	who, err := r.openPerson(record.Person)
	if err != nil {
		return nil, err
	}
	return &premium{PremiumRecord: record, who: who, register: register}, nil
}

// findLostPremium returns the premium of a payment if the core system has it as unpaid, and otherwise nil. A rejection
// of the person proves no loss.
func (r *Repairer) findLostPremium(ctx context.Context, paymentID string) (*premium, error) {
	p, err := r.readPremium(paymentID)
	if p == nil {
		return nil, err
	}
	isPaid, err := p.register.PremiumPaid(ctx, p.who, string(p.Purpose), p.Year)
	if isPaid || adapters.ReasonOf(err) != "" {
		p, err = nil, nil
	}
	if err != nil {
		return nil, err
	}
	return p, nil
}

// findPremiumGap returns an empty gap unless the core system has lost the premium of a payment.
func (r *Repairer) findPremiumGap(ctx context.Context, paymentID string) (ledger.CoreGap, error) {
	gap := ledger.CoreGap{Ref: paymentID}
	err := r.retry(ctx, func(ctx context.Context) error {
		p, failed := r.findLostPremium(ctx, paymentID)
		if p != nil {
			gap.Other = p.Amount
		}
		return failed
	})
	return gap, err
}

// ListLostPremiums returns a gap for each premium of a day whose registration the core system lacks.
func (r *Repairer) ListLostPremiums(ctx context.Context, job *leader.Job, day date.Date) ([]ledger.CoreGap, error) {
	var tasks []task
	in := r.Ledger.InForce()
	err := r.scanKeys(ctx, job, ledger.RegisterKey(ledger.KeyPremiumOf), func(v ledger.View, key string) error {
		id := ledger.LastPart(key)
		made := ledger.IDTime(id)
		if age := day - date.Of(made); age < 0 || age > premiumDaysMax || made.Before(in.CoreLoss.Changed) {
			return nil
		}
		paid, unread := v.Payment(id)
		if paid != nil && date.Of(ledger.LastChange(paid.StateChanges, paid.Created)) == day {
			tasks = append(tasks, task{id: id, account: id})
		}
		return unread
	})
	var mu sync.Mutex
	var gaps []ledger.CoreGap
	check := func(ctx context.Context, t task) error {
		gap, failed := r.findPremiumGap(ctx, t.id)
		mu.Lock()
		defer mu.Unlock()
		if !gap.IsEmpty() {
			gaps = append(gaps, gap)
		}
		return failed
	}
	for page := range slices.Chunk(tasks, max(r.CoreCalls/4, 1)) { // The other connections stay free for payments.
		if err = cmp.Or(err, r.workOnPage(ctx, page, check), job.Yield(ctx, len(page))); err != nil {
			break
		}
	}
	return gaps, err
}

func (r *run) repairPremium(ctx context.Context, t task) error {
	p, err := r.readPremium(t.id)
	if p == nil {
		return err
	}
	resolved, err := leader.ReadOwnState(r.Log, r.Ledger, func(v ledger.View) (time.Time, error) {
		return findResolution(v, ledger.AlarmCoreLacks, t.id) // It may have been registered by hand.
	})
	if err != nil {
		return err
	}
	purpose, gap, wasLost := string(p.Purpose), ledger.CoreGap{Ref: p.PaymentID}, false
	err = r.move(ctx, p.PaymentID, func(ctx context.Context) error {
		// A rejection of the person would use up the reference.
		isPaid, failed := p.register.PremiumPaid(ctx, p.who, purpose, p.Year)
		if failed != nil || isPaid && (!resolved.IsZero() || !p.Registered) { // Another reference is no second payment.
			return failed
		}
		wasLost = wasLost || !isPaid
		return p.register.PayPremium(ctx, adapters.Call{Ref: p.PaymentID}, p.who, purpose, p.Year, p.Amount.Fen())
	})
	switch reason := adapters.ReasonOf(err); {
	case reason == adapters.ReasonPaid:
		return r.propose(ctx, &ledger.RaiseAlarm{What: ledger.AlarmPremiumTwice, ID: p.PaymentID})
	case err != nil && reason != adapters.ReasonConflict: // After a conflict, it is registered under an earlier name.
		gap.Other = p.Amount
	case wasLost: // The system may remember the reference of a registration that the agency has withdrawn.
		if gap, err = r.findPremiumGap(ctx, t.id); err != nil {
			return err
		}
	}
	if gap.IsEmpty() && (wasLost || r.isRecent(t.at)) {
		r.confirm(ledger.CoreMark{Premium: t.id})
	}
	r.note(func(report *ledger.ReportRepair) { report.Gaps = append(report.Gaps, gap) })
	return ctx.Err()
}
