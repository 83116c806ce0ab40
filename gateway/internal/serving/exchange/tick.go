package exchange

// This file has the ledger handle deadlines when no other command comes, since the log knows no clock.

import (
	"context"
	"time"

	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/fsm/leader"
	"gongji/gateway/internal/fsm/ledger"
)

// Times of the tick. A restore recognizes a running region by its idle ticks (setup.AwaitQuiet).
const (
	tickEvery     = 100 * time.Millisecond // how often the deadlines are looked at
	idleTickEvery = 10 * time.Second       // how often that is done without a deadline, to remove old request ids
)

// tickChanges is after how many changes of payments a tick comes without a deadline, so that a busy region looks
// through its request ids faster than an idle one.
const tickChanges = 64

// tickLedger has the ledger handle what is due, by a command without content. Any command does the same; this is for a
// region where nothing else happens. It also starts the return of expired wallets.
func (t *term) tickLedger(ctx context.Context) error {
	data := ledger.EncodeCommand(&ledger.Tick{})
	var last, looked time.Time
	for ticks := time.Tick(tickEvery); awaitTick(ctx, ticks); {
		now := t.s.Now()
		if (now.Sub(looked).Abs() >= idleTickEvery || date.Of(now) != date.Of(looked)) &&
			t.s.Ledger.InForce().MayEndWallets() && t.ending.CompareAndSwap(false, true) {
			looked = now
			t.spawn(t.endWallets)
		}
		due := t.s.Ledger.NextDue()
		if (due.IsZero() || due.After(now)) && now.Sub(last) < idleTickEvery && t.changes.Load() < tickChanges {
			continue
		}
		last = now
		t.changes.Store(0)
		if _, err := t.s.Log.Propose(ctx, data); err != nil {
			leader.Pause(ctx, proposeRetry)
		}
	}
	return nil
}

// awaitTick waits for the next tick; false if ctx ends first.
func awaitTick(ctx context.Context, ticks <-chan time.Time) bool {
	select {
	case <-ticks:
		return true
	case <-ctx.Done():
		return false
	}
}
