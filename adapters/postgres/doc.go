// Package postgres makes a core system of a database: holds and references stand in tables of the adapter's own.
//
// Open serves a region whose accounts stand in the same database of PostgreSQL. Its own SQL statements find an account,
// take money out of it and give money back, in one transaction with the hold. OpenOutside keeps the holds for a core
// system elsewhere that knows none.
//
// # How a call is carried out
//
// Each changing call is one transaction. It first takes a lock that is named by the hold, so that calls for one hold
// come one after the other, also where an earlier one is still being committed; then it reads what its reference was
// answered before. A new answer, refusals too, is written with its effect. What fails before the commit is sent has no
// effect and is adapters.ErrUnavailable; a commit without an answer is adapters.ErrUnknown until the same reference is
// asked again.
//
// A result counts only if the server is still the primary just before the commit, and if the commit has reached the
// synchronous standbys. That also holds for a retried call, for Status and for Entries, although they only read.
//
// An account has a row of the adapter's own, which is locked while its money moves. The region's other programs do not
// know that lock: so the balance that a statement returns, while it has the account's row locked, is compared with the
// floor, and the statement is undone when another program has taken the money meanwhile. Every movement is
// verified, because a trigger or a view can change its amount.
package postgres
