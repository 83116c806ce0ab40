package ledger

// This file brings archived payments, holds and office entries back into the state (R-36, ADR 26).
//
// Apply reads no file. A message about a record that may be archived is acknowledged and waits in the state, so the
// link continues. The leader then proposes the record with its proof, and the message is handled in that command.

import (
	"bytes"
	"math"
	"slices"
	"time"

	"gongji/federation"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/refund"
	"gongji/gateway/internal/formats/wire"
	"gongji/gateway/internal/formats/wire/wirepb"
	"gongji/gateway/internal/fsm/state"
	"gongji/gateway/internal/support/record"
)

// Bounds of what waits. A message beyond them is dropped, which is safe because its sender repeats it.
const (
	waitingMax      = 1024           // payments or holds whose ids name the same region
	waitingItemsMax = 2 * refund.Max // messages about one of them
	waitingBodyMax  = 2 << 10        // bytes of one message, which is more than its known fields can have
)

// PaymentKey is the key by which a payment is recalled.
func PaymentKey(id string) []byte { return state.Key(state.KeyPayment, id) }

// EntryKeys lists the keys of the earlier office entries on which the result of a new one depends.
func EntryKeys(e *Entry) [][]byte {
	var keys [][]byte
	trimmed := trimZeros(e.Number)
	for _, number := range slices.Compact([]string{e.Number, trimmed, paddedEntry + trimmed, e.Corrects}) {
		if number != "" && number != paddedEntry {
			keys = append(keys, state.Key(state.KeyEntry, number))
		}
	}
	return keys
}

// EntryDrops is the value for PostEntries.Drops. It must be read before the entries' keys are recalled.
func (v View) EntryDrops() (uint64, error) {
	cut, err := v.paymentCut()
	return cut.EntryDrops, err
}

// checkEntryDrops reports whether no office entry has left the state since the proposer looked for earlier ones.
func (x *tx) checkEntryDrops(c *PostEntries) bool {
	drops, err := x.view().EntryDrops()
	x.Fail(err)
	return x.Format < FormatHistory || drops == c.Drops
}

// ListWaiting lists the keys of the payments and holds that the leader has to recall.
func (v View) ListWaiting() [][]byte {
	var keys [][]byte
	for _, key := range state.Keys(v.State, state.Key(state.KeyPaymentArchive, partWaiting), "", math.MaxInt) {
		keys = append(keys, []byte(key[len(partWaiting):]))
	}
	return keys
}

// mayHaveLeft reports whether a payment or hold is not in the state and may be in an archive.
func (x *tx) mayHaveLeft(letter byte, id string) bool {
	if !x.MayBeArchived(id) {
		return false
	}
	if letter == state.KeyHold {
		return x.holds.Get(id) == nil
	}
	return x.payments.Get(id) == nil
}

// mayBeDeleted reports whether an id is from the period whose payments retention has deleted.
func (x *tx) mayBeDeleted(id string) bool {
	if x.Format < FormatRoutine {
		return false
	}
	d := x.deletion()
	return d.Through.Payments > 0 && isMadeBefore(id, d.Before)
}

// findNeededRecord returns the letter and id of the record that a message's handler reads. The id is empty if there is
// none, or if the peer may not name it.
func (x *tx) findNeededRecord(peer federation.Region, body *wirepb.Body) (byte, string) {
	switch body.GetKind().(type) {
	case *wirepb.Body_HoldRequest, *wirepb.Body_Capture, *wirepb.Body_Release, *wirepb.Body_Refund:
		id := body.GetHoldRequest().GetHoldId() + body.GetCapture().GetHoldId() + body.GetRelease().GetHoldId() +
			body.GetRefund().GetHoldId()
		if isIDOf("h", id, peer) {
			return state.KeyHold, id
		}
	case *wirepb.Body_HoldAnswer, *wirepb.Body_Outcome, *wirepb.Body_Enquiry, *wirepb.Body_RefundAnswer,
		*wirepb.Body_PremiumAnswer:
		if id := MessageSubject(body); isIDOf("p", id, x.Self) {
			return state.KeyPayment, id
		}
	}
	return 0, ""
}

