package visit

// This file knows which requests a peer may have paid while that peer has not been compared.
//
// A payer's home captures nothing before it has responded to the hold request, and those responses are still in its
// lane. Their payments are suspects. A peer whose lane cannot be read from the backup to its end is opaque: it may have
// paid any request.
//
// The lane also has the hold requests of the peer's own hospitals. The accounts that they name may have less money or
// quota than the restored state shows, so they take no new holds.

import (
	"math"
	"slices"
	"time"

	"gongji/federation"
	"gongji/gateway/internal/domain/payment"
	"gongji/gateway/internal/fsm/apply/journal"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
)

// keepSuspectAccounts stores the payers of the grants that a peer's lane names. It reports whether one of them is lost,
// and can therefore have spent the money of any account in the Book.
func keepSuspectAccounts(x *journal.Tx, peer federation.Region, grantIDs []string) bool {
	var mayOverdraw bool
	for _, id := range grantIDs {
		if g := x.Grants.Get(id); g != nil {
			x.Set(append(ledger.SuspectAccountKey(string(g.Payer)), peer...), nil)
		} else if !x.ReplaysBefore(ledger.FormatRoutine) && ledger.IsIDOf("g", id, x.Self) {
			if !x.History.HasGrantTag(id) && x.Config.Book != nil { // A core system would have shown its holds.
				id = ledger.LaterPayer
			}
			x.Set(append(ledger.SuspectGrantKey(id), peer...), nil)
			mayOverdraw = x.Config.Book != nil
		}
	}
	return mayOverdraw
}

// KeepSuspects stores the holds that a peer's lane shows, except those whose end is known. Unless the peer has returned
// all of its evidence, it also stores the accounts.
func KeepSuspects(x *journal.Tx, c *ledger.ReportSource) {
	peer, isRead := c.Source, c.Waits == "" && !c.Unproven && c.Rejected == 0
	recognizable := true
	switch {
	case isRead:
	case x.ReplaysBefore(ledger.FormatRoutine): // Release 0.3.0 wrote the accounts last, and the order must stay.
		defer keepSuspectAccounts(x, peer, c.Suspects)
	default:
		recognizable = !keepSuspectAccounts(x, peer, c.Suspects)
	}
	for _, holdID := range c.Suspects {
		id, isHold := payment.OfHold(holdID)
		if !isHold {
			continue
		}
		p := x.Payments.Get(id)
		if p != nil && p.Leg(holdID) != nil && p.Leg(holdID).Asked > 0 && p.Leg(holdID).State != payment.LegRequested {
			continue // the payment waits for that peer by its own legs
		}
		recognizable = recognizable && (p != nil || !x.History.Untagged)
		KeepSuspect(x, peer, id)
	}
	if recognizable {
		x.History.Opaque = Without(x.History.Opaque, peer)
		checkWaitingPayments(x)
		Thaw(x)
	}
}

// KeepSuspect records that a peer may have paid the request and the bill of a payment.
func KeepSuspect(x *journal.Tx, peer federation.Region, paymentID string) {
	x.Set(append(ledger.SuspectKey(paymentID), peer...), nil)
	if !x.ReplaysBefore(ledger.FormatRoutine) && ledger.BillTagOf(paymentID) != "" {
		x.Set(append(ledger.SuspectBillKey(paymentID), peer...), nil)
	}
}

// IgnorePeer stops an opaque peer from holding back all requests.
func IgnorePeer(x *journal.Tx, _ time.Time, c *ledger.IgnorePeer) state.Outcome {
	h := &x.History
	if c.Generation != h.Generation || !slices.Contains(h.Opaque, c.Peer) {
		return journal.RefuseState("That peer does not hold back all requests. See gateway recovery show.",
			"该统筹区并未导致全部请求暂缓办理，请查看 gateway recovery show。")
	}
	h.Opaque = Without(h.Opaque, c.Peer)
	checkWaitingPayments(x)
	Thaw(x)
	return state.Outcome{ID: string(c.Peer)}
}

// SettlePeer records that a peer knows of nothing more that this region has lost.
func SettlePeer(x *journal.Tx, peer federation.Region) {
	h := &x.History
	h.Unsettled, h.Opaque = Without(h.Unsettled, peer), Without(h.Opaque, peer)
	checkWaitingPayments(x)
	if len(h.Unsettled) == 0 {
		for _, key := range x.ListKeys(state.Key(state.KeyRecovery, ledger.PartSuspect), math.MaxInt) {
			x.Remove(state.KeyRecovery, key)
		}
	}
	Thaw(x)
}

// Without returns a copy of a list without one region.
func Without(list []federation.Region, r federation.Region) []federation.Region {
	return slices.DeleteFunc(slices.Clone(list), func(other federation.Region) bool { return other == r })
}
