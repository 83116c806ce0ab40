package raftlog

// This file has what a process needs that runs members of many groups.

import (
	"context"
	"fmt"

	"github.com/hashicorp/raft"

	"gongji/consensus"
)

// HandOverTo gives leadership to a voter. It returns false and disturbs nothing if that one does not answer, lags,
// refuses to lead or has no room. On the leader only, else ErrNoLeader. raft takes no entries during an attempt, so the
// caller pauses after an error.
func (n *Node) HandOverTo(ctx context.Context, id string) (bool, error) {
	p, err := n.leaderParts()
	if err != nil {
		return false, err
	}
	addr, votes := p.voterAddr(id)
	if !votes || id == n.cfg.NodeID {
		return false, fmt.Errorf("%w: %q is no other voter", errNoSuchMember, id)
	}
	committed := p.raft.CommitIndex()
	for _, o := range askStatuses(ctx, p.client, n.cfg.Clock, []Peer{{ID: id, Addr: string(addr)}}) {
		if o.votes && !o.unfit && o.offset.Abs() <= consensus.ClockOffMax && o.applied+joinLag >= committed {
			err = p.raft.LeadershipTransferToServer(raft.ServerID(id), addr).Error()
			return err == nil, err
		}
	}
	return false, nil
}

// HasDiskFailed says whether Run has ended over its disk, even if it was being stopped and returned nil. A write may
// then still be under way until the process ends, and would damage the files of a new Node on the same folder.
func (n *Node) HasDiskFailed() bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.diskFailed
}
