package postgres

// This file runs the region's own SQL statements over its accounts, whose tables this adapter does not know.

import (
	"cmp"
	"context"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/jackc/pgx/v5"

	"gongji/adapters/internal/sqlcore"
)

// accounts has the region's statements.
type accounts struct {
	statements Statements

	// How many parameters each statement has. The check sets them, also while calls are running.
	find, take, give, paid, pay atomic.Int64

	// rejected has the fields whose trial without an account the region's tables have rejected. The value is false if
	// the statement may be a CALL, which has no plan.
	rejected sync.Map
}

func (a *accounts) hasPremiums() bool { return a.statements.PremiumPaid+a.statements.PayPremium != "" }

// statement returns the SQL of a field of the configuration, and the number of its parameters.
func (a *accounts) statement(field string) (string, *atomic.Int64) {
	switch field {
	case sqlcore.FieldTake:
		return a.statements.Take, &a.take
	case sqlcore.FieldGive:
		return a.statements.Give, &a.give
	case sqlcore.FieldPremiumPaid:
		return a.statements.PremiumPaid, &a.paid
	case sqlcore.FieldPayPremium:
		return a.statements.PayPremium, &a.pay
	}
	return a.statements.Account, &a.find
}

// QueueStatement gives a statement of the region only the arguments that it takes.
func (t *tx) QueueStatement(_ context.Context, field string, args ...any) sqlcore.PendingRows {
	sql, parameters := t.d.accounts.statement(field)
	sql, err := t.encodeStatement(sql)
	t.failed = cmp.Or(t.failed, err)
	var all []sqlcore.Row
	return sqlcore.Await(&all, t.queue(&statement{sql: sql, format: pgx.TextFormatCode, read: func(rows pgx.Rows) error {
		all = readRegion(field, rows)
		return rows.Err()
	}}, args[:parameters.Load()]))
}

// ReadColumns implements sqlcore.Region.
func (t *tx) ReadColumns(ctx context.Context) ([]string, error) {
	sql, _ := t.d.accounts.statement(sqlcore.FieldAccount)
	sql, err := t.encodeStatement(sql)
	if err = cmp.Or(err, t.flush(ctx)); err != nil {
		return nil, err
	}
	description, err := t.pg.Prepare(ctx, "", sql, nil)
	if err != nil {
		return nil, err
	}
	var names []string
	for _, f := range description.Fields {
		names = append(names, f.Name)
	}
	return names, nil
}

func readRegion(field string, rows pgx.Rows) []sqlcore.Row {
	var all []sqlcore.Row
	for rows.Next() {
		if len(all) > 1 {
			continue // more than one is wrong already
		}
		one := sqlcore.Row{}
		for i, value := range rows.RawValues() {
			if name := rows.FieldDescriptions()[i].Name; value != nil || name == sqlcore.ColumnDue {
				one[name] = strings.Trim(string(value), " \t\r\n") // the bytes may be GBK
			}
		}
		all = append(all, one)
	}
	if field == sqlcore.FieldPayPremium { // it needs no RETURNING
		all = make([]sqlcore.Row, min(rows.CommandTag().RowsAffected(), 2))
	}
	return all
}

// ReadBalance returns no row, because one statement both moves the money and returns the balance.
func (*tx) ReadBalance(context.Context, string, ...any) ([]sqlcore.Row, error) { return nil, nil }
