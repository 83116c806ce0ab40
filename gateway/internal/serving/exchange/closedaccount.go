package exchange

// This file handles calls whose account is closed, or is missing from the core system for a while.

import (
	"context"
	"time"

	"gongji/adapters"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
)

// missingAccountWait is how long a capture or a refund waits for a missing account. It outlasts a night's batch jobs.
const missingAccountWait = 8 * time.Hour

type coreCall = func(ctx context.Context) (state.Command, error)

// awaitAccount makes a missing account a temporary failure, until missingAccountWait has passed since a time.
func (t *term) awaitAccount(ctx context.Context, since time.Time) context.Context {
	if t.s.Now().Sub(since) >= missingAccountWait {
		return ctx
	}
	return adapters.WithAccountExpected(ctx)
}

// keepUnreturned opens a suspense item if a call frees held money that the account no longer takes. The item is written
// before the call's result, so the call is retried until both are in the log.
func (t *term) keepUnreturned(hold string, call coreCall) coreCall {
	if t.s.Ledger.InForce().Format < ledger.FormatRoutine {
		return call
	}
	return func(ctx context.Context) (state.Command, error) {
		ctx, unreturned := adapters.WithUnreturned(ctx)
		result, err := call(ctx)
		if fen := unreturned.Load(); err == nil && fen > 0 {
			err = t.propose(ctx, &ledger.KeepUnreturned{Ref: hold, Amount: money.Amount(fen)})
		}
		return result, err
	}
}
