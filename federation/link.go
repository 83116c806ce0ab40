package federation

// This file numbers the messages between two regions, chains them, and decides what a receiver does with each.

import "encoding/binary"

// Hash is the hash function for chains (SM3). It is a parameter because this package imports only the standard library.
type Hash func(parts ...[]byte) [HashSize]byte

// Out is the sending side of a link, stored in the sender's replicated state. The zero value has epoch 0 and has sent
// nothing.
type Out struct {
	Epoch uint64
	Last  uint64 // the last number that was assigned
	Acked uint64 // all messages up to this number are in the receiver's log
	Chain [HashSize]byte
}

// Next assigns the next number to a message and adds its content to the chain.
func (o Out) Next(h Hash, content [HashSize]byte) Out {
	o.Last++
	o.Chain = Chain(h, o.Chain, o.Last, content)
	return o
}

// Ack applies a cumulative acknowledgment. It returns o unchanged and false if the acknowledgment has a different
// epoch, an old number, or a number that was never sent. Only a faulty or malicious peer sends the last kind.
//
// An Out knows only its latest chain. The caller stores the messages, so the caller must verify that a.Chain is the
// chain at a.Number. If it is not, the two sides have different histories, and no message may be discarded.
func (o Out) Ack(a Ack) (Out, bool) {
	if a.Epoch != o.Epoch || a.Number <= o.Acked || a.Number > o.Last {
		return o, false
	}
	o.Acked = a.Number
	return o, true
}

// Waiting returns the number of messages that the receiver has not acknowledged yet.
func (o Out) Waiting() uint64 { return o.Last - o.Acked }

// Verdict tells a receiver how to handle an authentic numbered message.
type Verdict uint8

// The verdicts.
const (
	Apply    Verdict = iota + 1 // the next message: apply it and store the new In
	Repeat                      // already applied: acknowledge it again
	Gap                         // an earlier message is missing: drop it, and the sender retransmits
	Fork                        // the same number with different content: stop the link and raise an alarm
	OldEpoch                    // from an epoch that has ended: drop it
	NewEpoch                    // the sender has reset the link: both sides must reconcile first
)

// In is the receiving side of a link, stored in the receiver's replicated state.
type In struct {
	Epoch   uint64
	Applied uint64 // the last number that was applied
	Chain   [HashSize]byte
	Forked  bool // the link is stopped
}

// Offer returns the verdict for the message with the given epoch and number. content is the message's content digest.
// claimed is the chain after this message, according to the sender. The caller must store the returned In in the same
// log entry as the change that the message makes.
func (in In) Offer(h Hash, epoch, number uint64, content, claimed [HashSize]byte) (In, Verdict) {
	switch {
	case epoch < in.Epoch:
		return in, OldEpoch
	case epoch > in.Epoch:
		return in, NewEpoch
	case in.Forked:
		return in, Fork
	case number == in.Applied && claimed != in.Chain:
		in.Forked = true
		return in, Fork
	case number <= in.Applied:
		return in, Repeat
	case number > in.Applied+1:
		return in, Gap
	}
	next := Chain(h, in.Chain, number, content)
	if next != claimed {
		in.Forked = true
		return in, Fork
	}
	in.Applied, in.Chain = number, next
	return in, Apply
}

// ContentDigest returns the digest that the chain uses for a message. It covers the body and the commitment to the
// persons.
func ContentDigest(h Hash, body []byte, persons [HashSize]byte) [HashSize]byte {
	b := h.sumCopy(body)
	return h.sumCopy(b[:], persons[:])
}

// Ack returns the acknowledgment for the peer. It says which messages are in the receiver's log, and with what content.
func (in In) Ack() Ack { return Ack{Epoch: in.Epoch, Number: in.Applied, Chain: in.Chain} }

// Chain returns the chain after the message with the given number and content digest, where before is the chain before
// that message. An arbiter uses it to compare messages with a receipt.
func Chain(h Hash, before [HashSize]byte, number uint64, content [HashSize]byte) [HashSize]byte {
	var n [8]byte
	binary.BigEndian.PutUint64(n[:], number)
	return h.sumCopy([]byte{0x03}, before[:], n[:], content[:])
}
