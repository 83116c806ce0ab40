package machine

// This file applies the messages that other regions have sent, and those of the region to itself.

import (
	"strconv"
	"time"

	"gongji/federation"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/formats/wire"
	"gongji/gateway/internal/formats/wire/wirepb"
	"gongji/gateway/internal/fsm/apply/journal"
	"gongji/gateway/internal/fsm/apply/payer"
	"gongji/gateway/internal/fsm/apply/people"
	"gongji/gateway/internal/fsm/apply/rebuild"
	"gongji/gateway/internal/fsm/apply/visit"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
)

// unackedMax is how many messages may wait for one peer before nothing more from it is applied until it acks: so a peer
// that asks and never acks cannot fill the disk. It is far above OutboxMax, so that two honest regions that were cut
// off for long both go on: beyond OutboxMax they send each other only decisions.
const unackedMax = 10 * visit.OutboxMax

// deliverLocal handles the messages that the command sent to its own region, and those that they send.
func deliverLocal(x *journal.Tx, now time.Time) {
	for i := 0; i < len(x.Local) && x.Err == nil; i++ {
		m := x.Local[i]
		handleMessage(x, now, x.Self, m.Body, &ledger.InMessage{Person: m.Persons})
	}
	x.Local = nil
}

// deliverParcels applies the numbered messages of a peer's parcels, each exactly once, and their acks.
func deliverParcels(x *journal.Tx, now time.Time, c *ledger.Deliver) state.Outcome {
	link := x.PeerLink(c.Peer)
	if c.NextOffset != 0 {
		link.NextOffset = c.NextOffset
	}
	var newest *journal.ReceiptEntry
	for i := range c.Parcels {
		p := &c.Parcels[i]
		if rejectUntrusted(x, c.Peer, p) {
			continue // an ack under a stolen key would make this region forget what the peer does not have
		}
		if rebuild.OvertakeOldNodes(x, now, c.Peer, link, p) {
			continue
		}
		if x.History.IsPending(c.Peer) { // the peer repeats what is still needed, once the lost messages are rebuilt
			rebuild.RecordNewEpoch(x, link, p.Epoch)
			continue
		}
		receipt := x.ApplyAck(now, c.Peer, link, p)
		link.Protocol = max(link.Protocol, p.Protocol)
		first := applyParcel(x, now, c.Peer, link, p)
		newest = x.NewerReceipt(c.Peer, newest, journal.NewReceipt(receipt, p, first))
	}
	x.KeepReceipt(c.Peer, newest)
	x.Links.Put(string(c.Peer), link)
	return state.Outcome{}
}

// applyParcel applies the messages of one parcel and stores it as evidence under the first number that was applied,
// which it returns: 0 for none.
func applyParcel(
	x *journal.Tx, now time.Time, peer federation.Region, link *ledger.LinkRecord, p *ledger.Parcel,
) uint64 {
	var first uint64
	rebuild.RecordNewEpoch(x, link, p.Epoch)
	applied := make([]ledger.InMessage, 0, len(p.Messages))
	for i := range p.Messages {
		m := &p.Messages[i]
		if link.Out.Waiting() >= unackedMax && m.Number > link.In.Applied {
			x.ReportViolation(peer, ledger.ViolationUnacked, strconv.FormatUint(m.Number, 10))
			x.Effects.AckDue = ledger.AppendOnce(x.Effects.AckDue, peer)
			break // the peer sends it again; its ack was applied before
		}
		content := federation.ContentDigest(x.Config.Hash, m.Body, m.PersonsDigest)
		in, verdict := link.In.Offer(x.Config.Hash, p.Epoch, m.Number, content, m.Chain)
		link.In = in
		// The peer gets an ack in any case: after a repeat or a gap it needs to know how far this region is.
		x.Effects.AckDue = ledger.AppendOnce(x.Effects.AckDue, peer)
		switch verdict {
		case federation.Apply:
			if first == 0 {
				first = m.Number
			}
			x.Links.Put(string(peer), link)
			receiveMessage(x, now, peer, m, first)
			applied = append(applied, m.ForEvidence())
		case federation.NewEpoch: // RecordNewEpoch has recorded it
		case federation.Fork:
			x.ReportViolation(peer, ledger.ViolationForked, strconv.FormatUint(m.Number, 10))
		case federation.Repeat, federation.Gap, federation.OldEpoch:
		}
	}
	if first == 0 {
		return 0
	}
	kept := *p
	kept.Messages, kept.AckChain, kept.SignKey = applied, nil, ""
	x.Store(state.KeyEvidence, ledger.PeerKey(peer, p.Epoch, first), &ledger.Evidence{At: now, Parcel: kept})
	return first
}

