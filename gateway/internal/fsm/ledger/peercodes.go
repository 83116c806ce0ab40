package ledger

// This file keeps the decline codes of FormatWallet away from regions and nodes that do not know them.

import (
	"gongji/federation"
	"gongji/gateway/internal/domain/code"
)

// codeForPeer returns a code that the peer knows. An older peer would report an unknown one as core_unavailable.
func (x *tx) codeForPeer(peer federation.Region, c code.Code) code.Code {
	if c == c.ForOlderPeer() || peer == x.Self {
		return c
	}
	if link := x.links.Get(string(peer)); link != nil && link.Protocol >= federation.ProtocolWallet {
		return c
	}
	return c.ForOlderPeer()
}

// DeclineOfAnswer reads the code of a declined hold or quote. A payer whom the core system does not find is sent as
// not_found, limited by identity_mismatch, because earlier releases know only the first of these decline codes.
func (f InForce) DeclineOfAnswer(declined code.Code, limitedBy string) code.Code {
	if f.Format >= FormatRoutine && declined == code.NotFound && limitedBy == string(code.IdentityMismatch) {
		return code.IdentityMismatch
	}
	return declined
}

// mayDecline reports whether all nodes of this region know a decline code that a peer has sent.
func (x *tx) mayDecline(c code.Code) bool {
	return c.MayDecline() && (x.Format >= FormatWallet || c == c.ForOlderPeer())
}
