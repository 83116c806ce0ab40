package ledgertest

// This file carries messages between the regions, and lets a region send what its ledger never would.

import (
	"encoding/binary"
	"testing"

	"gongji/federation"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/formats/wire"
	"gongji/gateway/internal/formats/wire/wirepb"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/support/record"
)

// Inbound is a message as the receiver's leader prepares it.
func (f *Federation) Inbound(to federation.Region, number uint64, m *ledger.OutMessage) ledger.InMessage {
	f.T.Helper()
	in := ledger.InMessage{Number: number, Chain: m.Chain, Body: m.Body}
	if m.Persons != nil {
		in.PersonsDigest, in.PersonsSalt = m.Persons.Digest, m.Persons.Salt
		p := f.Person(to, ParsePerson(f.T, m.Persons.Sealed))
		in.Person = &p
	}
	body, err := wire.Decode(m.Body)
	if err != nil {
		return in
	}
	if h := body.GetHoldRequest(); h != nil && string(h.GetTicket()) != TicketOf(h.GetPaymentId()) {
		in.Ticket = code.NotFound
	}
	return in
}

// TicketOf returns the ticket that a payer's home accepts for a payment.
func TicketOf(paymentID string) string { return "ticket of " + paymentID }

// Parcel is everything that a region's outbox has for a peer, with its ack.
func (f *Federation) Parcel(from, to federation.Region) ledger.Parcel {
	f.T.Helper()
	v := f.View(from)
	link, err := v.Link(to)
	if err != nil {
		f.T.Fatal(err)
	}
	p := ledger.Parcel{
		Epoch: link.Out.Epoch, AckEpoch: link.In.Epoch, AckNumber: link.In.Applied, Protocol: f.Protocol,
		Header: []byte("header"), Signature: []byte("signature"), AckChain: link.In.Chain[:],
	}
	err = v.Outbox(to, link.Out.Acked+1, func(number uint64, m ledger.OutMessage) bool {
		p.Messages = append(p.Messages, f.Inbound(to, number, &m))
		return true
	})
	if err != nil {
		f.T.Fatal(err)
	}
	return p
}

// Carry brings what one region has for another there, and reports whether there was anything.
func (f *Federation) Carry(from, to federation.Region) bool {
	f.T.Helper()
	if f.Silent[federation.Lane{From: from, To: to}] {
		return false
	}
	p := f.Parcel(from, to)
	there, err := f.View(to).Link(from)
	if err != nil {
		f.T.Fatal(err)
	}
	news := p.AckNumber > there.Out.Acked
	for i := range p.Messages {
		news = news || p.Messages[i].Number > there.In.Applied
	}
	if !news {
		return false
	}
	f.Must(to, &ledger.Deliver{Peer: from, Parcels: []ledger.Parcel{p}})
	return true
}

// Flow carries messages until nothing is left that can be carried.
func (f *Federation) Flow() {
	f.T.Helper()
	for range 200 {
		moved := false
		for _, a := range f.Order {
			for _, b := range f.Order {
				moved = a != b && f.Carry(a, b) || moved
			}
		}
		if !moved {
			return
		}
	}
	f.T.Fatal("the messages do not come to an end")
}

// Cut lets nothing pass between two regions until heal.
func (f *Federation) Cut(a, b federation.Region) {
	f.Silent[federation.Lane{From: a, To: b}], f.Silent[federation.Lane{From: b, To: a}] = true, true
}

// Heal ends every Cut.
func (f *Federation) Heal() { clear(f.Silent) }

// Say has a region tell a peer something that its ledger never would: a hostile or broken one. It is written into the
// region's outbox under the ledger, and carried at once with what waits before it, cut or not.
func (f *Federation) Say(from, to federation.Region, body *wirepb.Body, who *Someone) {
	f.T.Helper()
	f.Raw(from, to, wire.Encode(body), who)
}

// Raw is Say for a body that need not be well formed.
func (f *Federation) Raw(from, to federation.Region, body []byte, who *Someone) {
	f.T.Helper()
	f.Put(from, to, body, who)
	lane := federation.Lane{From: from, To: to}
	silent := f.Silent[lane]
	f.Silent[lane] = false
	f.Carry(from, to)
	f.Silent[lane] = silent
}

