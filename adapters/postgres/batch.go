package postgres

// This file sends a transaction's statements in as few round trips as possible. It uses a pipeline, because a pgx.Batch
// prepares all its statements before it runs the first, which may set their encoding, timeout or savepoint.

import (
	"cmp"
	"context"
	"crypto/sha256"
	"database/sql/driver"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"gongji/adapters/internal/sqlcore"
)

// statement waits for the next round trip. The server skips the statements after one that fails. A later savepoint then
// does not exist, so it cannot hide the error.
type statement struct {
	sql    string
	values [][]byte
	format int16                // of the result
	read   func(pgx.Rows) error // may be nil
	reused bool                 // An earlier transaction has prepared it.
	done   bool
}

// queue returns a function that waits for the statement. The arguments are sent as text, which fits whatever types
// the server infers.
func (t *tx) queue(s *statement, args []any) func(context.Context) error {
	s.values = make([][]byte, len(args))
	for i, arg := range args {
		value, err := driver.DefaultParameterConverter.ConvertValue(arg)
		t.failed = cmp.Or(t.failed, err)
		if at, ok := value.(time.Time); ok {
			value = at.UTC().Format(time.RFC3339Nano)
		}
		if value != nil {
			s.values[i] = fmt.Append([]byte{}, value) // nil would be NULL
		}
	}
	t.delayed = append(t.delayed, s)
	return sqlcore.AwaitBatch(&s.done, t.flush)
}

// flush sends the delayed statements. If a connection has broken while it was idle, flush replaces all connections,
// because that rarely happens to only one.
func (t *tx) flush(ctx context.Context) error {
	batch := t.delayed
	if t.delayed = nil; t.failed != nil || len(batch) == 0 {
		return t.failed
	}
	limited, cancel := context.WithCancel(ctx)
	defer cancel()
	if batch[0] == t.begin {
		silence := time.AfterFunc(t.beginMax, cancel)
		defer silence.Stop()
		t.begin.read = func(pgx.Rows) error {
			if !silence.Stop() {
				return context.DeadlineExceeded
			}
			return nil
		}
	}
	pipeline := t.pg.StartPipeline(limited)
	for _, s := range batch {
		t.send(pipeline, s)
	}
	t.failed = pipeline.Sync()
	for _, s := range batch {
		if t.failed == nil {
			t.failed = t.retryIfOutdated(s, markSQL(s.sql, t.receive(pipeline, s)))
		}
		if s.done = t.failed == nil; !s.done {
			delete(t.prepared, s.sql) // it was skipped, or its tables may have changed
		}
	}
	t.failed = cmp.Or(t.failed, pipeline.Close())
	broken := t.pg.IsClosed() || errors.Is(limited.Err(), context.Canceled)
	if broken && !t.begin.done && !errors.Is(ctx.Err(), context.Canceled) {
		t.d.pool.Reset()
		t.failed = fmt.Errorf("%w: the server did not respond: %s", sqlcore.ErrRetry, describeError(t.failed))
	}
	return t.failed
}

// retryIfOutdated restarts the transaction if a column's type may have changed since the statement was prepared. Every
// other connection would fail once too, so all are replaced. A new one reports the error if it has another cause.
func (t *tx) retryIfOutdated(s *statement, err error) error {
	code := codeOf(err)
	isAboutTypes := errors.As(err, new(*sqlcore.SQLError)) || code == codeOutOfRange || code == codeInvalidText
	if !s.reused || !isAboutTypes {
		return err
	}
	t.d.pool.Reset()
	return fmt.Errorf("%w: a prepared statement has failed: %s", sqlcore.ErrRetry, describeError(err))
}

func (t *tx) send(pipeline *pgconn.Pipeline, s *statement) {
	switch name := t.prepared[s.sql]; {
	case t.prepared == nil || !t.d.prepares:
		pipeline.SendQueryParams(s.sql, s.values, nil, nil, []int16{s.format})
	case name == "":
		name = fmt.Sprintf("%x", sha256.Sum224([]byte(s.sql)))
		t.prepared[s.sql] = name
		t.fresh = append(t.fresh, s.sql)
		pipeline.SendDeallocate(name) // it may exist from before a failure
		pipeline.SendPrepare(name, s.sql, nil)
		pipeline.SendQueryPrepared(name, s.values, nil, []int16{s.format})
	default:
		s.reused = !slices.Contains(t.fresh, s.sql)
		pipeline.SendQueryPrepared(name, s.values, nil, []int16{s.format})
	}
	if s == t.begin { // the server responds at once, even if a later statement waits for a lock
		pipeline.SendFlushRequest()
	}
}

// receive skips the responses to a statement's preparation, and reads its result.
func (t *tx) receive(pipeline *pgconn.Pipeline, s *statement) error {
	for {
		response, err := pipeline.GetResults()
		if response == nil {
			return cmp.Or(err, errors.New("the server has returned too few results"))
		}
		if result, ok := response.(*pgconn.ResultReader); ok {
			if s.read != nil {
				err = s.read(pgx.RowsFromResultReader(t.conn.Conn().TypeMap(), result))
			}
			_, failed := result.Close()
			return cmp.Or(failed, err)
		}
	}
}

func (t *tx) Exec(sql string, args ...any) { t.queue(&statement{sql: sql}, args) }

// Queue asks for binary results, which do not depend on DateStyle.
func (t *tx) Queue(sql string, args, into []any, each func()) func(context.Context) error {
	return t.queue(&statement{sql: sql, format: pgx.BinaryFormatCode, read: func(rows pgx.Rows) error {
		_, err := pgx.ForEachRow(rows, into, func() error {
			each()
			return nil
		})
		return err
	}}, args)
}

func (t *tx) queryRow(ctx context.Context, sql string, args []any, into ...any) error {
	return t.Queue(sql, args, into, func() {})(ctx)
}
