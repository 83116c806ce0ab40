// Package evidence creates and verifies proofs of the messages that regions and platforms have signed. A ticket
// authorizes a hold (tickets.go). A bundle contains all signed messages about one payment, grant or mandate (bundle.go,
// collect.go, verify.go). Package archive stores the evidence that has been removed from the state.
//
// A ticket is the response of the beneficiary's home region to a lookup. It states that the region has seen the
// credential, and lists the grants that it offers for this payment. Every hold request carries the ticket as a
// federation.Proof, and the payer's region verifies it with this package. A visit region therefore cannot invent a
// visit for another person's relative. A rejected ticket gets the same response as an unknown grant, so that
// requests cannot be used to discover grants.
package evidence

import (
	"errors"
	"fmt"
	"time"

	"gongji/federation"
	"gongji/gateway/internal/domain/person"
	"gongji/gateway/internal/formats/wire"
	"gongji/gateway/internal/formats/wire/wirepb"
	"gongji/gateway/internal/fsm/vault"
)

// rootsMax is how many verified signatures are remembered: all tickets of one parcel cost one verification, however
// many holds they are shown for.
const rootsMax = 4096

// ErrTicket: the ticket does not allow this hold. The text says why; it names no person.
var ErrTicket = errors.New("evidence: ticket refused")

// ErrTicketExpired is the ErrTicket of an authentic ticket that has arrived too late.
var ErrTicketExpired = refuseTicket("expired")

func refuseTicket(reason string) error { return fmt.Errorf("%w: %s", ErrTicket, reason) }

// Tickets checks tickets. Safe for concurrent use.
type Tickets struct {
	roots *federation.RootCache
	hash  federation.Hash
	self  federation.Region
}

// NewTickets makes a Tickets of a region.
func NewTickets(self federation.Region, s federation.Sealer) *Tickets {
	return &Tickets{roots: federation.NewRootCache(s, rootsMax), hash: s.Hash, self: self}
}

// Beneficiary is the beneficiary whom a hold request names, with the salt of the request's own commitment to them.
type Beneficiary struct {
	Who  person.Person
	Salt [federation.SaltSize]byte
}

// Check returns nil if the hold request that origin sent is allowed by its ticket: signed by the home of the person
// that the request is for, for this payment, this visit region, this grant, this person, at least this amount, and
// not expired. A ticket is shown without the salt of its persons, so that it can be evidence for third parties: then
// the salt is that of the request.
func (t *Tickets) Check(
	dir *federation.Directory, origin federation.Region, h *wirepb.HoldRequest, shown Beneficiary, now time.Time,
) error {
	who := shown.Who
	if len(h.GetTicket()) == 0 {
		return refuseTicket("there is none")
	}
	if dir == nil {
		return refuseTicket("no directory")
	}
	proof, err := federation.DecodeProof(h.GetTicket())
	if err != nil {
		return refuseTicket("not a proof")
	}
	header, err := t.roots.VerifyProof(dir, proof)
	if err != nil {
		return fmt.Errorf("%w: %w", ErrTicket, err)
	}
	body, err := wire.Decode(proof.Body)
	if err != nil || body.GetTicket() == nil || proof.Class != federation.Answer {
		return refuseTicket("the proof is of something else")
	}
	ticket := body.GetTicket()
	salt := proof.PersonsSalt
	if salt == ([federation.SaltSize]byte{}) {
		salt = shown.Salt
	}
	switch {
	case string(header.From) != who.Region:
		return refuseTicket("not signed by the home of the person")
	case federation.PersonsDigest(t.hash, salt, vault.EncodeClear(who)) != proof.PersonsDigest:
		return refuseTicket("of another person")
	case header.To != origin || ticket.GetVisitRegion() != string(origin):
		return refuseTicket("for another visit region")
	case ticket.GetCode() != "":
		return refuseTicket("the look-up was refused")
	case ticket.GetPaymentId() == "" || ticket.GetPaymentId() != h.GetPaymentId():
		return refuseTicket("for another payment")
	case ticket.GetAmount() < h.GetAmount():
		return refuseTicket("for a smaller amount")
	case now.UnixMicro() > ticket.GetExpires():
		return ErrTicketExpired
	}
	for _, o := range ticket.GetOffers() {
		if o.GetGrantId() == h.GetGrantId() && o.GetRegion() == string(t.self) {
			return nil
		}
	}
	return refuseTicket("for other grants")
}

// BlindTicket takes the salt of its persons out of a ticket, and returns it with the commitment, for the hold requests
// that show the ticket. Bytes that are no proof are returned unchanged: the payer's home refuses them.
func BlindTicket(ticket []byte) ([]byte, [federation.SaltSize]byte, [federation.HashSize]byte) {
	p, err := federation.DecodeProof(ticket)
	if err != nil {
		return ticket, [federation.SaltSize]byte{}, hashSum{}
	}
	return federation.EncodeProof(p.Blind()), p.PersonsSalt, p.PersonsDigest
}
