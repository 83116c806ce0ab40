package runner

// This file moves the clock of the running federation. It goes day by day, so that every daily task runs as often as it
// would in real time.

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"gongji/gateway/client/admin"
	"gongji/gateway/usage"
	"gongji/testnet/device"
	"gongji/testnet/poll"
	"gongji/testnet/topology"
)

const (
	// AdvanceDaysMax limits one advance, so that a mistyped year is rejected.
	AdvanceDaysMax = 3660

	day = 24 * time.Hour
	// settleWait is how long the work of one day may take.
	settleWait = time.Minute
	// stuckStep replaces the step of one day while work cannot finish, because each step then waits for timeouts.
	stuckStep = 30 * day
	// expiryLead is how far a step goes past the deadline of a held payment. Its hold is in doubt after 30 s.
	expiryLead = 5 * time.Second
)

// ErrUnfinished means that an advance has reached its date, but the work that became due could not be finished.
var ErrUnfinished = usage.Errorf("the clock has moved, but some work is unfinished; see gateway status")

// Clock returns the federation's present clock.
func (f *Federation) Clock() topology.Clock {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.clock
}

// Now returns the federation's time.
func (f *Federation) Now() time.Time { return f.Clock().Now() }

// Advance moves the clock forward by whole days, and returns when the work that became due is done. With upkeep, it
// also acts for the federation authority, the agencies and their bank. If ctx ends, the clock stays at the day that it
// has reached. The federation must be ready.
func (f *Federation) Advance(ctx context.Context, days int, upkeep bool) error {
	if !f.advancing.TryLock() {
		return usage.Errorf("the clock is already being advanced; wait until that has finished")
	}
	defer f.advancing.Unlock()
	end := f.Clock().Ahead + time.Duration(days)*day
	switch {
	case f.o.Hooks:
		return usage.Errorf("the clock cannot be advanced during a fault drill")
	case days < 0:
		return usage.Errorf("the clock cannot go backward from %s; choose a later date, or start with a new --data folder",
			f.Clock().Today())
	case f.modules != nil && end > device.AheadMax:
		return usage.Errorf("with --sdf, the clock can move at most %d days in total; choose an earlier date",
			int(device.AheadMax/day))
	case days > AdvanceDaysMax || end > topology.AheadMax:
		return usage.Errorf("the clock can move at most %d days at a time and 50 years in total; choose an earlier date",
			AdvanceDaysMax)
	}
	for _, n := range f.plan.Nodes() {
		f.StopNode(n.ID, 0)
	}
	if f.sandbox != nil {
		f.sandbox.SetAdvancing(true)
		defer f.sandbox.SetAdvancing(false)
	}
	return f.stepUntil(ctx, end, upkeep)
}

func (f *Federation) stepUntil(ctx context.Context, end time.Duration, upkeep bool) error {
	var unfinished error
	for {
		expired, err := f.keepDirectory(ctx, upkeep)
		if err != nil {
			return err
		}
		unfinished = f.settle(ctx, unfinished == nil && !expired, upkeep)
		left := end - f.Clock().Ahead
		if left == 0 && upkeep {
			unfinished = errors.Join(unfinished, f.writeBankStatements())
		}
		switch {
		case ctx.Err() != nil:
			return ctx.Err()
		case left == 0 && unfinished != nil:
			return usage.Errorf("%w:\n%w", ErrUnfinished, unfinished)
		case left == 0:
			return nil
		}
		step := min(stuckStep, left)
		if unfinished == nil {
			step = f.limitStep(ctx, (left-1)%day+1)
		}
		if err = f.moveClock(ctx, step); err != nil {
			return err
		}
	}
}

// limitStep shortens a step so that it ends when the next held payment expires. Otherwise the payer's region would see
// a hold that has had no decision for a day.
func (f *Federation) limitStep(ctx context.Context, step time.Duration) time.Duration {
	for _, r := range topology.Regions() {
		var work admin.Work
		_ = f.callAdmin(ctx, r.Code, "/admin/v1/work", nil, &work) // settle reports a region that does not respond
		for _, item := range work.Items {
			if wait := item.Next.By.Sub(f.Now()); item.Next.Code == "undecided" && wait > 0 {
				step = min(step, wait.Truncate(time.Second)+expiryLead)
			}
		}
	}
	return step
}

