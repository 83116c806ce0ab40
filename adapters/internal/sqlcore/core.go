package sqlcore

// This file opens the adapter, and describes its errors.

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync/atomic"
	"time"

	"gongji/adapters"
	"gongji/internal/bilingual"
)

// Options are the settings of a Core. SameName, OnLostCommits and Outside are optional.
type Options struct {
	Dialect
	Database // is set by Open

	// ReadServers returns the servers of the connection. Later calls return none unless the connection has changed.
	ReadServers func() ([]Server, error)
	PrimaryFile string // stores the number of the last takeover; may be empty
	AwaitLogin  bool   // a rejected login does not fail Open
	Premiums    bool   // the region has the statements for premiums

	AwaitConnection bool // an error of ReadServers does not fail Open

	Timeout       time.Duration
	Logger        *slog.Logger
	SameName      func(known, given string) bool
	OnLostCommits func()
	AtCapture     bool              // the money stays in the account until the capture
	Outside       adapters.Accounts // nil if the accounts are in the database
}

// Core is an adapters.Core whose holds are stored in a database.
type Core struct {
	o       Options
	sql     queries
	outside adapters.Accounts

	connection reloader
	takeovers  takeoverMemory

	checked          atomic.Bool             // the database has passed the check
	statementsTested atomic.Bool             // take and give were tried on a real account
	lastReceipt      atomic.Pointer[receipt] // of the last confirmed commit that wrote
	losses           atomic.Uint64           // see CountLosses
	risks            atomic.Value            // see DescribeRisks
	// statementsFault is why the last trial of take and give failed.
	statementsFault atomic.Pointer[StatementError]
	ownGeneration   atomic.Pointer[func() uint64] // see ActAs
	ownHistory      atomic.Pointer[string]        // that this Core has recorded, or has moved money under
}

var (
	_ adapters.Core   = (*Core)(nil)
	_ adapters.Prober = (*Core)(nil)
)

// Open checks the tables and the region's statements. A database that cannot be reached or written to is checked before
// the first call instead. If the check fails, Open closes the database and returns Dialect.ErrSetup with all causes.
func Open(ctx context.Context, o Options) (*Core, error) {
	if o.SameName == nil {
		o.SameName = func(known, given string) bool { return known == given }
	}
	c := &Core{o: o, sql: newQueries(o.Dialect), outside: o.Outside}
	if err := c.connect(ctx); err != nil {
		return nil, err
	}
	err := c.ensureReady(ctx)
	if errors.Is(err, o.ErrSetup) && (!o.AwaitLogin || !errors.Is(err, errLogin)) {
		return nil, errors.Join(err, c.Close())
	}
	if err != nil {
		o.Logger.WarnContext(ctx, "the core system's database is not available yet",
			slog.String("cause", c.describe(err)))
	}
	return c, nil
}

func (c *Core) connect(ctx context.Context) error {
	c.takeovers.file, c.takeovers.logger = c.o.PrimaryFile, c.o.Logger
	c.takeovers.load(ctx)
	servers, err := c.o.ReadServers()
	if err != nil && !c.o.AwaitConnection {
		return err
	}
	if err != nil {
		servers = listUnusable(err)
	}
	list, err := c.openServers(servers)
	c.connection.c, c.connection.work, c.o.Database = c, newBackground(), &c.connection
	c.connection.list.Store(list)
	return err
}

// Close waits for the running calls and closes the connections.
func (c *Core) Close() error { return c.o.Close() }

// Capabilities depend on the statements. NativeHolds says whether nobody else can spend the held money.
func (c *Core) Capabilities() adapters.Capabilities {
	return adapters.Capabilities{
		NativeHolds: c.outside == nil && !c.o.AtCapture, RemembersRefusals: true, ReleaseIsFinal: true,
		Premiums: c.o.Premiums,
	}
}

// unavailableError logs why a call had no effect.
func (c *Core) unavailableError(ctx context.Context, err error) error {
	if errors.Is(err, adapters.ErrUnavailable) {
		return err
	}
	if ctx.Err() == nil {
		c.o.Logger.WarnContext(ctx, "a call to the core system's database failed and had no effect",
			slog.String("cause", c.describe(err)))
	}
	return fmt.Errorf("%w: %w", adapters.ErrUnavailable, bilingual.JoinedError(c.describe(err)))
}

// describe names an error without the database's own text, which may quote a person.
func (c *Core) describe(err error) string {
	if wrong, ok := errors.AsType[*StatementError](err); ok {
		return "adapter." + c.o.Name + "." + wrong.Error()
	}
	if text := c.o.Explain(err).Text; text != "" {
		return text
	}
	return err.Error()
}

func (c *Core) classify(err error) Class { return c.o.Explain(err).Class }
