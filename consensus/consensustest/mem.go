package consensustest

// This file has one node of a Group.

import (
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"strconv"
	"time"

	"gongji/consensus"
)

// Mem is one node of a Group.
type Mem struct {
	group *Group
	node  int
	state *memState
	wake  chan struct{}

	// Guarded by the group's mutex.
	running  bool
	stopped  bool
	applied  uint64 // index
	queue    []*memProposal
	waiting  int // queued or in an entry that is not applied here yet
	commands uint64
	entries  uint64
	advanced chan struct{} // closed when something was applied, or the node stopped; nil if nobody waits
}

type memProposal struct {
	command   []byte
	answer    chan memResult // buffered 1
	inEntry   bool
	withdrawn bool
}

type memResult struct {
	value []byte
	err   error
}

var _ consensus.Log = (*Mem)(nil)

func (m *Mem) notify() {
	select {
	case m.wake <- struct{}{}:
	default:
	}
}

// Run applies entries until ctx ends or one cannot be applied.
func (m *Mem) Run(ctx context.Context) error {
	g := m.group
	sm := g.machine(m.node)
	if err := m.state.viewState(sm.Reset); err != nil {
		return fmt.Errorf("consensustest: reset: %w", err)
	}
	g.mu.Lock()
	m.running = true
	if g.leader < 0 && !g.leaderNamed {
		g.electLocked(m.node)
	}
	g.mu.Unlock()
	m.notify()
	err := m.applyUntilEnd(ctx, sm)
	g.mu.Lock()
	m.running, m.stopped = false, true
	m.refuseQueueLocked(consensus.ErrStopped)
	if g.leader == m.node {
		next := -1
		for i, other := range g.nodes {
			if other != nil && other.running && !g.leaderNamed {
				next = i
			}
		}
		g.electLocked(next)
	}
	m.signalAdvancedLocked()
	g.mu.Unlock()
	return err
}

func (m *Mem) signalAdvancedLocked() {
	if m.advanced != nil {
		close(m.advanced)
		m.advanced = nil
	}
}

// refuseQueueLocked answers the commands that are in no entry yet with err.
func (m *Mem) refuseQueueLocked(err error) {
	for _, p := range m.queue {
		if !p.withdrawn {
			m.waiting--
			p.withdrawn = true
			p.answer <- memResult{err: err}
		}
	}
	m.queue = nil
}

func (m *Mem) applyUntilEnd(ctx context.Context, sm consensus.StateMachine) error {
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-m.wake:
		}
		for more := true; more && ctx.Err() == nil; {
			cut := m.proposePack()
			applied, err := m.applyEntries(sm, cut)
			if err != nil {
				return err
			}
			more = applied
		}
	}
}

// ownEntry is an entry that this node made as leader and has not answered yet.
type ownEntry struct {
	index uint64
	taken []*memProposal
}

// proposePack puts the commands that wait at the leader into the next entry.
func (m *Mem) proposePack() ownEntry {
	g := m.group
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.leader != m.node {
		return ownEntry{}
	}
	var taken []*memProposal
	var e memEntry
	size := 0
	for len(m.queue) > 0 {
		p := m.queue[0]
		if !p.withdrawn {
			if len(taken) == consensus.PackMax || len(taken) > 0 && size+len(p.command) > consensus.PackBytesMax {
				break
			}
			p.inEntry = true
			taken = append(taken, p)
			e.commands = append(e.commands, p.command)
			size += len(p.command)
		}
		m.queue = m.queue[1:]
	}
	if len(taken) == 0 {
		return ownEntry{}
	}
	e.stamp = max(g.last+1, g.clock().UnixMicro())
	g.last = e.stamp + int64(len(taken)) - 1
	g.entries = append(g.entries, e)
	for _, other := range g.nodes {
		if other != nil {
			other.notify()
		}
	}
	return ownEntry{index: uint64(len(g.entries)), taken: taken}
}

// applyEntries applies all entries that this node has not yet, and answers cut, which is one
// of them.
func (m *Mem) applyEntries(sm consensus.StateMachine, cut ownEntry) (bool, error) {
	g := m.group
	g.mu.Lock()
	from := m.state.index
	entries := g.entries[from:]
	g.mu.Unlock()
	var results [][]byte
	for i, e := range entries {
		answers, err := m.applyEntry(sm, from+uint64(i)+1, e)
		if err != nil {
			m.answerProposals(cut.taken, nil, fmt.Errorf("%w: %w", consensus.ErrUnknown, err))
			return false, err
		}
		if from+uint64(i)+1 == cut.index {
			results = answers
		}
	}
	if len(entries) == 0 {
		return false, nil
	}
	g.mu.Lock()
	m.entries += uint64(len(entries))
	for _, e := range entries {
		m.commands += uint64(len(e.commands))
	}
	m.applied = from + uint64(len(entries))
	m.signalAdvancedLocked()
	if g.leader == m.node && from < g.inherited && m.applied >= g.inherited {
		g.announceLeaderLocked()
	}
	g.mu.Unlock()
	sm.Applied(from + uint64(len(entries)))
	m.answerProposals(cut.taken, results, nil)
	return true, nil
}

func (m *Mem) answerProposals(cut []*memProposal, results [][]byte, err error) {
	m.group.mu.Lock()
	m.waiting -= len(cut)
	m.group.mu.Unlock()
	for i, p := range cut {
		if err != nil {
			p.answer <- memResult{err: err}
			continue
		}
		p.answer <- memResult{value: results[i]}
	}
}

