package ledger

// This file sends messages to other regions, and applies the messages received from them.

import (
	"errors"
	"strconv"
	"time"

	"gongji/federation"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/grant"
	"gongji/gateway/internal/formats/wire"
	"gongji/gateway/internal/formats/wire/wirepb"
	"gongji/gateway/internal/fsm/state"
)

// localMessage is a message of this region to itself: it is handled within the command and never sent over the bus.
type localMessage struct {
	body    *wirepb.Body
	persons *Person
}

// sendTo writes a message to the outbox of a peer. One to this region itself is handled before the command ends.
func (x *tx) sendTo(to federation.Region, body *wirepb.Body, persons *PersonBundle, who *Person) {
	if to == x.Self {
		if len(x.local) >= localMax {
			x.Fail(errors.New("ledger: a command sends too many messages to its own region"))
			return
		}
		x.local = append(x.local, localMessage{body, who})
		return
	}
	link := x.peerLink(to)
	data := wire.Encode(body)
	var digest [federation.HashSize]byte
	if persons != nil {
		digest = persons.Digest
	}
	link.Out = link.Out.Next(x.cfg.Hash, federation.ContentDigest(x.cfg.Hash, data, digest))
	x.links.Put(string(to), link)
	m := OutMessage{Chain: link.Out.Chain, Body: data, Persons: persons, At: x.Now}
	x.indexMessage(body, MessagePlace{Sent: true, Peer: to, Epoch: link.Out.Epoch, Number: link.Out.Last}, 0)
	x.Store(state.KeyOut, peerKey(to, link.Out.Epoch, link.Out.Last), &m)
	x.effects.Peers = appendOnce(x.effects.Peers, to)
}

func (x *tx) peerLink(peer federation.Region) *LinkRecord {
	link := x.links.Get(string(peer))
	if link == nil {
		link = &LinkRecord{}
		link.Out.Epoch, link.In.Epoch = 1, 1
	}
	return link
}

// deliverLocal handles the messages that the command sent to its own region, and those that they send.
func (x *tx) deliverLocal(now time.Time) {
	for i := 0; i < len(x.local) && x.Err == nil; i++ {
		m := x.local[i]
		x.handleMessage(now, x.Self, m.body, &InMessage{Person: m.persons})
	}
	x.local = nil
}

// deliverParcels applies the numbered messages of a peer's parcels, each exactly once, and their acks.
func (x *tx) deliverParcels(now time.Time, c *Deliver) state.Outcome {
	link := x.peerLink(c.Peer)
	if c.NextOffset != 0 {
		link.NextOffset = c.NextOffset
	}
	var newest *receiptEntry
	for i := range c.Parcels {
		p := &c.Parcels[i]
		if x.rejectUntrusted(c.Peer, p) {
			continue // an ack under a stolen key would make this region forget what the peer does not have
		}
		if x.overtakeOldNodes(now, c.Peer, link, p) {
			continue
		}
		if x.History.IsPending(c.Peer) { // the peer repeats what is still needed, once the lost messages are rebuilt
			x.recordNewEpoch(link, p.Epoch)
			continue
		}
		receipt := x.applyAck(now, c.Peer, link, p)
		if p.Protocol > link.Protocol {
			link.Protocol = p.Protocol
		}
		first := x.applyParcel(now, c.Peer, link, p)
		newest = x.newerReceipt(c.Peer, newest, newReceipt(receipt, p, first))
	}
	x.keepReceipt(c.Peer, newest)
	x.links.Put(string(c.Peer), link)
	return state.Outcome{}
}

// applyParcel applies the messages of one parcel and stores it as evidence under the first number that was applied,
// which it returns: 0 for none.
func (x *tx) applyParcel(now time.Time, peer federation.Region, link *LinkRecord, p *Parcel) uint64 {
	var first uint64
	x.recordNewEpoch(link, p.Epoch)
	applied := make([]InMessage, 0, len(p.Messages))
	for i := range p.Messages {
		m := &p.Messages[i]
		if link.Out.Waiting() >= unackedMax && m.Number > link.In.Applied {
			x.reportViolation(peer, ViolationUnacked, strconv.FormatUint(m.Number, 10))
			x.effects.AckDue = appendOnce(x.effects.AckDue, peer)
			break // the peer sends it again; its ack was applied before
		}
		content := federation.ContentDigest(x.cfg.Hash, m.Body, m.PersonsDigest)
		in, verdict := link.In.Offer(x.cfg.Hash, p.Epoch, m.Number, content, m.Chain)
		link.In = in
		// The peer gets an ack in any case: after a repeat or a gap it needs to know how far this region is.
		x.effects.AckDue = appendOnce(x.effects.AckDue, peer)
		switch verdict {
		case federation.Apply:
			if first == 0 {
				first = m.Number
			}
			x.links.Put(string(peer), link)
			x.receiveMessage(now, peer, m, first)
			applied = append(applied, m.forEvidence())
		case federation.NewEpoch: // recordNewEpoch has recorded it
		case federation.Fork:
			x.reportViolation(peer, ViolationForked, strconv.FormatUint(m.Number, 10))
		case federation.Repeat, federation.Gap, federation.OldEpoch:
		}
	}
	if first == 0 {
		return 0
	}
	kept := *p
	kept.Messages, kept.AckChain, kept.SignKey = applied, nil, ""
	x.Store(state.KeyEvidence, peerKey(peer, p.Epoch, first), &Evidence{At: now, Parcel: kept})
	return first
}

