package journal

// This file rejects what was signed with keys that the directory has revoked or does not list.

import "gongji/federation"

// KeyRefusal returns why signatures with a region's key are refused now; empty: they are accepted. So a parcel that was
// received before a revocation and applied after it moves no money.
func (x *Tx) KeyRefusal(region federation.Region, key string) federation.Refusal {
	if x.Directory == nil {
		return ""
	}
	if _, ok := x.Directory.Member(region); !ok {
		return federation.RefusedSenderUnknown
	}
	switch k, ok := x.Directory.Key(region, key); {
	case !ok || k.Use != federation.UseSign:
		return federation.RefusedKeyUnknown
	case k.Revoked:
		return federation.RefusedKeyRevoked
	}
	return ""
}

// IsTicketUntrusted reports whether the key that a ticket was signed with is refused now. Everything else about a
// ticket was checked by the leader that proposed the command.
func (x *Tx) IsTicketUntrusted(ticket []byte) bool {
	if len(ticket) == 0 {
		return false
	}
	proof, err := federation.DecodeProof(ticket)
	if err != nil {
		return false // the leader has refused it, and the message says so
	}
	h, err := federation.DecodeHeader(proof.Header)
	return err == nil && x.KeyRefusal(h.From, h.SignKey) != ""
}
