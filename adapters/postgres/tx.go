package postgres

// This file runs transactions, retries those that the database aborted, and reports a result only when it is as durable
// as the database is configured to make it.

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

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

// txKind says what a transaction may do, and what its commit proves.
type txKind int

const (
	// txLookup reads one snapshot, and does not wait for a standby.
	txLookup txKind = iota
	// txCheck tries statements and undoes them. It does not wait for a standby.
	txCheck
	// txDurable may write. When it commits, all that it wrote or read is on the synchronous standbys.
	txDurable
	// txProbe is a txDurable that always writes, and does not share generationLock.
	txProbe
)

// tx is one transaction of a call.
type tx struct {
	pgx.Tx

	c       *Core
	receipt receipt // of the last row that it wrote; without a reference if it only read
}

// errRetry means that something else was quicker, and the transaction restarts.
var errRetry = errors.New("postgres: the account or the connection changed during the transaction")

// beginStatement begins a transaction. Its timeouts free the locks of a node that crashed or lost its connection. Each
// commit is flushed to disk and warnings reach the adapter, whatever the database's defaults are. It never says READ
// WRITE, which would override the setting that protects a former primary.
func (c *Core) beginStatement(kind txKind) string {
	mode := "read committed"
	if kind == txLookup {
		mode = "repeatable read, read only"
	}
	lock := ""
	if kind == txDurable {
		lock = fillIn(c.o.Schema, "select pg_advisory_xact_lock_shared("+generationLock+"); ")
	}
	ms := max(c.o.Timeout.Milliseconds(), 1)
	return fmt.Sprintf("begin isolation level %s; set local statement_timeout = %d; "+
		"set local idle_in_transaction_session_timeout = %d; set local client_min_messages = warning; "+
		"select set_config('synchronous_commit', 'on', true) where current_setting('synchronous_commit') = 'off'; %s",
		mode, ms, 2*ms, lock+plainBytesSQL)
}

// run runs a call's transaction until it is committed. Its error is adapters.ErrUnavailable when nothing was done, and
// adapters.ErrUnknown when the commit was not confirmed. A refusal is not an error of do: it is committed too.
func (c *Core) run(ctx context.Context, kind txKind, do func(t *tx) error) error {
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
func (c *Core) runRead(ctx context.Context, kind txKind, do func(t *tx) error) error {
	return withoutEffect(c.run(ctx, kind, do))
}

// withoutEffect is the error of a transaction that changes nothing, whether it was committed or not.
func withoutEffect(err error) error {
	if unconfirmed, ok := errors.AsType[*commitError](err); ok {
		return fmt.Errorf("%w: %s", adapters.ErrUnavailable, unconfirmed.cause)
	}
	return err
}

// transact runs a transaction, and restarts it as long as that can help.
func (c *Core) transact(ctx context.Context, kind txKind, do func(t *tx) error) error {
	ctx, cancel := context.WithTimeout(ctx, timeoutsPerCall*c.o.Timeout)
	defer cancel()
	var err error
	beginMax := min(firstBeginMax, c.o.Timeout)
	for range repeatsMax {
		if err = c.transactOnce(ctx, kind, beginMax, do); !mustRetry(err) {
			break
		}
		beginMax = c.o.Timeout
	}
	return err
}

func mustRetry(err error) bool {
	return errors.Is(err, errRetry) || codeOf(err) == codeUnique || isLostRace(err)
}

func (c *Core) transactOnce(ctx context.Context, kind txKind, beginMax time.Duration, do func(t *tx) error) error {
	conn, err := c.pool.Acquire(ctx)
	if err != nil {
		return err
	}
	defer releaseConnection(conn)
	t, err := c.begin(ctx, conn, kind, beginMax)
	if err != nil {
		return err
	}
	standby := false
	if err = t.checkReceipt(ctx); err == nil {
		err = do(t)
	}
	if err == nil {
		err = t.checkGeneration(ctx)
	}
	if err == nil {
		standby, err = t.prepareCommit(ctx, kind)
	}
	if err == nil {
		return t.commit(ctx, standby)
	}
	rollingBack, cancel := context.WithTimeout(context.WithoutCancel(ctx), rollbackMax)
	defer cancel()
	_ = t.Rollback(rollingBack) // without a response the connection is closed, which rolls back too
	if errors.Is(err, errReadOnly) || kind != txLookup && codeOf(err) == codeReadOnly {
		c.pool.Reset() // new connections look for the primary
		return fmt.Errorf("%w: %w", errRetry, errReadOnly)
	}
	return err
}

// begin begins a transaction. A connection that broke while it was idle is rarely alone, so all are replaced then.
func (c *Core) begin(ctx context.Context, conn *pgxpool.Conn, kind txKind, limit time.Duration) (*tx, error) {
	beginning, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	begun, err := conn.BeginTx(beginning, pgx.TxOptions{BeginQuery: c.beginStatement(kind)})
	if err == nil {
		return &tx{Tx: begun, c: c}, nil
	}
	if !conn.Conn().IsClosed() || errors.Is(ctx.Err(), context.Canceled) {
		return nil, err
	}
	c.pool.Reset()
	return nil, fmt.Errorf("%w: %s", errRetry, describeError(err))
}

// serverStateSQL returns whether the server is read-only, whether a commit waits for a synchronous standby, and when
// the server was started.
const serverStateSQL = "select " + isReadOnlySQL + `,
	current_setting('synchronous_standby_names') <> '' and current_setting('synchronous_commit') <> 'local',
	pg_postmaster_start_time()`

// prepareCommit checks at the last moment that the server is still the primary. It reports whether the commit will wait
// for a synchronous standby.
//
// A commit whose wait was interrupted is visible on the primary although no standby has it, and PostgreSQL lets only a
// transaction that wrote wait. So a transaction that only read takes a row lock, which is written to the log after all
// that it has seen.
func (t *tx) prepareCommit(ctx context.Context, kind txKind) (bool, error) {
	var readOnly, standby bool
	err := t.queryRow(ctx, serverStateSQL).Scan(&readOnly, &standby, &t.receipt.server)
	switch {
	case err != nil:
		return false, err
	case readOnly:
		return false, errReadOnly
	case kind == txProbe, kind == txDurable && standby && t.receipt.ref == "":
		if _, err = t.exec(ctx, t.c.sql.barrier); err != nil {
			return false, err
		}
	}
	return standby, ctx.Err()
}

// commitError is a commit that the database did not confirm. It is an adapters.ErrUnknown.
type commitError struct{ cause string }

func (e *commitError) Error() string { return adapters.ErrUnknown.Error() + ": " + e.cause }

func (*commitError) Unwrap() error { return adapters.ErrUnknown }

func (t *tx) commit(ctx context.Context, standby bool) error {
	const noStandby = "no synchronous standby has confirmed the commit: start the standby, or correct " +
		"synchronous_standby_names / 同步备库未确认提交：请启动备库，或修改 synchronous_standby_names"
	notes := t.Conn().PgConn().CustomData()
	delete(notes, keyCanceledWait)
	err := t.Commit(ctx)
	switch {
	case notes[keyCanceledWait] != nil, err != nil && standby && ctx.Err() != nil:
		return &commitError{noStandby}
	case err == nil && t.receipt.ref != "":
		t.c.lastReceipt.Store(new(t.receipt))
		return nil
	case err == nil, errors.Is(err, pgx.ErrTxCommitRollback), isLostRace(err), isClass(codeOf(err), classIntegrity):
		return err
	}
	return &commitError{"the database did not confirm a commit: " + describeError(err)}
}
