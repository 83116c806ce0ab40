package recovery

// This file finds the suspense items that were returned to their accounts after the backup, so that nobody pays them
// out as well.

import (
	"context"
	"strings"

	"gongji/adapters"
	"gongji/consensus"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/domain/refund"
	"gongji/gateway/internal/fsm/ledger"
)

// noteSuspenseReturn reads the entry that has returned a refund's item. A peer reports its own refunds with their true
// dates. For a refund within this region, the entry is the only evidence.
func (c *coreReading) noteSuspenseReturn(e *adapters.Movement, refundID, holdID string) {
	r := &ledger.SuspenseResult{Amount: money.Amount(e.Amount), Done: true}
	r.Item, r.Attempt = ledger.ParseReturnRef(e.Ref)
	c.returns = append(c.returns, r)
	if ledger.RegionOfID(holdID) == c.Self {
		f := c.found.refund(refundID, holdID)
		f.Amount, f.State, f.Code, f.At = r.Amount, refund.Done.String(), string(code.AccountClosed), e.At
	}
}

// readSuspenseReturns queries the items of released money, whose returns have no entry, and records all returns.
func (c *coreReading) readSuspenseReturns(ctx context.Context) error {
	core, canReturn := c.Core.(adapters.Returner)
	err := c.Log.ReadStale(func(s consensus.Reader) error {
		return c.Ledger.View(s).OpenIrregulars(func(i *ledger.Irregular) bool {
			if canReturn && strings.HasSuffix(i.ID, ledger.ReleaseSuffix) {
				c.returns = append(c.returns, &ledger.SuspenseResult{Item: i.ID, Amount: i.Amount})
			}
			return true
		})
	})
	for _, r := range c.returns {
		if err == nil && !r.Done {
			err = c.callCore(ctx, func(ctx context.Context) error {
				var failed error
				r.Done, failed = core.IsReturned(ctx, strings.TrimSuffix(r.Item, ledger.ReleaseSuffix))
				return failed
			})
		}
		if err == nil && r.Done {
			err = c.propose(ctx, r)
		}
	}
	return err
}
