package hostile

// This file has the region's links, as somebody with all of its keys could use them.

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"gongji/federation"
	"gongji/gateway/client"
)

// answerWait bounds the wait for an answer of a region.
const answerWait = 30 * time.Second

// HoldFen is the amount of all forged messages, in fen.
const HoldFen = 5000

// Insider sends and reads messages in the name of a region whose keys it has, on links of the first epoch. For one
// goroutine.
type Insider struct {
	*Member

	Bus *Lanes
	// Salt is the salt for persons' digests; zero: a new one for each message.
	Salt [federation.SaltSize]byte
	// SentLinks is the state of the links to the others. Who continues another sender's links sets it first.
	SentLinks map[federation.Region]federation.Out
	// Secrets has the secrets for the tags, by the region whose inbox is written to. See ReadSecret.
	Secrets map[federation.Region][]byte

	acks map[federation.Region]federation.Ack
	next map[federation.Region]int64 // next offset to read, by the sending region
}

// NewInsider makes an insider whose links are empty.
func NewInsider(m *Member, bus *Lanes) *Insider {
	return &Insider{
		Member: m, Bus: bus, SentLinks: map[federation.Region]federation.Out{}, Secrets: map[federation.Region][]byte{},
		acks: map[federation.Region]federation.Ack{}, next: map[federation.Region]int64{},
	}
}

// MessageWithProof is a received message, with the proof that the sender signed it.
type MessageWithProof struct {
	Message federation.Message
	Proof   []byte
}

// isOldKey reports whether a parcel was refused because its sender's key has been revoked or replaced since.
func isOldKey(err error) bool {
	r, ok := errors.AsType[*federation.RefusedError](err)
	return ok && (r.Why == federation.RefusedKeyRevoked || r.Why == federation.RefusedKeyUnknown)
}

// ReadMessages returns the messages that a region has sent since the last call.
func (x *Insider) ReadMessages(ctx context.Context, from federation.Region) ([]MessageWithProof, error) {
	var out []MessageWithProof
	for {
		records, next, err := x.Bus.Fetch(ctx, federation.Inbox(x.Self), x.next[from])
		if err != nil {
			return out, err
		}
		x.next[from] = next
		parcels, err := x.OpenRecords(from, records)
		for _, o := range parcels {
			out = append(out, x.recordMessages(from, o)...)
		}
		if err != nil || len(records) == 0 {
			return out, err
		}
	}
}

// recordMessages remembers the last number of the peer's link, to acknowledge it, and the secret in a greeting.
func (x *Insider) recordMessages(from federation.Region, o *federation.Opened) []MessageWithProof {
	var out []MessageWithProof
	for i := range o.Messages {
		m := o.Messages[i]
		if secret, ok := federation.ReadGreeting(m.Body); ok {
			x.Secrets[from] = secret
		}
		if m.Class == federation.Numbered && m.Number > x.acks[from].Number {
			x.acks[from] = federation.Ack{Epoch: 1, Number: m.Number, Chain: m.Chain}
		}
		out = append(out, MessageWithProof{m, federation.EncodeProof(o.Proof(x.Hash, i))})
	}
	return out
}

// awaitMessage reads a region's messages until take accepts one.
func (x *Insider) awaitMessage(ctx context.Context, from federation.Region, what string,
	take func(MessageWithProof) bool,
) error {
	ctx, cancel := context.WithTimeout(ctx, answerWait)
	defer cancel()
	for {
		list, err := x.ReadMessages(ctx, from)
		if slices.ContainsFunc(list, take) {
			return nil
		}
		if err != nil {
			return fmt.Errorf("hostile: %s from %s: %w", what, from, err)
		}
	}
}

// NewMessage makes a message without a number; persons may be nil.
func (x *Insider) NewMessage(class federation.Class, body, persons []byte) federation.Message {
	m := federation.Message{Class: class, Body: body, Persons: persons}
	_, _ = rand.Read(m.Salt[:]) // never fails
	if class != federation.Numbered {
		_, _ = rand.Read(m.ID[:])
	}
	if persons != nil {
		m.PersonsSalt = x.Salt
		if x.Salt == ([federation.SaltSize]byte{}) {
			_, _ = rand.Read(m.PersonsSalt[:])
		}
		m.PersonsDigest = federation.PersonsDigest(x.Hash, m.PersonsSalt, persons)
	}
	return m
}

// NewNumbered makes a message with the next number of the link.
func (x *Insider) NewNumbered(to federation.Region, body, persons []byte) federation.Message {
	m := x.NewMessage(federation.Numbered, body, persons)
	out := x.SentLinks[to]
	if out.Epoch == 0 {
		out.Epoch = 1
	}
	out = out.Next(x.Hash, federation.ContentDigest(x.Hash, body, m.PersonsDigest))
	m.Number, m.Chain, x.SentLinks[to] = out.Last, out.Chain, out
	return m
}

