package rebuild

// This file makes a recovered refund wait while its payment or hold may be in an archive.

import (
	"bytes"
	"slices"

	"gongji/federation"
	"gongji/gateway/internal/domain/refund"
	"gongji/gateway/internal/fsm/apply/journal"
	"gongji/gateway/internal/fsm/apply/visit"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
	"gongji/gateway/internal/support/record"
)

// Bounds of what waits. A message beyond them is dropped, which is safe because its sender repeats it.
const (
	waitingMax      = 1024           // payments or holds whose ids name the same region
	waitingItemsMax = 2 * refund.Max // messages about one of them
)

// deferRefundFacts makes the facts of a lost refund wait for the archived records that they change.
func deferRefundFacts(x *journal.Tx, source federation.Region, f *ledger.RefundFacts) {
	item := ledger.WaitingItem{Peer: source, Refund: f}
	if (source == x.Self || ledger.IsIDOf("h", f.HoldID, source)) &&
		visit.MayHaveBeenArchived(x, state.KeyHold, f.HoldID) {
		AddWaiting(x, state.KeyHold, f.HoldID, item)
	}
	id := ledger.PaymentOfRefund(f.RefundID)
	if ledger.IsIDOf("p", id, x.Self) && visit.MayHaveBeenArchived(x, state.KeyPayment, id) {
		AddWaiting(x, state.KeyPayment, id, item)
	}
}

// deferRefundClaim makes an accepted claim of a refund wait if its payment may be archived, and reports whether it has.
func deferRefundClaim(x *journal.Tx, home federation.Region, d *ledger.Difference) bool {
	refundID, _ := ledger.SplitRefundLegID(d.ID)
	id := ledger.PaymentOfRefund(refundID)
	return ledger.IsIDOf("p", id, x.Self) && visit.MayHaveBeenArchived(x, state.KeyPayment, id) &&
		AddWaiting(x, state.KeyPayment, id, ledger.WaitingItem{Peer: home, Claim: d})
}

// AddWaiting reports whether there was room. Each region's ids have their own room, so that a peer cannot take that of
// another. Nobody repeats the facts and claims of a recovery, so they have more of it.
func AddWaiting(x *journal.Tx, letter byte, id string, item ledger.WaitingItem) bool {
	key := ledger.PartWaiting + string(state.Key(letter, id))
	w, err := state.Value[ledger.WaitingRecord](x.Txn, state.KeyPaymentArchive, key)
	x.Fail(err)
	encoded := record.Encode(&item)
	region := state.Key(state.KeyPaymentArchive, key[:len(key)-len(id)+ledger.IDPrefix])
	switch n := len(w.Items); {
	case slices.ContainsFunc(w.Items, func(i ledger.WaitingItem) bool { return bytes.Equal(record.Encode(&i), encoded) }):
		return true
	case n >= record.ListMax:
		return false
	case item.Refund != nil, item.Claim != nil:
	case n >= waitingItemsMax, n == 0 && len(x.ListKeys(region, waitingMax)) == waitingMax:
		return false
	}
	w.Items = append(w.Items, item)
	x.Store(state.KeyPaymentArchive, key, &w)
	x.Effects.Recalls = true
	return true
}
