package core

// This file opens core systems whose accounts, or whose holds, are in a database, and creates the adapter's tables.

import (
	"context"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"strings"

	"gongji/adapters"
	"gongji/adapters/mysql"
	"gongji/adapters/postgres"
	"gongji/gateway/config"
	"gongji/gateway/internal/domain/person"
	"gongji/gateway/internal/support/telemetry"
	"gongji/gateway/internal/support/textfile"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

// closingCore is a core system with its connections.
type closingCore interface {
	adapters.Core
	io.Closer
}

// openDatabase opens a core system whose accounts are in a database. If outside has the accounts, the database stores
// only their holds.
func openDatabase(ctx context.Context, a config.Adapter, d Deps, outside adapters.Accounts) (
	adapters.Core, io.Closer, error,
) {
	connection, err := readConnection(a)
	if err != nil {
		return nil, nil, err
	}
	set := telemetry.NewMetricSet(d.Registerer)
	losses := set.Counter("gongji_core_lost_commits_total",
		"Times that a confirmed commit was missing from the database. Only with PostgreSQL or MySQL.")
	if err = set.Err(); err != nil {
		return nil, nil, fmt.Errorf("core: %w", err)
	}
	p, m := a.Postgres, a.MySQL
	o := postgres.Options{
		Connection: connection, Schema: p.Schema, Connections: p.Connections, Timeout: p.Timeout, Logger: d.Logger,
		SameName: isSameName, OnLostCommits: losses.Inc, AwaitLogin: d.Files != nil, AwaitConnection: d.Restored,
		ReadConnection: func() (string, error) { return readConnection(a) }, WatchTLS: d.watchTLS,
	}
	if d.DataDir != "" {
		o.PrimaryFile = filepath.Join(d.DataDir, "database-primary")
	}
	if a.UsesMySQL() {
		o.Schema, o.Connections, o.Timeout = m.Schema, m.Connections, m.Timeout
	}
	var opened closingCore
	switch {
	case a.UsesMySQL() && outside != nil:
		opened, err = mysql.OpenOutside(ctx, mysql.Options(o), outside)
	case a.UsesMySQL():
		opened, err = mysql.Open(ctx, mysql.Options(o), mysql.Statements{
			Account: m.Account, Take: m.Take.List(), Give: m.Give.List(), AtCapture: m.TakeAt == config.TakeAtCapture,
			PremiumPaid: m.PremiumPaid, PayPremium: m.PayPremium.List(),
		})
	case outside != nil:
		opened, err = postgres.OpenOutside(ctx, o, outside)
	default:
		opened, err = postgres.Open(ctx, o, postgres.Statements{
			Account: p.Account, Take: p.Take, Give: p.Give, AtCapture: p.TakeAt == config.TakeAtCapture,
			PremiumPaid: p.PremiumPaid, PayPremium: p.PayPremium,
		})
	}
	if err != nil {
		return nil, nil, fmt.Errorf("core: %w", err)
	}
	return opened, opened, nil
}

// isSameName compares the name in a database, as an office typed it, with the given one.
func isSameName(known, given string) bool {
	_, err := person.ParseName(known)
	return err == nil && person.SameName(known, given)
}

// readConnection reads a connection string, which may have a password.
func readConnection(a config.Adapter) (string, error) {
	if a.UsesMySQL() {
		return readSecret("adapter.mysql.connection_file", a.MySQL.ConnectionFile)
	}
	return readSecret("adapter.postgres.connection_file", a.Postgres.ConnectionFile)
}

const secretMax = 4 << 10 // bytes

// readSecret reads the file of a field of the configuration, without spaces and line ends around its text.
func readSecret(field, path string) (string, error) {
	text, err := textfile.ReadPrivate(path, secretMax)
	if err != nil {
		return "", fmt.Errorf("core: %s: %w", field, err)
	}
	text, _, err = transform.Bytes(unicode.BOMOverride(transform.Nop), text)
	return strings.TrimSpace(string(text)), err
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
	connection, err := readConnection(c.Adapter)
	if err != nil {
		return "", err
	}
	schema, nodes := c.Adapter.Postgres.Schema, connection
	printSQL, migrate := postgres.MigrationSQL, postgres.Migrate
	if c.Adapter.UsesMySQL() {
		schema, printSQL = c.Adapter.MySQL.Schema, mysql.MigrationSQL
		migrate = func(ctx context.Context, m postgres.Migration) (int, int, error) {
			return mysql.Migrate(ctx, mysql.Migration(m))
		}
	}
	if m.Print {
		return printSQL(schema, nodes)
	}
	if m.OwnerFile != "" {
		if connection, err = readSecret("--owner", m.OwnerFile); err != nil {
			return "", err
		}
	}
	from, to, err := migrate(ctx, postgres.Migration{Connection: connection, Schema: schema, Nodes: nodes})
	switch {
	case err != nil:
		return "", fmt.Errorf("core: %w", err)
	case from == to:
		return fmt.Sprintf("schema %s is up to date (version %d)", schema, to), nil
	}
	return fmt.Sprintf("schema %s: tables migrated from version %d to %d", schema, from, to), nil
}