// forEvidence is a message as the evidence has it: with the persons sealed, and without tokens.
func (m *InMessage) forEvidence() InMessage {
	k := *m
	for _, at := range []**Person{&k.Person, &k.FirstPerson} {
		if *at != nil {
			p := (*at).withoutTokens("")
			*at = &p
		}
	}
	return k
}

// receiveMessage decodes a numbered message and handles it. One that cannot be understood is stored apart and rejected,
// and does not hold up the messages behind it.
func (x *tx) receiveMessage(now time.Time, peer federation.Region, m *InMessage, first uint64) {
	body, err := wire.Decode(m.Body)
	if err != nil || !IsWellFormed(body) && !x.isPremiumMessage(body) && !x.isLifeMessage(body) {
		x.reportViolation(peer, ViolationNotUnderstood, strconv.FormatUint(m.Number, 10))
		x.Set(state.Key(state.KeyRejected, peerKey(peer, x.peerLink(peer).In.Epoch, m.Number)), m.Body)
		x.sendTo(peer, &wirepb.Body{Kind: &wirepb.Body_Rejected{Rejected: &wirepb.Rejected{
			Number: m.Number, Reason: "not_understood",
		}}}, nil, nil)
		return
	}
	x.indexMessage(body, MessagePlace{Peer: peer, Epoch: x.peerLink(peer).In.Epoch, Number: m.Number}, first)
	x.handleMessage(now, peer, body, m)
}

// IsWellFormed reports whether a body may travel on the link (queries and their answers may not), and whether its texts
// are short enough: they become keys of the state, and are repeated in answers.
func IsWellFormed(b *wirepb.Body) bool {
	switch k := b.GetKind().(type) {
	case *wirepb.Body_HoldRequest:
		m := k.HoldRequest
		return areWithin(idMax, m.GetHoldId(), m.GetPaymentId(), m.GetGrantId()) &&
			areWithin(textMax, m.GetPurpose(), m.GetInstitution(), m.GetVisitId())
	case *wirepb.Body_HoldAnswer:
		m := k.HoldAnswer
		return areWithin(idMax, m.GetHoldId(), m.GetLimitedBy(), m.GetCode()) &&
			areWithin(textMax, m.GetPayer(), m.GetPayerName())
	case *wirepb.Body_Capture:
		m := k.Capture
		return areWithin(idMax, m.GetHoldId(), m.GetPaymentId()) && areWithin(textMax, m.GetActId())
	case *wirepb.Body_Release:
		m := k.Release
		return areWithin(idMax, m.GetHoldId(), m.GetPaymentId()) && areWithin(textMax, m.GetActId())
	case *wirepb.Body_Outcome:
		m := k.Outcome
		return areWithin(idMax, m.GetHoldId(), m.GetState()) && areWithin(textMax, m.GetActId())
	case *wirepb.Body_Enquiry:
		return areWithin(idMax, k.Enquiry.GetHoldId(), k.Enquiry.GetPaymentId())
	case *wirepb.Body_EnquiryAnswer:
		return areWithin(idMax, k.EnquiryAnswer.GetHoldId())
	case *wirepb.Body_GrantNotice:
		m := k.GrantNotice
		return areWithin(idMax, m.GetGrantId(), m.GetRelation(), m.GetStatus(), m.GetChannel(), m.GetFunding(),
			m.GetHotline(), m.GetEndCause()) &&
			areWithin(textMax, m.GetPayer(), m.GetPayerName())
	case *wirepb.Body_GrantConsent:
		return areWithin(idMax, k.GrantConsent.GetGrantId())
	case *wirepb.Body_MandateNotice:
		m := k.MandateNotice
		return areWithin(idMax, m.GetMandateId(), m.GetGrantId(), m.GetPurpose(), m.GetStatus())
	case *wirepb.Body_MandateResult:
		m := k.MandateResult
		return areWithin(idMax, m.GetMandateId(), m.GetStatus(), m.GetCode(), m.GetPaymentId())
	case *wirepb.Body_Refund:
		m := k.Refund
		return areWithin(idMax, m.GetRefundId(), m.GetHoldId(), m.GetPaymentId())
	case *wirepb.Body_RefundAnswer:
		m := k.RefundAnswer
		return areWithin(idMax, m.GetRefundId(), m.GetHoldId(), m.GetState(), m.GetCode())
	case *wirepb.Body_GrantRenounced:
		return areWithin(idMax, k.GrantRenounced.GetGrantId())
	case *wirepb.Body_IndexWanted:
		return areWithin(idMax, k.IndexWanted.GetAfter())
	case *wirepb.Body_IndexPage:
		return areWithin(idMax, k.IndexPage.GetNext())
	case *wirepb.Body_InsuranceEnded:
		return areWithin(idMax, k.InsuranceEnded.GetGrantId())
	case *wirepb.Body_Rejected:
		return areWithin(textMax, k.Rejected.GetReason())
	}
	return false
}

