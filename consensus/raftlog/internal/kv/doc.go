// Package kv stores the replicated state of one node in Pebble. It knows nothing of raft: package raftlog gives it the
// entries that are committed, and manages the folders around the live database.
//
// Each entry is applied in one Txn, which ends with a Mark: the entry's index, its last stamp and the chained digest.
// Nothing is durable before a checkpoint, because the raft log is the durable copy.
//
//   - store.go opens the database and counts its readers. txn.go reads and writes for the state machine.
//   - Writes gather in a buffer before Pebble gets them (database.go, writebuffer.go, keytable.go).
//   - A table of resident records and a filter of keys answer most reads from memory (resident.go, keyfilter.go,
//     preload.go).
//   - layout.go and padding.go determine how Pebble cuts and merges its files.
//   - checkpoint.go copies the state, replace.go replaces it, and compact.go removes deleted data from its files.
//
// See docs/adr/0003-pebble-state.md for the reasons.
package kv
