package mysql

// This file runs the region's own SQL statements over its accounts, whose tables this adapter does not know.

import (
	"context"
	"database/sql"
	"strconv"
	"strings"

	"gongji/adapters/internal/sqlcore"
)

// QueueStatement runs the statements of a field in order. Only a final SELECT is delayed, because each other statement
// decides whether the next one runs.
func (t *tx) QueueStatement(ctx context.Context, field string, args ...any) sqlcore.PendingRows {
	list := t.d.region[field]
	last := list[len(list)-1]
	if field != sqlcore.FieldPayPremium { // it needs no SELECT
		list = list[:len(list)-1]
	}
	rows, err := t.runList(ctx, field, list, args)
	if len(rows) == 0 || field == sqlcore.FieldPayPremium {
		return func(context.Context) ([]sqlcore.Row, error) { return rows, err }
	}
	return t.queueRegion(last, args, new([]*sql.ColumnType))
}

// ReadColumns implements sqlcore.Region.
func (t *tx) ReadColumns(ctx context.Context) ([]string, error) {
	var columns []*sql.ColumnType
	_, err := t.queueRegion(t.d.region[sqlcore.FieldAccount][0], []any{nil, nil}, &columns)(ctx)
	var names []string
	for _, c := range columns {
		names = append(names, strings.ToLower(c.Name()))
	}
	return names, err
}

// runList returns one empty row if every statement has matched a row. It stops as soon as one matches none.
func (t *tx) runList(ctx context.Context, field string, list []statement, args []any) ([]sqlcore.Row, error) {
	var rows []sqlcore.Row
	for _, s := range list {
		var matched int64
		var err error
		if s.writes() {
			matched, err = t.execute(ctx, s.sql, s.arrange(args))
		} else {
			rows, err = t.queueRegion(s, args, new([]*sql.ColumnType))(ctx)
			matched = int64(len(rows))
		}
		switch {
		case err != nil, matched == 0:
			return nil, err
		case matched > 1 && s.writes() && s.verb() != "insert": // a collation can make two accounts equal
			return nil, &sqlcore.StatementError{Field: field, What: sqlcore.ChangedSeveralRows}
		}
	}
	return []sqlcore.Row{{}}, nil
}

// ReadBalance runs only the last statement of a list, which is a SELECT. It is undone, because it may call a
// function that moves money. If such a function rejects the call, there is no balance to compare.
func (t *tx) ReadBalance(ctx context.Context, field string, args ...any) ([]sqlcore.Row, error) {
	list := t.d.region[field]
	t.reads++
	savepoint := "gongji_read_" + strconv.Itoa(t.reads)
	t.Exec("savepoint " + savepoint)
	rows, err := t.queueRegion(list[len(list)-1], args, new([]*sql.ColumnType))(ctx)
	switch {
	case err == nil:
		t.Exec("rollback to savepoint " + savepoint)
		return rows, nil
	case isTransient(err):
		return nil, err
	}
	return nil, t.Undo(ctx, savepoint)
}

// queueRegion reads at most two rows of a SELECT, and stores the types of its columns.
func (t *tx) queueRegion(s statement, args []any, types *[]*sql.ColumnType) sqlcore.PendingRows {
	var all []sqlcore.Row
	return sqlcore.Await(&all, t.queue(s.sql, s.arrange(args), func(rows *sql.Rows) error {
		columns, err := rows.ColumnTypes()
		if *types = columns; err != nil {
			return err
		}
		values, into := make([]sql.NullString, len(columns)), make([]any, len(columns))
		for i := range values {
			into[i] = &values[i]
		}
		for len(all) < 2 && rows.Next() {
			if err = rows.Scan(into...); err != nil {
				return err
			}
			all = append(all, toRow(columns, values))
		}
		return nil
	}))
}

func toRow(columns []*sql.ColumnType, values []sql.NullString) sqlcore.Row {
	row := sqlcore.Row{}
	for i, value := range values {
		name := strings.ToLower(columns[i].Name())
		if name != "account" { // without its spaces, a key could be that of another account
			value.String = strings.Trim(value.String, " \t\r\n")
		}
		if value.Valid || name == sqlcore.ColumnDue {
			row[name] = value.String
		}
	}
	return row
}

// MatchEncoded matches nothing more, because the server has converted the name from the column's character set.
func (*tx) MatchEncoded(string, func(string) bool) (bool, error) { return false, nil }
