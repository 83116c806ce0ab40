package postgres

// This file opens the adapter: over accounts in the database, or over a core system outside that has no holds of its
// own.

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"gongji/adapters"
)

// Options say where the adapter's tables are. The functions are optional.
type Options struct {
	Connection  string // as psql takes it: a URL, or key=value words
	Schema      string // of the adapter's tables, an SQL name in lower case that Migrate was given too
	Connections int    // at most
	Timeout     time.Duration
	Logger      *slog.Logger
	// SameName reports whether a name that the database has is the one that was given; nil compares the bytes.
	SameName func(known, given string) bool
	// OnLostCommits is called when a server lacks a commit that this Core has reported. It must not block.
	OnLostCommits func()
}

// Core is an adapters.Core whose holds stand in a database.
type Core struct {
	o        Options
	pool     *pgxpool.Pool
	gbk      bool // the connection string says that the region's data is in GBK
	prepares bool // the connection string allows named statements
	sql      queries
	accounts *accounts         // the region's statements; nil for a core system outside
	outside  adapters.Accounts // nil where the accounts stand in the database

	checked          atomic.Bool             // the database was found as it must be
	statementsTested atomic.Bool             // take and give were tried on a real account
	lastReceipt      atomic.Pointer[receipt] // of the last confirmed commit that wrote
	// statementsFault is why the last trial of take and give failed.
	statementsFault atomic.Pointer[statementError]
	ownGeneration   atomic.Pointer[func() uint64] // see ActAs
}

var (
	_ adapters.Core   = (*Core)(nil)
	_ adapters.Prober = (*Core)(nil)
)

// Open serves accounts in the database itself. The tables and the region's statements are checked now; a database that
// cannot be reached or written to is checked before the first call. Errors: ErrSetup, with all that is wrong.
func Open(ctx context.Context, o Options, s Statements) (*Core, error) {
	return openCore(ctx, o, &Core{accounts: &accounts{statements: s}})
}

// OpenOutside keeps the holds of a core system that has none. Errors as of Open.
func OpenOutside(ctx context.Context, o Options, core adapters.Accounts) (*Core, error) {
	return openCore(ctx, o, &Core{outside: core})
}

func openCore(ctx context.Context, o Options, c *Core) (*Core, error) {
	cfg, err := pgxpool.ParseConfig(o.Connection)
	if err != nil { // the library's error names the string without its password
		return nil, fmt.Errorf("%w: invalid connection string: %w", ErrSetup, err)
	}
	c.gbk = isGBK(cfg.ConnConfig.RuntimeParams["client_encoding"])
	c.prepares = cfg.ConnConfig.DefaultQueryExecMode == pgx.QueryExecModeCacheStatement
	configurePool(cfg, o)
	if o.SameName == nil {
		o.SameName = func(known, given string) bool { return known == given }
	}
	if c.pool, err = pgxpool.NewWithConfig(ctx, cfg); err != nil {
		return nil, fmt.Errorf("%w: %w", ErrSetup, err)
	}
	c.o, c.sql = o, queriesIn(o.Schema)
	if err = c.ensureReady(ctx); errors.Is(err, ErrSetup) {
		c.pool.Close()
		return nil, err
	}
	if err != nil {
		o.Logger.LogAttrs(ctx, slog.LevelWarn, "the core system's database is not available yet",
			slog.String("cause", describeError(err)))
	}
	return c, nil
}

// Close waits for the calls under way and closes the connections.
func (c *Core) Close() error {
	c.pool.Close()
	return nil
}

// Capabilities are the same for every region. NativeHolds says whether what is held is out of everybody's reach.
func (c *Core) Capabilities() adapters.Capabilities {
	return adapters.Capabilities{
		NativeHolds: c.accounts != nil && !c.accounts.statements.AtCapture, RemembersRefusals: true, ReleaseIsFinal: true,
	}
}

// fillIn puts the schema's name into a statement.
func fillIn(schema, sql string) string { return strings.ReplaceAll(sql, "{schema}", schema) }