func (m *Mem) applyEntry(sm consensus.StateMachine, index uint64, e memEntry) ([][]byte, error) {
	t := &memTxn{s: m.state, writes: make(map[string]memWrite)}
	results := make([][]byte, 0, len(e.commands))
	for i, data := range e.commands {
		stamp := time.UnixMicro(e.stamp + int64(i)).UTC()
		value, err := sm.Apply(t, consensus.Command{Index: index, Stamp: stamp, Data: data})
		if err == nil && t.bad {
			err = errors.New("key out of bounds")
		}
		if err != nil {
			return nil, fmt.Errorf("consensustest: entry %d, command %d: %w", index, i, err)
		}
		results = append(results, value)
	}
	t.commit(index, e.stamp+int64(len(e.commands))-1)
	return results, nil
}

// leadLocked returns the leader, or why there is none. The group's mutex is held.
func (m *Mem) leadLocked() (*Mem, error) {
	if m.stopped {
		return nil, consensus.ErrStopped
	}
	if !m.running || m.group.leader < 0 {
		return nil, consensus.ErrNoLeader
	}
	return m.group.nodes[m.group.leader], nil
}

// Propose puts a command into the order.
func (m *Mem) Propose(ctx context.Context, command []byte) ([]byte, error) {
	if len(command) > consensus.CommandMax {
		return nil, consensus.ErrTooLarge
	}
	g := m.group
	g.mu.Lock()
	leader, err := m.leadLocked()
	if err == nil && leader.waiting >= consensus.WaitingMax {
		err = consensus.ErrBusy
	}
	if err != nil {
		g.mu.Unlock()
		return nil, err
	}
	p := &memProposal{command: append([]byte(nil), command...), answer: make(chan memResult, 1)}
	leader.queue = append(leader.queue, p)
	leader.waiting++
	g.mu.Unlock()
	leader.notify()
	select {
	case r := <-p.answer:
		return r.value, r.err
	case <-ctx.Done():
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	if !p.inEntry && !p.withdrawn {
		p.withdrawn = true
		leader.waiting--
		return nil, fmt.Errorf("%w: %w", consensus.ErrNoLeader, ctx.Err())
	}
	return nil, fmt.Errorf("%w: %w", consensus.ErrUnknown, ctx.Err())
}

// Read waits until this node has applied all that is committed, and calls view.
func (m *Mem) Read(ctx context.Context, view func(consensus.Reader) error) error {
	g := m.group
	g.mu.Lock()
	_, err := m.leadLocked()
	index := uint64(len(g.entries))
	for err == nil && m.applied < index {
		if m.advanced == nil {
			m.advanced = make(chan struct{})
		}
		moved := m.advanced
		g.mu.Unlock()
		select {
		case <-moved:
		case <-ctx.Done():
			return ctx.Err()
		}
		g.mu.Lock()
		if m.stopped {
			err = consensus.ErrStopped
		}
	}
	g.mu.Unlock()
	if err != nil {
		return err
	}
	return m.state.viewState(view)
}

// ReadStale calls view with what this node has applied.
func (m *Mem) ReadStale(view func(consensus.Reader) error) error {
	m.group.mu.Lock()
	running, stopped := m.running, m.stopped
	m.group.mu.Unlock()
	if stopped {
		return consensus.ErrStopped
	}
	if !running {
		return consensus.ErrNoLeader
	}
	return m.state.viewState(view)
}

// Ask calls the handler.
func (m *Mem) Ask(ctx context.Context, request []byte) ([]byte, error) {
	if len(request) > consensus.AskMax {
		return nil, consensus.ErrTooLarge
	}
	m.group.mu.Lock()
	_, err := m.leadLocked()
	m.group.mu.Unlock()
	if err != nil || m.group.handler == nil {
		return nil, err
	}
	return m.group.handler(ctx, request), nil
}

// Leadership returns who leads, and a channel that is closed when that changes.
func (m *Mem) Leadership() (consensus.Leadership, <-chan struct{}) {
	g := m.group
	g.mu.Lock()
	defer g.mu.Unlock()
	l := consensus.Leadership{Term: g.term}
	if m.running && g.leader >= 0 {
		l.Leader, l.LeaderID = g.leader == m.node && m.applied >= g.inherited, memID(g.leader)
	}
	return l, g.changed
}

func memID(node int) string { return "mem-" + strconv.Itoa(node) }

// Status describes the node.
func (m *Mem) Status() consensus.Status {
	g := m.group
	g.mu.Lock()
	defer g.mu.Unlock()
	m.state.mu.RLock()
	defer m.state.mu.RUnlock()
	s := consensus.Status{
		ID: memID(m.node), State: "follower", Term: g.term, LastIndex: uint64(len(g.entries)),
		CommitIndex: uint64(len(g.entries)), AppliedIndex: m.state.index, Digest: hex.EncodeToString(m.state.digest[:]),
		Commands: m.commands, Entries: m.entries, Lag: make(map[string]uint64),
	}
	if m.state.stamp > 0 {
		s.LastStamp = time.UnixMicro(m.state.stamp).UTC()
	}
	switch {
	case !m.running:
		s.State = "stopped"
	case g.leader == m.node:
		s.State = "leader"
	}
	for i, other := range g.nodes {
		s.Peers = append(s.Peers, memID(i))
		if g.leader == m.node && other != nil && i != m.node {
			s.Lag[memID(i)] = uint64(len(g.entries)) - other.applied
		}
	}
	return s
}

// Then returns the backup with one more command, stamped just after its last one.
func (b Backup) Then(command []byte) Backup {
	n := len(b.entries)
	return Backup{entries: append(b.entries[:n:n], memEntry{b.last + 1, [][]byte{command}}), last: b.last + 1}
}
