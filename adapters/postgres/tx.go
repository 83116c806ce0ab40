package postgres

// This file begins and commits transactions, and runs their statements.

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"gongji/adapters/internal/sqlcore"
)

// database implements sqlcore.Database.
type database struct {
	o        Options
	pool     *pgxpool.Pool
	gbk      bool      // the connection string says that the region's data is in GBK
	prepares bool      // the connection string allows named statements
	accounts *accounts // the region's statements; nil for an external core system
}

func (d *database) Reset() { d.pool.Reset() }

func (d *database) Close() error {
	d.pool.Close()
	return nil
}

// tx implements sqlcore.Tx.
type tx struct {
	pg   pgx.Tx
	conn *pgxpool.Conn
	d    *database
}

// beginStatement begins a transaction. Its timeouts free the locks of a node that crashed or lost its connection. Each
// commit is flushed to disk and warnings reach the adapter, whatever the database's defaults are. It never says READ
// WRITE, which would override the setting that protects a former primary.
func (d *database) beginStatement(kind sqlcore.TxKind) string {
	mode := "read committed"
	if kind == sqlcore.TxLookup {
		mode = "repeatable read, read only"
	}
	lock := ""
	if kind == sqlcore.TxDurable {
		lock = fillIn(d.o.Schema, "select pg_advisory_xact_lock_shared("+generationLock+"); ")
	}
	ms := max(d.o.Timeout.Milliseconds(), 1)
	return fmt.Sprintf("begin isolation level %s; set local statement_timeout = %d; "+
		"set local idle_in_transaction_session_timeout = %d; set local client_min_messages = warning; "+
		"select set_config('synchronous_commit', 'on', true) where current_setting('synchronous_commit') = 'off'; %s",
		mode, ms, 2*ms, lock+plainBytesSQL)
}

// Begin replaces all connections if one has broken while it was idle, because that rarely happens to only one.
func (d *database) Begin(ctx context.Context, kind sqlcore.TxKind, limit time.Duration) (sqlcore.Tx, error) {
	conn, err := d.pool.Acquire(ctx)
	if err != nil {
		return nil, err
	}
	beginning, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	begun, err := conn.BeginTx(beginning, pgx.TxOptions{BeginQuery: d.beginStatement(kind)})
	if err == nil {
		return &tx{pg: begun, conn: conn, d: d}, nil
	}
	defer releaseConnection(conn)
	if !conn.Conn().IsClosed() || errors.Is(ctx.Err(), context.Canceled) {
		return nil, err
	}
	d.pool.Reset()
	return nil, fmt.Errorf("%w: %s", sqlcore.ErrRetry, describeError(err))
}

func (t *tx) Exec(ctx context.Context, sql string, args ...any) error {
	_, err := t.pg.Exec(ctx, sql, t.withMode(args)...)
	return err
}

func (t *tx) Query(ctx context.Context, sql string, args, into []any, each func()) error {
	rows, err := t.pg.Query(ctx, sql, t.withMode(args)...)
	if err == nil {
		_, err = pgx.ForEachRow(rows, into, func() error {
			each()
			return nil
		})
	}
	return err
}

func (t *tx) Queue(sql string, args, into []any, each func()) func(context.Context) error {
	return func(ctx context.Context) error { return t.Query(ctx, sql, args, into, each) }
}

func (t *tx) queryRow(ctx context.Context, sql string, args ...any) pgx.Row {
	return t.pg.QueryRow(ctx, sql, t.withMode(args)...)
}

func (t *tx) Undo(ctx context.Context, savepoint string) error {
	_, err := t.pg.Exec(ctx, "rollback to savepoint "+savepoint)
	return err
}

func (t *tx) Lock(ctx context.Context, ref string) error {
	return t.Exec(ctx, "select pg_advisory_xact_lock(hashtextextended($1, 1735355495))", ref)
}

// serverStateSQL returns whether the server is read-only, and whether a commit waits for a synchronous standby.
const serverStateSQL = "select " + isReadOnlySQL + `,
	current_setting('synchronous_standby_names') <> '' and current_setting('synchronous_commit') <> 'local'`

func (t *tx) ReadServer(ctx context.Context) (bool, error) {
	var readOnly, standby bool
	err := t.queryRow(ctx, serverStateSQL).Scan(&readOnly, &standby)
	if err == nil && readOnly {
		err = sqlcore.ErrReadOnly
	}
	return standby, err
}

func (t *tx) Commit(ctx context.Context, standby bool) error {
	const noStandby = "no synchronous standby has confirmed the commit: start the standby, or correct " +
		"synchronous_standby_names / 同步备库未确认提交：请启动备库，或修改 synchronous_standby_names"
	notes := t.pg.Conn().PgConn().CustomData()
	delete(notes, keyCanceledWait)
	err := t.pg.Commit(ctx)
	switch {
	case notes[keyCanceledWait] != nil, err != nil && standby && ctx.Err() != nil:
		return &sqlcore.CommitError{Cause: noStandby}
	case err == nil, errors.Is(err, pgx.ErrTxCommitRollback), isLostRace(err), isClass(codeOf(err), classIntegrity):
		return err
	}
	return &sqlcore.CommitError{Cause: "the database did not confirm a commit: " + describeError(err)}
}

func (t *tx) Close(ctx context.Context) {
	_ = t.pg.Rollback(ctx) // without a response the connection is closed, which rolls back too
	releaseConnection(t.conn)
}
