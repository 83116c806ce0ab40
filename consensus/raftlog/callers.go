package raftlog

// This file decides whether the node at the other end of an incoming stream is a member.
//
// A certificate of the cluster's CA is not enough, because a removed node keeps its own. Certificates name hosts and
// not members, and several members may share a host. So a caller is a member if it presents the public key that a
// member presents when this node dials that member's address. Nothing is stored, and a renewed certificate is
// recognized as soon as its node serves it.

import (
	"bytes"
	"context"
	"crypto/sha256"
	"crypto/tls"
	"log/slog"
	"maps"
	"net"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/raft"
)

// recheckInterval is how long a decision that was not made from the log holds for one stream.
const recheckInterval = time.Second

// nodeKey identifies a node: the digest of its certificate's public key, or without TLS of the id that it claims.
// The zero value identifies nobody.
type nodeKey [sha256.Size]byte

func keyOfCertificate(conn *tls.Conn) nodeKey {
	if chain := conn.ConnectionState().PeerCertificates; len(chain) > 0 {
		return sha256.Sum256(chain[0].RawSubjectPublicKeyInfo)
	}
	return nodeKey{}
}

func keyOfName(id string) nodeKey { return sha256.Sum256([]byte(id)) }

// hasTwoCertificates reports whether this node dials with another certificate than it serves. In such a group a caller
// cannot be matched with a member.
func (c Config) hasTwoCertificates() bool {
	if c.TLSServer == nil || len(c.TLSServer.Certificates) == 0 || len(c.TLSClient.Certificates) == 0 {
		return false
	}
	return !slices.EqualFunc(c.TLSServer.Certificates[0].Certificate, c.TLSClient.Certificates[0].Certificate, bytes.Equal)
}

// memberKey returns the key that a member has presented last.
func (m *mux) memberKey(member Peer) nodeKey {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.memberKeyLocked(member)
}

func (m *mux) memberKeyLocked(member Peer) nodeKey {
	if m.cfg.TLSServer == nil {
		return keyOfName(member.ID)
	}
	return m.keys[member.Addr]
}

// forgetOthers drops the keys and ties of all nodes but these, so that a removed key stays refused when its id or its
// address is added again.
func (m *mux) forgetOthers(members []raft.Server) {
	m.mu.Lock()
	defer m.mu.Unlock()
	maps.DeleteFunc(m.ties, func(id string, _ *Peer) bool {
		return !slices.ContainsFunc(members, func(s raft.Server) bool { return string(s.ID) == id })
	})
	maps.DeleteFunc(m.keys, func(addr string, _ nodeKey) bool {
		return !slices.ContainsFunc(members, func(s raft.Server) bool { return string(s.Address) == addr })
	})
}

// caller is the other end of one incoming stream. It is for the goroutine that reads the stream.
type caller struct {
	mux *mux
	key nodeKey
	tie *Peer // the member that it was found to be; it stays so when that member renews its key

	admitted bool // the decision that holds until then
	until    time.Time
}

// isMember is asked for each call and each read, so that a removal also ends the streams that are open.
func (c *caller) isMember() bool {
	if c.mux.cfg.hasTwoCertificates() {
		return true
	}
	logged := c.mux.node.loggedPeers()
	if c.findAmong(logged) {
		return true
	}
	if c.key == (nodeKey{}) || time.Now().Before(c.until) {
		return c.admitted
	}
	c.admitted = c.investigate(slices.Clone(logged))
	if !c.findAmong(logged) {
		c.until = time.Now().Add(recheckInterval)
	}
	return c.admitted
}

func (c *caller) findAmong(members []Peer) bool {
	m := c.mux
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, p := range members {
		if c.tie != nil && m.ties[p.ID] == c.tie {
			return true
		}
	}
	for _, p := range members {
		if c.key != (nodeKey{}) && m.memberKeyLocked(p) == c.key {
			if m.ties[p.ID] == nil {
				m.ties[p.ID] = new(p)
			}
			c.tie = m.ties[p.ID]
			return true
		}
	}
	return false
}

