package simtest_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"gongji/crypto"
	"gongji/crypto/keyfile"
	"gongji/crypto/sm/emm"
	"gongji/federation"
	"gongji/gateway/internal/domain/person"
	"gongji/gateway/internal/formats/wire"
	"gongji/gateway/internal/formats/wire/wirepb"
	"gongji/gateway/internal/fsm/vault"
)

// A fourth region that has lost its history. It asks for a hold as every visit region does, with a genuine ticket, and
// gets the answer that the hold is placed. Then it behaves as after a restore from an empty disk: it never decides,
// and answers every enquiry with "unknown". Such a hold may be released only by two operators.
const (
	lostRegionCode         = "440100"
	lostRegionPayerHome    = "110000"
	lostRegionFen          = 1234
	lostRegionDecideWithin = 12 * time.Second
	lostRegionTimeout      = 3 * time.Minute // how long it waits for all answers together
)

// lostRegion is the region that has lost its history, with its keys and its link to the payer's home.
type lostRegion struct {
	w       *world
	sealer  *regionSealer
	bus     *faultyBus
	dir     *federation.Directory
	payment string

	out       federation.Out
	in        federation.In
	waiting   []federation.Message // numbered messages that the peer has not acknowledged
	offset    int64
	secret    []byte // for the inbox of the payer's home; nil until that has handed it over
	ticket    []byte // the proof of the look-up's answer; nil before it came
	grantID   string
	answer    *wirepb.HoldAnswer
	enquiries int // enquiries that were answered with "unknown"
}

// playLostRegion runs the region until its second enquiry is answered, and reports an error as a failure.
func (w *world) playLostRegion() {
	if err := w.runLostRegion(); err != nil {
		w.events.reportFailure("ghost: %v", err)
	}
}

// runLostRegion opens the region's keys, directory and bus, and runs it.
func (w *world) runLostRegion() error {
	sealer := &regionSealer{suite: emm.New(), ring: w.lostRegionRing}
	dir := w.directory.Load()
	end := newEndpoint(lostRegionCode)
	bus, err := w.newBus(end, lostRegionCode, slog.New(slog.DiscardHandler), w.seed)
	if err != nil {
		return err
	}
	g := &lostRegion{w: w, sealer: sealer, bus: bus, dir: dir, payment: "p-" + lostRegionCode + "-lost"}
	g.out.Epoch, g.in.Epoch = 1, 1
	ctx, cancel := context.WithTimeout(context.Background(), lostRegionTimeout)
	defer cancel()
	err = g.requestAndForget(ctx)
	w.net.killEndpoint(end)
	return errors.Join(err, bus.Close())
}

// requestAndForget looks up a ticket, asks for the hold, and answers two enquiries.
func (g *lostRegion) requestAndForget(ctx context.Context) error {
	requested := false
	for g.enquiries < 2 {
		var query *federation.Message
		if g.ticket == nil {
			query = g.lookUp()
		} else if !requested {
			requested = true
			g.requestHold()
		}
		if err := g.sendParcel(ctx, query); err != nil {
			return fmt.Errorf("send (ticket %v, answer %v, asked %d): %w", g.ticket != nil, g.answer, g.enquiries, err)
		}
		if err := g.receiveParcels(ctx); err != nil {
			return fmt.Errorf("receive (ticket %v, answer %v, asked %d): %w", g.ticket != nil, g.answer, g.enquiries, err)
		}
	}
	for len(g.waiting) > 0 { // until the last "unknown" is in the home's log
		if err := errors.Join(g.sendParcel(ctx, nil), g.receiveParcels(ctx)); err != nil {
			return err
		}
	}
	return nil
}

func (g *lostRegion) holdID() string { return "h" + g.payment[1:] + "-1" }

// addPatient adds the patient's identity to a message.
func (g *lostRegion) addPatient(m *federation.Message) {
	p := g.w.lostRegionPeople[1].Person
	m.Persons = vault.EncodeClear(person.AsWritten(p.IDType, p.IDNumber, p.Name, p.Region))
	m.PersonsSalt[0] = 7
	m.PersonsDigest = federation.PersonsDigest(g.sealer.Hash, m.PersonsSalt, m.Persons)
}

