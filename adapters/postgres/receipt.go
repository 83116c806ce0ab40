package postgres

// This file notices when a failover or a restore has lost commits that the adapter had reported. The daily comparison
// finds lost captures and refunds, but a lost release would keep a person's money held without anybody knowing.

import (
	"context"
	"log/slog"
	"time"
)

// receipt names a row that a transaction wrote. The adapter deletes no rows, so every later primary must have it.
type receipt struct {
	kind   actKind // empty for a hold
	ref    string
	server time.Time // when the server that committed it was started
}

// checkReceipt looks for the last confirmed row when the adapter meets another server, or the same after a restart. A
// log loses its end first, so the last row stands for all. A loss is reported once and stops no call. It runs
// before the transaction's own writes, which may create the lost row again.
func (t *tx) checkReceipt(ctx context.Context) error {
	last := t.c.lastReceipt.Load()
	if last == nil {
		return nil
	}
	var readOnly, found bool
	var server time.Time
	err := t.queryRow(ctx, serverStateSQL).Scan(&readOnly, nil, &server)
	if err != nil || readOnly || last.server.Equal(server) { // a standby may only be lagging
		return err
	}
	if err = t.queryRow(ctx, t.c.sql.hasRow, string(last.kind), last.ref).Scan(&found); err != nil {
		return err
	}
	if found {
		t.c.lastReceipt.CompareAndSwap(last, &receipt{last.kind, last.ref, server})
		return nil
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
