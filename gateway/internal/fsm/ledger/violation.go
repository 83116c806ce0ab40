package ledger

// This file refuses messages that a peer has no right to send, and counts what they cost.

import (
	"gongji/federation"
	"gongji/gateway/internal/domain/hold"
	"gongji/gateway/internal/formats/wire/wirepb"
)

// Reasons for refusing a peer's message. They are labels of metrics and stand in the audit log, so they never change.
const (
	ViolationHold              = "hold_not_own"       // asks for, decides on or reports a hold that is not its own
	ViolationPayment           = "payment_not_own"    // answers for a leg whose home it is not
	ViolationGrant             = "grant_not_own"      // reports a grant that is neither its own nor of its own persons
	ViolationMandate           = "mandate_not_own"    // the same of a mandate
	ViolationRefund            = "refund_not_own"     // asks for a refund of another's capture, or answers for one
	ViolationHoldRefused       = "hold_refused"       // asks for a hold without a grant, or under another person's
	ViolationNotUnderstood     = "not_understood"     // cannot be decoded, or is of a kind that no link carries
	ViolationImpossible        = "impossible"         // has an amount, a time or a state that cannot be
	ViolationForked            = "forked"             // has the number of another message
	ViolationBeforeReconciling = "before_reconciling" // asks for a hold before both sides have reconciled
	// ViolationUnacked: the peer acks nothing; the message is not applied yet, and comes again.
	ViolationUnacked = "answers_unacked"
)

// Violation is a peer's message that was refused, since the peer has no right to send it or it cannot be true. It has
// changed nothing. ID is what it named.
type Violation struct {
	Peer   federation.Region
	Reason string
	ID     string
}

// violationsMax bounds how many refused messages of one log entry are reported. The first ones are enough to show what
// the peer does.
const violationsMax = 1024

func (x *tx) reportViolation(peer federation.Region, reason, id string) {
	x.countPeerCost(peer)
	if peer == x.Self || len(x.effects.Violations) >= violationsMax {
		return
	}
	x.effects.Violations = append(x.effects.Violations, Violation{peer, reason, id})
}

// PeerCost is how many messages of a peer had no effect in one log entry: refused ones, repeats under new numbers, and
// messages about holds that are over or were never asked for. Honest peers rarely send them. A peer with valid keys
// could send them without end, and each costs a part of a log entry and an answer.
type PeerCost struct {
	Peer     federation.Region
	Messages int
}

func (x *tx) countPeerCost(peer federation.Region) {
	if peer == x.Self {
		return
	}
	for i := range x.effects.PeerCosts { // as many as there are peers
		if w := &x.effects.PeerCosts[i]; w.Peer == peer {
			w.Messages++
			return
		}
	}
	x.effects.PeerCosts = append(x.effects.PeerCosts, PeerCost{peer, 1})
}

// answerAgain repeats the present answer to a peer that asks for the same hold under a new number.
func (x *tx) answerAgain(peer federation.Region, h *HoldRecord) {
	x.countPeerCost(peer)
	switch {
	case h.State == hold.Requested:
	case h.State == hold.Placed, h.State == hold.InDoubt, h.State == hold.Declined:
		x.sendHoldAnswer(h)
	case h.State.Final():
		x.sendOutcome(h, false)
	}
}

// holdViolation is the reason for refusing an impossible hold request.
func holdViolation(m *wirepb.HoldRequest, peer federation.Region) string {
	if !isIDOf("h", m.GetHoldId(), peer) || !isIDOf("p", m.GetPaymentId(), peer) {
		return ViolationHold
	}
	return ViolationImpossible
}
