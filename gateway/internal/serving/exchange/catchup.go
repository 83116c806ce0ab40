package exchange

// This file runs the leader's periodic work on request, for a testnet whose clock has been moved.

import (
	"context"
	"errors"
	"fmt"

	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/fsm/leader"
	"gongji/gateway/internal/fsm/ledger"
)

// CatchUp handles the deadlines that have passed, finishes today's check of the grants, closes past days and clears
// past months. The error says what is not finished. Only the leader can do this.
func (s *Exchange) CatchUp(ctx context.Context) error {
	t := s.term.Load()
	if t == nil {
		return errors.New("the leader is not exchanging messages")
	}
	if s.Now().Sub(s.Log.Status().LastStamp) > idleTickEvery {
		if err := t.propose(ctx, &ledger.Tick{}); err != nil {
			return err
		}
	}
	return errors.Join(s.Reconciler().CloseDays(ctx), s.Clearer().ClearIfDue(ctx), t.sweepToday(ctx),
		s.readOwnState(t.checkIdle))
}

// sweepToday ignores sweep.from_hour, which a clock that moves by whole days might never reach, and the rate.
func (t *term) sweepToday(ctx context.Context) error {
	for today := date.Of(t.s.Now()); ctx.Err() == nil; {
		at, err := leader.ReadOwnState(t.s.Log, t.s.Ledger, ledger.View.Sweep)
		if err != nil || at.Side == 0 && !at.IsDue(today) {
			return err
		}
		t.unpaced.Store(true)
		err = t.sweepPage(ctx, at.PassOf(today))
		if t.unpaced.Store(false); err != nil {
			return err
		}
	}
	return errors.New("the daily check of the grants is not finished")
}

// checkIdle returns an error while deadlines, calls or messages are in progress.
func (t *term) checkIdle(v ledger.View) error {
	if due := t.s.Ledger.NextDue(); !due.IsZero() && due.Before(t.s.Now()) {
		return errors.New("deadlines are being handled")
	}
	if n := len(v.Calls()); n > 0 {
		return fmt.Errorf("%d calls wait for the core system", n)
	}
	links, err := v.ReadLinks()
	for peer, l := range links {
		if l.Out.Waiting() > 0 {
			return fmt.Errorf("messages wait for region %s", peer)
		}
	}
	return err
}