// investigate dials the members to learn their present keys. A node that has missed a change of the members must still
// accept a leader that it does not know, or it would never catch up: it asks whether the members follow the caller.
func (c *caller) investigate(members []Peer) bool {
	m := c.mux
	p, err := m.node.activeParts()
	if err != nil || len(members) == 0 || p.rejoin.isActive() { // the log may have no members, or those of long ago
		members = append(members, m.node.otherPeers()...)
	}
	if c.findAmong(members) {
		return true
	}
	members = slices.DeleteFunc(members, func(p Peer) bool { return p.ID == m.cfg.NodeID })
	if m.cfg.TLSServer != nil && anyPeer(m.ctx, members, func(ctx context.Context, p Peer) bool {
		return m.learnKey(ctx, p.Addr) == c.key
	}) {
		return true
	}
	if _, knowsLeader := m.node.findLeader(); knowsLeader {
		return false
	}
	return anyPeer(m.ctx, members, func(ctx context.Context, p Peer) bool {
		f, failed := m.client.sendCall(ctx, p.Addr, callFollows, c.key[:])
		return failed == nil && f.kind == codeOK && bytes.Equal(f.payload, []byte{1})
	})
}

// anyPeer asks all peers at once, and returns when one says yes, all say no, or statusTimeout has passed.
func anyPeer(ctx context.Context, peers []Peer, ask func(context.Context, Peer) bool) bool {
	ctx, cancel := context.WithTimeout(ctx, statusTimeout)
	defer cancel()
	var wg sync.WaitGroup
	answers := make([]bool, len(peers))
	for i, p := range peers {
		wg.Go(func() {
			if answers[i] = ask(ctx, p); answers[i] {
				cancel()
			}
		})
	}
	wg.Wait()
	return slices.Contains(answers, true)
}

// learnKey does a handshake and opens no stream, so the other node has no caller to check in turn.
func (m *mux) learnKey(ctx context.Context, addr string) nodeKey {
	conn, err := m.connect(ctx, addr, streamNone)
	if err != nil {
		return nodeKey{}
	}
	defer conn.Close()
	return m.memberKey(Peer{Addr: addr})
}

// loggedPeers returns the members as the log has them; none while raft does not run.
func (n *Node) loggedPeers() []Peer {
	p, err := n.activeParts()
	if err != nil {
		return nil
	}
	return p.memberPeers()
}

func (p *nodeParts) memberPeers() []Peer {
	var peers []Peer
	for _, s := range p.members() {
		peers = append(peers, Peer{ID: string(s.ID), Addr: string(s.Address)})
	}
	return peers
}

// findLeader returns the leader, if this node knows one and has it among the members.
func (n *Node) findLeader() (Peer, bool) {
	p, err := n.activeParts()
	if err != nil {
		return Peer{}, false
	}
	_, id := p.raft.LeaderWithID()
	addr, ok := p.voterAddr(string(id))
	return Peer{ID: string(id), Addr: string(addr)}, ok
}

// answerFollows answers callFollows.
func (m *mux) answerFollows(key []byte) []byte {
	leader, ok := m.node.findLeader()
	if known := m.memberKey(leader); ok && known != (nodeKey{}) && bytes.Equal(known[:], key) {
		return []byte{1}
	}
	return nil
}

// memberConn is a stream for raft that ends when its caller is no member any more.
type memberConn struct {
	net.Conn

	caller *caller
}

// Read drops what a removed node has sent.
func (c memberConn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	if n > 0 && !c.caller.isMember() {
		c.caller.mux.logRefusal(c.Conn)
		return 0, errNoMember
	}
	return n, err
}

// logRefusal logs at most once a minute, since a removed node that still runs calls several times a second.
func (m *mux) logRefusal(conn net.Conn) {
	m.mu.Lock()
	due := time.Since(m.refusalLogged) >= time.Minute
	if due {
		m.refusalLogged = time.Now()
	}
	m.mu.Unlock()
	if due {
		m.cfg.Logger.Warn("rejected a node that is not a member: stop it if it was removed, or check that this node can "+
			"reach it at its address / 已拒绝非成员节点：若已移除请将其停止，否则请检查本节点能否访问其地址",
			slog.String("from", conn.RemoteAddr().String()))
	}
}
