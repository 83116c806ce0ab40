package retention

// This file works out what an order would delete, so that both officers see it before anything happens.

import (
	"context"
	"errors"
	"math"
	"slices"
	"time"

	"gongji/federation"
	"gongji/gateway/config"
	"gongji/gateway/internal/audit/archive"
	"gongji/gateway/internal/cluster/backup"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/payment"
	"gongji/gateway/internal/fsm/ledger"
)

// countedMax is how many identities a plan checks, which takes a few seconds. The deletion checks all of them.
const countedMax = 250_000

// Plan returns the order that would delete everything older than the configured years. The time is moved back if an
// older payment is still unfinished, because its evidence may be needed.
func Plan(
	ctx context.Context, v ledger.View, in ledger.InForce, cfg config.Config, now time.Time,
) (*ledger.OrderDeletion, error) {
	d, err := v.Deletion()
	before, unread := findOldestOpen(v.Live(), &in, now.UTC().AddDate(-cfg.Retention.Years, 0, 0))
	c := &ledger.OrderDeletion{
		Before: date.Of(before).Start().UTC(), From: d.Through,
		Through: ledger.ArchiveMarks{Evidence: math.MaxUint64, Audit: d.Through.Audit, Payments: math.MaxUint64},
	}
	head, failed := v.AuditHead()
	err = errors.Join(err, unread, failed,
		archive.FindExpiredAudit(backup.ArchiveDir(cfg, archive.KindAudit), head.Forgotten, c))
	if err != nil {
		return nil, err
	}
	if d, err = v.ExtendDeletion(c); err != nil {
		return nil, err
	}
	c.Through = d.Through
	c.Expected, err = countPersons(ctx, v.Live(), c.Before)
	return c, err
}

func findOldestOpen(v ledger.View, in *ledger.InForce, oldest time.Time) (time.Time, error) {
	note := func(at time.Time) bool {
		if !at.IsZero() && at.Before(oldest) {
			oldest = at
		}
		return true
	}
	// What waits only for a region that has left may never end, so it must not keep everything else.
	isLeft := func(l payment.Leg) bool { return !l.State.Final() && in.HasLeft(federation.Region(l.Region)) }
	isAwaited := func(l payment.Leg) bool { return !l.State.Final() && !isLeft(l) }
	err := v.VisitOpen(ledger.OpenVisitors{
		Payments: func(p *ledger.PaymentRecord) bool {
			return slices.ContainsFunc(p.Legs, isLeft) && !slices.ContainsFunc(p.Legs, isAwaited) || note(p.Created)
		},
		Holds:   func(h *ledger.HoldRecord) bool { return in.HasLeft(federation.Region(h.Origin)) || note(h.Placed) },
		Refunds: func(r *ledger.RefundRecord) bool { return note(r.Created) },
	})
	return oldest, err
}

// countPersons returns an upper limit, because it does not look into the archives that remain.
func countPersons(ctx context.Context, v ledger.View, before time.Time) (ledger.PersonCount, error) {
	var n ledger.PersonCount
	for d := (ledger.Deletion{Before: before}); ; {
		page, checked, err := v.FindExpiredPersons(&d)
		n.Expired, n.Checked, n.Partial = n.Expired+len(page.Tokens), n.Checked+checked, !page.Last
		if err = errors.Join(err, ctx.Err()); err != nil || page.Last || n.Checked >= countedMax {
			return n, err
		}
		d.Generation, d.After = page.Generation, page.Next
	}
}
