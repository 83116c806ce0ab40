package raftlog

// This file has the addresses of members that a node keeps beside its log.
//
// After all members have moved, none can be reached where the log says, so no entry can say otherwise. Writing one by
// hand on each node would give logs that differ under the same index and term. So the log stays as it is: the file
// `moved` says where to dial instead, the group elects a leader as always, and the leader writes the addresses into
// the log. Who votes never changes in this way.
//
// A node that repairs its log cannot read the members from it. The file `members` has them while Config has others.

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync/atomic"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/hashicorp/raft"

	"gongji/consensus"
	"gongji/consensus/raftlog/internal/fault"
)

// Errors of MoveOffline.
var (
	// ErrInUse: the folder cannot be locked, mostly because its node runs.
	ErrInUse = errors.New("raftlog: the directory is in use")
	// ErrNoState: no node has run in the folder.
	ErrNoState = errors.New("raftlog: the directory contains no log")
)

const (
	movedName   = "moved"
	membersName = "members"
	peerFileMax = 64 << 10
)

// MoveOffline tells the stopped node with the folder dir where the members are now. Ids that are no members have no
// effect. It may be repeated. Errors: ErrConfig, ErrInUse, ErrNoState, the file system's.
func MoveOffline(fs vfs.FS, dir string, peers []Peer) error {
	if err := checkPeers(peers); err != nil {
		return err
	}
	if there, err := pathExists(fs, newDirs(fs, dir).wal); err != nil || !there {
		return errors.Join(err, fmt.Errorf("%w: %s", ErrNoState, dir))
	}
	lock, err := fs.Lock(fs.PathJoin(dir, lockName))
	if err != nil {
		return fmt.Errorf("%w: %s: %w", ErrInUse, dir, err)
	}
	return errors.Join(writePeers(fs, fs.PathJoin(dir, movedName), peers), lock.Close())
}

// checkPeers returns ErrConfig unless the peers can be a group.
func checkPeers(peers []Peer) error {
	if len(peers) == 0 || len(peers) > peersMax {
		return fmt.Errorf("%w: %d peers", ErrConfig, len(peers))
	}
	for i, p := range peers {
		twice := slices.ContainsFunc(peers[:i], func(o Peer) bool { return o.ID == p.ID || o.Addr == p.Addr })
		if twice || p.ID == "" || p.Addr == "" {
			return fmt.Errorf("%w: peer %q at %q is listed twice or is incomplete", ErrConfig, p.ID, p.Addr)
		}
	}
	return nil
}

// peerFile is the content of both files.
type peerFile struct {
	Peers [][2]string `json:"peers"` // id and address
	Sum   uint32      `json:"sum"`
}

func (f peerFile) computeSum() uint32 { return snapMetaSum(fmt.Appendf(nil, "%q", f.Peers)) }

// writePeers replaces a file of peers, and removes it if there are none.
func writePeers(fs vfs.FS, path string, peers []Peer) error {
	if len(peers) == 0 {
		return removeTree(fs, path)
	}
	var f peerFile
	for _, p := range peers {
		f.Peers = append(f.Peers, [2]string{p.ID, p.Addr})
	}
	f.Sum = f.computeSum()
	data, err := json.Marshal(f)
	if err != nil {
		return fmt.Errorf("encode %s: %w", path, err)
	}
	return replaceFile(fs, path, data)
}

// readPeers reads a file of peers in the node's folder. One that is missing or damaged has none: log and Config remain.
func (n *Node) readPeers(name string) []Peer {
	data, err := readLimited(n.cfg.FS, n.cfg.FS.PathJoin(n.cfg.Dir, name), peerFileMax)
	if fault.IsNotExist(err) {
		return nil
	}
	var f peerFile
	if err != nil || json.Unmarshal(data, &f) != nil || f.Sum != f.computeSum() {
		n.cfg.Logger.Error("ignoring an address file that is corrupted or unreadable",
			slog.String("file", name), slog.Any("error", err))
		return nil
	}
	peers := make([]Peer, len(f.Peers))
	for i, p := range f.Peers {
		peers[i] = Peer{ID: p[0], Addr: p[1]}
	}
	return peers
}

// moves are the addresses of the file `moved`. The zero value has none.
type moves struct{ peers atomic.Pointer[[]Peer] }

