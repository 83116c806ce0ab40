package recovery

// This file turns verified messages into facts. Only this region's own messages create facts about a record. The peer's
// messages can only add to them.

import (
	"errors"
	"slices"
	"time"

	"gongji/federation"
	"gongji/gateway/internal/domain/hold"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/domain/refund"
	"gongji/gateway/internal/formats/wire"
	"gongji/gateway/internal/formats/wire/wirepb"
	"gongji/gateway/internal/fsm/ledger"
)

func visitOf(m *wirepb.HoldRequest) ledger.Visit {
	return ledger.Visit{
		GrantID: m.GetGrantId(), Asked: money.Amount(m.GetAmount()), DecideBy: time.UnixMicro(m.GetDecideBy()).UTC(),
		Purpose: m.GetPurpose(), Institution: m.GetInstitution(), VisitID: m.GetVisitId(),
	}
}

// addOwnMessage adds a message that this region has signed at a time.
func (f *facts) addOwnMessage(body *wirepb.Body, at time.Time) {
	switch k := body.GetKind().(type) {
	case *wirepb.Body_HoldRequest:
		l := f.leg(k.HoldRequest.GetHoldId())
		l.Visit, l.At = visitOf(k.HoldRequest), at
		f.addInsuredYear(k.HoldRequest)
	case *wirepb.Body_Capture:
		l := f.leg(k.Capture.GetHoldId())
		l.Share, l.At = money.Amount(k.Capture.GetAmount()), at
	case *wirepb.Body_Release:
		l := f.leg(k.Release.GetHoldId())
		l.Release, l.Hidden, l.At = true, k.Release.GetDeclined(), at
	case *wirepb.Body_Refund:
		f.addRefundTag(k.Refund.GetRefundId(), wire.ReadRefundTag(k.Refund))
		if r := f.refund(k.Refund.GetRefundId(), k.Refund.GetHoldId()); r.Amount == 0 {
			r.Amount, r.At = money.Amount(k.Refund.GetAmount()), at
			addRefundHome(r, k.Refund)
		}
	case *wirepb.Body_HoldAnswer:
		f.addOwnAnswer(k.HoldAnswer, at)
	case *wirepb.Body_Outcome:
		if h, m := f.hold(k.Outcome.GetHoldId()), k.Outcome; h.End == "" {
			h.End, h.Captured, h.EndedAt = m.GetState(), money.Amount(m.GetCaptured()), at
			h.Forced, h.Act = m.GetForced(), m.GetActId()
		}
	case *wirepb.Body_RefundAnswer:
		addRefundAnswer(f.refund(k.RefundAnswer.GetRefundId(), k.RefundAnswer.GetHoldId()), k.RefundAnswer, at)
	case *wirepb.Body_GrantNotice:
		*f.grants.find(k.GrantNotice.GetGrantId(), "") = string(wire.Encode(body))
	case *wirepb.Body_MandateNotice:
		*f.grants.find(k.MandateNotice.GetMandateId(), "") = string(wire.Encode(body))
	}
}

// addOwnAnswer ignores a decline after a placed hold: it refuses a malformed repeat of the request.
func (f *facts) addOwnAnswer(m *wirepb.HoldAnswer, at time.Time) {
	h := f.hold(m.GetHoldId())
	if declined := m.GetCode() != ""; declined && h.Placed > 0 || !declined && h.End == hold.Declined.String() {
		f.ambiguous[h.ID] = true // The peer could return only the request that was rejected.
	}
	switch {
	case h.Placed > 0:
	case m.GetCode() == "":
		h.Placed, h.PlacedAt, h.End = money.Amount(m.GetAmount()), at, ""
		if m.GetPayer() != "" {
			f.payerNotes.find(h.ID, ledger.HoldNote{ID: h.ID, Payer: m.GetPayer(), PayerName: m.GetPayerName()})
		}
	case h.End == "":
		h.End, h.EndedAt = hold.Declined.String(), at
	}
}

// addRefundHome notes that a refund was sent to a successor.
func addRefundHome(r *ledger.RefundFacts, m *wirepb.Refund) {
	if home, inDoubt := wire.ReadRefundHome(m); federation.Region(home).Valid() {
		r.Home, r.InDoubt = home, r.InDoubt || inDoubt
	}
}

