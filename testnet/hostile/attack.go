package hostile

// This file says what an attack is, and where a region has to show that it was refused.

import (
	"gongji/federation"
	"gongji/testnet/topology"
)

// Kind is a group of attacks, as the report names it.
type Kind string

// The kinds.
const (
	Lie     Kind = "lies"               // messages about payments, holds and grants of others
	Invent  Kind = "invents a visit"    // holds for visits that never were, with a correct grant id
	Capture Kind = "captures another's" // captures, releases or refunds holds of others
	Ask     Kind = "asks for another's" // asks for grants and statements of others
	Replay  Kind = "replays"            // repeats, returns or changes earlier parcels
	Forge   Kind = "forges a sender"    // uses another sender's name, or another's tag
	Break   Kind = "breaks its link"    // forks the link, or begins it anew
)

// Metrics that count refusals.
const (
	parcelsRefused  = "gongji_parcels_refused_total"
	messagesRefused = "gongji_messages_refused_total"
	ticketsRefused  = "gongji_tickets_refused_total"
	linkStopped     = "gongji_link_stopped"
	inboxRecords    = "gongji_inbox_records_total"
)

// Events of the audit log for refusals.
const (
	parcelEvent  = "parcel_refused"
	messageEvent = "message_refused"
	ticketEvent  = "ticket_refused"
	linkEvent    = "link_stopped"
)

// Stage says when an attack is played.
type Stage int

// The stages.
const (
	StageAtWork     Stage = iota // before the links are broken
	StageLinkBreaks              // after everything else: the attacked link can carry no more messages
	StageExpelled                // after the member's keys are revoked
)

// Attack is one attack, and how its refusal must show: in the audit log of region At, as Event about Peer for Reason,
// and in that region's Counter. An attack on an inbox has no Event. It is only counted, with Reason as the result, and
// Peer is the honest region that must not be blamed for it.
type Attack struct {
	Kind   Kind              `json:"kind"`
	Name   string            `json:"name"`
	At     federation.Region `json:"at"`
	Peer   federation.Region `json:"peer"` // whom the region takes for the sender
	Event  string            `json:"event"`
	Reason string            `json:"reason"` // for a ticket: a part of the reason
	// Attr and Value are a further attribute of the audit line, which distinguishes attacks with the same reason. The
	// offset of a parcel is known only when it has been sent.
	Attr    string `json:"attr,omitempty"`
	Value   string `json:"value,omitempty"`
	Counter string `json:"counter"`
	Stage   Stage  `json:"-"`

	parcel  func() ([]byte, error) // makes the parcel when it is sent
	tag     []byte                 // precedes the parcel; nil: the member's own
	isTwice bool                   // the record is written twice, and the second is the attack
}

// isAlike reports whether the audit lines of two attacks would differ only in Value. The audit log keeps one such line
// a second, so the two are not sent together.
func (a *Attack) isAlike(b *Attack) bool {
	return a.Event != "" && a.At == b.At && a.Event == b.Event && a.Peer == b.Peer && a.Reason == b.Reason
}

// Facts are what the attacker knows about the others' payments, to make its attacks as strong as possible.
type Facts struct {
	Pair       topology.Pair `json:"pair"`        // a beneficiary with a grant, and the payer
	Grant      string        `json:"grant"`       // the pair's grant
	OtherGrant string        `json:"other_grant"` // a grant of another beneficiary
	Open       Leg           `json:"open"`        // a hold that is not yet captured or released
	Captured   Leg           `json:"taken"`       // a hold that was captured
}

// Leg is one hold of the pair's payments.
type Leg struct {
	Payment string `json:"payment"`
	Hold    string `json:"hold"`
}

func (f *Facts) payerHome() federation.Region { return federation.Region(f.Pair.Payer.Region) }

func (f *Facts) beneficiaryHome() federation.Region {
	return federation.Region(f.Pair.Beneficiary.Region)
}

func (f *Facts) visitRegion() federation.Region { return federation.Region(f.Pair.Visit) }
