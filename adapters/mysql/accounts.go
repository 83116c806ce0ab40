package mysql

// This file runs the region's own SQL statements over its accounts, whose tables this adapter does not know.

import (
	"context"
	"database/sql"
	"strings"

	"gongji/adapters/internal/sqlcore"
)

// RunStatement runs the statements of a field in order. It stops without a row as soon as one of them matches none.
func (t *tx) RunStatement(ctx context.Context, field string, args ...any) ([]sqlcore.Row, error) {
	var rows []sqlcore.Row
	for _, s := range t.d.region[field] {
		var matched int64
		var err error
		if s.writes() {
			matched, err = t.execute(ctx, s.sql, s.arrange(args))
		} else {
			rows, _, err = t.readRegion(ctx, s, args)
			matched = int64(len(rows))
		}
		switch {
		case err != nil, matched == 0:
			return nil, err
		case matched > 1 && s.writes() && s.verb() != "insert": // a collation can make two accounts equal
			return nil, &sqlcore.StatementError{Field: field, What: sqlcore.ChangedSeveralRows}
		}
	}
	if field == sqlcore.FieldPayPremium { // it needs no SELECT
		return []sqlcore.Row{{}}, nil
	}
	return rows, nil
}

// ReadBalance runs only the last statement of a list, which is a SELECT. It is undone, because it may call a
// function that moves money. If such a function rejects the call, there is no balance to compare.
func (t *tx) ReadBalance(ctx context.Context, field string, args ...any) ([]sqlcore.Row, error) {
	list := t.d.region[field]
	const savepoint = "gongji_read"
	if err := t.Exec(ctx, "savepoint "+savepoint); err != nil {
		return nil, err
	}
	rows, _, err := t.readRegion(ctx, list[len(list)-1], args)
	switch {
	case err == nil:
		return rows, t.Exec(ctx, "rollback to savepoint "+savepoint)
	case isTransient(err):
		return nil, err
	}
	return nil, t.Undo(ctx, savepoint)
}

// readRegion returns at most two rows of a SELECT, and the types of its columns.
func (t *tx) readRegion(ctx context.Context, s statement, args []any) ([]sqlcore.Row, []*sql.ColumnType, error) {
	var all []sqlcore.Row
	var columns []*sql.ColumnType
	err := t.read(ctx, s.sql, s.arrange(args), func(rows *sql.Rows) error {
		var err error
		if columns, err = rows.ColumnTypes(); err != nil {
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
	})
	return all, columns, err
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
