package corerepair

// This file handles the backing holds of wallets that a restore of the gateway has lost. The recovery has released them
// and kept no record, so only the core system's list of open holds shows that it has lost such a release.

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"gongji/adapters"
	"gongji/gateway/internal/domain/hold"
	"gongji/gateway/internal/fsm/leader"
	"gongji/gateway/internal/fsm/ledger"
)

// patientLister retries a page that fails, so that a long list does not begin again.
type patientLister struct {
	adapters.Core

	repairer *Repairer
}

func (l patientLister) OpenHolds(ctx context.Context, cursor string) ([]adapters.OpenHold, string, error) {
	lister, canList := l.Core.(adapters.HoldLister)
	if !canList {
		return nil, "", nil
	}
	var page []adapters.OpenHold
	var next string
	err := l.repairer.retry(ctx, func(context.Context) error { // Without an index, a page can take longer than a call.
		var failed error
		if page, next, failed = lister.OpenHolds(ctx, cursor); errors.Is(failed, adapters.ErrUnsupported) {
			return nil
		}
		return failed
	})
	return page, next, err
}

func (r *Repairer) listOrphans(ctx context.Context, job *leader.Job) ([]task, error) {
	in := r.Ledger.InForce()
	if in.History.Began.IsZero() {
		return nil, nil
	}
	var orphans []task
	err := adapters.WalkOpenHolds(ctx, patientLister{r.Core, r}, func(page []adapters.OpenHold) error {
		failed := r.read(func(v ledger.View) error {
			for _, h := range page {
				isLost, unread := isOrphan(v, in, h.Ref)
				if unread != nil {
					return unread
				}
				if isLost {
					orphans = append(orphans, task{id: h.Ref, at: dateOrphan(in, h.At)})
				}
			}
			return nil
		})
		return cmp.Or(failed, job.Yield(ctx, 0))
	})
	return orphans, err
}

// IsOrphanAccepted reports whether an accepted loss may include the release of a lost wallet's backing hold. That is so
// for every older hold, unless the recovery in which new_core was used has lost the wallet itself.
func IsOrphanAccepted(in ledger.InForce, placed time.Time) bool {
	accepted := in.CoreLoss.Accepted
	isLostSince := !accepted.Before(in.History.Began) && !placed.Before(in.History.LostFrom)
	return placed.Before(accepted) && !isLostSince
}

// dateOrphan otherwise dates a release by the last recovery, which has made it or found it done.
func dateOrphan(in ledger.InForce, placed time.Time) time.Time {
	if IsOrphanAccepted(in, placed) {
		return in.CoreLoss.Accepted
	}
	return ledger.Latest(placed, in.History.Began)
}

// isOrphan leaves out a hold whose release the log is still retrying.
func isOrphan(v ledger.View, in ledger.InForce, ref string) (bool, error) {
	id, _, isBacking := ledger.ParseReserveRef(ref)
	if !isBacking || ledger.RegionOfID(id) != in.Self {
		return false, nil
	}
	g, err := v.Grant(id)
	if g != nil || err != nil {
		return false, err
	}
	c, err := v.Cover(id)
	return c == nil || !slices.Contains(c.ListRefs(), ref), err
}

func (r *Repairer) readOrphan(t task) (*expected, error) {
	grantID, _, _ := ledger.ParseReserveRef(t.id)
	ended := hold.Hold{ID: t.id, GrantID: grantID, State: hold.Released, Ended: t.at}
	return leader.FindInOwnState(r.Log, r.Ledger, describe, &ledger.HoldRecord{Hold: ended})
}

func (c *comparison) countOrphan(ctx context.Context, t task) error {
	e, err := c.readOrphan(t)
	if err != nil {
		return err
	}
	found, err := c.readStatus(ctx, t.id)
	if err == nil {
		c.add(&c.found.Wallets, t, e.compare(found).Amount())
	}
	return err
}

func (r *run) repairOrphan(ctx context.Context, t task) error {
	e, err := r.readOrphan(t)
	if err != nil {
		return err
	}
	found, err := r.awaitStatus(ctx, t.id)
	if err != nil {
		return err
	}
	return r.repairHold(ctx, e, found)
}
