package postgres

// This file begins, undoes and commits transactions.

import (
	"context"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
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
	pg   *pgconn.PgConn
	conn *pgxpool.Conn
	d    *database
	kind sqlcore.TxKind

	prepared map[string]string // see keyPrepared
	fresh    []string          // the statements that this transaction has prepared
	begin    *statement
	beginMax time.Duration
	delayed  []*statement
	failed   error
}

// settingsSQL sets timeouts that free the locks of a node that crashed or lost its connection. Each commit is flushed
// to disk and warnings reach the adapter, whatever the database's defaults are.
const settingsSQL = `select set_config('statement_timeout', $1, true),
	set_config('idle_in_transaction_session_timeout', $2, true), set_config('client_min_messages', 'warning', true),
	case current_setting('synchronous_commit') when 'off' then set_config('synchronous_commit', 'on', true) end`

// Begin sends nothing yet. It never says READ WRITE, which would override the setting that protects a former primary.
func (d *database) Begin(ctx context.Context, kind sqlcore.TxKind, limit time.Duration) (sqlcore.Tx, error) {
	conn, err := d.pool.Acquire(ctx)
	if err != nil {
		return nil, connectError{err}
	}
	t := &tx{pg: conn.Conn().PgConn(), conn: conn, d: d, kind: kind, beginMax: limit}
	t.prepared, _ = t.pg.CustomData()[keyPrepared].(map[string]string)
	t.begin = &statement{sql: "begin isolation level read committed"}
	if kind == sqlcore.TxLookup {
		t.begin.sql = "begin isolation level repeatable read, read only"
	}
	t.queue(t.begin, nil)
	ms := max(d.o.Timeout.Milliseconds(), 1)
	t.Exec(settingsSQL, ms, 2*ms)
	if t.hasPlainBytes() {
		t.Exec(plainBytesSQL)
	}
	return t, nil
}

// Undo waits for the rollback only after a failure, which may have come before the savepoint.
func (t *tx) Undo(ctx context.Context, savepoint string) error {
	cause := t.flush(ctx)
	t.failed = nil
	undone := t.queue(&statement{sql: "rollback to savepoint " + savepoint}, nil)
	if cause != nil && undone(ctx) != nil {
		t.failed = cause
	}
	return t.failed
}

// lockSQL takes the generation's lock first. A function in FROM is evaluated before the select list.
const lockSQL = "select pg_advisory_xact_lock(hashtextextended($1, 1735355495)) from pg_advisory_xact_lock_shared(" +
	generationLock + ")"

func (t *tx) Lock(ref string) {
	t.Exec(fillIn(t.d.o.Schema, lockSQL), ref)
}

// serverStateSQL returns whether the server is read-only, and whether a commit waits for a synchronous standby.
const serverStateSQL = "select " + isReadOnlySQL + `,
	current_setting('synchronous_standby_names') <> '' and current_setting('synchronous_commit') <> 'local'`

func (t *tx) QueueServer(readOnly, standby *bool) func(context.Context) error {
	return t.Queue(serverStateSQL, nil, []any{readOnly, standby}, func() {})
}

func (t *tx) Commit(ctx context.Context, standby bool) error {
	const noStandby = "no synchronous standby has confirmed the commit: start the standby, or correct " +
		"synchronous_standby_names / 同步备库未确认提交：请启动备库，或修改 synchronous_standby_names"
	if t.kind == sqlcore.TxLookup {
		t.Exec("commit")
		return t.flush(ctx)
	}
	if err := t.flush(ctx); err != nil { // this failure must not look like an unknown outcome
		return err
	}
	notes := t.pg.CustomData()
	delete(notes, keyCanceledWait)
	tag, err := t.conn.Exec(ctx, "commit")
	switch {
	case notes[keyCanceledWait] != nil, err != nil && standby && ctx.Err() != nil:
		return &sqlcore.CommitError{Cause: noStandby}
	case tag.String() == "ROLLBACK":
		return pgx.ErrTxCommitRollback
	case err == nil, isLostRace(err), isClass(codeOf(err), classIntegrity):
		return err
	}
	return &sqlcore.CommitError{Cause: "the database did not confirm a commit: " + describeError(err)}
}

func (t *tx) Close(ctx context.Context) {
	if t.pg.TxStatus() != 'I' {
		_, _ = t.conn.Exec(ctx, "rollback") // without a response the connection is closed, which rolls back too
	}
	releaseConnection(t.conn)
}
