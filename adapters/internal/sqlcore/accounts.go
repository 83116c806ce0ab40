package sqlcore

// This file runs the region's own SQL statements over its accounts, whose tables this adapter does not know.

import (
	"context"
	"errors"
	"fmt"
	"math"
	"strconv"
	"strings"

	"gongji/adapters"
)

// coreAccount is an account as the core system has it.
type coreAccount struct {
	name string // that the adapter stores
	adapters.Account
}

// number reads a column. A column that is missing or null is 0, and an error if it is needed.
func (r Row) number(field, column string, needed bool) (int64, error) {
	text, ok := r[column]
	if !ok && !needed {
		return 0, nil
	}
	if !ok {
		return 0, &StatementError{field, "returned NULL as " + column + ": use COALESCE / 返回了 NULL：请使用 COALESCE"}
	}
	n, err := strconv.ParseInt(text, 10, 64)
	if err != nil || n > adapters.AmountMax || n < -adapters.AmountMax {
		return 0, &StatementError{field, fmt.Sprintf("returned a %s that is not an integer in the allowed range", column)}
	}
	return n, nil
}

// ListFields implements adapters.FieldLister.
func (c *Core) ListFields(ctx context.Context) ([]string, error) {
	if c.outside != nil {
		return nil, adapters.ErrUnsupported
	}
	var columns []string
	err := c.runRead(ctx, TxLookup, func(t *tx) error {
		var failed error
		columns, failed = t.ReadColumns(ctx)
		return failed
	})
	return columns, err
}

// estimateOpening returns the balance without the year's credits, as far as they are known. taken is the money that
// open holds have taken out of the account.
func (f coreAccount) estimateOpening(year int, taken int64) int64 {
	return max(f.Balance+taken-f.InYear(year).Credited, 0)
}

// queuePerson finds an account and checks the name.
func (t *tx) queuePerson(ctx context.Context, p adapters.Person) pending[coreAccount] {
	reads := []PendingRows{t.QueueStatement(ctx, FieldAccount, p.Number, p.IDType)}
	if digits, ok := strings.CutSuffix(p.Number, "X"); ok { // tables have this check digit in both cases
		reads = append(reads, t.QueueStatement(ctx, FieldAccount, digits+"x", p.IDType))
	}
	return func(ctx context.Context) (coreAccount, error) { return t.readPerson(ctx, p, reads) }
}

func (t *tx) readPerson(ctx context.Context, p adapters.Person, reads []PendingRows) (coreAccount, error) {
	var rows []Row
	for _, read := range reads {
		more, err := read(ctx)
		if err != nil {
			return coreAccount{}, err
		}
		if len(rows) != 1 || len(more) != 1 || rows[0]["account"] != more[0]["account"] {
			rows = append(rows, more...)
		}
	}
	switch {
	case len(rows) == 0:
		return coreAccount{}, refuse(adapters.ReasonUnknownPerson)
	case len(rows) > 1:
		return coreAccount{}, &StatementError{FieldAccount, "returned more than one account for a person: merge the " +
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

// compareName returns a refusal unless the database has the given name.
func (t *tx) compareName(stored, given string) error {
	matches := func(name string) bool { return t.c.o.SameName(strings.TrimSpace(name), given) }
	if matches(stored) {
		return nil
	}
	if matched, err := t.MatchEncoded(stored, matches); matched || err != nil {
		return err
	}
	return refuse(adapters.ReasonIdentity)
}

func (r Row) toAccount() (coreAccount, error) {
	f := coreAccount{name: r["account"]}
	if !adapters.ValidRef(f.name) {
		return f, &StatementError{FieldAccount, fmt.Sprintf("did not return an account name of 1 to %d bytes",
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
		n, err := r.number(FieldAccount, column.name, column.needed)
		*column.to = n
		failed = append(failed, err)
	}
	f.Scheme, f.Status, f.Year = clampInt(scheme), clampInt(status), clampInt(year)
	f.Held, f.Opening, f.Credited = max(f.Held, 0), max(f.Opening, 0), max(f.Credited, 0)
	f.Provisional = f.Year != 0 && r["opening"] == ""
	return f, errors.Join(failed...)
}

func clampInt(n int64) int { return int(max(min(n, math.MaxInt32), math.MinInt32)) }
