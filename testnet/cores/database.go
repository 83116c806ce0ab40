package cores

// This file fills and reads Beijing's accounts in PostgreSQL.

import (
	"context"
	"fmt"

	"github.com/jackc/pgx/v5"

	"gongji/testnet/check"
	"gongji/testnet/topology"
)

// createTables creates a table as regions have them: yuan with two places, codes as text.
const createTables = `
CREATE TABLE insured (
  psn_no bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY,
  certno text NOT NULL UNIQUE, psn_name text NOT NULL, insutype text NOT NULL, stas text NOT NULL,
  balc numeric(16,2) NOT NULL CHECK (balc >= 0),
  opened numeric(16,2) NOT NULL,                -- when the account was opened
  year_balc numeric(16,2) NOT NULL              -- at the beginning of the year
);`

// fillDatabase creates the region's table with its people.
func fillDatabase(ctx context.Context, connection string, l topology.Layout) error {
	conn, err := pgx.Connect(ctx, connection)
	if err != nil {
		return fmt.Errorf("cores: %w", err)
	}
	defer func() { _ = conn.Close(context.WithoutCancel(ctx)) }()
	if _, err = conn.Exec(ctx, createTables); err != nil {
		return fmt.Errorf("cores: %w", err)
	}
	people, err := l.CorePeople(topology.PostgresRegion)
	if err != nil {
		return err
	}
	rows := make([][]any, 0, len(people))
	for _, p := range people {
		rows = append(rows, []any{p.IDNumber, p.Name, p.Scheme, p.Status, p.Balance, p.Balance, p.YearOpening})
	}
	batch := &pgx.Batch{}
	for _, row := range rows {
		batch.Queue(`INSERT INTO insured (certno, psn_name, insutype, stas, balc, opened, year_balc)
			VALUES ($1, $2, $3, $4, $5::text::numeric, $6::text::numeric, $7::text::numeric)`, row...)
	}
	if err = conn.SendBatch(ctx, batch).Close(); err != nil {
		return fmt.Errorf("cores: the people of %s: %w", topology.PostgresRegion, err)
	}
	return nil
}

// readDatabase reads balances from the region's own table, and holds and movements from the adapter's.
func readDatabase(ctx context.Context, connection string) (*check.CoreBook, error) {
	conn, err := pgx.Connect(ctx, connection)
	if err != nil {
		return nil, fmt.Errorf("cores: %w", err)
	}
	defer func() { _ = conn.Close(context.WithoutCancel(ctx)) }()
	tx, err := conn.BeginTx(ctx, pgx.TxOptions{IsoLevel: pgx.RepeatableRead, AccessMode: pgx.ReadOnly})
	if err != nil {
		return nil, fmt.Errorf("cores: %w", err)
	}
	defer func() { _ = tx.Rollback(context.WithoutCancel(ctx)) }()
	b := check.NewCoreBook()
	// The adapter takes held money out of the region's table: the balance is balc plus the open holds.
	accounts, err := tx.Query(ctx, `SELECT i.psn_no::text, i.certno, (i.opened * 100)::bigint,
		(i.balc * 100)::bigint + coalesce(a.taken, 0), coalesce(a.held, 0), (i.year_balc * 100)::bigint
		FROM insured i LEFT JOIN gongji.account a ON a.account = i.psn_no::text ORDER BY i.psn_no`)
	if err == nil {
		a := check.CoreAccount{Year: thisYear()}
		_, err = pgx.ForEachRow(accounts, []any{&a.Name, &a.IDNumber, &a.Opening, &a.Balance, &a.Held, &a.YearOpening},
			func() error {
				b.AddAccount(a)
				return nil
			})
	}
	if err != nil {
		return nil, fmt.Errorf("cores: accounts: %w", err)
	}
	movements, err := tx.Query(ctx,
		"SELECT account, at, kind, ref, amount, balance, held FROM gongji.movement ORDER BY id")
	if err == nil {
		var m check.CoreMovement
		_, err = pgx.ForEachRow(movements, []any{&m.Account, &m.At, &m.Kind, &m.Ref, &m.Amount, &m.Balance, &m.Held},
			func() error { return b.AddMovement(m) })
	}
	if err != nil {
		return nil, fmt.Errorf("cores: movements: %w", err)
	}
	return b, nil
}
