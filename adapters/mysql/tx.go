package mysql

// This file begins, undoes and commits transactions.

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"errors"
	"fmt"
	"hash/crc32"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"gongji/adapters/internal/sqlcore"
	"gongji/internal/bilingual"
)

// The rows of the table row_lock. MySQL's named locks last for a session and not for a transaction, so the adapter
// locks rows instead. The numbers are stored.
const (
	referenceRows = 4096 // from 0; a reference locks the row of its hash
	generationRow = "-1" // a new generation locks it, and then the rows of all references
	barrierRow    = "-2"
)

// database implements sqlcore.Database.
type database struct {
	o      Options
	schema string // quoted
	pool   *sql.DB
	region map[string][]statement // by field; nil for an external core system

	resetting sync.Mutex
	// cannotUndo is set when a rollback has left a change behind. Every further trial could change a balance.
	cannotUndo *atomic.Bool
}

func (d *database) Reset() {
	d.resetting.Lock()
	defer d.resetting.Unlock()
	d.pool.SetMaxIdleConns(0)
	d.pool.SetMaxIdleConns(max(d.o.Connections, 1))
}

func (d *database) Close() error { return d.pool.Close() }

// tx implements sqlcore.Tx.
type tx struct {
	d       *database
	conn    *sql.Conn
	session *session
	kind    sqlcore.TxKind
	// failed is the last error. After a deadlock, the server has ended the transaction and would commit each further
	// statement separately.
	failed    error
	ended     bool
	unlimited bool // The session may lack its time limit, so no other transaction may use it.

	interrupted bool // a context has ended during a statement, which closes the connection

	delayed batch // is sent with the next statement
	reads   int   // numbers the savepoints of ReadBalance
}

// Begin never says READ WRITE, which would override a setting that protects a former primary.
func (d *database) Begin(ctx context.Context, kind sqlcore.TxKind, limit time.Duration) (sqlcore.Tx, error) {
	if kind != sqlcore.TxLookup && d.cannotUndo.Load() {
		return nil, errCannotUndo
	}
	conn, err := d.pool.Conn(ctx)
	if err != nil {
		return nil, err
	}
	t := &tx{d: d, conn: conn, kind: kind}
	err = conn.Raw(func(s any) error {
		t.session, _ = s.(*session) // the connector returns nothing else
		return nil
	})
	if err != nil {
		return nil, err
	}
	start := "start transaction"
	if kind == sqlcore.TxLookup {
		t.Exec("set transaction isolation level repeatable read")
		start += " read only"
	}
	beginning, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	if err = t.sendAlone(beginning, start); err == nil {
		return t, nil
	}
	t.discard()
	if numberOf(err) != 0 && !isClosing(err) && d.Explain(err).Class != sqlcore.ClassReadOnly ||
		errors.Is(ctx.Err(), context.Canceled) {
		return nil, err
	}
	d.Reset() // a connection that broke while it was idle is rarely the only one
	return nil, fmt.Errorf("%w: %s", sqlcore.ErrRetry, describeError(err))
}

// sendAlone begins or ends a transaction with a text of its own. A proxy that shares its connections may read only the
// first statement of a text. It would then miss the transaction, and a rollback would undo its other clients' writes.
func (t *tx) sendAlone(ctx context.Context, text string) error {
	err := t.flush(ctx)
	if err == nil {
		_, err = t.execute(ctx, text, nil)
	}
	return err
}

var errCannotUndo = bilingual.Errorf("a query in adapter.mysql has changed a non-transactional table through a "+
	"view or a trigger, and the rollback could not undo that: convert the table to InnoDB, check its last changes, and "+
	"restart the nodes", "语句经视图或触发器修改了非事务表，无法回滚：请将该表改为 InnoDB，核对其最近的变更，然后重启节点")

// Undo fails if the server has already rolled back the whole transaction, because the savepoint is then gone.
func (t *tx) Undo(ctx context.Context, savepoint string) error {
	cause := t.flush(ctx) // after a failure, it drops the delayed statements
	t.failed = nil
	var number int
	err := t.Queue("rollback to savepoint "+savepoint+"; show warnings", nil,
		[]any{new(string), &number, new(string)}, func() {
			if number == numberIncompleteRollback {
				t.d.cannotUndo.Store(true)
			}
		})(ctx)
	switch {
	case err != nil && cause != nil && (isTransient(cause) || t.d.Explain(cause).Class == sqlcore.ClassLostRace):
		t.failed = cause
	case err == nil && t.d.cannotUndo.Load():
		t.failed = errCannotUndo
	}
	return t.failed
}