// deferMessage makes a message wait if its record may be archived, and reports whether it has.
func (x *tx) deferMessage(peer federation.Region, body *wirepb.Body) bool {
	if x.ArchivedBefore.IsZero() {
		return false
	}
	letter, id := x.findNeededRecord(peer, body)
	if !x.mayHaveLeft(letter, id) {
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
		!x.addWaiting(letter, id, waitingItem{Peer: peer, Body: data}) {
		x.countPeerCost(peer)
	}
	return true
}

// deferRefundFacts makes the facts of a lost refund wait for the archived records that they change.
func (x *tx) deferRefundFacts(source federation.Region, f *RefundFacts) {
	item := waitingItem{Peer: source, Refund: f}
	if (source == x.Self || isIDOf("h", f.HoldID, source)) && x.mayHaveLeft(state.KeyHold, f.HoldID) {
		x.addWaiting(state.KeyHold, f.HoldID, item)
	}
	if id := paymentOfRefund(f.RefundID); isIDOf("p", id, x.Self) && x.mayHaveLeft(state.KeyPayment, id) {
		x.addWaiting(state.KeyPayment, id, item)
	}
}

// deferRefundClaim makes an accepted claim of a refund wait if its payment may be archived, and reports whether it has.
func (x *tx) deferRefundClaim(home federation.Region, d *Difference) bool {
	refundID, _ := splitRefundLegID(d.ID)
	id := paymentOfRefund(refundID)
	return isIDOf("p", id, x.Self) && x.mayHaveLeft(state.KeyPayment, id) &&
		x.addWaiting(state.KeyPayment, id, waitingItem{Peer: home, Claim: d})
}

// addWaiting reports whether there was room. Each region's ids have their own room, so that a peer cannot take that of
// another. Nobody repeats the facts and claims of a recovery, so they have more of it.
func (x *tx) addWaiting(letter byte, id string, item waitingItem) bool {
	key := partWaiting + string(state.Key(letter, id))
	w, err := state.Value[waitingRecord](x.Txn, state.KeyPaymentArchive, key)
	x.Fail(err)
	encoded := record.Encode(&item)
	region := state.Key(state.KeyPaymentArchive, key[:len(key)-len(id)+idPrefix])
	switch n := len(w.Items); {
	case slices.ContainsFunc(w.Items, func(i waitingItem) bool { return bytes.Equal(record.Encode(&i), encoded) }):
		return true
	case n >= record.ListMax:
		return false
	case item.Refund != nil, item.Claim != nil:
	case n >= waitingItemsMax, n == 0 && len(state.Keys(x.Txn, region, "", waitingMax)) == waitingMax:
		return false
	}
	w.Items = append(w.Items, item)
	x.Store(state.KeyPaymentArchive, key, &w)
	x.effects.Recalls = true
	return true
}

func (x *tx) recall(now time.Time, c *Recall) state.Outcome {
	if x.History.Stage == StageRestored { // like a delivery, it can send messages
		return state.Refuse(code.RegionRecovering)
	}
	if len(c.Key) < 2 {
		return state.Refuse(code.InvalidRequest)
	}
	x.Fail(x.End())
	_, present := x.Get(c.Key)
	if !present && c.Proof != nil {
		if c.Proof.Archive <= x.deletion().Through.Payments { // its persons may be deleted too
			return state.Refuse(code.PaymentDeleted)
		}
		if why := x.checkProof(c.Key, c.Proof); why != "" {
			return state.Refuse(why)
		}
		x.restoreBundle(c.Proof)
	}
	x.handleWaiting(now, c.Key, present || c.Proof != nil)
	return state.Outcome{Replay: present}
}

// checkProof returns why a bundle may not enter the state. Only its newest version may, so that no refund is forgotten.
func (x *tx) checkProof(key []byte, p *BundleProof) code.Code {
	a := state.Load[PaymentArchive](x.Tx, state.KeyPaymentArchive, paymentArchiveKey(p.Archive))
	if a == nil || !p.IsIn(x.cfg.Hash, a) ||
		!slices.ContainsFunc(p.Bundle.RecallKeys(), func(k []byte) bool { return bytes.Equal(k, key) }) {
		return code.InvalidRequest
	}
	// Every way in which a bundle can be in the state after a cut has marked its copy as outdated, or has not yet
	// deleted its anchor.
	anchor := p.Bundle.Rows[0].Key
	old := state.Load[recalledRecord](x.Tx, state.KeyPaymentArchive, partRecalled+string(anchor))
	if _, present := x.Get(anchor); present || old != nil && old.Through >= a.No {
		return code.Conflict
	}
	return ""
}

func (x *tx) restoreBundle(p *BundleProof) {
	for _, r := range p.Bundle.Rows {
		x.Set(r.Key, r.Value)
	}
	x.countBundle(&p.Bundle, 1)
	x.outdate(&p.Bundle, p.Archive)
	x.followMerge(p.Bundle.Rows[0].Key)
}

// handleWaiting handles what has waited for a record. If no archive has the record, the peer gets the response for an
// unknown one. Nothing of that is stored, so that it can never hide an archived record.
func (x *tx) handleWaiting(now time.Time, key []byte, found bool) {
	w := state.Load[waitingRecord](x.Tx, state.KeyPaymentArchive, partWaiting+string(key))
	if w == nil {
		return
	}
	x.Delete(state.Key(state.KeyPaymentArchive, partWaiting+string(key)))
	id := string(key[1:])
	x.resolveAlarm(now, &ResolveAlarm{What: AlarmArchiveNeeded, ID: id, Reason: "the archive was read", By: byGateway})
	for _, item := range w.Items {
		switch body, err := wire.Decode(item.Body); {
		case item.Refund != nil && key[0] == state.KeyHold:
			x.rebuildReturn(item.Peer, item.Refund)
		case item.Refund != nil:
			x.rebuildRefund(item.Peer, item.Refund)
		case item.Claim != nil:
			x.acceptRefundClaim(item.Peer, item.Claim)
		case err == nil:
			x.dispatchMessage(now, item.Peer, body, new(InMessage))
		}
		if !found && key[0] == state.KeyHold {
			x.holds.Put(id, nil)
		}
	}
}

// concernsArchive reports whether an amendment would change an archived day, or a movement that may be archived. The
// state cannot tell such a movement from an unknown one, and would count it a second time.
func (x *tx) concernsArchive(peer federation.Region, m *PairMovement) bool {
	if m.Amount > 0 && x.isMonthArchived(peer, m.Day) {
		return true
	}
	key := m.RecordKey(peer)
	return x.mayHaveLeft(key[0], string(key[1:]))
}

// RecordKey is the key by which the hold or payment behind a movement with a peer is recalled.
func (m *PairMovement) RecordKey(peer federation.Region) []byte {
	if m.Origin() == peer {
		return state.Key(state.KeyHold, m.HoldID())
	}
	return PaymentKey(m.PaymentID())
}