// receiveMessage decodes a numbered message and handles it. One that cannot be understood is stored apart and rejected,
// and does not hold up the messages behind it.
func receiveMessage(x *journal.Tx, now time.Time, peer federation.Region, m *ledger.InMessage, first uint64) {
	body, err := wire.Decode(m.Body)
	if err != nil || !ledger.IsWellFormed(body) && !visit.IsPremiumMessage(x, body) && !people.IsLifeMessage(x, body) {
		x.ReportViolation(peer, ledger.ViolationNotUnderstood, strconv.FormatUint(m.Number, 10))
		x.Set(state.Key(state.KeyRejected, ledger.PeerKey(peer, x.PeerLink(peer).In.Epoch, m.Number)), m.Body)
		x.SendTo(peer, &wirepb.Body{Kind: &wirepb.Body_Rejected{Rejected: &wirepb.Rejected{
			Number: m.Number, Reason: "not_understood",
		}}}, nil, nil)
		return
	}
	x.IndexMessage(body, ledger.MessagePlace{Peer: peer, Epoch: x.PeerLink(peer).In.Epoch, Number: m.Number}, first)
	handleMessage(x, now, peer, body, m)
}

func handleMessage(x *journal.Tx, now time.Time, peer federation.Region, body *wirepb.Body, m *ledger.InMessage) {
	if !deferMessage(x, peer, body) {
		dispatchMessage(x, now, peer, body, m)
	}
}

func dispatchMessage(x *journal.Tx, now time.Time, peer federation.Region, body *wirepb.Body, m *ledger.InMessage) {
	switch k := body.GetKind().(type) {
	case *wirepb.Body_HoldRequest:
		payer.HandleHoldRequest(x, now, peer, k.HoldRequest, m)
	case *wirepb.Body_HoldAnswer:
		visit.HandleHoldAnswer(x, now, peer, k.HoldAnswer)
	case *wirepb.Body_Capture:
		payer.HandleCapture(x, now, peer, k.Capture)
	case *wirepb.Body_Release:
		payer.HandleRelease(x, now, peer, k.Release)
	case *wirepb.Body_Outcome:
		visit.HandleOutcome(x, now, peer, k.Outcome)
	case *wirepb.Body_Enquiry:
		visit.HandleEnquiry(x, now, peer, k.Enquiry)
	case *wirepb.Body_Refund:
		payer.HandleRefund(x, now, peer, k.Refund)
	case *wirepb.Body_RefundAnswer:
		visit.HandleRefundAnswer(x, peer, k.RefundAnswer)
	case *wirepb.Body_GrantNotice:
		payer.HandleGrantNotice(x, peer, k.GrantNotice, m)
	case *wirepb.Body_GrantConsent:
		payer.HandleGrantConsent(x, now, peer, k.GrantConsent)
	case *wirepb.Body_MandateNotice:
		visit.HandleMandateNotice(x, now, peer, k.MandateNotice)
	case *wirepb.Body_MandateResult:
		payer.HandleMandateResult(x, now, peer, k.MandateResult)
	case *wirepb.Body_PremiumUse:
		visit.HandlePremiumUse(x, now, peer, k.PremiumUse)
	case *wirepb.Body_PremiumAnswer:
		visit.HandlePremiumAnswer(x, now, peer, k.PremiumAnswer)
	case *wirepb.Body_IndexWanted:
		payer.HandleIndexWanted(x, peer, k.IndexWanted)
	case *wirepb.Body_IndexPage:
		payer.HandleIndexPage(x, now, peer, k.IndexPage)
	case *wirepb.Body_GrantRenounced:
		payer.HandleGrantRenounced(x, now, peer, k.GrantRenounced.GetGrantId())
	case *wirepb.Body_InsuranceEnded:
		payer.HandleInsuranceEnded(x, now, peer, k.InsuranceEnded.GetGrantId(), k.InsuranceEnded.GetEvent())
	case *wirepb.Body_NewNumber:
		people.HandleNewNumber(x, now, peer, k.NewNumber, m)
	case *wirepb.Body_EnquiryAnswer, *wirepb.Body_Rejected:
		// An answer that decides nothing. The hold stays in doubt and asks again; a decision that the peer could not
		// understand is sent again when the payment wakes. Both are in the evidence and in the counters.
		visit.HandleHint(x, peer, body.GetEnquiryAnswer().GetMoved())
	}
}

