package postgres

// This file lists open holds and keeps the region's generation. The generation is a row of the table act, so it needs
// no migration, and nodes of earlier releases ignore it.

import (
	"context"
	"errors"
	"fmt"

	"github.com/jackc/pgx/v5"

	"gongji/adapters"
)

var (
	_ adapters.HoldLister  = (*Core)(nil)
	_ adapters.Fence       = (*Core)(nil)
	_ adapters.Fenced      = (*Core)(nil)
	_ adapters.UseReporter = (*Core)(nil)
)

const (
	openHoldsSQL = `select ref, held, placed from {schema}.hold where state = 1 and ref collate "C" > $1
		order by ref collate "C" limit $2`
	wasUsedSQL       = "select exists(select from {schema}.hold where not starts_with(ref, $1))"
	putGenerationSQL = `insert into {schema}.act (kind, ref, subject, amount, state) values ($1, $2, $3, $4, 2)
		on conflict (kind, ref) do update set amount = excluded.amount, asked = clock_timestamp()`
	// generationLock is the key of an advisory lock. Every transaction that may move money shares it, so none of a lower
	// generation commits after a higher one was recorded.
	generationLock = "hashtextextended('{schema}', 1735355496)"
	generationRef  = "region"
)

// OpenHolds returns a page of the open holds. The cursor is the last reference of the page before.
func (c *Core) OpenHolds(ctx context.Context, cursor string) ([]adapters.OpenHold, string, error) {
	var page []adapters.OpenHold
	err := c.runRead(ctx, txDurable, func(t *tx) error {
		rows, err := t.Query(ctx, fillIn(c.o.Schema, openHoldsSQL), cursor, adapters.EntriesMax)
		if err == nil {
			page, err = pgx.CollectRows(rows, pgx.RowToStructByPos[adapters.OpenHold])
		}
		return err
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
	err := c.runRead(ctx, txLookup, func(t *tx) error {
		return t.queryRow(ctx, fillIn(c.o.Schema, wasUsedSQL), adapters.CheckRefPrefix).Scan(&used)
	})
	return used, err
}

// Generation returns the highest generation that was recorded.
func (c *Core) Generation(ctx context.Context) (adapters.Generation, error) {
	var g adapters.Generation
	err := c.runRead(ctx, txLookup, func(t *tx) error {
		var failed error
		g, failed = t.readGeneration(ctx)
		return failed
	})
	return g, err
}

func (t *tx) readGeneration(ctx context.Context) (adapters.Generation, error) {
	row, err := t.readAct(ctx, actGeneration, generationRef)
	return adapters.Generation{History: row.subject, Number: uint64(max(row.amount, 0))}, err
}

// RaiseGeneration records a generation, unless a higher one or another history is recorded. It waits for the
// transactions that are moving money.
func (c *Core) RaiseGeneration(ctx context.Context, g adapters.Generation) error {
	if !g.Valid() {
		return refuse(adapters.ReasonInvalid)
	}
	var known adapters.Generation
	err := c.run(ctx, txProbe, func(t *tx) error {
		_, failed := t.exec(ctx, fillIn(c.o.Schema, "select pg_advisory_xact_lock("+generationLock+")"))
		if failed == nil {
			known, failed = t.readGeneration(ctx)
		}
		if failed == nil && (known.History == "" || known.History == g.History && known.Number < g.Number) {
			_, failed = t.exec(ctx, fillIn(c.o.Schema, putGenerationSQL), string(actGeneration), generationRef, g.History,
				int64(g.Number)) //nolint:gosec // Valid limits the number
		}
		return failed
	})
	if err == nil && known.History != "" && known.History != g.History {
		return refuse(adapters.ReasonConflict)
	}
	return err
}

// ActAs makes every later call that writes check the caller's generation in its own transaction.
func (c *Core) ActAs(number func() uint64) { c.ownGeneration.Store(&number) }

var errSuperseded = errors.New("the region was restored on other nodes: stop this node / " +
	"本统筹区已在其他节点上恢复：请停止本节点")

// checkGeneration fails if the transaction wrote for a cluster that was replaced.
func (t *tx) checkGeneration(ctx context.Context) error {
	own := t.c.ownGeneration.Load()
	if own == nil || t.receipt.ref == "" {
		return nil
	}
	recorded, err := t.readGeneration(ctx)
	if err == nil && recorded.Number > (*own)() {
		return fmt.Errorf("the recorded generation is %d: %w", recorded.Number, errSuperseded)
	}
	return err
}
