package recovery

// This file finds the lost shortfalls of this region's own payments. The core system's entries and statuses show a hold
// whose capture was rejected exactly like a canceled one, and no peer knows the decision. Only the response that the
// core system remembers for the capture's reference differs.

import (
	"cmp"
	"context"
	"time"

	"golang.org/x/sync/errgroup"

	"gongji/adapters"
	"gongji/gateway/internal/domain/hold"
	"gongji/gateway/internal/fsm/leader"
	"gongji/gateway/internal/fsm/ledger"
)

const (
	// probeLateBy is how long ago the deadline of a probe has passed. It is far more than coreClockSlack.
	probeLateBy = 24 * time.Hour
	// controlSuffix ends a reference that no real capture has.
	controlSuffix = "/q"
)

// readShortfalls probes every released hold of a local payment whose decision is lost.
func (c *coreReading) readShortfalls(ctx context.Context) error {
	var calls errgroup.Group
	calls.SetLimit(max(c.CoreCalls, 1))
	var err error
	for i := 0; i < len(c.found.legs.list) && err == nil; i++ {
		leg := c.found.legs.list[i]
		if !leg.Release || leg.Placed == 0 {
			continue
		}
		var h *ledger.HoldRecord
		h, err = leader.ReadOwnState(c.Log, c.Ledger, func(v ledger.View) (*ledger.HoldRecord, error) {
			return v.Hold(leg.ID)
		})
		if err == nil && (h == nil || h.State.Final() || h.Take == 0 && h.PendingCall() != hold.CallRelease) {
			f := c.found.hold(leg.ID)
			calls.Go(func() error {
				c.probeCapture(ctx, f, leg)
				return ctx.Err()
			})
			err = c.job.Yield(ctx, 1)
		}
	}
	return cmp.Or(calls.Wait(), err)
}

// probeCapture corrects the facts of a released hold. A proven shortfall ends as a failed capture. If it is unknown
// whether the hold was confirmed, it stays released and gets a Take, for which the ledger raises an alarm.
func (c *coreReading) probeCapture(ctx context.Context, f *ledger.HoldFacts, leg *ledger.LegFacts) {
	var reason adapters.Reason
	if c.Core.Capabilities().RemembersRefusals {
		reason = c.captureLate(ctx, f, ledger.CaptureSuffix)
	}
	if reason == adapters.ReasonLate { // The core system had never seen the capture.
		return
	}
	f.Take = f.Placed
	// A conflict means that a smaller amount was confirmed, which no source knows. Any other rejection is a remembered
	// one, if the core system rejects a new reference for its deadline first.
	if reason != "" && reason != adapters.ReasonConflict && c.captureLate(ctx, f, controlSuffix) == adapters.ReasonLate {
		f.End = hold.CaptureFailed.String()
		leg.End, leg.Share, leg.Release = f.End, f.Take, false
	}
}

// captureLate returns why the core system rejects a capture, or "" if that is unknown. The call cannot move money,
// because the hold is released and the deadline has passed. A failure does not keep the whole region in recovery.
func (c *coreReading) captureLate(ctx context.Context, f *ledger.HoldFacts, suffix string) adapters.Reason {
	var reason adapters.Reason
	call := adapters.Call{Ref: f.ID + suffix, NotAfter: c.Now().Add(-probeLateBy)}
	_ = c.callCore(ctx, func(ctx context.Context) error {
		err := c.Core.Capture(ctx, call, f.ID, f.Placed.Fen())
		if reason = adapters.ReasonOf(err); reason != "" {
			return nil
		}
		return err
	})
	return reason
}
