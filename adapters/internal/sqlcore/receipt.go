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

// expectedRow is the search for the last confirmed row. A log loses its end first, so the last row stands for all.
type expectedRow struct {
	last  *receipt // nil if there is nothing to check
	found pending[bool]
}

func (t *tx) expectRow(last *receipt) {
	if last == nil {
		return
	}
	sql, args := t.c.sql.hasHold, []any{last.ref}
	if last.kind != "" {
		sql, args = t.c.sql.hasAct, []any{string(last.kind), last.ref}
	}
	t.expected = expectedRow{last, t.queueRow(sql, args, new(int))}
}

// write stores a hold or an act. It checks the receipt first, because the statement may create a lost row again.
func (t *tx) write(ctx context.Context, row receipt, sql string, args ...any) error {
	if err := t.checkReceipt(ctx); err != nil {
		return err
	}
	t.receipt = row
	t.Exec(sql, args...)
	return nil
}

// checkReceipt ends the search of expectRow. A loss is reported once and stops no call.
func (t *tx) checkReceipt(ctx context.Context) error {
	last := t.expected.last
	if last == nil {
		return nil
	}
	t.expected.last = nil
	if found, err := t.expected.found(ctx); found || err != nil {
		return err
	}
	if _, err := t.queueServer()(ctx); err != nil { // a standby may only be lagging
		return err
	}
	if t.c.lastReceipt.CompareAndSwap(last, nil) {
		t.c.o.Logger.ErrorContext(ctx, "the core system's database has lost confirmed commits: "+
			"run gateway core repair, or see the manual for take_at: capture", slog.String("reference", last.ref))
		t.c.losses.Add(1)
		if t.c.o.OnLostCommits != nil {
			t.c.o.OnLostCommits()
		}
	}
	return nil
}
