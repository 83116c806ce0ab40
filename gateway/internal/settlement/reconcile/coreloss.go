package reconcile

// This file raises alarms for the movements that the core system has lost, and counts a movement that a repair has
// repeated in its original business day.

import (
	"cmp"
	"context"
	"errors"
	"hash/maphash"
	"log/slog"
	"slices"

	"gongji/adapters"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/fsm/leader"
	"gongji/gateway/internal/fsm/ledger"
)

// mayRepeat reports whether a repair on a later day can have repeated the movements of a day.
func (r *Reconciler) mayRepeat(day, later date.Date) bool {
	return day < later && slices.ContainsFunc(r.Ledger.InForce().CoreLoss.Repairs, func(run ledger.CoreRepair) bool {
		return date.Of(run.Since) <= day && date.Of(run.Began) <= later && later <= date.Of(cmp.Or(run.Ended, r.Now()))
	})
}

// addRepeated adds the day's movements that the core system lists on the days of repairs.
func (c *coreComparison) addRepeated(ctx context.Context, job *leader.Job) error {
	for later := c.day + 1; later <= date.Of(c.Now()); later++ {
		if !c.mayRepeat(c.day, later) {
			continue
		}
		err := c.fetchEntries(ctx, later)(func(page []adapters.Movement) error {
			failed := c.readState(ctx, func(v ledger.View) error { return c.addRepeatedPage(v, page) })
			return cmp.Or(failed, job.Yield(ctx, len(page)))
		})
		if err != nil {
			return err
		}
	}
	return nil
}

func (c *coreComparison) addRepeatedPage(v ledger.View, page []adapters.Movement) error {
	for i := range page {
		m, ours := readEntry(&page[i], c.day)
		if !ours {
			continue
		}
		here, err := v.PairMovement(m.Origin(), m.ID)
		if err != nil {
			return err
		}
		if here.Day == c.day && here.Amount == m.Amount {
			c.seen = append(c.seen, maphash.String(c.seed, m.ID))
		}
	}
	return nil
}

// checkPremiums adds a difference and raises an alarm for each lost registration, at most keptMax. No entry shows a
// registration, and the money may be in another region.
func (c *coreComparison) checkPremiums(ctx context.Context, job *leader.Job) error {
	gaps, err := c.ListLostPremiums(ctx, job, c.day)
	if err != nil {
		return errors.Join(ErrCore, err)
	}
	for _, gap := range gaps[:min(len(gaps), keptMax)] {
		lost := ledger.PairMovement{ID: gap.Ref, Day: c.day, Amount: gap.Amount()}
		c.addDifference(ledger.MovementSide{Movement: lost}, ledger.PairMovement{ID: gap.Ref})
		err = cmp.Or(err, c.propose(ctx, &ledger.RaiseAlarm{What: ledger.AlarmCoreLacks, ID: gap.Ref, Amount: lost.Amount}))
	}
	return err
}

// raiseLosses raises an alarm for each hold that differs, at most keptMax. It queries the hold again, because a
// difference can also be a call in progress. After a failure, the day's differences still raise day_disputed.
func (r *Reconciler) raiseLosses(ctx context.Context, found []ledger.DayDifference) {
	for _, d := range found[:min(len(found), keptMax)] {
		gap, err := r.FindGap(ctx, d.Here.Movement.HoldID())
		if err == nil && gap.Amount() > 0 {
			err = r.propose(ctx, &ledger.RaiseAlarm{What: ledger.AlarmCoreLacks, ID: gap.Ref, Amount: gap.Amount()})
		}
		if err != nil {
			r.Logger.WarnContext(ctx, "failed to look for lost movements", slog.String("error", err.Error()))
			return
		}
	}
}
