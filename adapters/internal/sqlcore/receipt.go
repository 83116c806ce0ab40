package sqlcore

// This file notices when a failover or a restore has lost commits that the adapter had reported. The daily comparison
// finds lost captures and refunds, but a lost release would keep a person's money held without anybody knowing.

import (
	"context"
	"log/slog"
)

// receipt names a row that a transaction wrote. The adapter deletes no rows, so every later primary must have it.
type receipt struct {
	kind actKind // empty for a hold
	ref  string
}

// checkReceipt looks for the last confirmed row. A log loses its end first, so the last row stands for all. A loss is
// reported once and stops no call. It runs before the transaction's own writes, which may create the lost row again.
func (t *tx) checkReceipt(ctx context.Context, last *receipt) error {
	if last == nil {
		return nil
	}
	sql, args := t.c.sql.hasHold, []any{last.ref}
	if last.kind != "" {
		sql, args = t.c.sql.hasAct, []any{string(last.kind), last.ref}
	}
	if found, err := t.readRow(ctx, sql, args, new(int)); found || err != nil {
		return err
	}
	if _, err := t.ReadServer(ctx); err != nil { // a standby may only be lagging
		return err
	}
	if t.c.lastReceipt.CompareAndSwap(last, nil) {
		t.c.o.Logger.LogAttrs(ctx, slog.LevelError, "the core system's database has lost confirmed commits: "+
			"reconcile with the core system and check its open holds", slog.String("reference", last.ref))
		if t.c.o.OnLostCommits != nil {
			t.c.o.OnLostCommits()
		}
	}
	return nil
}
