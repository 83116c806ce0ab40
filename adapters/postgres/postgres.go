package postgres

// This file opens the adapter: over accounts in the database, or over a core system outside that has no holds of its
// own.

import (
	"context"
	"crypto/tls"
	"log/slog"
	"strings"
	"time"

	"gongji/adapters"
	"gongji/adapters/internal/sqlcore"
)

// Options say where the adapter's tables are. The functions are optional.
type Options struct {
	Connection  string // as psql takes it: a URL, or key=value words. It needs a host, and sslmode for a remote one.
	Schema      string // of the adapter's tables, an SQL name in lower case that Migrate was given too
	Connections int    // at most
	Timeout     time.Duration
	Logger      *slog.Logger
	// SameName reports whether a name that the database has is the one that was given; nil compares the bytes.
	SameName func(known, given string) bool
	// OnLostCommits is called when a server lacks a commit that this Core has reported. It must not block.
	OnLostCommits func()
	// ReadConnection returns the current Connection. A changed one is used as soon as it passes the check of Open.
	ReadConnection func() (string, error)
	// PrimaryFile is optional. The adapter notes in it how often the primary has changed, so that it also recognizes a
	// former primary after its own restart, while the other servers are down.
	PrimaryFile string
	// AwaitLogin makes Open treat a rejected login as an unavailable database. A service that failed to start would
	// be restarted, and would repeat the password until the server locks the account.
	AwaitLogin bool
	// AwaitConnection does the same for an invalid Connection, until ReadConnection returns a valid one.
	AwaitConnection bool
	// WatchTLS may add a hook to the TLS settings of a server before they are used.
	WatchTLS func(address string, config *tls.Config)
}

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
	// PremiumPaid returns a row if a premium is paid: $1 is the account, $2 the insured year, and $3 the purpose. It is
	// optional, together with PayPremium. With the columns paid and due_fen, it also states what a person owes.
	PremiumPaid string
	// PayPremium registers a premium. It also receives the amount as $4, and the reference as $5.
	PayPremium string
}

// Core is an adapters.Core whose holds are stored in a database. It is also an adapters.Prober, HoldLister, Fence,
// Fenced and UseReporter. Close waits for the running calls and closes the connections.
type Core struct{ *shared }

type shared = sqlcore.Core

// Open serves accounts in the database itself. The tables and the region's statements are checked now; a database that
// cannot be reached or written to is checked before the first call. Errors: ErrSetup, with all that is wrong.
func Open(ctx context.Context, o Options, s Statements) (*Core, error) {
	return openCore(ctx, o, &accounts{statements: s}, nil)
}

// OpenOutside keeps the holds of a core system that has none. Errors as of Open.
func OpenOutside(ctx context.Context, o Options, core adapters.Accounts) (*Core, error) {
	return openCore(ctx, o, nil, core)
}

func openCore(ctx context.Context, o Options, region *accounts, outside adapters.Accounts) (*Core, error) {
	source := &serverSource{o: o, accounts: region}
	core, err := sqlcore.Open(ctx, sqlcore.Options{
		Dialect: newDialect(o.Schema), Timeout: o.Timeout, Logger: o.Logger, SameName: o.SameName,
		OnLostCommits: o.OnLostCommits, AtCapture: region != nil && region.statements.AtCapture, Outside: outside,
		ReadServers: source.read, PrimaryFile: o.PrimaryFile, Premiums: region != nil && region.hasPremiums(),
		AwaitLogin: o.AwaitLogin, AwaitConnection: o.AwaitConnection,
	})
	if err != nil {
		return nil, err
	}
	return &Core{core}, nil
}

// generationLock is the key of an advisory lock. Every transaction that may move money shares it, so none of a lower
// generation commits after a higher one was recorded.
const generationLock = "hashtextextended('{schema}', 1735355496)"

func newDialect(schema string) sqlcore.Dialect {
	return sqlcore.Dialect{
		Name: "postgres", ErrSetup: ErrSetup, Schema: schema,
		Now: "clock_timestamp()", Bytewise: ` collate "C"`, IgnoreAccount: "on conflict do nothing",
		Barrier:        "select from {schema}.migration for key share", // a row lock is written to the log
		LockGeneration: "select pg_advisory_xact_lock(" + generationLock + ")",
		RunTriggers:    "set constraints all immediate", Yuan: "$2::bigint / 100.0",
		Instance: "select extract(epoch from pg_postmaster_start_time())::text",
	}
}

// fillIn puts the schema's name into a statement.
func fillIn(schema, sql string) string { return strings.ReplaceAll(sql, "{schema}", schema) }
