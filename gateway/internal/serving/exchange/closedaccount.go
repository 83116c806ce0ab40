package exchange

// This file handles calls whose account is closed, or is missing from the core system for a while.

import (
	"context"
	"errors"
	"strings"
	"time"

	"gongji/adapters"
	"gongji/crypto"
	"gongji/gateway/internal/cluster/corerepair"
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
	return func(ctx context.Context) (state.Command, error) {
		ctx, unreturned := adapters.WithUnreturned(ctx)
		result, err := call(ctx)
		if fen := unreturned.Load(); err == nil && fen > 0 {
			t.mayKeep.Store(true)
			err = t.propose(ctx, &ledger.KeepUnreturned{Ref: hold, Amount: money.Amount(fen), Returnable: t.canReturn()})
		}
		return result, err
	}
}

// returnSuspense is makeCall for the return of a suspense item.
func (t *term) returnSuspense(ctx context.Context, account, item string) (bool, error) {
	var r *ledger.SuspenseReturn
	var h *ledger.HoldRecord
	var payer *ledger.PersonRecord
	err := t.s.readOwnState(func(v ledger.View) error {
		var ofReturn, ofHold, ofPayer error
		r, ofReturn = v.SuspenseReturn(item)
		h, ofHold = v.Hold((&ledger.Irregular{ID: item}).HoldID())
		payer, ofPayer = v.Person(account)
		return errors.Join(ofReturn, ofHold, ofPayer)
	})
	who, opening := t.openPayer(ctx, item, payer)
	if err != nil || !r.IsPending() || errors.Is(opening, crypto.ErrAway) {
		return false, err
	}
	if r.Wallet != "" && t.s.Ledger.InForce().History.Stage == ledger.StageRestored { // See payer.OpenKeptItems.
		return false, nil
	}
	return t.callAndPropose(withOwner(ctx, who, h), func(ctx context.Context) (state.Command, error) {
		failed := t.creditSuspense(ctx, r)
		result := &ledger.SuspenseResult{Item: item, Attempt: r.Attempt, Amount: r.Amount, Done: failed == nil}
		if isRefusal(failed) {
			return result, nil
		}
		return result, failed
	}), nil
}

// creditSuspense returns a rejection only if no delayed call with the attempt's reference can succeed.
func (t *term) creditSuspense(ctx context.Context, r *ledger.SuspenseReturn) error {
	call := adapters.Call{Ref: ledger.FormatReturnRef(r.Item, r.Attempt)}
	if hold, isRelease := strings.CutSuffix(r.Item, ledger.ReleaseSuffix); isRelease {
		if core, ok := t.s.Core.(adapters.Returner); ok {
			return returnReleased(ctx, core, call, hold, r.Amount)
		}
		return &adapters.RefusedError{Reason: adapters.ReasonInvalid}
	}
	call.NotAfter = r.Asked.AddDate(1, 0, 0) // as for any refund
	return corerepair.Refund(ctx, t.s.Core, call, (&ledger.Irregular{ID: r.Item}).HoldID(), r.Amount)
}
