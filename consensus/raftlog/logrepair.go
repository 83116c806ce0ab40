package raftlog

// This file repairs a log that the disk has damaged, with entries from other members. staterepair.go replaces a
// damaged state.

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"log/slog"
	"maps"
	"slices"
	"sync"

	"github.com/hashicorp/raft"
)

// logRepairer repairs the log before raft runs, so that the node neither votes nor leads without the
// lost entries. An entry that cannot be read may be one that this node helped to commit, so it is
// never just removed: it is fetched from another member. A member's entry is the lost one if
//
//   - the remains of the lost one match it: its checksum or its content;
//   - the entries before and after it have the same term, in which there is only one entry for
//     each index; or
//   - it is committed: then later entries of a lower term were never committed, and are removed. An
//     entry of another term before it may not have been either, and is fetched too.
//
// If a leader of this node's term or a later one has no entry there, none was ever committed.
// Without such an answer the node waits, since the members that have the entry may be down. See
// "Protocol-Aware Recovery for Consensus-Based Storage" (FAST 2018).
type logRepairer struct {
	node   *Node
	survey *logSurvey
	term   uint64 // raft's
	peers  []Peer

	mu      sync.Mutex
	fetched map[uint64]*raft.Log
}

// repairLog reads the whole log, and repairs it if it is damaged.
func (n *Node) repairLog(ctx context.Context, p *nodeParts, c logConfig) error {
	meta, err := openWALMeta(c.fs, c.dir)
	forgotten := errors.Is(err, errForgotten)
	if forgotten {
		err = n.forgetVote(p, meta, err)
	}
	if err != nil {
		return err
	}
	s, err := surveyLog(walFS{c.fs}, c.dir, meta.body.Segments.Segments)
	if err == nil && forgotten {
		err = s.storeForgotten(p, meta)
	}
	if err != nil {
		return err
	}
	if s.isWhole() {
		return s.wipePartialWrite()
	}
	m := &logRepairer{
		node: n, survey: s, term: meta.term.Load(), peers: n.otherPeers(), fetched: make(map[uint64]*raft.Log),
	}
	p.raiseTerm = meta.raiseTerm
	n.cfg.Logger.Error("this node's log is corrupted; the node does not vote until all entries are recovered",
		slog.String("folder", c.dir), slog.Int("entries", len(s.lost)))
	n.metrics.damage.WithLabelValues(damagedLog).Inc()
	if err = m.dropCoveredEntries(p); err != nil {
		return err
	}
	if len(s.lost) > 0 {
		if err = n.refuseWhile(RefusedLog, func() error { return m.run(ctx, p) }); err != nil {
			return err
		}
	}
	if err = s.rebuildLog(c, p.dirs, meta, m.fetched); err != nil {
		return err
	}
	n.cfg.Logger.Warn("repaired the log", slog.Int("entries", len(m.fetched)))
	return nil
}

// refuseWhile shows a reason not to lead as long as do runs.
func (n *Node) refuseWhile(reason string, do func() error) error {
	n.setRefusal(reason, true)
	defer n.setRefusal(reason, false)
	return do()
}

// run asks the other members for the lost entries until none is missing.
func (m *logRepairer) run(ctx context.Context, p *nodeParts) error {
	n := m.node
	if len(m.peers) == 0 {
		return errNoOtherMember
	}
	n.mu.Lock()
	n.repairer, n.bootStatus = m, peerStatus{term: m.term, lastIndex: m.survey.lastIndex(), lastTerm: m.term}
	n.mu.Unlock()
	defer func() {
		n.mu.Lock()
		n.repairer = nil
		n.mu.Unlock()
	}()
	return n.withPeerClient(ctx, func(_ *mux, c *client) error {
		return retryUntilDone(ctx, func() (bool, error) {
			if behind := m.askForEntries(ctx, c); behind > 0 {
				if err := n.fetchState(ctx, p, c, m.peers, behind); err != nil {
					n.cfg.Logger.Warn("failed to fetch the state from any member; retrying", slog.Any("error", err))
				}
				if err := m.dropCoveredEntries(p); err != nil {
					return false, err
				}
			}
			return len(m.entriesToFetch()) == 0, nil
		})
	})
}

// entriesToFetch returns the indexes of the entries still to be fetched, in order.
func (m *logRepairer) entriesToFetch() []uint64 {
	m.mu.Lock()
	defer m.mu.Unlock()
	lost := slices.Sorted(maps.Keys(m.survey.lost))
	return slices.DeleteFunc(lost, func(index uint64) bool { return m.fetched[index] != nil })
}

