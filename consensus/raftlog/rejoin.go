package raftlog

// This file keeps a node that has lost its disk from voting until it has caught up with the group.

import (
	"cmp"
	"context"
	"log/slog"
	"slices"
	"sync"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/hashicorp/raft"
)

// rejoinState says whether this node has to catch up before it votes.
//
// A node that lost its disk no longer has the entries that it acknowledged, nor its votes. If it
// voted now, two members without a committed entry could elect a leader without it, and the entry
// would be lost. So a node that starts without state neither votes nor stands for election until
//
//   - so many others have answered that each majority it may have been part of includes one of
//     them (see peersToHear), and
//   - its term and its log are at least as far as those of the farthest of these.
//
// The file `rejoining` in its folder exists meanwhile, so that a restart does not end it.
//
// When a group is first formed no member has any state. The node tells the two cases apart by
// the answers: in a new group nobody has more than the first entry.
type rejoinState struct {
	fs     vfs.FS
	path   string
	logger *slog.Logger

	mu         sync.Mutex
	catchingUp bool
	heard      map[string]peerStatus // first status of each member since this start
}

const rejoinName = "rejoining"

func newRejoinState(fs vfs.FS, dir string, logger *slog.Logger) (*rejoinState, error) {
	r := &rejoinState{fs: fs, path: fs.PathJoin(dir, rejoinName), logger: logger, heard: make(map[string]peerStatus)}
	there, err := pathExists(fs, r.path)
	r.catchingUp = there
	return r, err
}

func (r *rejoinState) isActive() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.catchingUp
}

// startCatchUp keeps this node from voting until it has caught up, also after a restart.
func (r *rejoinState) startCatchUp() error {
	if err := replaceFile(r.fs, r.path, nil); err != nil {
		return err
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.catchingUp = true
	return nil
}

// peersToHear returns how many of the others must answer, in a group of n, so that every majority
// that this node was part of includes one of them.
func peersToHear(n int) int {
	return min(n-(n/2+1)+1, n-1)
}

// decideFormation decides how a node without state starts: true means that it forms the group, false
// that the group exists and it has to catch up. It waits until enough members answer.
func (r *rejoinState) decideFormation(ctx context.Context, ask func() []peerStatus, members int) (bool, error) {
	exists := false
	err := retryUntilDone(ctx, func() (bool, error) {
		heard := ask()
		exists = slices.ContainsFunc(heard, func(s peerStatus) bool { return s.term > 1 || s.lastIndex > 1 })
		return exists || len(heard) >= peersToHear(members), nil
	})
	if exists {
		r.logger.Warn("this node has no state, but the cluster exists; catching up before voting")
		return false, r.startCatchUp()
	}
	return err == nil, err
}

// finishIfCaughtUp lets this node vote again when it has caught up.
func (r *rejoinState) finishIfCaughtUp(p *nodeParts, others []peerStatus) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	if !r.catchingUp {
		return nil
	}
	for _, o := range others {
		if _, known := r.heard[o.id]; !known {
			r.heard[o.id] = o
		}
	}
	if len(p.members()) == 0 || r.countVotersHeard(p) < peersToHear(p.voterCount()) {
		return nil
	}
	index, term := p.lastEntry()
	for _, o := range r.heard {
		if p.raft.CurrentTerm() < o.term || cmp.Or(cmp.Compare(term, o.lastTerm), cmp.Compare(index, o.lastIndex)) < 0 {
			return nil
		}
	}
	if addr, _ := p.raft.LeaderWithID(); addr == "" {
		return nil
	}
	if err := removeTree(r.fs, r.path); err != nil {
		return err
	}
	r.catchingUp = false
	r.logger.Info("caught up with the cluster; voting again", slog.Uint64("index", index))
	return nil
}

// forgetMembers drops the statuses of members that this node must not catch up with.
func (r *rejoinState) forgetMembers(ids []string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, id := range ids {
		delete(r.heard, id)
	}
}

// countVotersHeard leaves out new members and former ones: they are in no majority. r.mu is held.
func (r *rejoinState) countVotersHeard(p *nodeParts) int {
	n := 0
	for id := range r.heard {
		if _, votes := p.voterAddr(id); votes {
			n++
		}
	}
	return n
}

// members returns the members of the group, with the addresses at which they are dialled.
func (p *nodeParts) members() []raft.Server {
	members := slices.Clone(p.loggedMembers())
	for i, s := range members {
		members[i].Address = p.transport.moves.resolveAddr(s.ID, s.Address)
	}
	return members
}

// loggedMembers returns the members of the group, as raft on this node knows them.
func (p *nodeParts) loggedMembers() []raft.Server {
	return p.raft.GetConfiguration().Configuration().Servers
}

// otherMembers returns the other voters: those that raft knows, or if it knows none those of otherPeers. A new member
// must not tip a majority of clocks or digests.
func (n *Node) otherMembers(p *nodeParts) []Peer {
	var peers []Peer
	for _, s := range p.members() {
		if string(s.ID) != n.cfg.NodeID && s.Suffrage == raft.Voter {
			peers = append(peers, Peer{ID: string(s.ID), Addr: string(s.Address)})
		}
	}
	if len(p.loggedMembers()) > 0 {
		return peers
	}
	return n.otherPeers()
}

// otherPeers returns the other members while the log cannot tell: those noted beside it, else those of Config.
func (n *Node) otherPeers() []Peer {
	peers := n.readPeers(membersName)
	if len(peers) == 0 {
		peers = slices.Clone(n.cfg.Peers)
	}
	moved := Config{Peers: n.readPeers(movedName)}
	for i, p := range peers {
		peers[i].Addr = cmp.Or(moved.addrOf(p.ID), p.Addr)
	}
	return slices.DeleteFunc(peers, func(p Peer) bool { return p.ID == n.cfg.NodeID })
}

// voterCount returns how many members vote, at least 1.
func (p *nodeParts) voterCount() int {
	n := 0
	for _, s := range p.members() {
		if s.Suffrage == raft.Voter {
			n++
		}
	}
	return max(n, 1)
}

func (p *nodeParts) voterAddr(id string) (raft.ServerAddress, bool) {
	for _, s := range p.members() {
		if string(s.ID) == id && s.Suffrage == raft.Voter {
			return s.Address, true
		}
	}
	return "", false
}

// lastEntry returns index and term of the last entry in the log, or of the newest snapshot if
// that is ahead of the log.
func (p *nodeParts) lastEntry() (uint64, uint64) {
	index, term, err := p.log.lastEntry()
	if err != nil {
		return 0, 0
	}
	if newest, err := p.snapshots.newestMeta(); err == nil && newest.Index > index {
		return newest.Index, newest.Term
	}
	return index, term
}