func (g *lostRegion) lookUp() *federation.Message {
	m := &federation.Message{Class: federation.Query, Body: wire.Encode(&wirepb.Body{Kind: &wirepb.Body_LookUp{
		LookUp: &wirepb.LookUp{
			PaymentId: g.payment, Amount: lostRegionFen, SelfBorne: lostRegionFen, Credential: "e_credential", RemoteUse: true,
			Expires: time.Now().Add(time.Minute).UnixMicro(),
		},
	}})}
	m.ID[0] = 1
	g.addPatient(m)
	return m
}

// queueNumbered gives a message the next number of the link and keeps it until it is acknowledged.
func (g *lostRegion) queueNumbered(body *wirepb.Body, persons bool) {
	m := federation.Message{Class: federation.Numbered, Body: wire.Encode(body)}
	if persons {
		g.addPatient(&m)
	}
	g.out = g.out.Next(g.sealer.Hash, federation.ContentDigest(g.sealer.Hash, m.Body, m.PersonsDigest))
	m.Number, m.Chain = g.out.Last, g.out.Chain
	g.waiting = append(g.waiting, m)
}

func (g *lostRegion) requestHold() {
	g.queueNumbered(&wirepb.Body{Kind: &wirepb.Body_HoldRequest{HoldRequest: &wirepb.HoldRequest{
		HoldId: g.holdID(), PaymentId: g.payment, GrantId: g.grantID, Amount: lostRegionFen,
		DecideBy: time.Now().Add(lostRegionDecideWithin).UnixMicro(), Purpose: "outpatient",
		Institution: "H" + lostRegionCode + "00001",
		VisitId:     "lost", Ticket: g.ticket,
	}}}, true)
}

// sendParcel publishes all numbered messages that are not acknowledged, as a region does on its timer, and a query if
// there is one.
func (g *lostRegion) sendParcel(ctx context.Context, query *federation.Message) error {
	c := federation.Content{
		To: lostRegionPayerHome, Epoch: 1, Time: time.Now(), Protocol: federation.ProtocolInbox,
		Ack: federation.Ack{Epoch: 1, Number: g.in.Applied, Chain: g.in.Chain}, Messages: g.waiting,
	}
	if query != nil {
		c.Messages = append([]federation.Message{*query}, c.Messages...)
	}
	c.Messages = append([]federation.Message{makeGreeting()}, c.Messages...)
	randomBytes(uint64(time.Now().UnixNano()))(c.ParcelID[:]) //nolint:gosec // only to differ
	data, err := federation.Pack(g.dir, g.sealer, lostRegionCode, c)
	if err != nil {
		return err
	}
	return g.bus.Publish(ctx, federation.Inbox(c.To), federation.TagRecord(g.sealer.suite.MAC, g.secret, data))
}

// receiveParcels reads the inbox for a second and handles what comes.
func (g *lostRegion) receiveParcels(ctx context.Context) error {
	lane := federation.Lane{From: lostRegionPayerHome, To: lostRegionCode}
	for end := time.Now().Add(time.Second); time.Now().Before(end); {
		records, next, err := g.bus.Fetch(ctx, federation.Inbox(lostRegionCode), g.offset)
		if err != nil {
			return err
		}
		g.offset = next
		for _, rec := range records {
			o, err := federation.Unpack(g.dir, g.sealer, lane, time.Now(), rec.Value[federation.TagSize:])
			if err == nil {
				g.handleParcel(o)
			}
		}
	}
	return nil
}

