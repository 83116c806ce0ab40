package machine

// This file applies the messages that other regions have sent, and those that this region sends to itself.
//
// The leader has already verified and decrypted each parcel, as serving/exchange/receive.go describes. A sender resends
// a message until it is acknowledged, so the same message can be in the log several times. The link stores the number
// of the last message that was applied, and only the next number is accepted. That number is written in the same log
// entry as the message's effects, so each message is applied exactly once and in order.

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

// unackedMax is how many messages may wait for a peer's acknowledgment before that peer's own messages are no longer
// applied. Otherwise a peer could fill the disk by sending requests and never acknowledging the responses.
//
// The limit is far above visit.OutboxMax, beyond which a region requests no new holds. Two correct regions therefore
// never block each other, even after a long disconnection.
const unackedMax = 10 * visit.OutboxMax

// deliverLocal applies the messages that a command has sent to its own region, as when the payer and the hospital are
// in the same region. They cannot be lost, so they need no numbers. Handling one may add another to the list.
func deliverLocal(x *journal.Tx, now time.Time) {
	for i := 0; i < len(x.Local) && x.Err == nil; i++ {
		m := x.Local[i]
		handleMessage(x, now, x.Self, m.Body, &ledger.InMessage{Person: m.Persons})
	}
	x.Local = nil
}

// deliverParcels applies the acknowledgments and the numbered messages in a peer's parcels. An acknowledgment removes
// messages from this region's outbox. The newest one is kept as a receipt, which proves that the peer has them.
func deliverParcels(x *journal.Tx, now time.Time, c *ledger.Deliver) state.Outcome {
	link := x.PeerLink(c.Peer)
	if c.NextOffset != 0 {
		link.NextOffset = c.NextOffset
	}
	var newest *journal.ReceiptEntry
	for i := range c.Parcels {
		p := &c.Parcels[i]
		if rejectUntrusted(x, c.Peer, p) {
			// The key may be stolen. A forged acknowledgment would remove messages that the peer has never received.
			continue
		}
		if rebuild.OvertakeOldNodes(x, now, c.Peer, link, p) {
			// The parcel shows that nodes from before a restore have used this link, so its numbers cannot be trusted.
			continue
		}
		if x.History.IsPending(c.Peer) {
			// This region is still rebuilding what a restore has lost. The peer resends what is needed afterward.
			rebuild.RecordNewEpoch(link, p.Epoch)
			continue
		}
		receipt := x.ApplyAck(now, c.Peer, link, p)
		link.Protocol = max(link.Protocol, p.Protocol)
		first := applyParcel(x, now, c.Peer, link, p)
		entry := journal.NewReceipt(receipt, p, first)
		newest = x.NewerReceipt(c.Peer, newest, entry)
	}
	x.KeepReceipt(c.Peer, newest)
	x.Links.Put(string(c.Peer), link)
	return state.Outcome{}
}

// applyParcel applies each message that has the next number, and stores those messages as evidence. It returns the
// first number that it has applied, which is the key of that evidence, or 0 if it has applied none.
func applyParcel(
	x *journal.Tx, now time.Time, peer federation.Region, link *ledger.LinkRecord, p *ledger.Parcel,
) uint64 {
	var first uint64
	rebuild.RecordNewEpoch(link, p.Epoch)
	applied := make([]ledger.InMessage, 0, len(p.Messages))
	for i := range p.Messages {
		m := &p.Messages[i]
		if link.Out.Waiting() >= unackedMax && m.Number > link.In.Applied {
			x.ReportViolation(peer, ledger.ViolationUnacked, strconv.FormatUint(m.Number, 10))
			x.Effects.AckDue = ledger.AppendOnce(x.Effects.AckDue, peer)
			// The peer resends the rest. This parcel's acknowledgment was already applied, so the outbox can still shrink.
			break
		}
		content := federation.ContentDigest(x.Config.Hash, m.Body, m.PersonsDigest)
		in, verdict := link.In.Offer(x.Config.Hash, p.Epoch, m.Number, content, m.Chain)
		link.In = in
		// Even a message that is not applied causes an acknowledgment, so the peer learns where to continue.
		x.Effects.AckDue = ledger.AppendOnce(x.Effects.AckDue, peer)
		switch verdict {
		case federation.Apply:
			if first == 0 {
				first = m.Number
			}
			x.Links.Put(string(peer), link)
			receiveMessage(x, now, peer, m, first)
			applied = append(applied, m.ForEvidence())
		case federation.NewEpoch:
			// The peer has restarted its numbering. RecordNewEpoch has noted that, and resumeLink will accept it.
		case federation.Fork:
			// The peer has sent two different messages with one number, so the link stops.
			x.ReportViolation(peer, ledger.ViolationForked, strconv.FormatUint(m.Number, 10))
		case federation.Repeat, federation.Gap, federation.OldEpoch:
			// A message after a gap is dropped too. The peer resends it together with the missing ones.
		}
	}
	if first == 0 {
		return 0
	}
	kept := *p
	kept.Messages = applied
	kept.AckChain = nil
	kept.SignKey = ""
	x.Store(state.KeyEvidence, ledger.PeerKey(peer, p.Epoch, first), &ledger.Evidence{At: now, Parcel: kept})
	return first
}

