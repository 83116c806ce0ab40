package raftlog

// This file has what a planned change of leader needs.

import (
	"cmp"
	"context"
	"slices"

	"github.com/hashicorp/raft"

	"gongji/consensus"
)

// SetLeaving tells the other members whether this node is about to stop, so that none hands leadership to it. It still
// votes and may win an election: a leader that is about to stop is better than none.
func (n *Node) SetLeaving(on bool) { n.leaving.Store(on) }

// ListHeirs asks the other voters, on any node, and returns those that could lead now: the most advanced first.
func (n *Node) ListHeirs(ctx context.Context) []consensus.Member {
	p, err := n.activeParts()
	if err != nil {
		return nil
	}
	committed := p.raft.CommitIndex()
	others := n.askOthers(ctx, p)
	slices.SortStableFunc(others, func(a, b peerStatus) int { return cmp.Compare(b.applied, a.applied) })
	var heirs []consensus.Member
	for _, o := range others {
		addr, voter := p.voterAddr(o.id)
		if voter && o.votes && !o.unfit && o.offset.Abs() <= consensus.ClockOffMax &&
			o.applied+n.cfg.Tuning.LagAlarm >= committed {
			heirs = append(heirs, consensus.Member{ID: o.id, Addr: string(addr), Voter: true})
		}
	}
	return heirs
}

// PassLeadership makes one of ListHeirs stand for election, and returns when this node leads no more, or with an error
// after at most twice Tuning.Election. Commands are refused meanwhile. On the leader only, else ErrNoLeader.
func (n *Node) PassLeadership(ctx context.Context, heir consensus.Member) error {
	p, err := n.leaderParts()
	if err != nil {
		return err
	}
	ended := make(chan error, 1) // raft does not answer what is in its channel when it shuts down
	go func() {
		ended <- p.raft.LeadershipTransferToServer(raft.ServerID(heir.ID), raft.ServerAddress(heir.Addr)).Error()
	}()
	select {
	case err = <-ended:
		return err
	case <-p.ctx.Done():
		return consensus.ErrStopped
	case <-ctx.Done():
		return ctx.Err()
	}
}
