package exchange

// This file checks every day whether the persons behind grants are still insured.

import (
	"context"
	"log/slog"
	"maps"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"gongji/adapters"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/policy"
	"gongji/gateway/internal/fsm/leader"
	"gongji/gateway/internal/fsm/ledger"
)

// Waits and bounds of the daily sweep.
const (
	sweepCheckEvery = 10 * time.Second // how often the leader looks whether a pass is due
	sweepRetryMin   = time.Second      // first wait before a page that lacks answers is tried again; it doubles
	sweepRetryMax   = time.Minute      // the longest such wait
	sweepCallsMax   = 8                // calls to a core at the same time
	pagePauseMin    = time.Millisecond // the least pause behind a page
)

// sweepGrants checks every day the insurance of all persons behind grants, and ends the grants of those who are insured
// no more. An unfinished pass goes on where the log says, also on the next day.
func (t *term) sweepGrants(ctx context.Context) error {
	defer t.s.Metrics.setSweep(ledger.SweepRecord{}, false)
	var told date.Date // the day whose delay was audited
	for ticks := time.Tick(sweepCheckEvery); awaitTick(ctx, ticks); {
		for ctx.Err() == nil {
			at, err := leader.ReadOwnState(t.s.Log, t.s.Ledger, ledger.View.Sweep)
			if err != nil {
				return err
			}
			told = t.reportLateSweep(at, told)
			now := t.s.Now()
			today := date.Of(now)
			if at.Side == 0 && (at.Finished >= today || now.Before(today.Start().Add(t.s.Timing.SweepFrom))) {
				break // no pass is under way or due
			}
			if err = t.sweepPage(ctx, at.PassOf(today)); err != nil {
				return err
			}
		}
	}
	return nil
}

// reportLateSweep shows how far the sweep is, and reports to operators, once a day, that one was not finished in time.
func (t *term) reportLateSweep(at ledger.SweepRecord, told date.Date) date.Date {
	today := date.Of(t.s.Now())
	late := at.Side != 0 && at.Day < today || at.Finished != 0 && at.Finished.AddDays(1) < today
	t.s.Metrics.setSweep(at, late)
	if !late || told == today {
		return told
	}
	t.s.Audit("sweep_late", slog.String("finished", at.Finished.String()))
	return today
}

// sweepPage checks one page and writes the result into the log, no faster than the rate. No grant ends because a core
// does not answer: the page is then tried again.
func (t *term) sweepPage(ctx context.Context, at ledger.SweepRecord) error {
	began := t.s.Now()
	page, err := leader.ReadOwnState(t.s.Log, t.s.Ledger, func(v ledger.View) (ledger.SweepPage, error) {
		return v.SweepPage(at, began)
	})
	if err != nil {
		return err
	}
	gone, err := t.findEnded(ctx, at.Side, page.Items)
	if err != nil || ctx.Err() != nil {
		return err
	}
	c := &ledger.SweepGrants{
		Day: at.Day, Side: at.Side, After: at.After, Next: page.Next, Last: page.Last, Seen: int64(len(page.Items)),
	}
	for _, i := range page.Items {
		switch {
		case i.Lapsed, i.Over && at.Side == ledger.SweepBeneficiaries:
			c.Over = append(c.Over, i.GrantID)
		case !i.Over && gone[i.Person]:
			c.Ends = append(c.Ends, i.GrantID)
		}
	}
	if t.propose(ctx, c) == nil { // it fails only when leadership ends; the next leader reads the page again
		t.s.Metrics.sweeps.WithLabelValues("seen").Add(float64(len(page.Items)))
		t.s.Metrics.sweeps.WithLabelValues("ended").Add(float64(len(c.Ends)))
	}
	rate := time.Duration(max(t.s.Timing.SweepRate, 1))
	leader.Pause(ctx, max(time.Duration(len(page.Items))*time.Second/rate-t.s.Now().Sub(began), pagePauseMin))
	return nil
}

// findEnded returns the persons of a page whose insurance has ended. With a Book the state knows; a core outside is
// asked until it has answered for everybody.
func (t *term) findEnded(
	ctx context.Context, side ledger.SweepSide, items []ledger.SweepItem,
) (map[string]bool, error) {
	over := policy.Standing.PayerInsuranceEnded
	if side == ledger.SweepBeneficiaries {
		over = policy.Standing.BeneficiaryInsuranceEnded
	}
	gone := map[string]bool{}
	if t.s.Core == nil {
		return gone, t.eachPerson(items, func(v ledger.View, no string) error {
			f, _, err := v.Account(no)
			gone[no] = over(f.Standing())
			return err
		})
	}
	sealed := map[string][]byte{}
	err := t.eachPerson(items, func(v ledger.View, no string) error {
		left, err := v.Departure(no)
		if gone[no] = left != nil; gone[no] || err != nil {
			return err
		}
		p, err := v.Person(no)
		if p != nil {
			sealed[no] = p.Sealed
		}
		return err
	})
	for wait := sweepRetryMin; err == nil && len(sealed) > 0 && ctx.Err() == nil; wait = min(2*wait, sweepRetryMax) {
		t.askCoreForEnded(ctx, sealed, gone, over)
		if len(sealed) > 0 {
			t.s.Metrics.undecidedCalls.Inc()
			leader.Pause(ctx, wait)
		}
	}
	return gone, err
}

// eachPerson visits each person behind the grants of a page that are not over, once.
func (t *term) eachPerson(items []ledger.SweepItem, visit func(v ledger.View, no string) error) error {
	return t.s.readOwnState(func(v ledger.View) error {
		seen := map[string]bool{}
		for _, i := range items {
			if i.Over || seen[i.Person] {
				continue
			}
			seen[i.Person] = true
			if err := visit(v, i.Person); err != nil {
				return err
			}
		}
		return nil
	})
}

// askCoreForEnded asks a core about persons, and removes from sealed those for whom it has answered.
func (t *term) askCoreForEnded(
	ctx context.Context, sealed map[string][]byte, gone map[string]bool, over func(policy.Standing) bool,
) {
	var mu sync.Mutex
	var g errgroup.Group
	g.SetLimit(sweepCallsMax)
	for no, s := range maps.Clone(sealed) {
		g.Go(func() error {
			if ended, err := t.askCoreIfEnded(ctx, s, over); err == nil { // else it is asked again
				mu.Lock()
				defer mu.Unlock()
				delete(sealed, no)
				gone[no] = ended
			}
			return nil
		})
	}
	_ = g.Wait() // none of them fails
}

// askCoreIfEnded asks a core whether one person's insurance has ended. Only a clear answer ends anything: an account
// that says so, or that the core does not know the number.
func (t *term) askCoreIfEnded(ctx context.Context, sealed []byte, over func(policy.Standing) bool) (bool, error) {
	who, opening := t.s.Vault.Open(sealed)
	if opening != nil {
		t.s.Logger.LogAttrs(ctx, slog.LevelError, "failed to decrypt an identity for the daily insurance status check")
		return false, nil //nolint:nilerr // nobody can be asked about them; the others go on
	}
	f, reason, err := t.s.coreFacts(ctx, who)
	switch {
	case err != nil:
		return false, err
	case reason != "":
		return reason == adapters.ReasonUnknownPerson, nil
	}
	return over(f.Standing()), nil
}
