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

// mayDecline reports whether all nodes of this region know a decline code that a peer has sent.
func (x *tx) mayDecline(c code.Code) bool {
	return c.MayDecline() && (x.Format >= FormatWallet || c == c.ForOlderPeer())
}
