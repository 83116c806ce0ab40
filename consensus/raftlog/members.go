package raftlog

// This file adds members to the group and removes them.

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/hashicorp/raft"

	"gongji/consensus"
)

// joinLag is how many entries a new member may be behind when it becomes a voter.
const joinLag = 64

// AddNode adds a member to the group: first without a vote, and as a voter when it has caught
// up. On the leader only, else ErrNoLeader (Ask can carry the request there). It returns when
// the new member votes, or with ctx's error; the member then stays without a vote, and the
// same call can be repeated.
//
// For a node that lost its disk, RemoveNode and then AddNode under a new id is best. Under its
// old id it comes back by itself and does not vote before it has caught up, which is safe only
// if a minority lost their disks at the same time.
func (n *Node) AddNode(ctx context.Context, peer Peer) error {
	if peer.ID == "" || peer.Addr == "" {
		return fmt.Errorf("%w: peer %q at %q", ErrConfig, peer.ID, peer.Addr)
	}
	p, err := n.leaderParts()
	if err != nil {
		return err
	}
	if _, votes := p.voterAddr(peer.ID); votes {
		return nil
	}
	id, addr := raft.ServerID(peer.ID), raft.ServerAddress(peer.Addr)
	if err := p.raft.AddNonvoter(id, addr, 0, n.cfg.Tuning.RPCTimeout).Error(); err != nil {
		return classifyRaftError(err)
	}
	return retryUntilDone(ctx, func() (bool, error) {
		end := p.raft.LastIndex()
		for _, s := range askStatuses(ctx, p.client, n.cfg.Clock, []Peer{peer}) {
			if s.lastIndex+joinLag >= end && s.applied > 0 {
				return true, classifyRaftError(p.raft.AddVoter(id, addr, 0, n.cfg.Tuning.RPCTimeout).Error())
			}
		}
		return false, nil
	})
}

// RemoveNode takes a member out of the group. On the leader only, else ErrNoLeader. A
// leader that is asked to remove itself hands its leadership over and answers ErrNoLeader:
// ask the next one. The id should not be used again.
func (n *Node) RemoveNode(ctx context.Context, id string) error {
	p, err := n.leaderParts()
	if err != nil {
		return err
	}
	if id == n.cfg.NodeID {
		n.transferLeadership(ctx)
		return fmt.Errorf("%w: the leader is transferring leadership before it is removed", consensus.ErrNoLeader)
	}
	if !slices.ContainsFunc(p.members(), func(s raft.Server) bool { return string(s.ID) == id }) {
		return fmt.Errorf("%w: %q", errNoSuchMember, id)
	}
	return classifyRaftError(p.raft.RemoveServer(raft.ServerID(id), 0, n.cfg.Tuning.RPCTimeout).Error())
}

// Members returns the members as this node's log has them, with the addresses at which it dials them. There are none
// before raft runs, and on a node that has not been added yet.
func (n *Node) Members() []consensus.Member {
	p, err := n.activeParts()
	if err != nil {
		return nil
	}
	var out []consensus.Member
	for _, s := range p.members() {
		out = append(out, consensus.Member{ID: string(s.ID), Addr: string(s.Address), Voter: s.Suffrage == raft.Voter})
	}
	return out
}

// SetMember adds a member, or gives it another address or a vote; it never takes a vote away. It is one entry of the
// log, and the caller has checked that a majority works afterwards. On the leader only, else ErrNoLeader.
func (n *Node) SetMember(ctx context.Context, m consensus.Member) error {
	if err := errors.Join(ctx.Err(), checkPeers([]Peer{{ID: m.ID, Addr: m.Addr}})); err != nil {
		return err
	}
	p, err := n.leaderParts()
	if err != nil {
		return err
	}
	set := p.raft.AddNonvoter
	if m.Voter {
		set = p.raft.AddVoter
	}
	return classifyRaftError(set(raft.ServerID(m.ID), raft.ServerAddress(m.Addr), 0, n.cfg.Tuning.RPCTimeout).Error())
}
