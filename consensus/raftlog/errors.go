package raftlog

import (
	"errors"
	"fmt"

	"gongji/consensus/raftlog/internal/fault"
	"gongji/internal/bilingual"
)

// Reasons for which Run ends. Each needs an operator, or at least a restart; the
// node never goes on past one of them.
var (
	// ErrStateAhead: the state has applied entries that the log on this disk does not
	// have, so the log lost entries that were durable. Wipe the node's folder and
	// let it join again under a new id.
	ErrStateAhead = errors.New("raftlog: the state is ahead of the log; wipe this node and rejoin with a new ID")
	// ErrStateBehind: entries between the state and the first entry of the log are
	// gone and no snapshot covers them. Wipe the node's folder and let it join again.
	ErrStateBehind = errors.New("raftlog: entries between the state and the start of the log are missing; wipe this " +
		"node and rejoin")
	// ErrLogLost: a snapshot is of a later term than the log has ever seen: the log's folder was lost, or a snapshot was
	// copied here by hand. Such a node has forgotten whom it voted for. Wipe its folder and let it join again; for a whole
	// group see Restore.
	ErrLogLost = errors.New("raftlog: the log was lost; wipe this node and rejoin, or restore the whole cluster")
	// ErrDiverged: a majority agrees on another digest of the state at an index that
	// this node has applied too. The majority need not be right: compare all members before one is wiped.
	ErrDiverged = errors.New("raftlog: this node's state differs from the state of the majority, which may itself be " +
		"corrupted; do not wipe any node until you have compared all of them, see docs/operations/nodes.md")
	// ErrUndecodable: a committed entry could not be decoded or applied. It is never
	// skipped: the node stops before it, with the state of the entry before.
	ErrUndecodable = errors.New("raftlog: committed entry cannot be applied")
	// ErrDisk: a write of the log failed, or one was still under way when the node had to stop.
	ErrDisk = fault.ErrDisk
	// ErrSnapshot: a snapshot does not hold what its name says, or could not be unpacked.
	ErrSnapshot = fault.ErrSnapshot
	// ErrConfig: a Config that Validate refuses.
	ErrConfig = errors.New("raftlog: invalid configuration")
)

// Errors that stay inside the package, or are wrapped in one of those above.
var (
	errDiskSlow  = errors.New("raftlog: a log write is taking too long")
	errRejoining = errors.New("raftlog: this node does not vote until it has caught up")
	errNewerTerm = errors.New("raftlog: a heartbeat cannot raise the term")
	errNoMember  = errors.New("raftlog: the caller is not a member")
	errFrame     = errors.New("raftlog: malformed frame")
	errOtherEra  = bilingual.Errorf(
		"raftlog: only one of the two nodes was restored: stop the old one and move its data directory away",
		"两个节点中只有一个经过恢复：请停止旧节点并移走其数据目录")
	errOtherHistory = bilingual.Errorf("raftlog: the data directories of the two nodes belong to different histories: "+
		"stop the node with the wrong one and move it away",
		"两个节点的数据目录属于不同的历史：请停止目录有误的节点并移走该目录")
	errNoLineage = errors.New("raftlog: the node closed the stream without naming its history")
	// errDisagrees: raft remembers another end of the log than the disk has. The node starts raft again, which reads it.
	errDisagrees = errors.New("raftlog: the log on disk differs from raft's view of it")
	// errNoOtherMember: there is no other member to repair from.
	errNoOtherMember = fmt.Errorf("%w: no other member has the corrupted data; restore the backup on a new disk", ErrDisk)
	// errForgotten: both copies of the log's metadata are damaged, and with them raft's term and vote.
	errForgotten = errors.New("raftlog: this node has lost its record of the term and vote")
	// errLaterVersion: a later version of this package has written it. That is no damage, and is never removed.
	errLaterVersion = errors.New("raftlog: written by a newer version")
	errNoSuchMember = errors.New("raftlog: no such member")
)

// callsForRestart says whether a node that ends raft for this reason starts it again by itself.
func callsForRestart(err error) bool {
	return (errors.Is(err, fault.ErrDamaged) || errors.Is(err, errDisagrees)) && !errors.Is(err, ErrDisk)
}
