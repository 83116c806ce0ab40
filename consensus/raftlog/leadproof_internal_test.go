package raftlog

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"
)

// newAnsweredProof is that of node a in term 7, whose three followers all delay their votes. d does not vote.
func newAnsweredProof(clock func() time.Time, answering raft.ServerID) (*leadProof, []raft.Server) {
	l := newLeadProof(Config{NodeID: "a", Clock: clock})
	l.recordStatuses([]peerStatus{
		{id: "b", delaysVotes: true}, {id: "c", delaysVotes: true}, {id: "d", delaysVotes: true},
	})
	l.recordAnswer(answering, l.beginCall(7))
	return l, []raft.Server{{ID: "a"}, {ID: "b"}, {ID: "c"}, {ID: "d", Suffrage: raft.Nonvoter}}
}

func TestLeaseEnds(t *testing.T) {
	var wallOff time.Duration
	for name, end := range map[string]func(*leadProof){
		"its time is over":         func(*leadProof) { time.Sleep(time.Millisecond) },
		"the machine has slept":    func(*leadProof) { wallOff = time.Millisecond },
		"the wall clock stood":     func(*leadProof) { wallOff = -readLease; time.Sleep(time.Millisecond) },
		"a call has failed":        func(l *leadProof) { l.recordSilence("c") },
		"a member does not answer": func(l *leadProof) { l.recordStatuses([]peerStatus{{id: "b", delaysVotes: true}}) },
		"a member is older": func(l *leadProof) {
			l.recordStatuses([]peerStatus{{id: "b", delaysVotes: true}, {id: "c"}, {id: "d", delaysVotes: true}})
		},
	} {
		synctest.Test(t, func(t *testing.T) {
			wallOff = 0
			l, members := newAnsweredProof(func() time.Time { return time.Now().Add(wallOff) }, "b")
			if time.Sleep(readLease - time.Millisecond); !l.holdsLease(members, 7) || l.holdsLease(members, 8) {
				t.Fatal("no lease just before its end, or one in another term")
			}
			if end(l); l.holdsLease(members, 7) {
				t.Errorf("%s, and the lease lasts", name)
			}
		})
	}
}

func TestOnlyVotersProveLeadership(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, members := newAnsweredProof(time.Now, "d")
		if l.holdsLease(members, 7) {
			t.Error("a lease from a member that does not vote")
		}
		before, read, after := l.beginCall(7), l.beginCall(7), l.beginCall(7)
		l.recordAnswer("b", before)
		l.recordAnswer("d", after)
		answered := l.watchMajority(members, read)
		if answered == nil {
			t.Fatal("proved by an earlier call, or by a member that does not vote")
		}
		l.recordAnswer("c", after)
		if <-answered; l.watchMajority(members, read) != nil {
			t.Error("not proved by a voter's answer to a later call")
		}
	})
}

// CountCalls says how many heartbeats a node has sent, and rounds it has begun.
func CountCalls(n *Node) uint64 {
	p, err := n.activeParts()
	if err != nil {
		return 0
	}
	return p.transport.proof.beginCall(0).number
}
