package consensustest

// This file has a group of Logs in memory, for tests that need no disk and no network.

import (
	"sync"
	"time"

	"gongji/consensus"
)

// Group is a few Logs in memory that share one order of entries. Commands that wait at the same
// time are put into one entry, within the limits of package consensus. An entry is committed as
// soon as it is in the order; each node applies it in its own Run.
type Group struct {
	machine func(node int) consensus.StateMachine
	handler consensus.Handler

	mu          sync.Mutex
	clock       func() time.Time
	entries     []memEntry // entry i has index i+1
	states      []*memState
	nodes       []*Mem
	leader      int // -1: none
	term        uint64
	inherited   uint64 // the last entry of earlier terms, which the leader applies before it leads
	leaderNamed bool   // the test has named the leader
	last        int64
	changed     chan struct{}
}

type memEntry struct {
	stamp    int64
	commands [][]byte
}

// NewGroup returns a group of n nodes, none of which runs. machine makes the state machine
// of a node each time it is started; handler may be nil.
func NewGroup(n int, machine func(node int) consensus.StateMachine, handler consensus.Handler) *Group {
	g := &Group{machine: machine, handler: handler, clock: time.Now, leader: -1, changed: make(chan struct{})}
	for range n {
		g.states = append(g.states, newMemState())
		g.nodes = append(g.nodes, nil)
	}
	return g
}

// SetClock replaces the clock that stamps are taken from; time.Now at first.
func (g *Group) SetClock(clock func() time.Time) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.clock = clock
}

// Backup is a copy of a group's log.
type Backup struct {
	entries []memEntry
	last    int64
}

// Backup copies what is committed now.
func (g *Group) Backup() Backup {
	g.mu.Lock()
	defer g.mu.Unlock()
	return Backup{entries: append([]memEntry(nil), g.entries...), last: g.last}
}

// Restore begins a group, none of whose nodes has run, with a backup of another one: all that came after it is lost.
func (g *Group) Restore(b Backup) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.entries, g.last = append([]memEntry(nil), b.entries...), b.last
}

// SetLeader makes node the leader from now on, if it runs, and returns when it leads. With -1, the group has no leader.
func (g *Group) SetLeader(node int) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.leaderNamed = true
	g.electLocked(node)
	for g.leader == node && node >= 0 && g.nodes[node].applied < g.inherited {
		changed := g.changed
		g.mu.Unlock()
		<-changed
		g.mu.Lock()
	}
}

func (g *Group) electLocked(node int) {
	if node >= 0 && (g.nodes[node] == nil || !g.nodes[node].running) {
		node = -1
	}
	if node == g.leader {
		return
	}
	if g.leader >= 0 {
		g.nodes[g.leader].refuseQueueLocked(consensus.ErrNoLeader)
	}
	g.leader, g.inherited = node, uint64(len(g.entries))
	g.term++
	g.announceLeaderLocked()
}

func (g *Group) announceLeaderLocked() {
	close(g.changed)
	g.changed = make(chan struct{})
	for _, m := range g.nodes {
		if m != nil {
			m.notify()
		}
	}
}

// Node returns a node with the state of the earlier nodes of the same number. Their Run must
// have ended.
func (g *Group) Node(node int) *Mem {
	g.mu.Lock()
	defer g.mu.Unlock()
	m := &Mem{group: g, node: node, state: g.states[node], wake: make(chan struct{}, 1)}
	m.applied = m.state.index
	g.nodes[node] = m
	return m
}
