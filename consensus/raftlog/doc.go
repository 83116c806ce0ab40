// Package raftlog implements consensus.Log with hashicorp/raft. It stores the log in raft-wal and the state in Pebble,
// and each node has one TLS listener. It is the only package that forwards calls to the leader over the network.
//
// A Node is one member of one region's cluster. A process may run members of several clusters. They share nothing
// except a block cache, if the caller passes one.
//
// The guarantees of package consensus are implemented as follows:
//
//   - A log entry is a batch of commands, called a pack (pack.go). The leader collects the commands that are waiting,
//     timestamps them, and keeps a few entries in flight.
//   - Each entry is applied in one Pebble batch, which contains its writes, its index and the chained digest. The batch
//     is not synced, because the raft log is the durable copy. A snapshot syncs the state before raft may truncate the
//     log (package kv, snapshots.go).
//   - A leader steps down if a log write takes too long. Raft alone would keep it as the leader, because heartbeats do
//     not need the disk (logstore.go).
//   - A new leader serves no requests until its clock agrees with a majority and it has applied all entries that were
//     committed earlier (lead.go, clock.go).
//   - Replicas compare digests of their states. A node stops if its state differs from the majority (digest.go).
//   - A node that lost its disk does not vote until it has caught up (rejoin.go).
//   - Corrupted files are repaired from other members before raft starts (logrepair.go for the log, staterepair.go for
//     the state).
//
// See DESIGN.md in the parent directory for the reasons.
package raftlog
