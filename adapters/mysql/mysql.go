// Package mysql implements a core system on MySQL or MariaDB. Holds and references are stored in the adapter's own
// tables.
//
// Open is for a region whose accounts are on the same server. The region supplies SQL statements that find, debit and
// credit an account. They run in the same transaction as the hold. OpenOutside stores the holds for an external core
// system that does not support holds.
//
// The package adapters/internal/sqlcore explains how a call is executed. This package has what is specific to MySQL.
package mysql

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"time"

	"gongji/adapters"
	"gongji/adapters/internal/sqlcore"
	"gongji/internal/bilingual"
)

// ErrSetup means that the server, the tables or the region's statements are not as they must be. Its text says what to
// change.
var ErrSetup = errors.New("mysql: the core system's database")

// Options say where the adapter's tables are. The functions are optional.
type Options struct {
	// Connection has one line for each server, such as user:password@tcp(host:3306)/database. The adapter uses the
	// primary among them. A server on another machine needs the option tls.
	Connection  string
	Schema      string // the database of the adapter's tables, which Migrate was given too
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

// Statements are the region's own SQL over its accounts. Every amount is a whole number of fen. The statements name
// their parameters $1 to $4, in any order and as often as they need them.
type Statements struct {
	// Account finds a person: $1 is the number of the document, and $2 is its type. It returns no row, or one with the
	// columns account, name, scheme, status and balance. The columns held, year, opening and credited are optional.
	Account string
	// Take lowers a balance if it is sufficient: $1 is the account, $2 the amount, $3 the reference, and $4 the purpose
	// (hold or capture). The statements run in order, and the last one returns the new balance in the column balance. If
	// one of them matches no row, all of them are undone.
	Take []string
	// Give raises a balance in the same way, and its $4 is capture, release or refund. Its last statement may return the
	// column status too, so that a terminated account takes no refund.
	Give []string
	// AtCapture takes the money at the capture and leaves it in the account until then.
	AtCapture bool
	// PremiumPaid returns a row if a premium is paid: $1 is the account, $2 the insured year, and $3 the purpose. It is
	// optional, together with PayPremium. With the columns paid and due_fen, it also states what a person owes.
	PremiumPaid string
	// PayPremium registers a premium. It also receives the amount as $4, and the reference as $5.
	PayPremium []string
}

// Core is an adapters.Core whose holds are stored in a database. It is also an adapters.Prober, HoldLister, Fence,
// Fenced and UseReporter. Close waits for the running calls and closes the connections.
type Core struct{ *shared }

type shared = sqlcore.Core

// Open serves accounts on the same server. The tables and the region's statements are checked now. A server that cannot
// be reached or written to is checked before the first call. The error is ErrSetup, with everything that is wrong.
func Open(ctx context.Context, o Options, s Statements) (*Core, error) {
	region, wrong := parseStatements(s)
	if len(wrong) > 0 {
		return nil, fmt.Errorf("%w is not ready:\n  %w", ErrSetup, bilingual.JoinedError(strings.Join(wrong, "\n  ")))
	}
	return openCore(ctx, &serverSource{o: o, region: region}, sqlcore.Options{AtCapture: s.AtCapture})
}

// OpenOutside stores the holds of a core system that has none. Its errors are those of Open.
func OpenOutside(ctx context.Context, o Options, core adapters.Accounts) (*Core, error) {
	return openCore(ctx, &serverSource{o: o}, sqlcore.Options{Outside: core})
}

func openCore(ctx context.Context, d *serverSource, o sqlcore.Options) (*Core, error) {
	o.ReadServers, o.Timeout, o.Logger, o.SameName = d.read, d.o.Timeout, d.o.Logger, d.o.SameName
	o.OnLostCommits, o.PrimaryFile, o.Premiums = d.o.OnLostCommits, d.o.PrimaryFile, hasPremiums(d.region)
	o.AwaitLogin, o.AwaitConnection = d.o.AwaitLogin, d.o.AwaitConnection
	o.Dialect = sqlcore.Dialect{
		Name: "mysql", ErrSetup: ErrSetup, Schema: quoteName(d.o.Schema),
		Now: "utc_timestamp(6)", IgnoreAccount: "on duplicate key update account = account",
		Barrier:        "update {schema}.row_lock set writes = writes + 1 where id = " + barrierRow,
		LockGeneration: "select max(writes) from {schema}.row_lock where id >= " + generationRow + " for update",
		Yuan:           "$2 / 100",
		Instance:       "select concat_ws(' ', @@hostname, @@port, @@server_id)",
	}
	core, err := sqlcore.Open(ctx, o)
	if err != nil {
		return nil, err
	}
	return &Core{core}, nil
}

func quoteName(name string) string { return "`" + strings.ReplaceAll(name, "`", "``") + "`" }
