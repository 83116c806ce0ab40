package node

// This file turns the configuration into the settings of the log.

import (
	"time"

	"gongji/consensus/raftlog"
)

// snapshotEvery is how often a node checks whether a snapshot is due. With the library's own two to four minutes the
// log of a busy region would grow to many times the configured number of entries.
const snapshotEvery = 10 * time.Second

// commitEvery is how soon an idle follower learns what is committed. Platforms are answered by the leader and never
// wait for it, and at 20 ms these calls are half of an idle node's work.
const commitEvery = 100 * time.Millisecond

func (n *Node) raftTuning() raftlog.Tuning {
	if n.deps.Tuning != (raftlog.Tuning{}) {
		return n.deps.Tuning
	}
	t := n.cfg.Tuning
	return raftlog.Tuning{
		Heartbeat:         n.cfg.Timing.Election,
		CommitInterval:    commitEvery,
		SnapshotInterval:  snapshotEvery,
		SnapshotThreshold: uint64(t.SnapshotEntries), TrailingLogs: uint64(t.TrailingEntries),
		SegmentSize: t.SegmentBytes, MemTableSize: t.MemtableBytes,
		// Pebble takes its two memtables out of the block cache. Without room for them nothing is left for blocks.
		CacheSize: int64(t.CacheBytes) + 2*int64(t.MemtableBytes), ResidentSize: t.ResidentMiB << 20,
		Linger: t.Linger, MaxRPCsInFlight: t.EntriesInFlight, DiskReserve: uint64(t.DiskReserveMiB) << 20,
		ClockJumps: n.deps.ClockJumps,
	}
}