// areWithin reports whether no text has more than so many bytes.
func areWithin(most int, texts ...string) bool {
	for _, s := range texts {
		if len(s) > most {
			return false
		}
	}
	return true
}

func (x *tx) handleMessage(now time.Time, peer federation.Region, body *wirepb.Body, m *InMessage) {
	if !x.deferMessage(peer, body) {
		x.dispatchMessage(now, peer, body, m)
	}
}

func (x *tx) dispatchMessage(now time.Time, peer federation.Region, body *wirepb.Body, m *InMessage) {
	switch k := body.GetKind().(type) {
	case *wirepb.Body_HoldRequest:
		x.handleHoldRequest(now, peer, k.HoldRequest, m)
	case *wirepb.Body_HoldAnswer:
		x.handleHoldAnswer(now, peer, k.HoldAnswer)
	case *wirepb.Body_Capture:
		x.handleCapture(now, peer, k.Capture)
	case *wirepb.Body_Release:
		x.handleRelease(now, peer, k.Release)
	case *wirepb.Body_Outcome:
		x.handleOutcome(now, peer, k.Outcome)
	case *wirepb.Body_Enquiry:
		x.handleEnquiry(now, peer, k.Enquiry)
	case *wirepb.Body_Refund:
		x.handleRefund(now, peer, k.Refund)
	case *wirepb.Body_RefundAnswer:
		x.handleRefundAnswer(peer, k.RefundAnswer)
	case *wirepb.Body_GrantNotice:
		x.handleGrantNotice(peer, k.GrantNotice, m)
	case *wirepb.Body_GrantConsent:
		x.handleGrantConsent(now, peer, k.GrantConsent)
	case *wirepb.Body_MandateNotice:
		x.handleMandateNotice(now, peer, k.MandateNotice)
	case *wirepb.Body_MandateResult:
		x.handleMandateResult(now, peer, k.MandateResult)
	case *wirepb.Body_PremiumUse:
		x.handlePremiumUse(now, peer, k.PremiumUse)
	case *wirepb.Body_PremiumAnswer:
		x.handlePremiumAnswer(now, peer, k.PremiumAnswer)
	case *wirepb.Body_IndexWanted:
		x.handleIndexWanted(peer, k.IndexWanted)
	case *wirepb.Body_IndexPage:
		x.handleIndexPage(now, peer, k.IndexPage)
	case *wirepb.Body_GrantRenounced:
		x.endForBeneficiary(now, peer, k.GrantRenounced.GetGrantId(), grant.Grant.Renounce)
	case *wirepb.Body_InsuranceEnded:
		x.handleInsuranceEnded(now, peer, k.InsuranceEnded.GetGrantId(), k.InsuranceEnded.GetEvent())
	case *wirepb.Body_NewNumber:
		x.handleNewNumber(now, peer, k.NewNumber, m)
	case *wirepb.Body_EnquiryAnswer, *wirepb.Body_Rejected:
		// An answer that decides nothing. The hold stays in doubt and asks again; a decision that the peer could not
		// understand is sent again when the payment wakes. Both are in the evidence and in the counters.
		x.handleHint(peer, body.GetEnquiryAnswer().GetMoved())
	}
}

// resumeLink accepts a peer's new epoch, in which its numbers begin at 1 again.
func (x *tx) resumeLink(now time.Time, c *ResumeLink) state.Outcome {
	link := x.peerLink(c.Peer)
	if link.NewEpoch == 0 && link.Recovery != nil && link.Recovery.Auto != nil && link.Recovery.Auto.Followed != 0 {
		return state.Outcome{Replay: true}
	}
	if c.Epoch <= link.In.Epoch || c.Epoch != link.NewEpoch {
		return state.Refuse(code.WrongState)
	}
	if c.OwnEpoch > link.Out.Epoch {
		x.restartLink(now, c.Peer, link, c.OwnEpoch)
	}
	link.In = federation.In{Epoch: c.Epoch}
	link.NewEpoch = 0
	x.links.Put(string(c.Peer), link)
	return state.Outcome{}
}