// dropCoveredEntries drops lost entries that the newest snapshot covers, and all before them.
func (m *logRepairer) dropCoveredEntries(p *nodeParts) error {
	newest, err := p.snapshots.newestMeta()
	if err != nil {
		return err
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	last := uint64(0)
	for index := range m.survey.lost {
		if index <= newest.Index {
			last = max(last, index)
		}
	}
	if last > 0 {
		m.filterLocked(func(index uint64) bool { return index > last })
	}
	return nil
}

// dropFrom drops the entries from first on, which are known never to have been committed.
func (m *logRepairer) dropFrom(first uint64) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.filterLocked(func(index uint64) bool { return index < first })
}

func (m *logRepairer) filterLocked(keep func(index uint64) bool) {
	m.survey.found = slices.DeleteFunc(slices.Clone(m.survey.found), func(p entryPlace) bool { return !keep(p.index) })
	maps.DeleteFunc(m.survey.lost, func(index uint64, _ *raft.Log) bool { return !keep(index) })
	maps.DeleteFunc(m.fetched, func(index uint64, _ *raft.Log) bool { return !keep(index) })
}

// askForEntries asks once for every missing entry. It returns the index of the last one that the others
// have only in their snapshots, 0 if there is none.
func (m *logRepairer) askForEntries(ctx context.Context, c *client) uint64 {
	behind := uint64(0)
	for _, index := range m.entriesToFetch() {
		for _, a := range askEntry(ctx, c, m.peers, index) {
			switch {
			case a.kind == entryPresent && m.acceptEntry(index, a):
			case a.kind == entryBeyondEnd && a.leads && a.term >= m.term:
				m.dropFrom(index)
				return behind
			case a.kind == entryCompacted:
				behind = index
				continue
			default:
				continue
			}
			break
		}
		if ctx.Err() != nil {
			return 0
		}
	}
	return behind
}

// acceptEntry keeps a member's entry if it is surely the lost one, by the rules at logRepairer.
func (m *logRepairer) acceptEntry(index uint64, a entryAnswer) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	if _, lost := m.survey.lost[index]; !lost {
		return true // it went with an end of the log that was never committed
	}
	before, after := m.termLocked(index-1), m.termLocked(index+1)
	same := before != 0 && before == a.entry.Term && after == a.entry.Term
	if !same && !matchesRemains(m.survey.lost[index], a.entry) {
		if !a.committed {
			return false
		}
		if after != 0 && after < a.entry.Term {
			m.filterLocked(func(i uint64) bool { return i <= index })
		}
		if before != 0 && before != a.entry.Term {
			m.doubtLocked(index - 1)
		}
	}
	m.fetched[index] = a.entry
	return true
}

// doubtLocked has an entry fetched again, and taken only if it is committed: raft compares only the last entry of this
// log with the leader's, and would never look at those before it.
func (m *logRepairer) doubtLocked(index uint64) {
	m.filterLocked(func(i uint64) bool { return i != index })
	m.survey.lost[index] = nil
}

// termLocked returns the term of an entry, 0 if it is not known.
func (m *logRepairer) termLocked(index uint64) uint64 {
	if l := m.fetched[index]; l != nil {
		return l.Term
	}
	place, _ := m.placeLocked(index)
	return place.term
}

// placeLocked finds an entry that this node can read.
func (m *logRepairer) placeLocked(index uint64) (entryPlace, bool) {
	i, ok := slices.BinarySearchFunc(m.survey.found, index, func(p entryPlace, index uint64) int {
		return cmp.Compare(p.index, index)
	})
	if !ok {
		return entryPlace{}, false
	}
	return m.survey.found[i], true
}

// matchesRemains says whether the remains of a lost entry match l.
func matchesRemains(left, l *raft.Log) bool {
	if left == nil {
		return false
	}
	if len(left.Extensions) > 0 && bytes.Equal(left.Extensions, entryChecksum(l)) {
		return true
	}
	return left.Index == l.Index && left.Term == l.Term && left.Type == l.Type && bytes.Equal(left.Data, l.Data)
}

// findEntry answers another member that repairs its log at the same time.
func (m *logRepairer) findEntry(index uint64) entryAnswer {
	m.mu.Lock()
	defer m.mu.Unlock()
	a := entryAnswer{term: m.term}
	if l := m.fetched[index]; l != nil {
		a.kind, a.entry = entryPresent, l
		return a
	}
	if place, ok := m.placeLocked(index); ok {
		if l, err := m.survey.readEntry(place); err == nil {
			a.kind, a.entry = entryPresent, l
		}
	}
	return a
}
