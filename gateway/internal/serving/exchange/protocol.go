package exchange

// This file agrees with each peer on how parcels are sealed. Every header says the highest protocol of its sender, and
// each side goes by the newest one that it has heard.

import (
	"gongji/federation"
	"gongji/gateway/internal/fsm/ledger"
)

// announceProtocol is the highest protocol that this region speaks. While a node of the first release may become its
// leader, that is the first.
func (s *Exchange) announceProtocol() uint16 {
	switch format := s.Ledger.InForce().Format; {
	case format >= ledger.FormatInbox:
		return federation.ProtocolInbox
	case format >= ledger.FormatWallet:
		return federation.ProtocolWallet
	case format >= ledger.FormatAlarms:
		return federation.ProtocolPremiums
	case format >= ledger.FormatNotices && s.NewLaneSealer != nil:
		return federation.ProtocolLaneSecrets
	}
	return federation.Version
}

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

func (s *Exchange) makePeerSealer() federation.Sealer {
	if s.NewLaneSealer == nil {
		return s.Sealer
	}
	return s.NewLaneSealer()
}

// chooseSealer returns what seals a parcel so that the peer can open it.
func (s *Exchange) chooseSealer(p *peer) federation.Sealer {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.protocol < federation.ProtocolLaneSecrets {
		return s.Sealer
	}
	return p.sealer
}
