package core

// This file opens core systems whose accounts, or whose holds, are in PostgreSQL, and makes the adapter's tables.

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"

	"gongji/adapters"
	"gongji/adapters/postgres"
	"gongji/gateway/config"
	"gongji/gateway/internal/domain/person"
	"gongji/gateway/internal/support/telemetry"
	"gongji/gateway/internal/support/textfile"
)

// openPostgres opens a core system whose accounts are in a database; or, if outside has them, adds holds in a database
// to a core system that knows none.
func openPostgres(ctx context.Context, c config.Postgres, d Deps, outside adapters.Accounts) (
	adapters.Core, io.Closer, error,
) {
	connection, err := readConnection(c.ConnectionFile)
	if err != nil {
		return nil, nil, err
	}
	set := telemetry.NewMetricSet(d.Registerer)
	losses := set.Counter("gongji_core_lost_commits_total",
		"Times that a confirmed commit was missing from the database.")
	if err = set.Err(); err != nil {
		return nil, nil, fmt.Errorf("core: %w", err)
	}
	o := postgres.Options{
		Connection: connection, Schema: c.Schema, Connections: c.Connections, Timeout: c.Timeout, Logger: d.Logger,
		SameName: isSameName, OnLostCommits: losses.Inc,
	}
	var opened *postgres.Core
	if outside != nil {
		opened, err = postgres.OpenOutside(ctx, o, outside)
	} else {
		opened, err = postgres.Open(ctx, o, postgres.Statements{
			Account: c.Account, Take: c.Take, Give: c.Give, AtCapture: c.TakeAt == config.TakeAtCapture,
		})
	}
	if err != nil {
		return nil, nil, fmt.Errorf("core: %w", err)
	}
	return opened, opened, nil
}

// isSameName compares the name in a database, as an office typed it, with the given one.
func isSameName(known, given string) bool {
	one, err := person.ParseName(known)
	other, failed := person.ParseName(given)
	return err == nil && failed == nil && one.Equal(other)
}

// readConnection reads a connection string, which may have a password.
func readConnection(path string) (string, error) {
	return readSecret("adapter.postgres.connection_file", path)
}

const secretMax = 4 << 10 // bytes

// readSecret reads the file of a field of the configuration, without spaces and line ends around its text.
func readSecret(field, path string) (string, error) {
	text, err := textfile.ReadPrivate(path, secretMax)
	if err != nil {
		return "", fmt.Errorf("core: %s: %w", field, err)
	}
	return strings.TrimSpace(string(text)), nil
}

// Migration says how the adapter's tables are made.
type Migration struct {
	// OwnerFile has the connection string of a user who may create a schema; empty: the one that the nodes use.
	OwnerFile string
	Print     bool // return the SQL for an empty database, and change nothing
}

// Migrate makes the adapter's own tables, or updates them, and returns what it did. Running it again changes nothing.
func Migrate(ctx context.Context, c config.Config, m Migration) (string, error) {
	if c.Adapter.Kind == config.AdapterEmbedded {
		return "", ErrNone
	}
	if c.Adapter.Kind == config.AdapterREST && c.Adapter.REST.NativeHolds {
		return "", errors.New("core: there are no tables to create, because the core system stores the holds " +
			"(adapter.rest.native_holds)")
	}
	connection, err := readConnection(c.Adapter.Postgres.ConnectionFile)
	if err != nil {
		return "", err
	}
	schema, nodes := c.Adapter.Postgres.Schema, connection
	if m.Print {
		return postgres.MigrationSQL(schema, nodes)
	}
	if m.OwnerFile != "" {
		if connection, err = readConnection(m.OwnerFile); err != nil {
			return "", err
		}
	}
	from, to, err := postgres.Migrate(ctx, postgres.Migration{Connection: connection, Schema: schema, Nodes: nodes})
	switch {
	case err != nil:
		return "", fmt.Errorf("core: %w", err)
	case from == to:
		return fmt.Sprintf("schema %s is up to date (version %d)", schema, to), nil
	}
	return fmt.Sprintf("schema %s: tables migrated from version %d to %d", schema, from, to), nil
}
