package cores

// This file starts Beijing's database, and fills and reads its accounts. The same SQL serves every kind of database.

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"strconv"
	"time"

	_ "github.com/jackc/pgx/v5/stdlib" // the driver "pgx"

	"gongji/adapters/mysql/mysqltest"
	"gongji/adapters/postgres/pgtest"
	"gongji/testnet/check"
	"gongji/testnet/topology"
)

// createTables creates tables as regions have them: yuan with two places, codes as text.
const createTables = `
CREATE TABLE insured (
  psn_no bigint PRIMARY KEY,
  certno varchar(50) NOT NULL UNIQUE, psn_name varchar(100) NOT NULL,
  insutype varchar(20) NOT NULL, stas varchar(20) NOT NULL,
  balc numeric(16,2) NOT NULL CHECK (balc >= 0),
  opened numeric(16,2) NOT NULL,                -- when the account was opened
  year_balc numeric(16,2) NOT NULL              -- at the beginning of the year
);
CREATE TABLE premium (
  psn_no bigint, insu_year integer, purpose varchar(16), amt numeric(16,2) NOT NULL, ref varchar(64),
  PRIMARY KEY (psn_no, insu_year, purpose)
)`

// CheckDatabase returns an error if the plan needs a MySQL or MariaDB server that is not installed.
func CheckDatabase(plan topology.Plan) error {
	if !plan.UsesMySQL() {
		return nil
	}
	_, err := mysqltest.Find(mysqltest.Flavor(plan.Database))
	return err
}

// startDatabase starts the plan's database server in dir.
func (s *Systems) startDatabase(ctx context.Context, plan topology.Plan, dir string) error {
	s.tables.Region = topology.PostgresRegion
	if !plan.UsesMySQL() {
		started, err := pgtest.Start(ctx, dir)
		if err == nil {
			s.stopDatabase, s.tables.Postgres = started.Stop, started.Connection(pgtest.User, "postgres")
		}
		return err
	}
	started, err := mysqltest.Start(ctx, mysqltest.Flavor(plan.Database), dir)
	if err != nil {
		return err
	}
	s.stopDatabase, s.tables.MySQL = started.Stop, started.Connection(mysqltest.User, "region")
	return mysqltest.Exec(ctx, started.Connection(mysqltest.User, ""), "CREATE DATABASE IF NOT EXISTS region")
}

// OpenDatabase returns a pool of connections to a core system's database.
func OpenDatabase(c topology.SessionCore) (*sql.DB, error) {
	if c.MySQL != "" {
		return mysqltest.Open(c.MySQL)
	}
	return sql.Open("pgx", c.Postgres)
}

// inTransaction runs do in a transaction, and commits it if do succeeds.
func inTransaction(ctx context.Context, c topology.SessionCore, o *sql.TxOptions, do func(*sql.Tx) error) error {
	db, err := OpenDatabase(c)
	if err != nil {
		return err
	}
	defer func() { _ = db.Close() }()
	tx, err := db.BeginTx(ctx, o)
	if err != nil {
		return err
	}
	if err = do(tx); err != nil {
		return errors.Join(err, tx.Rollback())
	}
	return tx.Commit()
}

// fillDatabase creates the region's table with its people.
func fillDatabase(ctx context.Context, c topology.SessionCore, l topology.Layout) error {
	people, err := l.CorePeople(c.Region)
	if err != nil {
		return err
	}
	insert := "INSERT INTO insured VALUES ($1, $2, $3, $4, $5, $6, $7, $8)"
	if c.MySQL != "" {
		insert = "INSERT INTO insured VALUES (?, ?, ?, ?, ?, ?, ?, ?)"
	}
	err = inTransaction(ctx, c, nil, func(tx *sql.Tx) error {
		_, failed := tx.ExecContext(ctx, createTables)
		return failed
	})
	if err != nil { // MySQL commits after CREATE TABLE, so the rows need their own transaction
		return err
	}
	return inTransaction(ctx, c, nil, func(tx *sql.Tx) error {
		for i, p := range people {
			_, failed := tx.ExecContext(ctx, insert, i+1, p.IDNumber, p.Name, p.Scheme, p.Status, p.Balance, p.Balance,
				p.YearOpening)
			if failed != nil {
				return failed
			}
		}
		return nil
	})
}

