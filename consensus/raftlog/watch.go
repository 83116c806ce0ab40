package raftlog

// This file looks after the group once a second: clocks, digests, and followers that are stuck. It
// also has Status, which shows the findings.

import (
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"gongji/consensus"
)

const (
	watchInterval = time.Second
	statusTimeout = time.Second // of one status call; a stream without an answer by then is closed
	stuckLooks    = 10          // seconds without progress until a follower that is far behind counts as stuck
)

// peerStatus returns what this node tells the others about itself.
func (n *Node) peerStatus() peerStatus {
	n.mu.Lock()
	p, leads, s := n.parts, n.leads, n.bootStatus
	s.unfit = n.room.Full || n.refusalLocked() != "" || n.leaving.Load()
	n.mu.Unlock()
	s.clock, s.leads = n.cfg.Clock().UnixMicro(), leads
	if p == nil {
		return s
	}
	s.term = p.raft.CurrentTerm()
	s.lastIndex, s.lastTerm = p.lastEntry()
	s.applied = p.store.CurrentMark().Index
	s.votes, s.delaysVotes = !p.rejoin.isActive(), p.transport.proof.voteDelay > 0
	s.digests = p.digests.all()
	return s
}

// askOthers asks all other members for their status, at once.
func (n *Node) askOthers(ctx context.Context, p *nodeParts) []peerStatus {
	return askStatuses(ctx, p.client, n.cfg.Clock, n.otherMembers(p))
}

// askStatuses asks some members for their status, all at the same time. It returns the answers
// that come within statusTimeout.
func askStatuses(ctx context.Context, c *client, clock func() time.Time, peers []Peer) []peerStatus {
	start, wall := time.Now(), clock()
	heard := askPeers(ctx, c, peers, callStatus, nil, func(id string, answer []byte) (peerStatus, error) {
		s, err := decodeStatus(answer)
		// A call during which the clock was moved forward counts as slow, because it says nothing about the offset.
		s.id, s.roundTrip = id, max(time.Since(start), clock().Sub(wall))
		s.offset = time.Duration(s.clock-wall.UnixMicro())*time.Microsecond - s.roundTrip/2
		return s, err
	})
	slices.SortFunc(heard, func(a, b peerStatus) int { return strings.Compare(a.id, b.id) })
	return heard
}

// askPeers makes one call to some members, all at the same time. It returns what read makes of the answers that come
// within statusTimeout.
func askPeers[T any](ctx context.Context, c *client, peers []Peer, kind byte, payload []byte,
	read func(id string, answer []byte) (T, error),
) []T {
	ctx, cancel := context.WithTimeout(ctx, statusTimeout)
	defer cancel()
	var (
		mu      sync.Mutex
		wg      sync.WaitGroup
		answers []T
	)
	for _, peer := range peers {
		wg.Go(func() {
			f, err := c.sendCall(ctx, peer.Addr, kind, payload)
			if errors.Is(err, context.DeadlineExceeded) {
				c.closeStream(peer.Addr)
			}
			if err != nil || f.kind != codeOK {
				return
			}
			if answer, err := read(peer.ID, f.payload); err == nil {
				mu.Lock()
				defer mu.Unlock()
				answers = append(answers, answer)
			}
		})
	}
	wg.Wait()
	return answers
}

// watchGroup checks clocks, digests, lag and room every second.
func (n *Node) watchGroup(ctx context.Context, p *nodeParts) {
	behind := make(map[string]followerProgress)
	for ticks := time.Tick(watchInterval); awaitTick(ctx, ticks) == nil; {
		n.watchLogTime(p) // which also refuses to lead after a jump
		others := n.askOthers(ctx, p)
		if ctx.Err() != nil {
			return
		}
		n.metrics.silent.Set(float64(max(0, len(n.otherMembers(p))-len(others))))
		p.transport.proof.recordStatuses(others)
		n.watchClock(others, p.voterCount())
		n.watchLineage(p)
		n.watchDigests(ctx, p, others)
		n.watchLag(p, others, behind)
		n.watchRoom(p, others)
		n.watchLogSize(p)
		if err := p.rejoin.finishIfCaughtUp(p, others); err != nil {
			n.endRun(err)
		}
	}
}

// snapshotLogBytes is the size of the log after which a snapshot is due. A start reads all entries since the last
// snapshot several times, and raft itself only counts them, although an entry may be as large as a whole pack.
const snapshotLogBytes = 256 << 20

