package generation

// This file checks that the core system is the one that has the region's holds. Another one could not return the held
// money, and it would execute a retried call a second time.

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync/atomic"

	"gongji/adapters"
	"gongji/gateway/internal/domain/hold"
	"gongji/gateway/internal/fsm/leader"
	"gongji/gateway/internal/fsm/ledger"
)

// coreCheck is what a node has found out about its core system.
type coreCheck struct {
	accepted atomic.Bool
	mismatch atomic.Pointer[error] // the last result, if the core system lacks the region's holds

	turn  chan struct{} // allows one check at a time, and guards holds
	holds *knownHolds   // kept after a mismatch, because reading them visits every hold
}

// knownHolds describes the holds that a core system has confirmed to this region.
type knownHolds struct {
	samples    []string // references
	unfinished int      // holds, refunds and wallets for which that core system must still be called
}

// CheckCore returns an error unless calls that move money may be sent to the core system. After a success it returns
// immediately, until the core system reports another history.
func (k *Keeper) CheckCore(ctx context.Context) error {
	at := slices.IndexFunc(k.fences, func(f *fence) bool { return f.Records != nil })
	if at < 0 || k.core.accepted.Load() || k.isOwn(k.fences[at].seen.Load()) {
		return nil
	}
	return k.verifyCore(ctx, k.fences[at])
}

// forget makes the next call check the core system again.
func (c *coreCheck) forget() {
	c.accepted.Store(false)
	c.mismatch.Store(nil)
}

func (k *Keeper) verifyCore(ctx context.Context, f *fence) error {
	select {
	case k.core.turn <- struct{}{}:
		defer func() { <-k.core.turn }()
	case <-ctx.Done():
		return fmt.Errorf("%w: %w", adapters.ErrUnavailable, ctx.Err())
	}
	if k.core.accepted.Load() {
		return nil
	}
	err := k.compareCore(ctx, f)
	switch {
	case err == nil:
		k.core.holds = nil
		k.core.mismatch.Store(nil)
		k.core.accepted.Store(true)
		return nil
	case errors.Is(err, errOtherCore) && k.core.mismatch.Swap(&err) == nil:
		k.Logger.ErrorContext(ctx, "this node is not calling the core system", slog.String("reason", err.Error()))
	}
	if errors.Is(err, adapters.ErrUnavailable) {
		return err
	}
	return fmt.Errorf("%w: %w", adapters.ErrUnavailable, err)
}

// compareCore accepts a core system that has the region's history or any one of the sampled holds. One is enough,
// because a failover may have lost the newest hold, and an earlier change of the core system the oldest.
func (k *Keeper) compareCore(ctx context.Context, f *fence) error {
	first, err := leader.ReadState(ctx, k.Log, k.Ledger, readFirstHold)
	if err != nil || len(first) == 0 {
		return err
	}
	g, err := f.readGeneration(ctx)
	if err != nil && !errors.Is(err, adapters.ErrUnsupported) || k.isOwn(&g) {
		return err
	}
	if found, failed := f.hasAnyHold(ctx, first); found || failed != nil {
		return failed
	}
	if k.core.holds == nil {
		if k.core.holds, err = leader.ReadOwnState(k.Log, k.Ledger, readAllHolds); err != nil {
			return err
		}
	}
	if found, failed := f.hasAnyHold(ctx, k.core.holds.samples); found || failed != nil {
		return failed
	}
	switch n := k.core.holds.unfinished; {
	case n > 0:
		return fmt.Errorf(unfinishedInCore, errOtherCore, n)
	case !k.NewCore():
		return fmt.Errorf(undeclaredCore, errOtherCore)
	}
	k.Logger.WarnContext(ctx, "accepted a core system without the region's earlier holds, because new_core is set")
	return nil
}

func (k *Keeper) isOwn(g *adapters.Generation) bool {
	return g != nil && g.History != "" && g.History == k.Ledger.InForce().History.ID
}

func (p Place) hasAnyHold(ctx context.Context, refs []string) (bool, error) {
	ctx, cancel := context.WithTimeout(ctx, callMax)
	defer cancel()
	for _, ref := range refs {
		if h, err := p.Records.Status(ctx, ref); err != nil || h.State != adapters.HoldNone {
			return err == nil, err
		}
	}
	return false, nil
}

// isConfirmed reports whether a core system has placed a hold. A recovered hold without an account may exist only in a
// peer's claim.
func isConfirmed(h *ledger.HoldRecord) bool { return h.InCore && !h.Placed.IsZero() && h.Account != "" }

// findConfirmedRef returns the reference of a hold that a core system has placed for a wallet, or "".
func findConfirmedRef(c *ledger.Cover) string {
	if len(c.Holds) == 0 || len(c.Holds) == 1 && c.Call == hold.CallHold {
		return ""
	}
	return c.ListRefs()[0]
}

// readFirstHold returns the reference of one confirmed hold, if the region has any.
func readFirstHold(v ledger.View) ([]string, error) {
	var refs []string
	err := v.Holds(func(h *ledger.HoldRecord) bool {
		if isConfirmed(h) {
			refs = append(refs, h.ID)
		}
		return len(refs) == 0
	})
	if err != nil || len(refs) > 0 {
		return refs, err
	}
	err = v.Covers(func(c *ledger.Cover) bool {
		if ref := findConfirmedRef(c); ref != "" {
			refs = append(refs, ref)
		}
		return len(refs) == 0
	})
	return refs, err
}

// readAllHolds samples the newest hold of a payment and one hold of a wallet. It does not count a hold that still waits
// for its payer's account, because no money can have moved for it.
func readAllHolds(v ledger.View) (*knownHolds, error) {
	known := &knownHolds{}
	var newest *ledger.HoldRecord
	err := v.Holds(func(h *ledger.HoldRecord) bool {
		if isConfirmed(h) && (newest == nil || h.Placed.After(newest.Placed)) {
			newest = h
		}
		if h.InCore && (h.Checked && !h.State.Final() || h.Refunding > 0) {
			known.unfinished++
		}
		return true
	})
	err = errors.Join(err, v.Covers(func(c *ledger.Cover) bool {
		if ref := findConfirmedRef(c); ref != "" && len(known.samples) == 0 {
			known.samples = append(known.samples, ref)
		}
		if len(c.Holds) > 0 {
			known.unfinished++
		}
		return true
	}))
	if err != nil {
		return nil, err
	}
	if newest != nil {
		known.samples = append(known.samples, newest.ID)
	}
	return known, nil
}