// The adapter takes held money out of the region's table, so the balance is balc plus the open holds, plus what a
// closed account has not taken back.
const (
	selectAccounts = `SELECT concat(i.psn_no), i.certno, floor(i.opened * 100),
		floor(i.balc * 100) + coalesce(a.taken, 0) + coalesce(u.fen, 0),
		coalesce(a.held, 0), floor(i.year_balc * 100), %s, %s
		FROM insured i LEFT JOIN gongji.account a ON a.account = concat(i.psn_no)
		LEFT JOIN (SELECT h.account, sum(x.amount) AS fen FROM gongji.act x JOIN gongji.hold h ON h.ref = x.ref
			WHERE x.kind = 'unreturned' GROUP BY h.account) u ON u.account = a.account
		ORDER BY i.psn_no`
	selectMovements = "SELECT account, at, kind, ref, amount, balance, held FROM gongji.movement ORDER BY id"
)

// readDatabase reads balances from the region's own table, and holds and movements from the adapter's. The gaps
// between the movements show when the agency has changed a balance, but the sum of its changes comes from the table.
// A gap that the gateway has caused therefore still fails the check.
func readDatabase(ctx context.Context, c topology.SessionCore) (*check.CoreBook, error) {
	b, a := check.NewCoreBook(), check.CoreAccount{}
	year := "i.balc_year"
	if !hasColumn(ctx, c, "balc_year") { // The table of an earlier release has no such column.
		year = strconv.Itoa(yearOf(time.Now()))
	}
	ownChange := "0"
	if !c.Exclusive && hasColumn(ctx, c, "shared") {
		ownChange = "floor((i.balc + i.shared - i.opened) * 100)"
	}
	var m check.CoreMovement
	var own int64
	years, heldAtNewYear, owns := map[string]int{}, map[string]int64{}, map[string]int64{}
	err := inTransaction(ctx, c, &sql.TxOptions{Isolation: sql.LevelRepeatableRead, ReadOnly: true},
		func(tx *sql.Tx) error {
			failed := forEachRow(ctx, tx, fmt.Sprintf(selectAccounts, year, ownChange), func() error {
				b.AddAccount(a)
				years[a.Name], owns[a.Name] = a.Year, own
				return nil
			}, &a.Name, &a.IDNumber, &a.Opening, &a.Balance, &a.Held, &a.YearOpening, &a.Year, &own)
			if failed != nil {
				return failed
			}
			return forEachRow(ctx, tx, selectMovements, func() error {
				if yearOf(m.At) < years[m.Account] {
					heldAtNewYear[m.Account] = m.Held
				}
				if !c.Exclusive {
					b.AddOwnChange(m.Account, b.MeasureGap(m))
				}
				return b.AddMovement(m)
			}, &m.Account, &m.At, &m.Kind, &m.Ref, &m.Amount, &m.Balance, &m.Held)
		})
	if err != nil {
		return nil, fmt.Errorf("cores: reading the database: %w", err)
	}
	for _, account := range b.Accounts() {
		account.YearOpening += heldAtNewYear[account.Account]
		b.AddOwnChange(account.Account, owns[account.Account]-account.Credits)
	}
	return b, nil
}

func forEachRow(ctx context.Context, tx *sql.Tx, query string, visit func() error, into ...any) error {
	rows, err := tx.QueryContext(ctx, query)
	if err != nil {
		return err
	}
	defer func() { _ = rows.Close() }()
	for err == nil && rows.Next() {
		if err = rows.Scan(into...); err == nil {
			err = visit()
		}
	}
	return errors.Join(err, rows.Err())
}
