package sqlcore

// This file lists open holds and keeps the region's generation. The generation is a row of the table act, so it needs
// no migration, and nodes of earlier releases ignore it.

import (
	"context"
	"fmt"

	"gongji/adapters"
	"gongji/internal/bilingual"
)

var (
	_ adapters.HoldLister  = (*Core)(nil)
	_ adapters.Fence       = (*Core)(nil)
	_ adapters.Fenced      = (*Core)(nil)
	_ adapters.LossCounter = (*Core)(nil)
	_ adapters.UseReporter = (*Core)(nil)
)

const generationRef = "region"

// OpenHolds returns a page of the open holds. The cursor is the last reference of the page before.
func (c *Core) OpenHolds(ctx context.Context, cursor string) ([]adapters.OpenHold, string, error) {
	var page []adapters.OpenHold
	err := c.runRead(ctx, TxDurable, func(t *tx) error {
		var h adapters.OpenHold
		page = nil
		return t.Queue(c.sql.openHolds, []any{cursor, adapters.EntriesMax}, []any{&h.Ref, &h.Held, &h.At},
			func() { page = append(page, h) })(ctx)
	})
	switch {
	case err != nil:
		return nil, "", err
	case len(page) == adapters.EntriesMax:
		return page, page[len(page)-1].Ref, nil
	}
	return page, "", nil
}

// WasUsed reports whether the tables have a hold that does not come from `gateway core check`.
func (c *Core) WasUsed(ctx context.Context) (bool, error) {
	var used bool
	err := c.runRead(ctx, TxLookup, func(t *tx) error {
		var failed error
		used, failed = t.readRow(ctx, c.sql.wasUsed, []any{adapters.CheckRefPrefix}, new(int))
		return failed
	})
	return used, err
}

// CountLosses implements adapters.LossCounter.
func (c *Core) CountLosses() uint64 { return c.losses.Load() }

// Generation returns the highest generation that was recorded.
func (c *Core) Generation(ctx context.Context) (adapters.Generation, error) {
	var g adapters.Generation
	err := c.runRead(ctx, TxLookup, func(t *tx) error {
		var failed error
		g, failed = t.queueGeneration()(ctx)
		return failed
	})
	return g, err
}

func (t *tx) queueGeneration() pending[adapters.Generation] {
	read := t.queueAct(actGeneration, generationRef)
	return func(ctx context.Context) (adapters.Generation, error) {
		row, err := read(ctx)
		return adapters.Generation{History: row.subject, Number: uint64(max(row.amount, 0))}, err
	}
}

// RaiseGeneration records a generation, unless a higher one or another history is recorded. It waits for the
// transactions that are moving money.
func (c *Core) RaiseGeneration(ctx context.Context, g adapters.Generation) error {
	if !g.Valid() {
		return refuse(adapters.ReasonInvalid)
	}
	var known adapters.Generation
	err := c.run(ctx, TxProbe, func(t *tx) error {
		t.Exec(c.sql.lockGeneration)
		var failed error
		known, failed = t.queueGeneration()(ctx)
		kind, number := string(actGeneration), int64(g.Number) //nolint:gosec // Valid limits the number
		switch {
		case failed != nil:
		case known.History == "":
			t.Exec(c.sql.newAct, kind, generationRef, g.History, number, actDone, "", 0)
		case known.History == g.History && known.Number < g.Number:
			t.Exec(c.sql.putGeneration, kind, generationRef, number)
		}
		return failed
	})
	if err == nil && known.History != "" && known.History != g.History {
		return refuse(adapters.ReasonConflict)
	}
	if err == nil {
		c.ownHistory.Store(&g.History)
	}
	return err
}

// ActAs makes every later call that writes check the caller's generation in its own transaction.
func (c *Core) ActAs(number func() uint64) { c.ownGeneration.Store(&number) }

var errSuperseded = bilingual.Errorf("the region was restored on other nodes: stop this node",
	"本统筹区已在其他节点上恢复：请停止本节点")

var errGenerationGone = bilingual.Errorf(
	"the database no longer has the region's generation: check that the connection reaches the right server",
	"数据库中已没有本统筹区的代次：请检查连接是否指向正确的服务器")

// queueGenerationCheck returns a function that fails if the transaction wrote for a cluster that was replaced, or in a
// database that was.
func (t *tx) queueGenerationCheck() func(ctx context.Context) error {
	own := t.c.ownGeneration.Load()
	if own == nil || t.receipt.ref == "" {
		return func(context.Context) error { return nil }
	}
	history, read := t.c.ownHistory.Load(), t.queueGeneration()
	return func(ctx context.Context) error {
		recorded, err := read(ctx)
		switch {
		case err != nil:
			return err
		case history != nil && recorded.History != *history:
			return errGenerationGone
		case recorded.Number > (*own)():
			return fmt.Errorf("the recorded generation is %d: %w", recorded.Number, errSuperseded)
		case history == nil && recorded.History != "":
			t.c.ownHistory.CompareAndSwap(nil, &recorded.History)
		}
		return nil
	}
}
