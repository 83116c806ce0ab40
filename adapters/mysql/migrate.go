package mysql

// This file creates the adapter's own tables, or prints the SQL for those who run it manually.

import (
	"context"
	"database/sql"
	_ "embed"
	"errors"
	"fmt"
	"strings"
	"time"

	"gongji/adapters/internal/sqlcore"
	"gongji/internal/bilingual"
)

//go:embed migrations/1.sql
var tablesSQL string

// version is the version of the tables that this program supports.
const version = 1

// migrationTimeout is how long a migration waits for a lock. Connecting to one server may take half of it.
const migrationTimeout = 20 * time.Second

// Migration says which tables to create.
type Migration struct {
	Connection string // of a user who may create a database
	Schema     string
	Nodes      string // the connection of the nodes, whose user gets the privileges that it needs; empty: Connection
}

// Migrate creates the adapter's tables, and returns their versions before and after. It can be repeated, also after an
// interruption.
func Migrate(ctx context.Context, m Migration) (int, int, error) {
	grant := ""
	if m.Nodes != "" && m.Nodes != m.Connection {
		var user string
		err := withSession(ctx, m.Nodes, func(db *sql.DB) error {
			return db.QueryRowContext(ctx, "select current_user()").Scan(&user)
		})
		if err != nil {
			return 0, 0, fmt.Errorf("mysql: logging in as the nodes' user: %w", err)
		}
		at := max(strings.LastIndex(user, "@"), 0)
		grant = grantSQL(m.Schema, user[:at], strings.TrimPrefix(user[at:], "@"))
	}
	from, schema := 0, quoteName(m.Schema)
	err := withSession(ctx, m.Connection, func(db *sql.DB) error {
		if _, err := db.ExecContext(ctx, prepareSQL(schema)); err != nil {
			return err
		}
		err := db.QueryRowContext(ctx, "select coalesce(max(version), 0) from "+schema+".migration").Scan(&from)
		if err == nil && from > version {
			return bilingual.JoinedError(sqlcore.CheckVersion(m.Schema, from, version)[0])
		}
		if err == nil {
			_, err = db.ExecContext(ctx, migrationSQL(schema, from)+grant)
		}
		return err
	})
	if isOneOf(err, numberDatabaseDenied, numberTableDenied) {
		err = bilingual.Errorf("%w: use --owner with a user who may create the database and grant privileges",
			"请用 --owner 指定有权建库和授权的用户", err)
	}
	if err != nil {
		return 0, 0, fmt.Errorf("mysql: migration: %w", err)
	}
	return from, version, nil
}

func withSession(ctx context.Context, connection string, do func(*sql.DB) error) error {
	servers, err := newConnector(connection, migrationTimeout)
	if err != nil {
		return err
	}
	db := sql.OpenDB(servers)
	if err = db.PingContext(ctx); err == nil {
		err = do(db)
	}
	return errors.Join(err, db.Close())
}

func prepareSQL(schema string) string {
	return "create database if not exists " + schema + ";\ncreate table if not exists " + schema +
		".migration (version integer primary key) engine = InnoDB;\n"
}

// migrationSQL never creates a table again after the first migration has finished. An empty table in place of a dropped
// one would forget which references have taken money.
func migrationSQL(schema string, from int) string {
	text := tablesSQL
	if from == version {
		text = text[strings.Index(text, "create table if not exists {schema}.row_lock"):] //nolint:gocritic // it is there
	}
	return strings.ReplaceAll(text, "{schema}", schema) +
		fmt.Sprintf("insert ignore into %s.migration (version) values (%d);\n", schema, version)
}

// MigrationSQL is what Migrate does on an empty server. It assumes that the nodes' user may connect from any host.
func MigrationSQL(schema, nodes string) (string, error) {
	text := prepareSQL(quoteName(schema)) + migrationSQL(quoteName(schema), 0)
	if nodes == "" {
		return text, nil
	}
	servers, err := newConnector(nodes, migrationTimeout)
	if err != nil {
		return "", err
	}
	return text + "-- Replace % with the host of the user, if it has one. / 如果该用户限定了主机，请把 % 改为该主机。\n" +
		grantSQL(schema, servers.servers[0].User, "%"), nil
}

// grantSQL names each table, because "_" in the name of a database is a wildcard in a grant for the whole database.
func grantSQL(schema, user, host string) string {
	var all strings.Builder
	for _, table := range append([][2]string{{"migration"}}, ownTables...) {
		fmt.Fprintf(&all, "grant select, insert, update on %s.%s to %s@%s;\n", quoteName(schema), table[0],
			quoteName(user), quoteName(host))
	}
	return all.String()
}
