package raftlog

// This file proves to a leader that no other one has been elected, so that it may answer reads (docs/adr/0021).
//
// raft's VerifyLeader does not prove that: it counts answers to calls that were sent before it, however long ago, and
// those of members that do not vote. Here only the time at which a call was sent counts.

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"gongji/consensus"
)

const (
	// readLease is for how long after a call that a majority has answered the leader reads without another one.
	readLease = 40 * time.Millisecond
	// voteDelay is how long a candidate keeps a vote before it counts it. By then the lease that the voter has helped to
	// give is over, even if the leader's clock is a fifth slower than the candidate's.
	voteDelay = 50 * time.Millisecond
	// delayingElectionMin is the shortest Tuning.Election that has time for this delay.
	delayingElectionMin = 4 * voteDelay
)

// sentCall is when a leader has sent a call.
type sentCall struct {
	term   uint64
	number uint64    // orders calls and reads, which a coarse clock does not
	at     time.Time // by the monotonic clock, which stands still while the machine sleeps
	wall   int64     // microseconds by the wall clock, which may be set
}

// leadProof has what the other members have answered to this node as leader. Safe for concurrent use.
type leadProof struct {
	self      raft.ServerID
	clock     func() time.Time
	voteDelay time.Duration // of this node; 0: none

	mu       sync.Mutex
	calls    uint64
	answered map[raft.ServerID]sentCall // the newest call that each has answered in the call's term
	delaying map[raft.ServerID]bool     // those that are known to delay their votes
	changed  chan struct{}              // not nil while somebody waits for an answer; closed by it
}

func newLeadProof(c Config) *leadProof {
	l := &leadProof{
		self: raft.ServerID(c.NodeID), clock: c.Clock,
		answered: map[raft.ServerID]sentCall{}, delaying: map[raft.ServerID]bool{},
	}
	if c.Tuning.Election >= delayingElectionMin {
		l.voteDelay = voteDelay
	}
	return l
}

// beginCall is called before a call is sent.
func (l *leadProof) beginCall(term uint64) sentCall {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.calls++
	return sentCall{term, l.calls, time.Now(), l.clock().UnixMicro()}
}

// recordAnswer notes that a member was still in the call's term.
func (l *leadProof) recordAnswer(member raft.ServerID, c sentCall) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if c.number > l.answered[member].number {
		l.answered[member] = c
	}
	if l.changed != nil {
		close(l.changed)
		l.changed = nil
	}
}

// recordSilence notes that a call has failed. The member may have been started again, as an older program.
func (l *leadProof) recordSilence(member raft.ServerID) {
	l.mu.Lock()
	defer l.mu.Unlock()
	delete(l.delaying, member)
}

// recordStatuses notes which of the other members say that they delay their votes.
func (l *leadProof) recordStatuses(others []peerStatus) {
	l.mu.Lock()
	defer l.mu.Unlock()
	clear(l.delaying)
	for _, o := range others {
		l.delaying[raft.ServerID(o.id)] = o.delaysVotes
	}
}

// hasMajorityLocked reports whether most voters have answered a call of a term that is good.
func (l *leadProof) hasMajorityLocked(members []raft.Server, term uint64, isGood func(sentCall) bool) bool {
	voters, answers := 0, 0
	for _, m := range members {
		if m.Suffrage != raft.Voter {
			continue
		}
		voters++
		if c := l.answered[m.ID]; m.ID == l.self || c.term == term && isGood(c) {
			answers++
		}
	}
	return answers > voters/2
}

// holdsLease reports whether no other member can have been elected by now, unless this node has voted for it.
func (l *leadProof) holdsLease(members []raft.Server, term uint64) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, m := range members {
		if m.ID != l.self && !l.delaying[m.ID] {
			return false
		}
	}
	now, wall := time.Now(), l.clock().UnixMicro()
	return l.hasMajorityLocked(members, term, func(c sentCall) bool {
		return max(now.Sub(c.at), (time.Duration(wall-c.wall)*time.Microsecond).Abs()) < readLease
	})
}

// watchMajority returns nil if most voters have answered a call that was sent after another one. Else it returns a
// channel that is closed by the next answer.
func (l *leadProof) watchMajority(members []raft.Server, after sentCall) <-chan struct{} {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.hasMajorityLocked(members, after.term, func(c sentCall) bool { return c.number > after.number }) {
		return nil
	}
	if l.changed == nil {
		l.changed = make(chan struct{})
	}
	return l.changed
}

// readIndexAsLeader returns an index that covers every command answered so far. The leader asks
// for its own readers and for those of followers; a reader then waits until that index is
// applied. It only answers while this node serves as leader: before that the log may end
// with entries that never reach the state machine, and a reader would wait for ever.
func (n *Node) readIndexAsLeader(ctx context.Context, p *nodeParts) (uint64, error) {
	if lead, _ := n.Leadership(); lead.Leader {
		index := p.raft.CommitIndex()
		// The term is read last: a vote of this node raises it.
		if p.transport.proof.holdsLease(p.loggedMembers(), lead.Term) && p.raft.CurrentTerm() == lead.Term {
			return index, nil
		}
	}
	return p.leaderReads.getIndex(ctx)
}

// readIndexByRound is readIndexAsLeader without a lease: the followers are called.
func (n *Node) readIndexByRound(ctx context.Context, p *nodeParts) (uint64, error) {
	lead, changed := n.Leadership()
	if _, err := n.leaderParts(); err != nil {
		return 0, err
	}
	index, proof := p.raft.CommitIndex(), p.transport.proof
	began, giveUp := proof.beginCall(lead.Term), time.After(n.cfg.Tuning.RPCTimeout)
	if err := p.raft.VerifyLeader().Error(); err != nil { // it has heartbeats sent at once
		return 0, fmt.Errorf("%w: %w", consensus.ErrNoLeader, err)
	}
	for lead.Leader && p.raft.CurrentTerm() == lead.Term {
		answered := proof.watchMajority(p.loggedMembers(), began)
		if answered == nil {
			return index, nil
		}
		select {
		case <-answered:
		case <-changed:
			return 0, consensus.ErrNoLeader
		case <-giveUp:
			return 0, consensus.ErrNoLeader
		case <-ctx.Done():
			return 0, consensus.ErrNoLeader
		}
	}
	return 0, consensus.ErrNoLeader
}