// watchLogSize makes a snapshot due when the entries since the last one are few but large.
func (n *Node) watchLogSize(p *nodeParts) {
	threshold := n.cfg.Tuning.SnapshotThreshold
	if p.fsm.logBytes.Load() >= snapshotLogBytes {
		threshold = 1
	}
	if c := p.raft.ReloadableConfig(); c.SnapshotThreshold != threshold {
		c.SnapshotThreshold = threshold
		if err := p.raft.ReloadConfig(c); err != nil {
			n.cfg.Logger.Error("failed to change the snapshot threshold; retrying", slog.Any("error", err))
		}
	}
}

func (n *Node) watchClock(others []peerStatus, voters int) {
	verdict, offset := compareClocks(others, voters)
	n.mu.Lock()
	n.clockOffset = offset
	n.mu.Unlock()
	n.metrics.offset.Set(offset.Seconds())
	if verdict != clockUnknown {
		n.setRefusal(refusedClockOff, verdict == clockOff)
	}
}

// checkLogEnd is called when the same snapshot comes again. It restarts a follower whose raft remembers a last entry
// that the disk does not have, as it does after a snapshot has replaced a longer log: it would refuse every entry, and
// be sent that snapshot for ever.
func (n *Node) checkLogEnd() {
	if p, err := n.activeParts(); err == nil && p.lacksRaftsLastEntry() {
		n.endRun(fmt.Errorf("%w: its entry %d is not on the disk", errDisagrees, p.raft.LastIndex()))
	}
}

func (p *nodeParts) lacksRaftsLastEntry() bool {
	index, term := p.lastEntry()
	stats := p.raft.Stats() // nothing else tells the term
	return p.raft.LastIndex() > index ||
		stats["last_log_index"] == strconv.FormatUint(index, 10) && stats["last_log_term"] != strconv.FormatUint(term, 10)
}

// followerProgress counts for how long a follower that is far behind has received nothing.
type followerProgress struct {
	last  uint64
	looks int // without progress
}

// watchLag raises an alarm for a follower that answers calls but receives no entries: raft's
// pipeline to it can get stuck while heartbeats still arrive.
func (n *Node) watchLag(p *nodeParts, others []peerStatus, behind map[string]followerProgress) {
	if p.raft.State() != raft.Leader {
		others = nil // only a leader has followers
		clear(behind)
		n.metrics.lag.Reset()
		n.metrics.stuck.Reset()
	}
	lag, end := make(map[string]uint64), p.raft.LastIndex()
	for _, o := range others {
		lag[o.id] = end - min(end, o.lastIndex)
		at := followerProgress{last: o.lastIndex}
		if before := behind[o.id]; o.lastIndex <= before.last && lag[o.id] > n.cfg.Tuning.LagAlarm {
			at.looks = before.looks + 1
		}
		behind[o.id] = at
		n.metrics.lag.WithLabelValues(o.id).Set(float64(lag[o.id]))
		n.metrics.stuck.WithLabelValues(o.id).Set(gaugeOf(at.looks >= stuckLooks))
		if at.looks == stuckLooks {
			n.cfg.Logger.Error("a follower responds to calls but is far behind and receives no entries",
				slog.String("peer", o.id), slog.Uint64("lag_entries", lag[o.id]))
		}
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	n.lag = lag
}

// Status describes this node.
func (n *Node) Status() consensus.Status {
	n.mu.Lock()
	s := consensus.Status{
		ID: n.cfg.NodeID, State: "stopped", Term: n.leadership.Term, ClockOffset: n.clockOffset, Refused: n.refusalLocked(),
		Lag: make(map[string]uint64, len(n.lag)),
	}
	maps.Copy(s.Lag, n.lag)
	p := n.parts
	n.mu.Unlock()
	if p == nil {
		return s
	}
	if state := p.raft.State(); state != raft.Shutdown {
		s.State = strings.ToLower(state.String())
	}
	s.Term = p.raft.CurrentTerm()
	s.LastIndex, s.CommitIndex = p.raft.LastIndex(), p.raft.CommitIndex()
	m := p.store.CurrentMark()
	s.AppliedIndex, s.LastStamp, s.Digest = m.Index, m.StampTime(), hex.EncodeToString(m.Digest[:])
	s.Commands, s.Entries, s.Snapshots = p.fsm.commands.Load(), p.fsm.entries.Load(), p.fsm.installs.Load()
	if newest, err := p.snapshots.newestMeta(); err == nil {
		s.Snapshot = newest.Index
	}
	for _, server := range p.members() {
		s.Peers = append(s.Peers, string(server.ID))
	}
	return s
}
