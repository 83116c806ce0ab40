package sqlcore

// This file defines what a kind of database must provide.

import (
	"context"
	"errors"
	"time"

	"gongji/adapters"
	"gongji/internal/bilingual"
)

// Database is a pool of connections to the primary server.
type Database interface {
	// Begin starts a transaction. If a pooled connection is broken, or silent for longer than limit, it resets the pool
	// and returns ErrRetry. It may leave all that to the transaction's first round trip.
	Begin(ctx context.Context, kind TxKind, limit time.Duration) (Tx, error)
	// Explain classifies an error of the database. It returns the zero Fault for any other error.
	Explain(err error) Fault
	// Reset closes the pooled connections, so that new ones look for the primary.
	Reset()
	Close() error
}

// Tx is one transaction. Statements name their arguments $1, $2 and so on. After a statement has failed, every later
// one fails too, until Undo succeeds.
type Tx interface {
	Region
	Statements

	// Undo rolls back to a savepoint.
	Undo(ctx context.Context, savepoint string) error
	// Lock waits for the transactions that have locked the same reference, and holds the lock until the end. It is
	// delayed as Exec is.
	Lock(ref string)
	// QueueServer is a Queue that reads whether the server is read-only, and whether a commit waits for a standby.
	QueueServer(readOnly, standby *bool) func(ctx context.Context) error
	// Commit returns a *CommitError unless it is certain whether the transaction was committed. If standby is set, it
	// also does so unless a standby has confirmed the commit. It first runs all queued statements.
	Commit(ctx context.Context, standby bool) error
	// Close rolls back an open transaction and releases its connection.
	Close(ctx context.Context)
}

// Statements is the part of a transaction that runs the adapter's own SQL.
type Statements interface {
	// Exec delays the statement until the next query or the commit, which then returns its error.
	Exec(sql string, args ...any)
	// Queue announces a query, which stores each row's columns in the pointers of into, and then calls each. It runs
	// after all earlier statements, and at the latest in the returned function.
	Queue(sql string, args, into []any, each func()) func(ctx context.Context) error
}

// Region is the part of a transaction that depends on the region's own statements and tables.
type Region interface {
	// QueueStatement is a Queue for the region's SQL of a field, which returns at most two rows. If Take or Give returns
	// no row, the caller undoes its changes. PayPremium returns one row if it has written one.
	QueueStatement(ctx context.Context, field string, args ...any) PendingRows
	// ReadBalance returns the rows that Take or Give would return, but without moving money. It returns none if the
	// statement cannot be run in that way.
	ReadBalance(ctx context.Context, field string, args ...any) ([]Row, error)
	// ReadColumns returns the columns of the statement for FieldAccount.
	ReadColumns(ctx context.Context) ([]string, error)
	// MatchEncoded reports whether a stored name, which does not match as UTF-8, matches in the region's encoding.
	MatchEncoded(stored string, matches func(string) bool) (bool, error)
	// Check returns what is wrong with the server, the adapter's tables and the region's statements. It runs everything
	// that may change data inside trial, which undoes it.
	Check(ctx context.Context, trial func(do func() error) error) ([]string, error)
	// ReadRisks names the server's settings with which a crash or a failover can lose confirmed commits.
	ReadRisks(ctx context.Context) (string, error)
}

// Dialect has the words and the SQL that differ between the kinds of database.
type Dialect struct {
	Name     string // as in adapter.kind
	ErrSetup error  // wrapped by the errors of a database that is not set up correctly
	Schema   string // as it is written in a statement

	Now            string // the server's clock, which continues to run during a transaction
	Bytewise       string // follows a column to compare it byte by byte
	IgnoreAccount  string // follows an INSERT into the table account to ignore an existing row
	Barrier        string // writes to the server's log, so that the commit waits for the standby
	LockGeneration string // waits for all TxDurable transactions that have called Tx.Lock, and blocks new ones
	RunTriggers    string // runs the deferred triggers; empty if the database has none
	Instance       string // returns a text that differs between running servers
	Yuan           string // how a region converts $2 to yuan
}

// TxKind says what a transaction may do, and what its commit proves.
type TxKind int

const (
	// TxLookup reads one snapshot, and does not wait for a standby.
	TxLookup TxKind = iota
	// TxCheck tries statements and undoes them. It does not wait for a standby.
	TxCheck
	// TxDurable may write. When it commits, all that it wrote or read is on the synchronous standbys.
	TxDurable
	// TxProbe is a TxDurable that always writes, and that Dialect.LockGeneration does not wait for.
	TxProbe
)

// Class is a kind of database error that the adapter handles.
type Class int

// The classes of errors.
const (
	ClassOther    Class = iota
	ClassLostRace       // the database rolled the transaction back in favor of another one
	ClassUnique         // a key exists already
	ClassCheck          // a CHECK constraint failed
	ClassRejected       // another constraint, or a function of the region, rejected a row
	ClassReadOnly
)

// IsRejection reports whether the tables did not accept a row.
func (c Class) IsRejection() bool { return c == ClassUnique || c == ClassCheck || c == ClassRejected }

// Fault is an error of the database.
type Fault struct {
	Class Class
	Text  string // contains no stored value, because that may identify a person
	Login string // why the server permanently rejected the connection, if it did
}

// TimedOut explains the errors of statements that took too long.
const TimedOut = "a query timed out: look for a lock or a missing index / 语句超时：请检查锁或缺失的索引"

// GrantPrivileges is the advice for a statement that the gateway's user may not run.
const GrantPrivileges = "grant the gateway's user the privileges that the query needs / 请授予网关用户该语句所需的权限"

// ErrRetry means that something else was quicker, and the transaction restarts.
var ErrRetry = errors.New("the account or the connection changed during the transaction")

// ErrReadOnly means that the server is a standby, or a former primary that its administrator has made read-only.
var ErrReadOnly = bilingual.Errorf("the server is a standby or is set to read-only: point the address at the "+
	"primary, or list all servers in the connection",
	"该服务器是备库或已设为只读：请将地址指向主库，或在连接串中列出所有服务器")

// CommitError is a commit that the database did not confirm. It is an adapters.ErrUnknown.
type CommitError struct{ Cause string }

// Error returns the cause.
func (e *CommitError) Error() string { return adapters.ErrUnknown.Error() + ": " + e.Cause }

// Unwrap returns adapters.ErrUnknown.
func (*CommitError) Unwrap() error { return adapters.ErrUnknown }

// The fields of the configuration that have the region's statements.
const (
	FieldAccount = "account"
	FieldTake    = "take"
	FieldGive    = "give"

	FieldPremiumPaid = "premium_paid"
	FieldPayPremium  = "pay_premium"
)

// Row is one row of a statement of the region, as text by column. It has no NULL columns, except ColumnDue.
type Row map[string]string

// StatementError is something that a statement of the region must not do. It contains no stored value.
type StatementError struct{ Field, What string }

// Error names the field without its section.
func (e *StatementError) Error() string { return e.Field + " " + e.What }
