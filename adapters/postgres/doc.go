// Package postgres implements a core system on a PostgreSQL database. Holds and references are stored in the adapter's
// own tables.
//
// Open is for a region whose accounts are in the same database. The region supplies SQL statements that find, debit and
// credit an account. They run in the same transaction as the hold. OpenOutside stores the holds for an external core
// system that does not support holds.
//
// The package adapters/internal/sqlcore explains how a call is executed. This package has what is specific to
// PostgreSQL.
package postgres
