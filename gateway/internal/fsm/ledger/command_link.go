package ledger

// This file has the commands that bring a peer's parcels into the log.

import (
	"gongji/federation"
	"gongji/gateway/internal/domain/code"
)

// InMessage is one numbered message of a peer.
type InMessage struct {
	Number        uint64
	Chain         [federation.HashSize]byte
	Salt          [federation.SaltSize]byte // of the leaf
	Body          []byte
	PersonsSalt   [federation.SaltSize]byte
	PersonsDigest [federation.HashSize]byte
	Person        *Person   // resolved by the leader from the message's persons
	FirstPerson   *Person   // the first person of two, where there are two
	Ticket        code.Code // why the ticket of a hold request was refused; empty: good
}

// Parcel is a signed parcel of a peer that has passed every check that needs no state, with its messages.
type Parcel struct {
	Epoch     uint64
	AckEpoch  uint64
	AckNumber uint64
	Protocol  uint16
	Header    []byte // the signed bytes, as evidence
	Signature []byte
	Leaves    []byte // federation.HashSize each, of all messages
	Messages  []InMessage
	AckChain  []byte // the peer's chain at AckNumber; empty where the parcel is kept as evidence: its header has it
	SignKey   string // the peer's key that signed it, judged again when it is applied; empty in evidence, as AckChain
}

// Ack is what the parcel says of this region's messages.
func (p *Parcel) Ack() federation.Ack {
	a := federation.Ack{Epoch: p.AckEpoch, Number: p.AckNumber}
	copy(a.Chain[:], p.AckChain)
	return a
}

// Deliver brings parcels of one peer, in the order of their arrival. Only releases until 0.6.0 set NextOffset.
type Deliver struct {
	Peer       federation.Region
	NextOffset int64
	Parcels    []Parcel
}

// ResumeLink accepts the new epoch of a peer that has restarted its link. Two operators have to approve it.
type ResumeLink struct {
	Peer  federation.Region
	Epoch uint64
	// OwnEpoch is the new one of this region's own numbers, which the peer has lost; 0: they go on.
	OwnEpoch uint64
}

// EstimateSize is about the number of bytes that the command has in the log.
func (c *Deliver) EstimateSize() int {
	const perParcel, perMessage = 512, 256 // header and signature; digests, salts, and a part of a person
	size := 0
	for i := range c.Parcels {
		size += perParcel + len(c.Parcels[i].Leaves)
		for j := range c.Parcels[i].Messages {
			size += perMessage + len(c.Parcels[i].Messages[j].Body)
		}
	}
	return size
}

// DeliverWithoutHolds is a Deliver whose requests for new holds are declined, since no node has room on its disk. The
// leader's finding travels with each command and is not stored: nothing has to be taken back when there is room again.
type DeliverWithoutHolds struct {
	Deliver Deliver
}