// moveClock stores the new time before any node uses it, so that a restart never goes back behind a log entry.
func (f *Federation) moveClock(ctx context.Context, step time.Duration) error {
	f.moving.Lock()
	defer f.moving.Unlock()
	ctx = context.WithoutCancel(ctx) // all parts must get the same time
	clock := topology.Clock{Ahead: f.Clock().Ahead + step}
	if err := f.setCoreClock(ctx, clock); err != nil {
		return err
	}
	if err := clock.Write(f.o.Dir); err != nil {
		return err
	}
	f.mu.Lock()
	f.clock = clock
	f.mu.Unlock()
	for _, method := range []string{"Freeze", "SetClock"} {
		_, _ = f.callNodes(ctx, f.plan.Nodes(), method, freezeMax/2) // settle reports a node that does not respond
	}
	return f.writeSession()
}

// followMidnight keeps session.json and the core systems up to date when the date changes without an advance.
func (f *Federation) followMidnight(ctx context.Context) {
	for today := f.Clock().Today(); poll.Pause(ctx, time.Second); {
		if now := f.Clock().Today(); now != today {
			f.moving.Lock()
			if errors.Join(f.writeSession(), f.setCoreClock(ctx, f.Clock())) == nil { // otherwise it is retried
				today = now
			}
			f.moving.Unlock()
		}
	}
}

// settle has all regions do their work. It needs two successful rounds in a row, because one region's work can cause
// work in another. If it is not patient, it returns the first failure.
func (f *Federation) settle(ctx context.Context, patient, upkeep bool) error {
	giveUp := time.Now().Add(settleWait)
	for good := 0; good < 2; {
		paid, err := f.catchUpAll(ctx, upkeep && good == 0)
		if err == nil && !paid {
			good++
			continue
		}
		if err == nil && time.Now().Before(giveUp) {
			continue // the money goes on through the center
		}
		if upkeep {
			err = errors.Join(err, f.keepCenter(ctx))
		}
		if good = 0; !patient || time.Now().After(giveUp) || !poll.Pause(ctx, readyPause) {
			return err
		}
	}
	return nil
}

// catchUpAll has each region do its work once, and reports whether one of them has confirmed a transfer.
func (f *Federation) catchUpAll(ctx context.Context, pay bool) (bool, error) {
	var paid bool
	var err error
	for _, r := range topology.Regions() { // in the order of their turns in rounds
		if err = errors.Join(err, f.catchUp(ctx, r.Code)); pay {
			confirmed, failed := f.payTransfers(ctx, r.Code)
			paid, err = paid || confirmed, errors.Join(err, failed)
		}
	}
	return paid, err
}

func (f *Federation) nodesOf(region string) []topology.Node {
	return slices.DeleteFunc(f.plan.Nodes(), func(n topology.Node) bool { return n.Region != region })
}

func (f *Federation) catchUp(ctx context.Context, region string) error {
	leader, err := f.callNodes(ctx, f.nodesOf(region), "CatchUp", catchUpMax+freezeMax)
	if f.leaders[region] = max(leader, 0); err == nil && leader < 0 {
		return fmt.Errorf("%s: the region has no leader", region)
	}
	return err
}

// callNodes calls nodes concurrently, and returns the index of the first one that has returned true, or -1.
func (f *Federation) callNodes(
	ctx context.Context, nodes []topology.Node, method string, wait time.Duration,
) (int, error) {
	ctx, cancel := context.WithTimeout(ctx, wait)
	defer cancel()
	results, errs := make([]bool, len(nodes)), make([]error, len(nodes))
	var group sync.WaitGroup
	for i, n := range nodes {
		group.Go(func() {
			if results[i], errs[i] = f.callNode(ctx, n.ID, method); errs[i] != nil {
				errs[i] = fmt.Errorf("%s: %w", n.ID, errs[i])
			}
		})
	}
	group.Wait()
	return slices.Index(results, true), errors.Join(errs...)
}