// Tells is say without carrying: the next flow does.
func (f *Federation) Tells(from, to federation.Region, body *wirepb.Body, who *Someone) {
	f.T.Helper()
	f.Put(from, to, wire.Encode(body), who)
}

// SetLink changes a link under the ledger.
func (f *Federation) SetLink(at, peer federation.Region, link *ledger.LinkRecord) {
	f.T.Helper()
	for _, n := range f.Regions[at].Nodes {
		n.Txn.Set([]byte("l"+string(peer)), record.Encode(link))
		if err := n.Machine.Reset(n.Txn); err != nil {
			f.T.Fatal(err)
		}
	}
}

// OutMessage is the message of an outbox under a number.
func (f *Federation) OutMessage(at, peer federation.Region, number uint64) ledger.OutMessage {
	f.T.Helper()
	var found ledger.OutMessage
	err := f.View(at).Outbox(peer, number, func(n uint64, m ledger.OutMessage) bool {
		found = m
		return n != number
	})
	if err != nil || found.Body == nil {
		f.T.Fatalf("no message %d: %v", number, err)
	}
	return found
}

// Put writes a message into an outbox under the ledger.
func (f *Federation) Put(from, to federation.Region, body []byte, who *Someone) {
	f.T.Helper()
	link, err := f.View(from).Link(to)
	if err != nil {
		f.T.Fatal(err)
	}
	m := ledger.OutMessage{Body: body}
	var digest [32]byte
	if who != nil {
		b := f.Bundle(*who)
		m.Persons, digest = &b, b.Digest
	}
	link.Out = link.Out.Next(Hash, federation.ContentDigest(Hash, body, digest))
	m.Chain = link.Out.Chain
	for _, n := range f.Regions[from].Nodes {
		n.Txn.Set([]byte("l"+string(to)), record.Encode(&link))
		key := binary.BigEndian.AppendUint64([]byte("o"+string(to)), link.Out.Epoch)
		n.Txn.Set(binary.BigEndian.AppendUint64(key, link.Out.Last), record.Encode(&m))
		if err := n.Machine.Reset(n.Txn); err != nil {
			f.T.Fatal(err)
		}
	}
}

// Queue are the messages that a region has for a peer.
func (f *Federation) Queue(from, to federation.Region) []*wirepb.Body {
	f.T.Helper()
	var out []*wirepb.Body
	for _, m := range f.Parcel(from, to).Messages {
		body, err := wire.Decode(m.Body)
		if err != nil {
			f.T.Fatal(err)
		}
		out = append(out, body)
	}
	return out
}

// Deliver brings a parcel from Shanghai to Beijing and tells what is held there of the son's account afterwards.
func (f *Federation) Deliver(p ledger.Parcel) string {
	f.T.Helper()
	f.Must(Beijing, &ledger.Deliver{Peer: Shanghai, Parcels: []ledger.Parcel{p}})
	_, held := f.Account(f.Son)
	return held.String()
}

// Outbox is what Shanghai has for Beijing: three hold requests of 10.00 each.
func Outbox(t *testing.T) (*Federation, ledger.Parcel) {
	t.Helper()
	f := Family(t)
	for range 3 {
		f.Must(Shanghai, f.Bill(Shanghai, f.Mother, "10.00"))
	}
	p := f.Parcel(Shanghai, Beijing)
	if len(p.Messages) != 3 {
		t.Fatalf("%d messages", len(p.Messages))
	}
	return f, p
}

// Acks brings Shanghai an ack of Beijing's, in a parcel without messages.
func (f *Federation) Acks(number uint64, chain [federation.HashSize]byte) ledger.LinkRecord {
	f.T.Helper()
	f.Must(Shanghai, &ledger.Deliver{Peer: Beijing, Parcels: []ledger.Parcel{{
		AckEpoch: 1, AckNumber: number, AckChain: chain[:], Header: []byte{byte(number)}, Signature: []byte("signed"),
	}}})
	link, err := f.View(Shanghai).Link(Beijing)
	if err != nil {
		f.T.Fatal(err)
	}
	return link
}
