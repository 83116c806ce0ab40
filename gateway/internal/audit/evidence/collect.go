package evidence

// This file fills a bundle from the state and the archives.

import (
	"fmt"
	"slices"

	"gongji/federation"
	"gongji/gateway/internal/formats/wire"
	"gongji/gateway/internal/fsm/ledger"
)

// Source is where evidence is read: the state alone (ledger.View), or the state and this node's archives
// (archive.Reader).
type Source interface {
	// Messages reads the messages about a payment, grant or mandate, as ledger.View does.
	Messages(subject string, peer federation.Region) ([]ledger.MessageEvidence, error)
	SignedRequests(subject string) ([]*ledger.SignedRequestRecord, error)
	// Receipt finds the receipt that covers a message of this region's.
	Receipt(peer federation.Region, epoch, number uint64) (uint64, *ledger.Receipt, error)
	SentMessage(peer federation.Region, epoch, number uint64) (*ledger.OutMessage, error)
	EvidenceAt(peer federation.Region, epoch, first uint64) (*ledger.Evidence, error)
}

var _ Source = ledger.View{}

// Leaves are the leaves of a parcel's tree, as its signed header covers them.
func Leaves(p *ledger.Parcel) [][federation.HashSize]byte {
	leaves := make([]hashSum, len(p.Leaves)/federation.HashSize)
	for i := range leaves {
		copy(leaves[i][:], p.Leaves[i*federation.HashSize:])
	}
	return leaves
}

// Leaf is the leaf of a numbered message.
func Leaf(h federation.Hash, m *ledger.InMessage) [federation.HashSize]byte {
	return federation.Leaf(h, &federation.Message{
		Class: federation.Numbered, Number: m.Number, Chain: m.Chain, Salt: m.Salt, Body: m.Body,
		PersonsDigest: m.PersonsDigest,
	})
}

// ContentDigest is the digest of a message of this region's, as its chain covers it.
func ContentDigest(h federation.Hash, m *ledger.OutMessage) [federation.HashSize]byte {
	var persons hashSum
	if m.Persons != nil {
		persons = m.Persons.Digest
	}
	return federation.ContentDigest(h, m.Body, persons)
}

// ProofOf makes the proof of one message of a parcel that the state keeps. It is false where the parcel does not have
// the message's leaf, which only a damaged record has.
func ProofOf(h federation.Hash, e *ledger.Evidence, index int) (federation.Proof, bool) {
	m := &e.Parcel.Messages[index]
	leaves := Leaves(&e.Parcel)
	at := slices.Index(leaves, Leaf(h, m))
	if at < 0 {
		return federation.Proof{}, false
	}
	return federation.Proof{
		Header: e.Parcel.Header, Signature: e.Parcel.Signature,
		Index: uint32(at), Count: uint32(len(leaves)), //nolint:gosec // at most federation.ParcelMessagesMax
		Path:  federation.Path(h, leaves, at),
		Class: federation.Numbered, Number: m.Number, Chain: m.Chain, Salt: m.Salt, Body: m.Body,
		PersonsSalt: m.PersonsSalt, PersonsDigest: m.PersonsDigest,
	}, true
}

// SignedHeader finds the header of a receipt: its own, or that of the parcel which brought it.
func SignedHeader(v Source, peer federation.Region, r *ledger.Receipt) ([]byte, []byte, error) {
	if r.First == 0 {
		return r.Header, r.Signature, nil
	}
	e, err := v.EvidenceAt(peer, r.Epoch, r.First)
	if err != nil || e == nil {
		return nil, nil, err
	}
	return e.Parcel.Header, e.Parcel.Signature, nil
}

// Collect puts what a source has about the subject into a bundle. The persons' salts are left out unless opening is
// wanted: whoever has a salt can guess identity numbers and compare them with the digest.
func (b *Bundle) Collect(v Source, h federation.Hash, opening bool) error {
	asked, err := v.SignedRequests(b.Subject)
	if err != nil {
		return err
	}
	if len(asked) > requestsMax {
		b.Missing = append(b.Missing, fmt.Sprintf("requests (>%d)", requestsMax))
	}
	for _, a := range asked[:min(len(asked), requestsMax)] {
		b.Requests = append(b.Requests, RequestOf(a))
	}
	said, err := v.Messages(b.Subject, "")
	if err != nil {
		return err
	}
	receipts := map[receiptPlace]*Receipt{}
	for i := range said {
		s := &said[i]
		if s.Sent != nil {
			err = b.addReceipt(v, h, &s.MessagePlace, receipts)
		} else if p, ok := ProofOf(h, s.Evidence, s.Index); ok {
			b.Add(p, opening)
		}
		if err != nil {
			return err
		}
	}
	for _, r := range receipts {
		b.Receipts = append(b.Receipts, *r) // Sign puts them in order
	}
	return nil
}

// receiptPlace names a receipt: its link, and the number that it acks.
type receiptPlace struct {
	peer          federation.Region
	epoch, number uint64
}

// addReceipt adds the receipt for a message of this region, unless the bundle has it. Without an ack there is none.
func (b *Bundle) addReceipt(v Source, h federation.Hash, p *ledger.MessagePlace, have map[receiptPlace]*Receipt) error {
	at, r, err := v.Receipt(p.Peer, p.Epoch, p.Number)
	if err != nil || r == nil {
		return err
	}
	place := receiptPlace{p.Peer, p.Epoch, at}
	if have[place] != nil {
		return nil // messages come in the order of their numbers: the first began it
	}
	header, signature, err := SignedHeader(v, p.Peer, r)
	if err != nil || len(header) == 0 {
		return err
	}
	out := &Receipt{Header: header, Signature: signature, First: p.Number}
	var before hashSum
	if p.Number > 1 {
		m, err := v.SentMessage(p.Peer, p.Epoch, p.Number-1)
		if err != nil || m == nil {
			return err
		}
		before = m.Chain
	}
	out.Before = before[:]
	for n := p.Number; n <= at; n++ {
		m, err := v.SentMessage(p.Peer, p.Epoch, n)
		if err != nil || m == nil {
			return err // what lies between stands in an archive that is missing: there is no proof without it
		}
		out.Contents = append(out.Contents, b.contentOf(h, m))
	}
	have[place] = out
	return nil
}

// contentOf shows a message about the subject, and of any other only the digest.
func (b *Bundle) contentOf(h federation.Hash, m *ledger.OutMessage) Content {
	if body, err := wire.Decode(m.Body); err == nil && Subject(body) == b.Subject {
		c := Content{Body: m.Body}
		if m.Persons != nil {
			c.Persons = m.Persons.Digest[:]
		}
		return c
	}
	d := ContentDigest(h, m)
	return Content{Digest: d[:]}
}

// hashSum is a digest of the federation's hash function.
type hashSum = [federation.HashSize]byte
