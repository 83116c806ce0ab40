package raftlog

// This file has two calls for the application on a node: HandOver gives leadership away, Forget
// removes deleted data from the disk.

import (
	"context"
	"fmt"
	"math"
)

// HandOver gives leadership to another node, if this one leads. The application calls it when it cannot do a leader's
// work here.
func (n *Node) HandOver(ctx context.Context) {
	if lead, _ := n.Leadership(); lead.Leader {
		n.transferLeadership(ctx)
	}
}

// forgetTrailing is how many entries Forget leaves in the log. An empty log would look like one that was lost.
const forgetTrailing = 1

// Forget removes from this node's disk what was deleted from the state: Pebble's files are rewritten without it, two
// new snapshots replace the old ones, and the log is cut up to them. Removed entries stay in the newest segment file of
// the log until that is full. Forget reads and writes the whole state once, while the node goes on working.
// ErrNoLeader before raft runs.
func (n *Node) Forget(ctx context.Context) error { return n.ForgetThrough(ctx, math.MaxUint64) }

// ForgetThrough is Forget, but keeps as many entries as follow an index when each snapshot begins.
func (n *Node) ForgetThrough(ctx context.Context, index uint64) error {
	p, err := n.activeParts()
	if err != nil {
		return err
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel() // The store closes only after the compaction has ended.
	if err = p.awaitCall(func() error { return p.store.Compact(ctx) }); err != nil {
		return err
	}
	config := p.raft.ReloadableConfig()
	shortened := config
	for range snapshotsKept {
		last := p.raft.LastIndex()
		shortened.TrailingLogs = max(forgetTrailing, last-min(index, last))
		if err = p.raft.ReloadConfig(shortened); err != nil {
			return fmt.Errorf("raftlog: truncate the log: %w", err)
		}
		if err = n.Snapshot(); err != nil {
			break
		}
	}
	if failed := p.raft.ReloadConfig(config); err == nil && failed != nil {
		err = fmt.Errorf("raftlog: truncate the log: %w", failed)
	}
	return err
}