// receiveMessage decodes and handles a numbered message. If the message cannot be understood, it is stored separately,
// and the peer is notified. Its number is used up, so it does not block the messages after it.
func receiveMessage(x *journal.Tx, now time.Time, peer federation.Region, m *ledger.InMessage, first uint64) {
	body, err := wire.Decode(m.Body)
	if err != nil || !isUnderstood(x, body) {
		x.ReportViolation(peer, ledger.ViolationNotUnderstood, strconv.FormatUint(m.Number, 10))
		key := ledger.PeerKey(peer, x.PeerLink(peer).In.Epoch, m.Number)
		x.Set(state.Key(state.KeyRejected, key), m.Body)
		rejected := &wirepb.Rejected{Number: m.Number, Reason: "not_understood"}
		x.SendTo(peer, &wirepb.Body{Kind: &wirepb.Body_Rejected{Rejected: rejected}}, nil, nil)
		return
	}
	place := ledger.MessagePlace{Peer: peer, Epoch: x.PeerLink(peer).In.Epoch, Number: m.Number}
	x.IndexMessage(body, place, first)
	handleMessage(x, now, peer, body, m)
}

// isUnderstood accepts the newer kinds of messages only from their data format on, so that a replay ignores them too.
func isUnderstood(x *journal.Tx, body *wirepb.Body) bool {
	return ledger.IsWellFormed(body) || visit.IsPremiumMessage(x, body) || people.IsLifeMessage(x, body)
}

// handleMessage postpones a message whose payment or hold may be in an archive, until the archive has been searched.
func handleMessage(x *journal.Tx, now time.Time, peer federation.Region, body *wirepb.Body, m *ledger.InMessage) {
	if deferMessage(x, peer, body) {
		return
	}
	dispatchMessage(x, now, peer, body, m)
}

// dispatchMessage calls the writer of each kind of message. Package payer acts as the payer's region, and package visit
// acts as the visit region.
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
		// Neither message ends a hold. A hold in doubt repeats its enquiry, and a payment resends a decision that the peer
		// did not understand. The only work here is unrelated to holds. When a person moves, the regions report to each other
		// which premiums were already paid. They send that hint in an optional field of EnquiryAnswer, because earlier
		// software versions accept and ignore that message.
		visit.HandleHint(x, peer, body.GetEnquiryAnswer().GetMoved())
	}
}

// resumeLink applies two operators' approval of a peer's new epoch, in which the peer's numbers start at 1 again.
func resumeLink(x *journal.Tx, now time.Time, c *ledger.ResumeLink) state.Outcome {
	link := x.PeerLink(c.Peer)
	resumedAutomatically := link.Recovery != nil && link.Recovery.Auto != nil && link.Recovery.Auto.Followed != 0
	if link.NewEpoch == 0 && resumedAutomatically {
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

// deliverWithoutHolds is used instead of deliverParcels while the disks are nearly full. It declines new holds, but
// still applies every other message, so that the existing holds can end.
func deliverWithoutHolds(x *journal.Tx, now time.Time, c *ledger.DeliverWithoutHolds) state.Outcome {
	x.NoRoom = true
	defer func() { x.NoRoom = false }()
	return deliverParcels(x, now, &c.Deliver)
}

// updateInbox stores how far the region's inbox has been read, and the secrets with which this region tags its parcels.
// When a secret is replaced, the new one keeps the date (Since) of the old one.
func updateInbox(x *journal.Tx, now time.Time, c *ledger.UpdateInbox) state.Outcome {
	if c.NextOffset < 0 || len(c.Secrets) > federation.MembersMax {
		return state.Refuse(code.InvalidRequest)
	}
	x.Store(state.KeyMeta, ledger.MetaInbox, &ledger.InboxRecord{NextOffset: c.NextOffset})
	for _, s := range c.Secrets {
		name := ledger.MetaSecret + string(s.Peer)
		s.Since = now
		if old := state.Load[ledger.PeerSecret](x.State, state.KeyMeta, name); old != nil {
			s.Since = old.Since
		}
		x.Store(state.KeyMeta, name, &s)
	}
	return state.Outcome{}
}

// forgetSecrets deletes the secret of each peer that the next directory switches from pair topics to inboxes.
// Release 0.6.0 reads pair topics for one more day, which it counts from the date of the secret.
func forgetSecrets(x *journal.Tx, old, next *federation.Directory) {
	if old == nil || x.ReplaysBefore(ledger.FormatInbox) {
		return
	}
	for _, peer := range next.Peers(x.Self) {
		name := ledger.MetaSecret + string(peer)
		switchesToInbox := next.ByInbox(x.Self, peer) && !old.ByInbox(x.Self, peer)
		if switchesToInbox && state.Load[ledger.PeerSecret](x.State, state.KeyMeta, name) != nil {
			x.Remove(state.KeyMeta, name)
		}
	}
}
