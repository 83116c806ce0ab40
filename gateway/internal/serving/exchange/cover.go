package exchange

// This file calls the core system outside for the holds that cover virtual limits.

import (
	"context"
	"strings"

	"gongji/adapters"
	"gongji/gateway/internal/domain/hold"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/domain/person"
	"gongji/gateway/internal/fsm/leader"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
)

func isGrantID(id string) bool { return strings.HasPrefix(id, "g-") }

func (t *term) readCover(grantID string) (*ledger.Cover, error) {
	return leader.ReadOwnState(t.s.Log, t.s.Ledger, func(v ledger.View) (*ledger.Cover, error) { return v.Cover(grantID) })
}

// freeDrawnMoney makes a cover's calls until it no longer holds what legs have drawn from the limit, and reports
// whether it got so far. Before that the core could refuse a leg for lack of money.
func (t *term) freeDrawnMoney(ctx context.Context, grantID string, who person.Person) (bool, error) {
	for range 2 * (ledger.CoverHoldsMax + 3) { // a replacement under way, and another one
		c, err := t.readCover(grantID)
		if err != nil || c == nil || c.Drawn == 0 && c.Replaced == 0 {
			return err == nil, err
		}
		if t.makeCoverCall(ctx, c, who) {
			break
		}
	}
	return false, nil
}

// makeCoverCall reports whether the core gave no answer. The calls never come too late, since no hold is given up
// before it is answered. A refused hold is released too: then no earlier attempt can be carried out any more.
func (t *term) makeCoverCall(ctx context.Context, c *ledger.Cover, who person.Person) bool {
	if c.Call == 0 {
		return false
	}
	if c.Call == hold.CallHold && !t.returnKeptMoney(ctx, c.GrantID) {
		return true
	}
	h, ref := c.FindCalledHold()
	return t.callAndPropose(ctx, t.keepUnreturned(ref, func(ctx context.Context) (state.Command, error) {
		result := &ledger.CoverResult{GrantID: c.GrantID, Number: h.Number, Call: c.Call}
		if c.Call == hold.CallHold {
			held, err := t.s.holdInCore(ctx, adapters.Call{Ref: ref}, who, h.Amount, c.Floor)
			reason := adapters.ReasonOf(err)
			if reason == "" {
				result.Held = money.Amount(held)
				return result, err
			}
			result.Uninsured = reason == adapters.ReasonStatus || reason == adapters.ReasonScheme ||
				reason == adapters.ReasonUnknownPerson
			result.Unknown = reason == adapters.ReasonUnknownPerson || reason == adapters.ReasonIdentity
			result.Stale = reason == adapters.ReasonConflict || reason == adapters.ReasonReleased
		}
		return result, t.s.Core.Release(ctx, adapters.Call{Ref: ref + "/r"}, ref)
	}))
}

// canReturn reports whether a wallet can keep the money that a terminated account does not take back.
func (t *term) canReturn() bool {
	_, ok := t.s.Core.(adapters.Returner)
	return ok
}

// returnKeptMoney offers such money to the account, so that the wallet's next hold does not take it a second time.
// It reports whether the core system has responded to every call. Such money is rare, and the search for it is slow, so
// the leader remembers whether there can be any. Only keepUnreturned adds it.
func (t *term) returnKeptMoney(ctx context.Context, grantID string) bool {
	if !t.mayKeep.Load() || !t.canReturn() {
		return true
	}
	items, err := leader.ReadOwnState(t.s.Log, t.s.Ledger, func(v ledger.View) ([]string, error) {
		return v.ListKept(grantID), nil
	})
	if len(items) == 0 {
		return err == nil
	}
	account, err := t.accountOf(grantID)
	if err != nil {
		return false
	}
	for _, item := range items {
		if silent, failed := t.returnSuspense(ctx, account, item); silent || failed != nil {
			return false
		}
	}
	return true
}

// returnReleased ignores a remembered rejection if a later attempt, which a restore has lost, has succeeded.
func returnReleased(ctx context.Context, core adapters.Returner, c adapters.Call, ref string, sum money.Amount) error {
	err := core.Return(ctx, c, ref, sum.Fen())
	if !isRefusal(err) {
		return err
	}
	if done, failed := core.IsReturned(ctx, ref); done || failed != nil {
		return failed
	}
	return err
}
