package exchange

// This file agrees with each peer on how parcels are sealed. Every header says the highest protocol of its sender, and
// each side goes by the newest one that it has heard.

import (
	"gongji/federation"
	"gongji/gateway/internal/ledger"
)

// announceProtocol is the highest protocol that this region speaks. While a node of the first release may become its
// leader, that is the first.
func (s *Exchange) announceProtocol() uint16 {
	if s.NewLaneSealer == nil || s.Ledger.InForce().Format < ledger.FormatNotices {
		return federation.Version
	}
	return federation.ProtocolLaneSecrets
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
