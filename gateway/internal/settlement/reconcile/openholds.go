package reconcile

// This file finds holds that are open in the core system although the log has ended them or does not know them.

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"strings"

	"gongji/adapters"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/fsm/leader"
	"gongji/gateway/internal/fsm/ledger"
)

var errTooManyOrphans = errors.New("reconcile: more forgotten holds remain; the next comparison reports them")

// compareOpenHolds raises an alarm for each forgotten hold. A failure does not keep the day open, because the next
// comparison reads the whole list again.
func (r *Reconciler) compareOpenHolds(ctx context.Context, job *leader.Job) {
	if r.Ledger.InForce().History.InRecovery() {
		return // a recovery compares the holds itself
	}
	raised := 0
	err := adapters.WalkOpenHolds(ctx, r.Core, func(page []adapters.OpenHold) error {
		suspects, err := r.listSuspects(ctx, page)
		for i := 0; i < len(suspects) && err == nil; i++ {
			if raised++; raised > keptMax {
				return errTooManyOrphans
			}
			err = r.reportIfOpen(ctx, suspects[i])
		}
		return errors.Join(err, job.Yield(ctx, len(page)))
	})
	if err != nil && !errors.Is(err, adapters.ErrUnsupported) && !errors.Is(ctx.Err(), context.Canceled) {
		r.Logger.ErrorContext(ctx, "failed to compare the core system's open holds",
			slog.String("error", err.Error()))
	}
}

// listSuspects returns the gateway's holds that the log does not expect to be open, and that have no alarm yet.
func (r *Reconciler) listSuspects(ctx context.Context, page []adapters.OpenHold) ([]string, error) {
	var suspects []string
	err := r.readState(ctx, func(v ledger.View) error {
		for _, h := range page {
			forgotten, err := isForgotten(v, h.Ref)
			var alarm *ledger.AlarmRecord
			if forgotten && err == nil {
				alarm, err = v.Alarm(ledger.AlarmHoldForgotten, h.Ref)
			}
			if err != nil {
				return err
			}
			if forgotten && alarm == nil {
				suspects = append(suspects, h.Ref)
			}
		}
		return nil
	})
	return suspects, err
}

// isForgotten reports whether a reference is the gateway's, and nothing in the log will ever end its hold.
func isForgotten(v ledger.View, ref string) (bool, error) {
	if grant, _, isCover := ledger.ParseReserveRef(ref); isCover {
		c, err := v.Cover(grant)
		return c == nil || !slices.Contains(c.ListRefs(), ref), err
	}
	if !strings.HasPrefix(ref, "h-") {
		return false, nil // the core system's own business
	}
	h, err := v.Hold(ref)
	return h == nil || h.State.Final(), err
}

// reportIfOpen queries the hold again. The log knows a hold before the core system does and ends it later, so one that
// is still open after the log was read is not merely under way.
func (r *Reconciler) reportIfOpen(ctx context.Context, ref string) error {
	h, err := r.Core.Status(ctx, ref)
	if err != nil || h.State != adapters.HoldOpen {
		return err
	}
	return r.propose(ctx, &ledger.RaiseAlarm{What: ledger.AlarmHoldForgotten, ID: ref, Amount: money.Amount(h.Held)})
}