// resumeLink accepts a peer's new epoch, in which its numbers begin at 1 again.
func resumeLink(x *journal.Tx, now time.Time, c *ledger.ResumeLink) state.Outcome {
	link := x.PeerLink(c.Peer)
	if link.NewEpoch == 0 && link.Recovery != nil && link.Recovery.Auto != nil && link.Recovery.Auto.Followed != 0 {
		return state.Outcome{Replay: true}
	}
	if c.Epoch <= link.In.Epoch || c.Epoch != link.NewEpoch {
		return state.Refuse(code.WrongState)
	}
	if c.OwnEpoch > link.Out.Epoch {
		rebuild.RestartLink(x, now, c.Peer, link, c.OwnEpoch)
	}
	link.In = federation.In{Epoch: c.Epoch}
	link.NewEpoch = 0
	x.Links.Put(string(c.Peer), link)
	return state.Outcome{}
}

// deliverWithoutHolds applies a peer's parcels, and declines the new holds that they ask for.
func deliverWithoutHolds(x *journal.Tx, now time.Time, c *ledger.DeliverWithoutHolds) state.Outcome {
	x.NoRoom = true
	defer func() { x.NoRoom = false }()
	return deliverParcels(x, now, &c.Deliver)
}

func updateInbox(x *journal.Tx, now time.Time, c *ledger.UpdateInbox) state.Outcome {
	if c.NextOffset < 0 || len(c.Secrets) > federation.MembersMax {
		return state.Refuse(code.InvalidRequest)
	}
	x.Store(state.KeyMeta, ledger.MetaInbox, &ledger.InboxRecord{NextOffset: c.NextOffset})
	for _, s := range c.Secrets {
		s.Since = now
		if old := state.Load[ledger.PeerSecret](x.State, state.KeyMeta, ledger.MetaSecret+string(s.Peer)); old != nil {
			s.Since = old.Since
		}
		x.Store(state.KeyMeta, ledger.MetaSecret+string(s.Peer), &s)
	}
	return state.Outcome{}
}

// forgetSecrets deletes the secrets of the peers with which a changeover begins. A pair that went back has one from its
// earlier changeover, whose date would make the new one count as finished.
func forgetSecrets(x *journal.Tx, old, next *federation.Directory) {
	if old == nil || x.Format < ledger.FormatInbox {
		return
	}
	for _, peer := range next.Peers(x.Self) {
		name := ledger.MetaSecret + string(peer)
		if next.ByInbox(x.Self, peer) && !old.ByInbox(x.Self, peer) &&
			state.Load[ledger.PeerSecret](x.State, state.KeyMeta, name) != nil {
			x.Delete(state.Key(state.KeyMeta, name))
		}
	}
}