func addRefundAnswer(r *ledger.RefundFacts, m *wirepb.RefundAnswer, at time.Time) {
	said, _ := refund.ParseState(m.GetState())
	if r != nil && said.Final() && r.State != refund.Done.String() {
		r.State, r.Code, r.At = m.GetState(), m.GetCode(), at
	}
}

// addResponse adds what the peer says as a payer's home. It needs no proof, because the peer could send it again now.
func (f *facts) addResponse(body *wirepb.Body, at time.Time) {
	switch k := body.GetKind().(type) {
	case *wirepb.Body_HoldAnswer:
		f.leg(k.HoldAnswer.GetHoldId()).AddAnswer(k.HoldAnswer, at)
	case *wirepb.Body_Outcome:
		f.leg(k.Outcome.GetHoldId()).AddOutcome(k.Outcome, at)
	case *wirepb.Body_RefundAnswer:
		if m := k.RefundAnswer; ledger.RegionOfID(m.GetHoldId()) == f.self {
			addRefundAnswer(f.refund(m.GetRefundId(), m.GetHoldId()), m, at)
		}
	}
}

// peerRequest is a peer's message that waits for its proof.
type peerRequest struct {
	body       *wirepb.Body
	walletHome string // as in ledger.HoldNote
}

// newPeerRequest keeps only what is needed of a hold request's ticket, which is most of its size. The ticket needs no
// verification, because it counts only for a hold that this region has placed.
func newPeerRequest(body *wirepb.Body) peerRequest {
	r, request := peerRequest{body: body}, body.GetHoldRequest()
	if request == nil {
		return r
	}
	proof, err := federation.DecodeProof(request.GetTicket())
	request.Ticket = nil
	header, malformed := federation.DecodeHeader(proof.Header)
	ticket, unknown := wire.Decode(proof.Body)
	isWallet := func(o *wirepb.Offer) bool { // An older home has wallets too, but does not mark their offers.
		return o.GetGrantId() == request.GetGrantId() && (o.GetWallet() || header.Protocol < federation.ProtocolWallet)
	}
	if errors.Join(err, malformed, unknown) == nil && slices.ContainsFunc(ticket.GetTicket().GetOffers(), isWallet) {
		r.walletHome = string(header.From)
	}
	return r
}

// addProvenRequest adds what the peer has asked of this region's accounts. A dishonest peer may have sent several
// requests with one id, of which only one was carried out. None of them counts then.
func (f *facts) addProvenRequest(request peerRequest) {
	switch k := request.body.GetKind().(type) {
	case *wirepb.Body_HoldRequest:
		if h := f.holds.byID[k.HoldRequest.GetHoldId()]; h != nil {
			h.Visit = agree(f, h.ID, h.Visit, visitOf(k.HoldRequest))
		}
		if n := f.payerNotes.byID[k.HoldRequest.GetHoldId()]; n != nil && n.WalletHome == "" {
			n.WalletHome = request.walletHome
		}
	case *wirepb.Body_Capture:
		if h := f.holds.byID[k.Capture.GetHoldId()]; h != nil && h.Take == 0 {
			h.Take = money.Amount(k.Capture.GetAmount())
		}
	case *wirepb.Body_Release:
		if h := f.holds.byID[k.Release.GetHoldId()]; h != nil {
			h.Void = h.Void || k.Release.GetDeclined()
		}
	case *wirepb.Body_Refund:
		id := k.Refund.GetRefundId() + "/" + k.Refund.GetHoldId()
		if r := f.refunds.byID[id]; r != nil && ledger.RegionOfID(r.HoldID) != f.self {
			r.Amount = agree(f, id, r.Amount, money.Amount(k.Refund.GetAmount()))
			addRefundHome(r, k.Refund)
		}
	}
}

// agree returns the value that all requests with an id have had so far, or the zero value.
func agree[T comparable](f *facts, id string, known, next T) T {
	var none T
	if known != none && known != next {
		f.ambiguous[id] = true
	}
	if f.ambiguous[id] {
		return none
	}
	return next
}
