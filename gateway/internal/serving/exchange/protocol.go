package exchange

// This file has the protocol versions of the peers. Every header announces the highest protocol of its sender. This
// program speaks only federation.ProtocolInbox, also on pair topics.

import "gongji/federation"

// PeerProtocol returns the protocol that a peer announces, or 0 if this node does not lead or has not heard the peer.
func (s *Exchange) PeerProtocol(region federation.Region) uint16 {
	t := s.term.Load()
	if t == nil {
		return 0
	}
	p := t.peer(region)
	if p == nil {
		return 0
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.protocol
}

// isOutdated reports whether a message is a query or a response of an older protocol. Its sender may ignore a field
// that decides about money, such as the insured year. Numbered messages of every protocol are applied, because they may
// have waited in Kafka since before an upgrade, and because payments that have begun must end.
func isOutdated(h *federation.Header, m *federation.Message) bool {
	return m.Class != federation.Numbered && h.Protocol < federation.ProtocolInbox
}

func (s *Exchange) makePeerSealer() federation.Sealer {
	if s.NewLaneSealer == nil {
		return s.Sealer
	}
	return s.NewLaneSealer()
}
