// Package sqlcore implements a core system on an SQL database. It has everything that the adapters for PostgreSQL and
// MySQL share. Each of them supplies a Database, which opens transactions, and a Dialect.
//
// Holds and references are stored in the adapter's own tables. If the accounts are in the same database, the region
// supplies SQL statements that find, debit and credit an account. They run in the same transaction as the hold.
// Otherwise the tables store only the holds of an external core system that does not support holds.
//
// # How a call is executed
//
// Each call that changes data is one transaction. The transaction first takes a lock for the hold, so the calls for one
// hold run one at a time, even while an earlier call is still committing. It then looks up the stored response for its
// reference. A new response, including a rejection, is written together with its effect. A failure before the commit is
// sent has no effect and returns adapters.ErrUnavailable. A commit that gets no response returns adapters.ErrUnknown,
// and the outcome stays unknown until the call is retried with the same reference.
//
// A result is valid only if the server is still the primary just before the commit, and if the commit has reached the
// synchronous standbys. This also applies to a retried call, to Status and to Entries, although they only read.
//
// Each account has a row in the adapter's tables, which is locked while money moves. The region's other programs do not
// take that lock. The adapter therefore compares the minimum balance with the balance that a statement returns while it
// has the account's row locked. If another program has taken the money in the meantime, the statement is rolled back.
// Every movement is verified, because a trigger or a view can change its amount.
package sqlcore
