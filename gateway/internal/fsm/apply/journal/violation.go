package journal

// This file refuses messages that a peer has no right to send, and counts what they cost.

import (
	"gongji/federation"
	"gongji/gateway/internal/domain/hold"
	"gongji/gateway/internal/formats/wire/wirepb"
	"gongji/gateway/internal/fsm/ledger"
)

// violationsMax bounds how many refused messages of one log entry are reported. The first ones are enough to show what
// the peer does.
const violationsMax = 1024

// ReportViolation counts a message that a peer had no right to send, and adds it to the effects.
func (x *Tx) ReportViolation(peer federation.Region, reason, id string) {
	x.CountPeerCost(peer)
	if peer == x.Self || len(x.Effects.Violations) >= violationsMax {
		return
	}
	x.Effects.Violations = append(x.Effects.Violations, ledger.Violation{Peer: peer, Reason: reason, ID: id})
}

// CountPeerCost counts a message of a peer that had no effect.
func (x *Tx) CountPeerCost(peer federation.Region) {
	if peer == x.Self {
		return
	}
	for i := range x.Effects.PeerCosts { // as many as there are peers
		if w := &x.Effects.PeerCosts[i]; w.Peer == peer {
			w.Messages++
			return
		}
	}
	x.Effects.PeerCosts = append(x.Effects.PeerCosts, ledger.PeerCost{Peer: peer, Messages: 1})
}

// AnswerAgain repeats the present answer to a peer that asks for the same hold under a new number.
func (x *Tx) AnswerAgain(peer federation.Region, h *ledger.HoldRecord) {
	x.CountPeerCost(peer)
	switch {
	case h.State == hold.Requested:
	case h.State == hold.Placed, h.State == hold.InDoubt, h.State == hold.Declined:
		x.SendHoldAnswer(h)
	case h.State.Final():
		x.SendOutcome(h, false)
	}
}

// HoldViolation is the reason for refusing an impossible hold request.
func HoldViolation(m *wirepb.HoldRequest, peer federation.Region) string {
	if !ledger.IsIDOf("h", m.GetHoldId(), peer) || !ledger.IsIDOf("p", m.GetPaymentId(), peer) {
		return ledger.ViolationHold
	}
	return ledger.ViolationImpossible
}
