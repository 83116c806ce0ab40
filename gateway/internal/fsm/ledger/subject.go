package ledger

// This file keeps an index of messages by the payment, grant or mandate that they are about. Messages about a hold or a
// refund belong to its payment. An entry of the index is written with its message, without reading anything, and leaves
// the state with it.

import (
	"bytes"
	"encoding/binary"
	"maps"
	"slices"

	"gongji/federation"
	"gongji/gateway/internal/domain/payment"
	"gongji/gateway/internal/domain/refund"
	"gongji/gateway/internal/formats/wire/wirepb"
	"gongji/gateway/internal/fsm/state"
)

// PlacesMax is how many messages about one subject are looked up for each peer and direction. A payment has a few dozen
// at most, and a peer that sends more does not crowd out the messages of others.
const PlacesMax = 512

// MessagePlace identifies a numbered message by its peer, direction, epoch and number.
type MessagePlace struct {
	Sent         bool // by this region
	FromPlatform bool // a platform's request; the peer is the region itself
	Peer         federation.Region
	Epoch        uint64
	Number       uint64
}

// Key is the key of the message in the index of a subject.
func (p MessagePlace) Key(subject string) []byte {
	way := byte('i')
	switch {
	case p.FromPlatform:
		way = directionRequest
	case p.Sent:
		way = 'o'
	}
	b := state.AppendPart(append(make([]byte, 0, 64), state.KeySubject), subject)
	return AppendPeerKey(append(b, way), p.Peer, p.Epoch, p.Number)
}

// MessageSubject is the id of what a message is about: a payment's, a grant's or a mandate's; empty for messages about
// nothing of these.
func MessageSubject(body *wirepb.Body) string {
	switch k := body.GetKind().(type) {
	case *wirepb.Body_HoldRequest:
		return PaymentOfHold(k.HoldRequest.GetHoldId())
	case *wirepb.Body_HoldAnswer:
		return PaymentOfHold(k.HoldAnswer.GetHoldId())
	case *wirepb.Body_Capture:
		return PaymentOfHold(k.Capture.GetHoldId())
	case *wirepb.Body_Release:
		return PaymentOfHold(k.Release.GetHoldId())
	case *wirepb.Body_Outcome:
		return PaymentOfHold(k.Outcome.GetHoldId())
	case *wirepb.Body_Enquiry:
		return PaymentOfHold(k.Enquiry.GetHoldId())
	case *wirepb.Body_EnquiryAnswer:
		return PaymentOfHold(k.EnquiryAnswer.GetHoldId())
	case *wirepb.Body_Refund:
		return PaymentOfRefund(k.Refund.GetRefundId())
	case *wirepb.Body_RefundAnswer:
		return PaymentOfRefund(k.RefundAnswer.GetRefundId())
	case *wirepb.Body_PremiumUse:
		return k.PremiumUse.GetPaymentId()
	case *wirepb.Body_PremiumAnswer:
		return k.PremiumAnswer.GetPaymentId()
	case *wirepb.Body_Ticket:
		return k.Ticket.GetPaymentId()
	}
	return grantSubject(body)
}

// grantSubject is the grant or mandate that a message is about.
func grantSubject(body *wirepb.Body) string {
	switch k := body.GetKind().(type) {
	case *wirepb.Body_GrantNotice:
		return k.GrantNotice.GetGrantId()
	case *wirepb.Body_GrantConsent:
		return k.GrantConsent.GetGrantId()
	case *wirepb.Body_GrantRenounced:
		return k.GrantRenounced.GetGrantId()
	case *wirepb.Body_NewNumber:
		return k.NewNumber.GetGrantId()
	case *wirepb.Body_InsuranceEnded:
		return k.InsuranceEnded.GetGrantId()
	case *wirepb.Body_MandateNotice:
		return k.MandateNotice.GetGrantId()
	case *wirepb.Body_MandateResult:
		return k.MandateResult.GetMandateId()
	}
	return ""
}

