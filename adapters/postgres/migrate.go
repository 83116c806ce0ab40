package postgres

// This file makes the adapter's own tables and brings them up to date, or prints the SQL for those who run it by hand.

import (
	"cmp"
	"context"
	"embed"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"

	"gongji/adapters/internal/sqlcore"
)

//go:embed migrations/*.sql
var migrations embed.FS

// version is what the tables must be at: the number of the last migration.
const version = 1

// connectMax is how long a migration waits for one host, unless the connection string says otherwise.
const connectMax = 10 * time.Second

// Migration says which tables to make.
type Migration struct {
	Connection string // of a user who may create a schema
	Schema     string
	Nodes      string // the connection of the nodes, whose user gets the rights that it needs; empty: Connection
}

// Migrate makes the adapter's tables or brings them up to date, and returns the versions before and after. A
// repeat changes nothing.
func Migrate(ctx context.Context, m Migration) (int, int, error) {
	grant, err := grantSQL(m.Schema, m.Nodes)
	if err != nil {
		return 0, 0, err
	}
	parsed, err := parseConnection(m.Connection)
	if err != nil {
		return 0, 0, err
	}
	cfg := parsed.ConnConfig
	configureConnection(cfg)
	cfg.ConnectTimeout = cmp.Or(cfg.ConnectTimeout, connectMax)
	conn, err := pgx.ConnectConfig(ctx, cfg)
	if rejected, ok := errors.AsType[*sqlcore.SQLError](err); ok {
		return 0, 0, rejected.ExplainUnsupported(ErrSetup)
	}
	if err != nil {
		return 0, 0, fmt.Errorf("postgres: %w", connectError{err})
	}
	from := 0
	err = pgx.BeginTxFunc(ctx, conn, pgx.TxOptions{IsoLevel: pgx.ReadCommitted}, func(t pgx.Tx) error {
		var failed error
		if from, failed = openSchema(ctx, t, m.Schema); failed != nil {
			return failed
		}
		sql, failed := migrationSQL(m.Schema, from)
		if failed == nil && sql+grant != "" {
			_, failed = t.Exec(ctx, sql+grant)
		}
		return failed
	})
	if err == nil {
		err = indexOpenHolds(ctx, conn, m.Schema)
	}
	if err = errors.Join(err, conn.Close(context.WithoutCancel(ctx))); err != nil {
		return 0, 0, fmt.Errorf("postgres: migration: %w", err)
	}
	return from, version, nil
}

// openHoldsIndex speeds up OpenHolds. It is optional and raises no version, because earlier releases stop working
// with tables of a higher version.
const openHoldsIndex = `if not exists hold_open on {schema}.hold (ref collate "C") where state = 1;` + "\n"

// indexOpenHolds builds the index without blocking payments, and replaces one whose build was interrupted.
func indexOpenHolds(ctx context.Context, conn *pgx.Conn, schema string) error {
	var valid bool
	err := conn.QueryRow(ctx, fillIn(schema, `select exists(select from pg_index
		where indexrelid = to_regclass('{schema}.hold_open') and indisvalid)`)).Scan(&valid)
	if err != nil || valid {
		return err
	}
	if _, err = conn.Exec(ctx, fillIn(schema, "drop index concurrently if exists {schema}.hold_open")); err == nil {
		_, err = conn.Exec(ctx, fillIn(schema, "create index concurrently "+openHoldsIndex))
	}
	return err
}

// openSchema makes the schema, keeps others from migrating it at the same time, and returns its version.
func openSchema(ctx context.Context, t pgx.Tx, schema string) (int, error) {
	if _, err := t.Exec(ctx, "select pg_advisory_xact_lock(hashtextextended($1, 0))", schema); err != nil {
		return 0, err
	}
	if _, err := t.Exec(ctx, fillIn(schema, prepareSchema)); err != nil {
		return 0, err
	}
	from := 0
	err := t.QueryRow(ctx, fillIn(schema, "select coalesce(max(version), 0) from {schema}.migration")).Scan(&from)
	if err == nil && from > version {
		err = fmt.Errorf("the tables in %s were created by a newer program: version %d, but this program supports %d",
			schema, from, version)
	}
	return from, err
}

const prepareSchema = `create schema if not exists {schema};
create table if not exists {schema}.migration (version integer primary key, at timestamptz not null default now());
`

// MigrationSQL is what Migrate does to an empty database, for those who run SQL by hand.
func MigrationSQL(schema, nodes string) (string, error) {
	sql, err := migrationSQL(schema, 0)
	sql += fillIn(schema, "create index "+openHoldsIndex)
	grant, failed := grantSQL(schema, nodes)
	return "begin;\n" + fillIn(schema, prepareSchema) + sql + grant + "commit;\n", errors.Join(err, failed)
}

func migrationSQL(schema string, from int) (string, error) {
	var all strings.Builder
	for v := from + 1; v <= version; v++ {
		text, err := migrations.ReadFile(fmt.Sprintf("migrations/%d.sql", v))
		if err != nil {
			return "", err
		}
		all.WriteString(fillIn(schema, string(text)))
		fmt.Fprintf(&all, "insert into %s.migration (version) values (%d);\n", schema, v)
	}
	return all.String(), nil
}

// grantSQL gives the user of a connection what the adapter needs.
func grantSQL(schema, nodes string) (string, error) {
	if nodes == "" {
		return "", nil
	}
	c, err := parseConnection(nodes)
	if err != nil {
		return "", err
	}
	to := pgx.Identifier{c.ConnConfig.User}.Sanitize()
	return fmt.Sprintf("grant usage on schema %s to %s;\ngrant select, insert, update on all tables in schema %s to %s;\n",
		schema, to, schema, to), nil
}
