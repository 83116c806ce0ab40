package generation

// This file records the generation at the fences, and watches them for a higher one.

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"gongji/adapters"
	"gongji/gateway/internal/fsm/leader"
	"gongji/gateway/internal/fsm/ledger"
)

const (
	callMax        = 5 * time.Second
	afterFailure   = 5 * time.Second // adapters log each failed call
	whileNoSupport = time.Minute     // a core system may add the calls later
)

// Place is a system outside the cluster that knows something about the region's history.
type Place struct {
	IsTarget bool             // the backup target; otherwise the core system
	Fence    adapters.Fence   // may be nil
	Records  adapters.Records // only of the core system
	// HasHolds means that the core system has native holds, so that a loss can be repaired.
	HasHolds bool
	// WasUsed reports traces of a gateway that recorded no generation. It may be nil, or fail with ErrUnsupported.
	WasUsed func(ctx context.Context) (bool, error)
}

// CorePlace returns the Place of a core system, with whichever optional capabilities it has.
func CorePlace(core adapters.Core) Place {
	p := Place{Records: core, WasUsed: func(ctx context.Context) (bool, error) { return hasGatewayHold(ctx, core) }}
	p.HasHolds = core.Capabilities().NativeHolds
	p.Fence, _ = core.(adapters.Fence)
	if reporter, ok := core.(adapters.UseReporter); ok {
		p.WasUsed = reporter.WasUsed
	}
	return p
}

func (p Place) readGeneration(ctx context.Context) (adapters.Generation, error) {
	if p.Fence == nil {
		return adapters.Generation{}, adapters.ErrUnsupported
	}
	ctx, cancel := context.WithTimeout(ctx, callMax)
	defer cancel()
	return p.Fence.Generation(ctx)
}

func (p Place) raiseGeneration(ctx context.Context, h ledger.History) error {
	if p.Fence == nil {
		return adapters.ErrUnsupported
	}
	ctx, cancel := context.WithTimeout(ctx, callMax)
	defer cancel()
	return p.Fence.RaiseGeneration(ctx, adapters.Generation{History: h.ID, Number: h.Generation})
}

// fence is a Place with what the node has seen there.
type fence struct {
	Place

	wake   chan struct{}
	seen   atomic.Pointer[adapters.Generation] // the last response
	looked atomic.Bool                         // a call has ended, with or without a response
	silent atomic.Bool                         // the last call got no response
}

func (k *Keeper) wakeFences() {
	for _, f := range k.fences {
		signal(f.wake)
	}
}

// isActive reports whether a history is recorded at fences and compared with them. A restored state is behind them
// until its recovery begins.
func isActive(h ledger.History) bool {
	return h.ID != "" && h.Stage != ledger.StageRestored && !h.Practice && h.Superseded == nil
}

// watchFence looks at the start, while the node leads, and while there is no leader. So a new leader has looked
// recently without having waited for it.
func (k *Keeper) watchFence(ctx context.Context, f *fence) {
	for failing := false; ctx.Err() == nil; {
		lead, changed := k.Log.Leadership()
		pause := lookEvery
		if isActive(k.Ledger.InForce().History) && (!f.looked.Load() || lead.Leader || lead.LeaderID == "") {
			err := k.look(ctx, f)
			switch {
			case errors.Is(err, adapters.ErrUnsupported):
				pause = whileNoSupport
			case err != nil && failing:
				pause = afterFailure
			case err != nil && ctx.Err() == nil && !errors.Is(err, errOtherCore):
				k.logFailure(ctx, f.Place, err)
			}
			failing = err != nil
		}
		select {
		case <-changed:
		case <-f.wake:
		case <-time.After(pause):
		case <-ctx.Done():
		}
	}
}

func (k *Keeper) logFailure(ctx context.Context, p Place, err error) {
	k.Logger.WarnContext(ctx, "failed to compare the region's generation; retrying", slog.String("with", p.name().EN),
		slog.String("error", err.Error()))
}

