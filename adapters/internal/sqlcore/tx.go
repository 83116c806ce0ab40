package sqlcore

// This file runs transactions, retries those that the database aborted, and reports a result only when it is as durable
// as the database is configured to make it.

import (
	"cmp"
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

// PendingRows returns the result of a queued statement of the region.
type PendingRows = pending[[]Row]

// Await returns a function that waits for a queued statement, and returns what that has stored in result.
func Await[T any](result *T, wait func(context.Context) error) func(context.Context) (T, error) {
	return func(ctx context.Context) (T, error) {
		err := wait(ctx)
		return *result, err
	}
}

// AwaitBatch returns the function of Tx.Queue for a statement that sets done when it has succeeded. The function
// ignores the failure of a later statement in the same batch.
func AwaitBatch(done *bool, flush func(context.Context) error) func(context.Context) error {
	return func(ctx context.Context) error {
		if !*done {
			if err := flush(ctx); !*done {
				return cmp.Or(err, ErrRetry) // Undo may have cleared the error
			}
		}
		return nil
	}
}

// readRow stores the columns of a query's only row in the pointers of into, and reports whether there was a row.
func (t *tx) readRow(ctx context.Context, sql string, args []any, into ...any) (bool, error) {
	return t.queueRow(sql, args, into...)(ctx)
}

// queueRow is a readRow that may be sent together with other statements.
func (t *tx) queueRow(sql string, args []any, into ...any) pending[bool] {
	found := false
	return Await(&found, t.Queue(sql, args, into, func() { found = true }))
}

// queueServer reports whether a commit waits for a synchronous standby. It returns ErrReadOnly unless the server is the
// primary.
func (t *tx) queueServer() pending[bool] {
	var readOnly, standby bool
	wait := t.QueueServer(&readOnly, &standby)
	return func(ctx context.Context) (bool, error) {
		if err := wait(ctx); err != nil || !readOnly {
			return standby, err
		}
		return false, ErrReadOnly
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
	if kind == TxLookup { // it has changed nothing, so its commit need not wait for the server's state
		readServer := t.queueServer()
		committing := t.Commit(ctx, false)
		_, err := readServer(ctx)
		return cmp.Or(err, committing)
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
	standby, err := t.queueServer()(ctx)
	if err != nil {
		return false, err
	}
	if kind == TxProbe || kind == TxDurable && standby && t.receipt.ref == "" {
		t.Exec(t.c.sql.barrier)
	}
	return standby && (kind == TxDurable || kind == TxProbe), ctx.Err()
}