// PaymentOfHold returns the payment that a hold's ID names, or "".
func PaymentOfHold(id string) string {
	p, _ := payment.OfHold(id)
	return p
}

// PaymentOfRefund returns the payment that a refund's ID names, or "".
func PaymentOfRefund(id string) string {
	p, _, _ := refund.OfID(id)
	return p
}

// MessageEvidence is one message with what proves it: for a received one the Evidence and the message's index in it,
// for a sent one the message itself.
type MessageEvidence struct {
	MessagePlace

	Evidence *Evidence
	Index    int
	Sent     *OutMessage
}

// Messages reads the messages about a payment, grant or mandate that stand in the state, in the order of direction,
// peer and number. peer limits it to one region; empty for all.
func (v View) Messages(subject string, peer federation.Region) ([]MessageEvidence, error) {
	firsts := map[MessagePlace]uint64{}
	perLink := map[MessagePlace]int{}
	add := func(p MessagePlace, first uint64) {
		link := MessagePlace{Sent: p.Sent, Peer: p.Peer}
		if _, twice := firsts[p]; !twice && (peer == "" || p.Peer == peer) && perLink[link] < PlacesMax {
			firsts[p] = first
			perLink[link]++
		}
	}
	lo := state.KeyOf(state.KeySubject, subject)
	v.State.Scan(lo, state.PrefixEnd(lo), func(key, value []byte) bool {
		if rest := key[len(lo):]; len(rest) == 1+6+16 && len(value) == 8 && rest[0] != directionRequest {
			add(MessagePlace{
				Sent: rest[0] == 'o', Peer: federation.Region(rest[1:7]),
				Epoch: binary.BigEndian.Uint64(rest[7:15]), Number: binary.BigEndian.Uint64(rest[15:]),
			}, binary.BigEndian.Uint64(value))
		}
		return true
	})
	if err := v.findGrouped(subject, false, add); err != nil {
		return nil, err
	}
	out := make([]MessageEvidence, 0, len(firsts))
	for _, p := range slices.SortedFunc(maps.Keys(firsts), ComparePlaces) {
		s, err := v.readMessage(p, firsts[p])
		if err != nil {
			return nil, err
		}
		if s != nil {
			out = append(out, *s)
		}
	}
	return out, nil
}

// ComparePlaces orders messages by direction, peer, epoch and number. Received messages come first.
func ComparePlaces(a, b MessagePlace) int { return bytes.Compare(a.Key(""), b.Key("")) }

// readMessage reads one message; nil when it has left the state.
func (v View) readMessage(p MessagePlace, first uint64) (*MessageEvidence, error) {
	s := &MessageEvidence{MessagePlace: p}
	if p.Sent {
		m, err := v.SentMessage(p.Peer, p.Epoch, p.Number)
		if err != nil || m == nil {
			return nil, err
		}
		s.Sent = m
		return s, nil
	}
	e, err := v.EvidenceAt(p.Peer, p.Epoch, first)
	if err != nil || e == nil {
		return nil, err
	}
	s.Evidence = e
	for i := range e.Parcel.Messages {
		if e.Parcel.Messages[i].Number == p.Number {
			s.Index = i
			return s, nil
		}
	}
	return nil, nil //nolint:nilnil // see View
}

// EvidenceAt finds a parcel by the first number that was applied from it.
func (v View) EvidenceAt(peer federation.Region, epoch, first uint64) (*Evidence, error) {
	return state.Read[Evidence](v.State, state.KeyEvidence, PeerKey(peer, epoch, first))
}

// KnowsSubject reports whether this region has anything to do with a payment, grant or mandate: as the origin, a
// payer's home or a beneficiary's.
func (v View) KnowsSubject(subject string) (bool, error) {
	p, err := v.Payment(subject)
	if err != nil || p != nil {
		return p != nil, err
	}
	holds, err := v.HoldsOf(subject)
	if err != nil || len(holds) > 0 {
		return len(holds) > 0, err
	}
	said, err := v.Messages(subject, "")
	return len(said) > 0, err
}