// look reads a fence. The leader records its generation if the fence is behind. A core system receives it only after
// it was checked, because the generation later proves that it is the right one.
func (k *Keeper) look(ctx context.Context, f *fence) error {
	g, err := f.readGeneration(ctx)
	k.noteResponse(f, g, err)
	h := k.Ledger.InForce().History
	if first := !f.looked.Swap(true); first || g.Number > h.Generation {
		signal(k.wake)
	}
	if err != nil || !isActive(h) || !leader.Leads(k.Log) {
		return err
	}
	if f.Records != nil {
		err = k.CheckCore(ctx)
	}
	if err == nil && (g.History == "" || g.History == h.ID && g.Number < h.Generation) {
		g.History, err = h.ID, f.raiseGeneration(ctx, h)
	}
	if err == nil && f.Records != nil && g.History == h.ID {
		return k.noteFenced(ctx)
	}
	return err
}

// noteResponse has the core system checked again if its history has changed, or if an outage begins or ends.
func (k *Keeper) noteResponse(f *fence, g adapters.Generation, err error) {
	silent := err != nil && !errors.Is(err, adapters.ErrUnsupported)
	changed := f.silent.Swap(silent) != silent
	if !silent {
		before := f.seen.Swap(&g)
		changed = changed || before != nil && before.History != g.History
	}
	if changed && f.Records != nil {
		k.core.changes.Add(1)
	}
}

// judgeFences returns ErrSuperseded when a fence has a higher generation. Lagging cannot explain that: an active state
// never changes its generation, because a cluster gets its own in the entry that makes its history active.
func (k *Keeper) judgeFences(ctx context.Context, h ledger.History) (verdict, error) {
	v := verdict{works: true}
	if !isActive(h) {
		return v, nil
	}
	if k.lookUntil.IsZero() {
		k.lookUntil = time.Now().Add(firstLookMax)
		k.wakeFences()
	}
	for _, f := range k.fences {
		if g := f.seen.Load(); g != nil && g.History == h.ID && g.Number > h.Generation {
			c := &ledger.Supersede{Generation: g.Number, Source: f.name().EN}
			err := k.markSuperseded(ctx, c)
			k.tellCluster(ctx, c)
			return verdict{}, err
		}
		if !f.looked.Load() && !k.hasServed && time.Now().Before(k.lookUntil) {
			v = verdict{reason: starting()}
		}
	}
	return v, nil
}

// markSuperseded stops all work, keeps the node from starting again, and returns the error with which it ends.
func (k *Keeper) markSuperseded(ctx context.Context, c *ledger.Supersede) error {
	err := fmt.Errorf("%w (generation %d, %s)", ErrSuperseded, c.Generation, c.Source)
	k.publish(ctx, objectTo(err))
	k.setMarker(ctx, supersededFile, err.Error())
	return err
}

// tellCluster has a leader stop the other nodes too, which may not reach the fence.
func (k *Keeper) tellCluster(ctx context.Context, c *ledger.Supersede) {
	if !leader.Leads(k.Log) {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, callMax)
	defer cancel()
	_, _ = leader.Propose(ctx, k.Log, c) // after a failure they have no leader, and read the fences themselves
}

// Highest returns the highest generation of this history at any reachable fence, and at least the state's own. It
// also returns an error if there are fences and none responded.
func (k *Keeper) Highest(ctx context.Context) (uint64, error) {
	h := k.Ledger.InForce().History
	found := make([]adapters.Generation, len(k.fences))
	responses, err := k.callAll(func(i int, f *fence) error {
		var failed error
		found[i], failed = f.readGeneration(ctx)
		return failed
	})
	highest := h.Generation
	for _, g := range found {
		if h.ID == "" || g.History == h.ID {
			highest = max(highest, g.Number)
		}
	}
	if responses > 0 {
		return highest, nil
	}
	return highest, err
}

// callAll calls all fences at the same time and counts the successes. ErrUnsupported is neither success nor failure.
func (k *Keeper) callAll(call func(i int, f *fence) error) (int, error) {
	errs := make([]error, len(k.fences))
	var successes atomic.Int32
	var calls sync.WaitGroup
	for i, f := range k.fences {
		calls.Go(func() {
			if err := call(i, f); err == nil {
				successes.Add(1)
			} else if !errors.Is(err, adapters.ErrUnsupported) {
				errs[i] = fmt.Errorf("%s: %w", f.name().EN, err)
			}
		})
	}
	calls.Wait()
	return int(successes.Load()), errors.Join(errs...)
}
