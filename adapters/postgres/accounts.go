package postgres

// This file runs the region's own SQL statements over its accounts, whose tables this adapter does not know.

import (
	"context"
	"errors"
	"fmt"
	"math"
	"strconv"
	"strings"
	"sync/atomic"

	"github.com/jackc/pgx/v5"

	"gongji/adapters"
)

// Statements are the region's own SQL over its accounts. Every amount is whole fen as a bigint.
type Statements struct {
	// Account finds a person: $1 the number of the document, $2 its type. It returns no row, or one with the columns
	// account (what the others know the account by), name, scheme, status and balance; and, where the region has them,
	// held (kept back by the region itself), year, opening and credited.
	Account string
	// Take lowers a balance, if it suffices: $1 the account, $2 the amount, $3 the reference, $4 what for (hold or
	// capture). It returns no row, or one with the column balance as it is afterwards.
	Take string
	// Give raises a balance, with the same parameters; $4 is capture, release or refund. Its row may have the column
	// status too: the account of somebody whose status is terminated takes no refund.
	Give string
	// AtCapture takes the money at the capture and leaves it in the account until then.
	AtCapture bool
}

// The fields of the configuration that have the statements.
const (
	fieldAccount = "account"
	fieldTake    = "take"
	fieldGive    = "give"
)

// accounts has the region's statements.
type accounts struct {
	statements Statements

	// How many parameters each statement has. The check sets them, also while calls are running.
	find, take, give atomic.Int64
}

// statement returns the SQL of a field of the configuration, and the number of its parameters.
func (a *accounts) statement(field string) (string, *atomic.Int64) {
	switch field {
	case fieldTake:
		return a.statements.Take, &a.take
	case fieldGive:
		return a.statements.Give, &a.give
	}
	return a.statements.Account, &a.find
}

// coreAccount is an account as the core system has it.
type coreAccount struct {
	name string // that the adapter stores
	adapters.Account
}

// row is one row of a statement of the region, as text by column.
type row map[string]string

// queryRegion runs a statement of the region with the arguments that it takes, and returns its rows, at most two.
func (t *tx) queryRegion(ctx context.Context, field string, args ...any) ([]row, error) {
	sql, parameters := t.c.accounts.statement(field)
	sql, err := t.encodeStatement(sql)
	if err != nil {
		return nil, err
	}
	args = append([]any{pgx.QueryResultFormats{pgx.TextFormatCode}}, args[:parameters.Load()]...)
	rows, err := t.Query(ctx, sql, t.withMode(args)...)
	if err != nil {
		return nil, err
	}
	defer rows.Close()
	var all []row
	for rows.Next() {
		if len(all) > 1 {
			continue // more than one is wrong already
		}
		one := row{}
		for i, value := range rows.RawValues() {
			if value != nil {
				one[rows.FieldDescriptions()[i].Name] = strings.Trim(string(value), " \t\r\n") // the bytes may be GBK
			}
		}
		all = append(all, one)
	}
	return all, rows.Err()
}

// statementError is what a statement of the region did that it must not; it says so without any value.
type statementError struct{ field, what string }

func (e *statementError) Error() string { return "adapter.postgres." + e.field + " " + e.what }

// number reads a column. A column that is missing or null is 0, and an error if it is needed.
func (r row) number(field, column string, needed bool) (int64, error) {
	text, ok := r[column]
	if !ok && !needed {
		return 0, nil
	}
	if !ok {
		return 0, &statementError{field, "returned NULL as " + column + ": use COALESCE / 返回了 NULL：请使用 COALESCE"}
	}
	n, err := strconv.ParseInt(text, 10, 64)
	if err != nil || n > adapters.AmountMax || n < -adapters.AmountMax {
		return 0, &statementError{field, fmt.Sprintf("returned a %s that is not an integer in the allowed range", column)}
	}
	return n, nil
}

// findPerson finds an account and checks the name.
func (t *tx) findPerson(ctx context.Context, p adapters.Person) (coreAccount, error) {
	rows, err := t.queryRegion(ctx, fieldAccount, p.Number, p.IDType)
	if digits, ok := strings.CutSuffix(p.Number, "X"); ok && err == nil { // tables have this check digit in both cases
		var lower []row
		lower, err = t.queryRegion(ctx, fieldAccount, digits+"x", p.IDType)
		if len(rows) != 1 || len(lower) != 1 || rows[0]["account"] != lower[0]["account"] {
			rows = append(rows, lower...)
		}
	}
	switch {
	case err != nil:
		return coreAccount{}, err
	case len(rows) == 0:
		return coreAccount{}, refuse(adapters.ReasonUnknownPerson)
	case len(rows) > 1:
		return coreAccount{}, &statementError{fieldAccount, "returned more than one account for a person: merge the " +
			"rows, or select the current one / 同一人返回了多个账户：请合并记录，或只选取当前有效的一条"}
	}
	f, err := rows[0].toAccount()
	if err == nil {
		err = t.compareName(rows[0]["name"], p.Name)
	}
	if err != nil {
		return coreAccount{}, err
	}
	return f, nil
}

func (r row) toAccount() (coreAccount, error) {
	f := coreAccount{name: r["account"]}
	if !adapters.ValidRef(f.name) {
		return f, &statementError{fieldAccount, fmt.Sprintf("did not return an account name of 1 to %d bytes",
			adapters.RefMax)}
	}
	var scheme, status, year int64
	var failed []error
	for _, column := range []struct {
		name   string
		to     *int64
		needed bool
	}{
		{"scheme", &scheme, true},
		{"status", &status, true},
		{"balance", &f.Balance, false}, // NULL for those who have no personal account
		{"held", &f.Held, false},
		{"year", &year, false},
		{"opening", &f.Opening, false},
		{"credited", &f.Credited, false},
	} {
		n, err := r.number(fieldAccount, column.name, column.needed)
		*column.to = n
		failed = append(failed, err)
	}
	f.Scheme, f.Status, f.Year = clampInt(scheme), clampInt(status), clampInt(year)
	f.Held, f.Opening, f.Credited = max(f.Held, 0), max(f.Opening, 0), max(f.Credited, 0)
	f.Provisional = f.Year != 0 && r["opening"] == ""
	return f, errors.Join(failed...)
}

func clampInt(n int64) int { return int(max(min(n, math.MaxInt32), math.MinInt32)) }
