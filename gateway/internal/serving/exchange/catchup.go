package exchange

// This file runs the leader's periodic work on request, for a testnet whose clock has been moved.

import (
	"context"
	"errors"
	"fmt"

	"gongji/gateway/internal/domain/date"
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
	err := errors.Join(t.endWallets(ctx), s.Reconciler().CloseDays(ctx), s.Clearer().ClearIfDue(ctx))
	at, failed := t.finishPass(ctx, 0, 0) // A clock that moves by whole days might never reach sweep.from_hour.
	if failed == nil && (at.Side != 0 || at.IsDue(date.Of(s.Now()))) {
		failed = errors.New("the daily check of the grants is not finished")
	}
	return errors.Join(err, failed, s.readOwnState(t.checkIdle))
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
