package machine

// This file brings archived payments, holds and office entries back into the state (R-36, ADR 26).
//
// Apply reads no file. A message about a record that may be archived is acknowledged and waits in the state, so the
// link continues. The leader then proposes the record with its proof, and the message is handled in that command.

import (
	"bytes"
	"slices"
	"time"

	"gongji/federation"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/formats/wire"
	"gongji/gateway/internal/formats/wire/wirepb"
	"gongji/gateway/internal/fsm/apply/aging"
	"gongji/gateway/internal/fsm/apply/journal"
	"gongji/gateway/internal/fsm/apply/payer"
	"gongji/gateway/internal/fsm/apply/people"
	"gongji/gateway/internal/fsm/apply/rebuild"
	"gongji/gateway/internal/fsm/apply/visit"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
)

const waitingBodyMax = 2 << 10 // bytes of one message, which is more than its known fields can have

// findNeededRecord returns the letter and id of the record that a message's handler reads. The id is empty if there is
// none, or if the peer may not name it.
func findNeededRecord(x *journal.Tx, peer federation.Region, body *wirepb.Body) (byte, string) {
	switch body.GetKind().(type) {
	case *wirepb.Body_HoldRequest, *wirepb.Body_Capture, *wirepb.Body_Release, *wirepb.Body_Refund:
		id := body.GetHoldRequest().GetHoldId() + body.GetCapture().GetHoldId() + body.GetRelease().GetHoldId() +
			body.GetRefund().GetHoldId()
		if ledger.IsIDOf("h", id, peer) {
			return state.KeyHold, id
		}
	case *wirepb.Body_HoldAnswer, *wirepb.Body_Outcome, *wirepb.Body_Enquiry, *wirepb.Body_RefundAnswer,
		*wirepb.Body_PremiumAnswer:
		if id := ledger.MessageSubject(body); ledger.IsIDOf("p", id, x.Self) {
			return state.KeyPayment, id
		}
	}
	return 0, ""
}

// deferMessage makes a message wait if its record may be archived, and reports whether it has. It stores the message
// encoded again, so a new field in one of these kinds would change what a replay stores: see wire.SetRefundTag.
func deferMessage(x *journal.Tx, peer federation.Region, body *wirepb.Body) bool {
	if x.ArchivedBefore.IsZero() {
		return false
	}
	letter, id := findNeededRecord(x, peer, body)
	if !visit.MayHaveBeenArchived(x, letter, id) {
		return false
	}
	if body.GetPremiumAnswer() != nil { // a restore repeats one for each premium, and a finished payment ignores it
		return true
	}
	if m := body.GetHoldRequest(); m != nil { // no new hold gets such an old id, so the request only needs a response
		body = &wirepb.Body{Kind: &wirepb.Body_HoldRequest{HoldRequest: &wirepb.HoldRequest{
			HoldId: id, PaymentId: m.GetPaymentId(), Amount: m.GetAmount(),
		}}}
	}
	if data := wire.Encode(body); len(data) > waitingBodyMax ||
		!rebuild.AddWaiting(x, letter, id, ledger.WaitingItem{Peer: peer, Body: data}) {
		x.CountPeerCost(peer)
	}
	return true
}

func recall(x *journal.Tx, now time.Time, c *ledger.Recall) state.Outcome {
	if x.History.Stage == ledger.StageRestored { // like a delivery, it can send messages
		return state.Refuse(code.RegionRecovering)
	}
	if len(c.Key) < 2 {
		return state.Refuse(code.InvalidRequest)
	}
	x.Fail(x.End())
	_, present := x.Get(c.Key)
	if !present && c.Proof != nil {
		if c.Proof.Archive <= x.Deletion().Through.Payments { // its persons may be deleted too
			return state.Refuse(code.PaymentDeleted)
		}
		if why := checkProof(x, c.Key, c.Proof); why != "" {
			return state.Refuse(why)
		}
		restoreBundle(x, c.Proof)
	}
	handleWaiting(x, now, c.Key, present || c.Proof != nil)
	return state.Outcome{Replay: present}
}

// checkProof returns why a bundle may not enter the state. Only its newest version may, so that no refund is forgotten.
func checkProof(x *journal.Tx, key []byte, p *ledger.BundleProof) code.Code {
	a := state.Load[ledger.PaymentArchive](x.State, state.KeyPaymentArchive, ledger.PaymentArchiveKey(p.Archive))
	if a == nil || !p.IsIn(x.Config.Hash, a) ||
		!slices.ContainsFunc(p.Bundle.RecallKeys(), func(k []byte) bool { return bytes.Equal(k, key) }) {
		return code.InvalidRequest
	}
	// Every way in which a bundle can be in the state after a cut has marked its copy as outdated, or has not yet
	// deleted its anchor.
	anchor := p.Bundle.Rows[0].Key
	old := state.Load[ledger.RecalledRecord](x.State, state.KeyPaymentArchive, ledger.PartRecalled+string(anchor))
	if _, present := x.Get(anchor); present || old != nil && old.Through >= a.No {
		return code.Conflict
	}
	return ""
}

func restoreBundle(x *journal.Tx, p *ledger.BundleProof) {
	for _, r := range p.Bundle.Rows {
		x.Set(r.Key, r.Value)
	}
	aging.CountBundle(x, &p.Bundle, 1)
	aging.Outdate(x, &p.Bundle, p.Archive)
	people.FollowMerge(x, p.Bundle.Rows[0].Key)
}

// handleWaiting handles what has waited for a record. If no archive has the record, the peer gets the response for an
// unknown one. Nothing of that is stored, so that it can never hide an archived record.
func handleWaiting(x *journal.Tx, now time.Time, key []byte, found bool) {
	w := state.Load[ledger.WaitingRecord](x.State, state.KeyPaymentArchive, ledger.PartWaiting+string(key))
	if w == nil {
		return
	}
	x.Remove(state.KeyPaymentArchive, ledger.PartWaiting+string(key))
	id := string(key[1:])
	payer.ResolveAlarm(x, now, &ledger.ResolveAlarm{
		What: ledger.AlarmArchiveNeeded, ID: id, Reason: "the archive was read", By: ledger.ByGateway,
	})
	for _, item := range w.Items {
		switch body, err := wire.Decode(item.Body); {
		case item.Refund != nil && key[0] == state.KeyHold:
			payer.RebuildReturn(x, item.Peer, item.Refund)
		case item.Refund != nil:
			rebuild.MergeRefund(x, item.Peer, item.Refund)
		case item.Claim != nil:
			rebuild.AcceptRefundClaim(x, item.Peer, item.Claim)
		case err == nil:
			dispatchMessage(x, now, item.Peer, body, new(ledger.InMessage))
		}
		if !found && key[0] == state.KeyHold {
			x.Holds.Put(id, nil)
		}
	}
}
