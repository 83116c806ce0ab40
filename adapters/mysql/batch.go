package mysql

// This file runs the statements of a transaction. It sends as many as possible in one round trip.

import (
	"cmp"
	"context"
	"database/sql"
	"errors"
	"regexp"
	"strconv"
	"strings"

	"gongji/adapters/internal/sqlcore"
)

// batch is a list of statements. The server runs them in order, and stops at the first one that fails. A later
// savepoint then does not exist, so it cannot hide the error.
type batch struct {
	texts   []string
	args    []any
	readers []func(*sql.Rows) error // one for each statement that returns rows
}

func (b *batch) add(text string, args []any, reader func(*sql.Rows) error) {
	b.texts, b.args = append(b.texts, text), append(b.args, args...)
	if reader != nil {
		b.readers = append(b.readers, reader)
	}
}

func (b *batch) join() string { return strings.Join(b.texts, "; ") }

// query sends the batch, and gives each result to its reader.
func (b *batch) query(ctx context.Context, conn *sql.Conn) error {
	rows, err := conn.QueryContext(ctx, b.join(), b.args...)
	if err != nil {
		return err
	}
	for i := 0; i < len(b.readers) && err == nil; i++ {
		if i > 0 && !rows.NextResultSet() {
			err = cmp.Or(rows.Err(), errors.New("the server has returned too few results"))
		} else {
			err = b.readers[i](rows)
		}
	}
	return errors.Join(err, rows.Close()) //nolint:sqlclosecheck // it reports the statements after the last result
}

// send passes the delayed statements to do, unless the transaction has failed. If ctx ends, it closes the connection,
// as the driver would. The driver and database/sql wake a goroutine each for that, which takes as long as a round trip.
func (t *tx) send(ctx context.Context, do func(ctx context.Context, b *batch) error) error {
	b := t.delayed
	t.delayed = batch{}
	if t.failed = cmp.Or(t.failed, ctx.Err()); t.failed != nil {
		return t.failed
	}
	stop := context.AfterFunc(ctx, func() { _ = t.session.socket.Close() })
	t.failed = markSQL(b.join(), do(context.WithoutCancel(ctx), &b))
	if !stop() {
		t.failed, t.interrupted = ctx.Err(), true
	}
	return t.failed
}

// flush sends the delayed statements.
func (t *tx) flush(ctx context.Context) error {
	if len(t.delayed.texts) == 0 {
		return t.failed
	}
	return t.send(ctx, func(ctx context.Context, b *batch) error { return b.query(ctx, t.conn) })
}

// execute returns the number of rows that the statement matched.
func (t *tx) execute(ctx context.Context, text string, args []any) (int64, error) {
	if len(t.delayed.readers) > 0 && t.flush(ctx) != nil {
		return 0, t.failed
	}
	t.delayed.add(text, args, nil)
	var matched int64
	err := t.send(ctx, func(ctx context.Context, b *batch) error {
		result, failed := t.conn.ExecContext(ctx, b.join(), b.args...)
		if failed == nil {
			matched, failed = result.RowsAffected()
		}
		return failed
	})
	return matched, err
}

// queue returns a function that waits for a statement with rows.
func (t *tx) queue(text string, args []any, reader func(*sql.Rows) error) func(context.Context) error {
	done := false
	t.delayed.add(text, args, func(rows *sql.Rows) error {
		err := cmp.Or(reader(rows), rows.Err())
		done = err == nil
		return err
	})
	return sqlcore.AwaitBatch(&done, t.flush)
}

// bind converts one of the adapter's own statements. Its strings are bytes, so that no collation applies to them.
func bind(text string, args []any) (string, []any) {
	if len(args) == 0 {
		return text, nil
	}
	var values []any
	text = ownParameter.ReplaceAllStringFunc(text, func(name string) string {
		number, _ := strconv.Atoi(name[1:]) // the pattern has matched digits
		value := args[number-1]
		if s, ok := value.(string); ok {
			value = append([]byte{}, s...) // nil would be NULL
		}
		values = append(values, value)
		return "?"
	})
	return text, values
}

var ownParameter = regexp.MustCompile(`\$\d+`)

func (t *tx) Exec(text string, args ...any) {
	text, args = bind(text, args)
	switch {
	case strings.HasPrefix(text, "release savepoint"): // an unused savepoint costs nothing
	case strings.HasPrefix(text, "select"):
		t.queue(text, args, (*sql.Rows).Err) // the driver skips the rows, and reports an error among them
	default:
		t.delayed.add(text, args, nil)
	}
}

func (t *tx) Queue(text string, args, into []any, each func()) func(context.Context) error {
	text, args = bind(text, args)
	return t.queue(text, args, func(rows *sql.Rows) error {
		for rows.Next() {
			if err := rows.Scan(into...); err != nil {
				return err
			}
			each()
		}
		return nil
	})
}

func (t *tx) queryRow(ctx context.Context, text string, into ...any) error {
	return t.Queue(text, nil, into, func() {})(ctx)
}
