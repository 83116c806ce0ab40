package exchange

// This file keeps birth certificates from peers that cannot read them.

import (
	"gongji/federation"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/person"
)

// checkPeerDocument rejects a query about a birth certificate to a peer that is known to have an older protocol.
func (s *Exchange) checkPeerDocument(peer federation.Region, who person.Person) error {
	if !who.HasBirthCertificate() {
		return nil
	}
	if protocol := s.PeerProtocol(peer); protocol == 0 || protocol >= federation.ProtocolWallet {
		return nil
	}
	return code.RefuseWith(code.NotSupported, "",
		"Region "+string(peer)+" does not support birth certificates yet. Use the child's identity number.",
		"统筹区 "+string(peer)+" 尚不支持出生医学证明，请使用其身份证号码。")
}
