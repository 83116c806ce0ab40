package scale

// This file has the light peer. It follows docs/protocol.md for links, tags and greetings, but it has no log and no
// accounts. It holds and captures whatever it is asked to.

import (
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"time"

	"gongji/crypto"
	"gongji/crypto/sm/emm"
	"gongji/federation"
	"gongji/testnet/hostile"
	"gongji/testnet/topology"
)

// The timing of a light peer equals the gateway's defaults.
const (
	resendAfter   = time.Second
	laneSecretFor = 10 * time.Second
)

const region = federation.Region(topology.WideRegion)

// peer is one light peer, for one goroutine.
type peer struct {
	*hostile.Insider

	wide   topology.Wide
	suite  crypto.Suite
	own    [federation.SecretSize]byte // the region tags its records with it
	theirs []byte                      // nil until the region has greeted
	in     federation.In
	outbox []federation.Message

	sentAt, movedAt time.Time // of the last parcel, and of the last resend or progress in the outbox
	captures        int

	laneSecret [federation.SecretSize]byte
	wrapped    []byte
	wrappedAt  time.Time
}

func newPeer(m *hostile.Member, wide topology.Wide) *peer {
	p := &peer{Insider: hostile.NewInsider(m, nil), wide: wide, suite: emm.New(), in: federation.In{Epoch: 1}}
	_, _ = rand.Read(p.own[:]) // never fails
	return p
}

// Seal encrypts under a lane secret (docs/adr/0020), so that a parcel costs the region as much as a real peer's.
func (p *peer) Seal(public, content, additional []byte) ([]byte, []byte, error) {
	if time.Since(p.wrappedAt) >= laneSecretFor {
		w, err := p.suite.Wrapper(crypto.Public(public))
		if err != nil {
			return nil, nil, err
		}
		_, _ = rand.Read(p.laneSecret[:])
		if p.wrapped, err = w.Wrap(p.laneSecret[:]); err != nil {
			return nil, nil, err
		}
		p.wrappedAt = time.Now()
	}
	salt := make([]byte, federation.SaltSize)
	_, _ = rand.Read(salt)
	key := p.suite.MAC(p.laneSecret[:], []byte("gongji-lane-key-v1\x00"), salt)
	aead, err := p.suite.AEAD(key[:crypto.KeySize])
	if err != nil {
		return nil, nil, err
	}
	return p.wrapped, aead.Seal(salt, make([]byte, crypto.NonceSize), content, additional), nil
}

// pack returns the record of a parcel with these messages and the current acknowledgment.
func (p *peer) pack(messages []federation.Message) ([]byte, error) {
	p.sentAt = time.Now()
	c := federation.Content{
		To: region, Epoch: 1, Ack: p.in.Ack(), Time: p.sentAt, Protocol: federation.ProtocolInbox, Messages: messages,
	}
	_, _ = rand.Read(c.ParcelID[:])
	parcel, err := federation.Pack(p.Directory, p, p.Self, c)
	return federation.TagRecord(p.suite.MAC, p.theirs, parcel), err
}

// enqueue puts a numbered message into the outbox and returns it.
func (p *peer) enqueue(body, persons []byte) federation.Message {
	p.outbox = append(p.outbox, p.NewNumbered(region, body, persons))
	return p.outbox[len(p.outbox)-1]
}

// announceGrant tells the region that one of this peer's payers pays for a beneficiary.
func (p *peer) announceGrant(to topology.Person) {
	p.enqueue(hostile.EncodeBody(hostile.KindGrantNotice, hostile.EncodeFields(hostile.FieldValues{
		1: p.NewID("g"), 2: int64(1), 3: "parent", 4: "active", 5: "2020-01-01", 7: time.Now().UnixMicro(), 10: "portal",
	})), hostile.ClearPerson(to))
}

// nextDue returns the resend that is due, or nil.
func (p *peer) nextDue(now time.Time) ([]byte, error) {
	if len(p.outbox) == 0 || now.Sub(p.movedAt) < resendAfter || p.theirs == nil {
		return nil, nil
	}
	p.movedAt = now
	return p.pack(p.outbox[:federation.Fits(p.outbox)])
}

// errTag means that the region sent messages without the tag that the peer had given it.
var errTag = errors.New("the record has a wrong tag")

// open verifies the tag and the signature of a record, and decrypts it. Only a greeting may lack the tag.
func (p *peer) open(record []byte) (*federation.Opened, error) {
	r, err := federation.ReadInboxRecord(record)
	if err != nil {
		return nil, err
	}
	o, err := federation.Unpack(p.Directory, p, federation.Lane{From: region, To: p.Self}, time.Now(), r.Parcel)
	if err == nil && !r.HasTag(p.suite.MAC, p.own[:]) && !slices.ContainsFunc(o.Messages, isGreeting) {
		return nil, errTag
	}
	return o, err
}

func isGreeting(m federation.Message) bool {
	_, ok := federation.ReadGreeting(m.Body)
	return ok
}

// receive processes a record of the region, and returns the record of the response or nil.
func (p *peer) receive(record []byte) ([]byte, error) {
	o, err := p.open(record)
	if err != nil {
		return nil, fmt.Errorf("scale: peer %s rejected a record: %w", p.Self, err)
	}
	for len(p.outbox) > 0 && p.outbox[0].Number <= o.Header.Ack.Number {
		p.outbox, p.movedAt = p.outbox[1:], time.Now()
	}
	var greetings, responses []federation.Message
	mustAck := false
	for _, m := range o.Messages {
		if secret, ok := federation.ReadGreeting(m.Body); ok {
			if p.theirs = secret; m.Class == federation.Query {
				reply := p.NewMessage(federation.Answer, federation.Greeting(p.own[:]), nil)
				reply.ID = m.ID
				greetings = append(greetings, reply)
			}
		} else if m.Class == federation.Numbered {
			mustAck, responses = true, append(responses, p.apply(&m)...)
		}
	}
	if !mustAck && len(greetings) == 0 {
		return nil, nil
	}
	return p.pack(append(greetings, responses...))
}

// apply adds a numbered message to the link, and returns the response if there is one.
func (p *peer) apply(m *federation.Message) []federation.Message {
	var verdict federation.Verdict
	p.in, verdict = p.in.Offer(p.Hash, 1, m.Number, federation.ContentDigest(p.Hash, m.Body, m.PersonsDigest), m.Chain)
	kinds, _, err := hostile.DecodeFields(m.Body)
	if verdict != federation.Apply || err != nil {
		return nil
	}
	var body []byte
	for kind, raw := range kinds { // a body has one kind
		texts, numbers, _ := hostile.DecodeFields(raw) // a payment fails if its message cannot be read
		outcome := hostile.FieldValues{1: texts[1], 2: texts[3], 3: "released"}
		switch kind {
		case hostile.KindHoldRequest:
			body = hostile.EncodeBody(hostile.KindHoldAnswer, hostile.EncodeFields(hostile.FieldValues{
				1: texts[1], 2: numbers[4], 5: "1301**********0000", 6: "张**",
			}))
		case hostile.KindCapture:
			p.captures++
			outcome[3], outcome[4] = "captured", numbers[4]
			fallthrough
		case hostile.KindRelease:
			body = hostile.EncodeBody(hostile.KindOutcome, hostile.EncodeFields(outcome))
		}
	}
	if body == nil {
		return nil
	}
	if len(p.outbox) == 0 {
		p.movedAt = time.Now()
	}
	return []federation.Message{p.enqueue(body, nil)}
}