func (m *moves) listPeers() []Peer {
	if p := m.peers.Load(); p != nil {
		return *p
	}
	return nil
}

func (m *moves) setPeers(peers []Peer) { m.peers.Store(&peers) }

// resolveAddr returns where a member is dialled that has the address logged in the log.
func (m *moves) resolveAddr(id raft.ServerID, logged raft.ServerAddress) raft.ServerAddress {
	for _, p := range m.listPeers() {
		if p.ID == string(id) {
			return raft.ServerAddress(p.Addr)
		}
	}
	return logged
}

// keepAddresses keeps both files up to date until ctx ends.
func (n *Node) keepAddresses(ctx context.Context, p *nodeParts) {
	noted := n.readPeers(membersName)
	for ticks := time.Tick(watchInterval); awaitTick(ctx, ticks) == nil; {
		if err := n.settleMoves(ctx, p); err != nil && ctx.Err() == nil {
			n.cfg.Logger.Warn("failed to write the new addresses to the log; retrying", slog.Any("error", err))
		}
		now := p.memberPeers()
		if slices.Equal(sortPeers(now), sortPeers(n.cfg.Peers)) {
			now = nil
		}
		if slices.Equal(now, noted) {
			continue
		}
		if err := writePeers(n.cfg.FS, n.cfg.FS.PathJoin(n.cfg.Dir, membersName), now); err != nil {
			n.cfg.Logger.Warn("failed to save the member list in the data directory", slog.Any("error", err))
			continue
		}
		noted = now
	}
}

// settleMoves writes moves into the log if this node leads, and forgets those that are not needed any more.
func (n *Node) settleMoves(ctx context.Context, p *nodeParts) error {
	moved := &p.transport.moves
	if lead, _ := n.Leadership(); len(moved.listPeers()) == 0 || lead.LeaderID == "" {
		return nil
	}
	logged := p.loggedMembers()
	var open []Peer
	for _, s := range logged {
		to := moved.resolveAddr(s.ID, s.Address)
		if to == s.Address {
			continue
		}
		arrived := n.isAt(ctx, s.ID, to)
		if !arrived && n.isAt(ctx, s.ID, s.Address) { // it has moved again since, or not at all
			continue
		}
		open = append(open, Peer{ID: string(s.ID), Addr: string(to)})
		if lead, _ := n.Leadership(); arrived && lead.Leader {
			if err := n.logMove(ctx, p, s.ID, to); err != nil {
				return err
			}
		}
	}
	if len(open) == len(moved.listPeers()) {
		return nil
	}
	// raft shows members before their entry is committed, and another leader may take that back.
	ctx, cancel := context.WithTimeout(ctx, statusTimeout)
	defer cancel()
	if err := p.store.WaitApplied(ctx, p.raft.LastIndex()); err != nil || !slices.Equal(logged, p.loggedMembers()) {
		return err
	}
	if err := writePeers(n.cfg.FS, n.cfg.FS.PathJoin(n.cfg.Dir, movedName), open); err != nil {
		return err
	}
	moved.setPeers(open)
	return nil
}

// isAt says whether a member answers at an address, and takes it for its own.
func (n *Node) isAt(ctx context.Context, id raft.ServerID, addr raft.ServerAddress) bool {
	ctx, cancel := context.WithTimeout(ctx, statusTimeout)
	defer cancel()
	there, err := n.ProbeNode(ctx, string(addr))
	return err == nil && there.ID == string(id) && there.Addr == string(addr)
}

// logMove writes a member's address into the log. raft takes no address twice, so a member that had it before gets
// one that cannot be dialled, until its own move is written.
func (n *Node) logMove(ctx context.Context, p *nodeParts, id raft.ServerID, to raft.ServerAddress) error {
	for _, s := range p.loggedMembers() {
		if s.Address == to && s.ID != id {
			if err := n.SetMember(ctx, consensus.Member{ID: string(s.ID), Addr: "moving/" + string(s.ID)}); err != nil {
				return err
			}
		}
	}
	n.cfg.Logger.Info("writing a member's new address to the log", slog.String("peer", string(id)),
		slog.String("addr", string(to)))
	return n.SetMember(ctx, consensus.Member{ID: string(id), Addr: string(to)})
}