// NewParcel makes a parcel with these messages, as the region itself would.
func (x *Insider) NewParcel(to federation.Region, messages ...federation.Message) ([]byte, error) {
	return x.Pack(to, federation.Content{Messages: messages})
}

// Pack makes a parcel with any content; zero fields get their usual values.
func (x *Insider) Pack(to federation.Region, c federation.Content) ([]byte, error) {
	c.To = to
	if c.Epoch == 0 {
		c.Epoch, c.Ack = 1, x.acks[to]
	}
	if c.Time.IsZero() {
		c.Time = time.Now()
	}
	if c.Protocol == 0 {
		c.Protocol = federation.ProtocolInbox
	}
	_, _ = rand.Read(c.ParcelID[:]) // never fails
	return federation.Pack(x.Directory, x, x.Self, c)
}

// Send sends messages in one parcel.
func (x *Insider) Send(ctx context.Context, to federation.Region, messages ...federation.Message) error {
	record, err := x.NewParcel(to, messages...)
	if err == nil {
		_, err = x.Bus.Put(ctx, federation.Inbox(to), x.Wrap(to, record))
	}
	return err
}

// NewID makes an id in the form of the region's own.
func (x *Insider) NewID(letter string) string {
	return letter + "-" + string(x.Self) + "-" + strings.ToLower(rand.Text()[:20])
}

// Hold has the fields of a hold request.
type Hold struct {
	ID, Payment, Grant string
	Amount             int64 // fen
	Ticket             []byte
	Persons            []byte
}

// NewHold makes a hold request over HoldFen under a grant, for a payment that does not exist.
func (x *Insider) NewHold(grant string, who []byte) Hold {
	return Hold{x.NewID("h"), x.NewID("p"), grant, HoldFen, nil, who}
}

// Body encodes the request.
func (h Hold) Body() []byte {
	return EncodeBody(KindHoldRequest, EncodeFields(FieldValues{
		1: h.ID, 2: h.Payment, 3: h.Grant, 4: h.Amount, 5: time.Now().Add(10 * time.Minute).UnixMicro(),
		6: "outpatient", 7: "H35010000001", 8: "visit-" + h.ID, 9: h.Ticket,
	}))
}

// AwaitHoldAnswer waits for the answer of a payer's home to a hold request: the fen held, and the code of a refusal.
func (x *Insider) AwaitHoldAnswer(ctx context.Context, from federation.Region, id string) (int64, string, error) {
	var amount int64
	var code string
	err := x.awaitMessage(ctx, from, "a response to hold "+id, func(h MessageWithProof) bool {
		texts, _, err := DecodeFields(h.Message.Body)
		raw, ok := texts[KindHoldAnswer]
		if err != nil || !ok {
			return false
		}
		said, numbers, err := DecodeFields(raw)
		if err != nil || string(said[1]) != id {
			return false
		}
		amount, code = numbers[2], string(said[4])
		return true
	})
	return amount, code, err
}

// LookUp asks the beneficiary's home for a ticket as the region itself would, with a credential that nobody has shown.
func (x *Insider) LookUp(
	ctx context.Context, home federation.Region, payment string, who []byte, expires time.Time,
) ([]byte, error) {
	query := x.NewMessage(federation.Query, EncodeBody(KindLookUp, EncodeFields(FieldValues{
		1: payment, 2: int64(HoldFen), 3: int64(HoldFen), 5: client.CredentialECredential, 9: expires.UnixMicro(),
	})), who)
	if err := x.Send(ctx, home, query); err != nil {
		return nil, err
	}
	var ticket []byte
	err := x.awaitMessage(ctx, home, "a ticket", func(h MessageWithProof) bool {
		if h.Message.Class != federation.Answer || h.Message.ID != query.ID {
			return false
		}
		ticket = h.Proof
		return true
	})
	return ticket, err
}

// OwnTicket makes a false ticket: signed by the visit region itself instead of the beneficiary's home.
func (x *Insider) OwnTicket(h Hold, payerHome federation.Region) ([]byte, error) {
	offer := EncodeFields(FieldValues{1: h.Grant, 2: string(payerHome)})
	body := EncodeBody(KindTicket, EncodeFields(FieldValues{
		1: h.Payment, 2: string(x.Self), 3: h.Amount, 4: offer, 5: time.Now().Add(time.Hour).UnixMicro(),
	}))
	c := federation.Content{
		To: x.Self, Time: time.Now(), Protocol: federation.Version,
		Messages: []federation.Message{x.NewMessage(federation.Answer, body, h.Persons)},
	}
	_, _ = rand.Read(c.ParcelID[:]) // never fails
	p, err := federation.SignSingle(x.Directory, x, x.Self, c)
	if err != nil {
		return nil, err
	}
	return federation.EncodeProof(p), nil
}
