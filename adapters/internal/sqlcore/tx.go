package sqlcore

// This file runs transactions, retries those that the database aborted, and reports a result only when it is as durable
// as the database is configured to make it.

import (
	"context"
	"errors"
	"fmt"
	"time"

	"gongji/adapters"
)

const (
	// repeatsMax limits how often a transaction restarts after it lost against another one.
	repeatsMax = 10
	// rollbackMax is how long a rollback may take before its connection is closed.
	rollbackMax = time.Second
	// firstBeginMax is how long a pooled connection may stay silent before new connections are tried.
	firstBeginMax = time.Second
	// timeoutsPerCall limits a whole call, in units of the statement timeout, for a caller without a deadline.
	timeoutsPerCall = 4
)

// tx is one transaction of a call.
type tx struct {
	Tx

	c          *Core
	receipt    receipt // of the last row that it wrote; without a reference if it only read
	savepoints int
	expected   expectedRow
	account    *accountRow // the one that it has locked
	ownerName  string      // that the rows of movements must have; see onOwnersAccount
}

// pending returns the result of a queued query.
type pending[T any] func(ctx context.Context) (T, error)

// readRow stores the columns of a query's only row in the pointers of into, and reports whether there was a row.
func (t *tx) readRow(ctx context.Context, sql string, args []any, into ...any) (bool, error) {
	found := false
	err := t.Query(ctx, sql, args, into, func() { found = true })
	return found, err
}

// queueRow is a readRow that may be sent together with other statements.
func (t *tx) queueRow(sql string, args []any, into ...any) pending[bool] {
	found := false
	wait := t.Queue(sql, args, into, func() { found = true })
	return func(ctx context.Context) (bool, error) {
		err := wait(ctx)
		return found, err
	}
}

// run runs a call's transaction until it is committed. Its error is adapters.ErrUnavailable when nothing was done, and
// adapters.ErrUnknown when the commit was not confirmed. A refusal is not an error of do: it is committed too.
func (c *Core) run(ctx context.Context, kind TxKind, do func(t *tx) error) error {
	err := c.ensureReady(ctx)
	if err == nil {
		err = c.transact(ctx, kind, do)
	}
	if err == nil || errors.Is(err, adapters.ErrUnknown) {
		return err
	}
	return c.unavailableError(ctx, err)
}

// runRead runs a transaction that changes nothing, so that its failure is never an unknown outcome.
func (c *Core) runRead(ctx context.Context, kind TxKind, do func(t *tx) error) error {
	return withoutEffect(c.run(ctx, kind, do))
}

// withoutEffect is the error of a transaction that changes nothing, whether it was committed or not.
func withoutEffect(err error) error {
	if unconfirmed, ok := errors.AsType[*CommitError](err); ok {
		return fmt.Errorf("%w: %s", adapters.ErrUnavailable, unconfirmed.Cause)
	}
	return err
}

// transact runs a transaction, and restarts it as long as that can help.
func (c *Core) transact(ctx context.Context, kind TxKind, do func(t *tx) error) error {
	ctx, cancel := context.WithTimeout(ctx, timeoutsPerCall*c.o.Timeout)
	defer cancel()
	var err error
	beginMax := min(firstBeginMax, c.o.Timeout)
	for range repeatsMax {
		err = c.transactOnce(ctx, kind, beginMax, do)
		if class := c.classify(err); !errors.Is(err, ErrRetry) && class != ClassUnique && class != ClassLostRace {
			break
		}
		beginMax = c.o.Timeout
	}
	return err
}

func (c *Core) transactOnce(ctx context.Context, kind TxKind, beginMax time.Duration, do func(t *tx) error) error {
	last := c.lastReceipt.Load() // before the transaction begins, so that its snapshot must have the row
	begun, err := c.o.Begin(ctx, kind, beginMax)
	if err != nil {
		return err
	}
	t := &tx{Tx: begun, c: c}
	err = t.runAndCommit(ctx, kind, last, do)
	if errors.Is(err, ErrReadOnly) || kind != TxLookup && c.classify(err) == ClassReadOnly {
		c.o.Reset()
		return fmt.Errorf("%w: %w", ErrRetry, ErrReadOnly)
	}
	return err
}

func (t *tx) runAndCommit(ctx context.Context, kind TxKind, last *receipt, do func(t *tx) error) error {
	defer func() {
		rollingBack, cancel := context.WithTimeout(context.WithoutCancel(ctx), rollbackMax)
		defer cancel()
		t.Close(rollingBack)
	}()
	t.expectRow(last)
	if err := do(t); err != nil {
		return err
	}
	if err := t.checkReceipt(ctx); err != nil {
		return err
	}
	checkGeneration := t.queueGenerationCheck()
	standby, err := t.prepareCommit(ctx, kind)
	if err == nil {
		err = checkGeneration(ctx)
	}
	if err == nil {
		err = t.Commit(ctx, standby)
	}
	if err == nil && t.receipt.ref != "" {
		t.c.lastReceipt.Store(new(t.receipt))
	}
	return err
}

// prepareCommit checks at the last moment that the server is still the primary. It reports whether the commit must be
// confirmed by a synchronous standby.
//
// A commit whose wait was interrupted is visible on the primary although no standby has it, and only a transaction that
// wrote waits. So a transaction that only read runs the barrier, which is written to the log after what it has seen.
func (t *tx) prepareCommit(ctx context.Context, kind TxKind) (bool, error) {
	standby, err := t.ReadServer(ctx)
	if err != nil {
		return false, err
	}
	if kind == TxProbe || kind == TxDurable && standby && t.receipt.ref == "" {
		if err = t.Exec(ctx, t.c.sql.barrier); err != nil {
			return false, err
		}
	}
	return standby && (kind == TxDurable || kind == TxProbe), ctx.Err()
}