// handleParcel handles one parcel: acknowledgements, the ticket, the answer to the hold, and enquiries.
func (g *lostRegion) handleParcel(o *federation.Opened) {
	if next, ok := g.out.Ack(o.Header.Ack); ok {
		g.waiting = g.waiting[next.Acked-g.out.Acked:]
		g.out = next
	}
	for i := range o.Messages {
		m := &o.Messages[i]
		if secret, ok := federation.ReadGreeting(m.Body); ok {
			g.secret = secret
		}
		body, err := wire.Decode(m.Body)
		if err != nil {
			continue
		}
		if t := body.GetTicket(); m.Class == federation.Answer && t.GetCode() == "" && len(t.GetOffers()) > 0 {
			g.grantID = t.GetOffers()[0].GetGrantId()
			g.ticket = federation.EncodeProof(o.Proof(g.sealer.Hash, i))
		}
		if m.Class != federation.Numbered {
			continue
		}
		content := federation.ContentDigest(g.sealer.Hash, m.Body, m.PersonsDigest)
		in, verdict := g.in.Offer(g.sealer.Hash, o.Header.Epoch, m.Number, content, m.Chain)
		g.in = in
		if verdict != federation.Apply {
			continue
		}
		if a := body.GetHoldAnswer(); a != nil {
			g.answer = a
			g.w.events.addEvent("ghost", g.payment, "%s holds %d fen %s, and the region loses its history", a.GetHoldId(),
				a.GetAmount(),
				a.GetCode())
		}
		if e := body.GetEnquiry(); e != nil {
			g.enquiries++
			g.w.events.addEvent("ghost", g.payment, "asked about %s: unknown", e.GetHoldId())
			g.queueNumbered(&wirepb.Body{Kind: &wirepb.Body_EnquiryAnswer{EnquiryAnswer: &wirepb.EnquiryAnswer{
				HoldId: e.GetHoldId(), Unknown: true,
			}}}, false)
		}
	}
}

// checkLostRegionHold checks that the hold of the lost region is still in doubt, and that its money is still held.
func (b *bookChecker) checkLostRegionHold(pages map[string]*regionAudit) {
	h := pages[lostRegionPayerHome].holds["h-"+lostRegionCode+"-lost-1"]
	if h == nil || h.State != "in_doubt" || h.CoreState != "open" || h.CoreHeld != lostRegionFen {
		b.w.events.reportFailure("the hold of the region that lost its history is %+v, and not in doubt", h)
	}
}

// regionSealer signs and encrypts for a region that the simulation plays itself.
type regionSealer struct {
	suite crypto.Suite
	ring  *keyfile.Ring
}

var _ federation.Sealer = (*regionSealer)(nil)

var errSealer = errors.New("cannot seal or open")

func (s *regionSealer) Hash(parts ...[]byte) [federation.HashSize]byte { return s.suite.Sum(parts...) }

func (s *regionSealer) Sign(message []byte) (string, []byte, error) {
	id, err := s.ring.Current(crypto.UseSign)
	if err != nil {
		return "", nil, err
	}
	signature, err := s.ring.Sign(id, message)
	return id, signature, err
}

func (s *regionSealer) Verify(public, message, signature []byte) error {
	v, err := s.suite.Verifier(crypto.Public(public))
	if err != nil {
		return err
	}
	return v.Verify(message, signature)
}

func (s *regionSealer) Seal(public, content, additional []byte) ([]byte, []byte, error) {
	w, err := s.suite.Wrapper(crypto.Public(public))
	if err != nil {
		return nil, nil, err
	}
	key := bytes.Repeat([]byte{0x42}, crypto.KeySize)
	aead, err := s.suite.AEAD(key)
	if err != nil {
		return nil, nil, err
	}
	wrapped, err := w.Wrap(key)
	return wrapped, aead.Seal(nil, make([]byte, crypto.NonceSize), content, additional), err
}

func (s *regionSealer) Open(keyID string, wrapped, sealed, additional []byte) ([]byte, error) {
	key, err := s.ring.Unwrap(keyID, wrapped)
	if salt := 16; len(key) == 2*crypto.KeySize && len(sealed) > salt { // a secret that several parcels share
		derived := s.suite.MAC(key, []byte("gongji-lane-key-v1\x00"), sealed[:salt])
		key, sealed = derived[:crypto.KeySize], sealed[salt:]
	}
	if err != nil || len(key) != crypto.KeySize {
		return nil, errSealer
	}
	aead, err := s.suite.AEAD(key)
	if err != nil {
		return nil, err
	}
	return aead.Open(nil, make([]byte, crypto.NonceSize), sealed, additional)
}
