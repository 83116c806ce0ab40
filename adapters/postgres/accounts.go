package postgres

// This file runs the region's own SQL statements over its accounts, whose tables this adapter does not know.

import (
	"context"
	"strings"
	"sync/atomic"

	"github.com/jackc/pgx/v5"

	"gongji/adapters/internal/sqlcore"
)

// accounts has the region's statements.
type accounts struct {
	statements Statements

	// How many parameters each statement has. The check sets them, also while calls are running.
	find, take, give, paid, pay atomic.Int64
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

// RunStatement runs a statement of the region with the arguments that it takes, and returns its rows, at most two.
func (t *tx) RunStatement(ctx context.Context, field string, args ...any) ([]sqlcore.Row, error) {
	sql, parameters := t.d.accounts.statement(field)
	sql, err := t.encodeStatement(sql)
	if err != nil {
		return nil, err
	}
	args = append([]any{pgx.QueryResultFormats{pgx.TextFormatCode}}, args[:parameters.Load()]...)
	rows, err := t.pg.Query(ctx, sql, t.withMode(args)...)
	if err != nil {
		return nil, err
	}
	defer rows.Close()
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
	return all, rows.Err()
}

// ReadBalance returns no row, because one statement both moves the money and returns the balance.
func (*tx) ReadBalance(context.Context, string, ...any) ([]sqlcore.Row, error) { return nil, nil }