func (t *tx) Lock(ref string) {
	row := int64(crc32.ChecksumIEEE([]byte(ref)) % referenceRows)
	t.queue("select id from "+t.d.schema+".row_lock where id = ? for update", []any{row},
		func(rows *sql.Rows) error {
			if !rows.Next() && rows.Err() == nil {
				return bilingual.JoinedError(explainLockRows(t.d.o.Schema))
			}
			return nil
		})
}

// QueueServer reads read_only itself, because the setting does not stop a user with administrative privileges.
func (t *tx) QueueServer(readOnly, standby *bool) func(context.Context) error {
	setting, semiSync, variable := "", "0", "0"
	if t.session.semiSync != "" {
		variable = "@@global." + t.session.semiSync + "_enabled"
	}
	return t.Queue("select @@global.read_only, "+variable, nil, []any{&setting, &semiSync}, func() {
		*readOnly, *standby = isOn(setting), isOn(semiSync)
	})
}

// Commit does not trust a successful COMMIT alone. When no replica responds in time, the server continues
// asynchronously and reports success. The commit therefore counts only if the server is still semi-synchronous
// afterwards, and has counted no unconfirmed commit in the meantime.
func (t *tx) Commit(ctx context.Context, standby bool) error {
	const noReplica = "no semi-synchronous replica has confirmed the commit: start the replica, or turn " +
		"semi-synchronous replication off / 半同步备库未确认提交：请启动备库，或关闭半同步复制"
	if t.kind == sqlcore.TxLookup {
		t.ended = t.sendAlone(ctx, "commit") == nil
		return t.failed
	}
	var before, after replication
	if standby { // MariaDB's time limit would also interrupt the wait for the replica
		t.unlimited = true
		t.Exec(t.session.limitStatements(0))
		before = t.readReplication(ctx)
	}
	if err := t.flush(ctx); err != nil { // this failure must not look like an unknown outcome
		return err
	}
	err := t.sendAlone(ctx, "commit")
	if t.ended = err == nil; t.ended && standby {
		t.Exec(t.session.limitStatements(t.d.o.Timeout))
		after = t.readReplication(ctx)
		t.unlimited = t.failed != nil
	}
	switch {
	case t.d.Explain(err).Class == sqlcore.ClassLostRace:
		return err
	case standby && (ctx.Err() != nil || err == nil) && (!after.active || after.unconfirmed != before.unconfirmed):
		return &sqlcore.CommitError{Cause: noReplica}
	case err != nil:
		return &sqlcore.CommitError{Cause: "the database did not confirm a commit: " + describeError(err)}
	}
	return nil
}

// replication is the status of semi-synchronous replication on the primary.
type replication struct {
	active      bool
	unconfirmed string // how many commits no replica has confirmed
}

// readReplication returns the zero value and sets t.failed if the status cannot be read.
func (t *tx) readReplication(ctx context.Context) replication {
	var r replication
	var name, value string
	prefix := t.session.semiSync
	err := t.Queue("show global status where variable_name in ('"+prefix+"_status', '"+prefix+"_no_tx')", nil,
		[]any{&name, &value}, func() {
			if strings.HasSuffix(name, "_status") {
				r.active = isOn(value)
			} else {
				r.unconfirmed = value
			}
		})(ctx)
	if err != nil {
		return replication{}
	}
	return r
}

func (t *tx) Close(ctx context.Context) {
	if !t.ended && !t.interrupted {
		t.failed, t.delayed = nil, batch{}
		t.ended = t.sendAlone(ctx, "rollback") == nil
	}
	if !t.ended || t.interrupted || t.unlimited {
		t.discard() // the server rolls back when the connection ends
		return
	}
	_ = t.conn.Close() // it fails only if the connection is already closed
}

// discard closes the connection instead of returning it to the pool.
func (t *tx) discard() {
	_ = t.conn.Raw(func(any) error { return driver.ErrBadConn })
}
