package ledger

// This file names the ways in which a peer's messages are rejected or have no effect.

import "gongji/federation"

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

// PeerCost is how many messages of a peer had no effect in one log entry: refused ones, repeats under new numbers, and
// messages about holds that are over or were never asked for. Honest peers rarely send them. A peer with valid keys
// could send them without end, and each costs a part of a log entry and an answer.
type PeerCost struct {
	Peer     federation.Region
	Messages int
}

// UntrustedParcel is a parcel whose signing key was valid when it was received, and revoked or removed when its entry
// was applied. It is ignored as if it had never arrived.
type UntrustedParcel struct {
	Peer federation.Region
	Why  federation.Refusal
}
