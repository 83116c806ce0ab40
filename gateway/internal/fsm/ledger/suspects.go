package ledger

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
	"gongji/gateway/internal/fsm/state"
)

// SuspectsMax is how many holds and grants of one lane are listed. A peer with more stays opaque.
const SuspectsMax = 4096

// idTimeSlack is how long before its first log entry a payment's id may have been made.
const idTimeSlack = time.Minute

func suspectKey(paymentID string) []byte {
	return state.Key(state.KeyRecovery, partSuspect+state.JoinKey(requestTagOf(paymentID)))
}

func suspectBillKey(paymentID string) []byte {
	return state.Key(state.KeyRecovery, partSuspect+state.JoinKey("bill "+billTagOf(paymentID)))
}

func suspectAccountKey(account string) []byte {
	return state.Key(state.KeyRecovery, partSuspect+state.JoinKey("account "+account))
}

// keepSuspectAccounts stores the payers of the grants that a peer's lane names. It reports whether one of them is lost,
// and can therefore have spent the money of any account in the Book.
func (x *tx) keepSuspectAccounts(peer federation.Region, grantIDs []string) bool {
	var mayOverdraw bool
	for _, id := range grantIDs {
		if g := x.grants.Get(id); g != nil {
			x.Set(append(suspectAccountKey(string(g.Payer)), peer...), nil)
		} else if x.Format >= FormatRoutine && isIDOf("g", id, x.Self) {
			if !x.History.hasGrantTag(id) && x.cfg.Book != nil { // A core system would have shown its holds.
				id = LaterPayer
			}
			x.Set(append(suspectGrantKey(id), peer...), nil)
			mayOverdraw = x.cfg.Book != nil
		}
	}
	return mayOverdraw
}

// suspectGrantKey also finds the grant that the request of a lost one makes again.
func suspectGrantKey(id string) []byte {
	return state.Key(state.KeyRecovery, partSuspect+state.JoinKey("grant "+grantTagOf(id)))
}

// catchUpGrant books what a grant is known to have paid before a restore, and reports whether it can take new holds.
func (x *tx) catchUpGrant(g *GrantRecord) bool {
	h := &x.History
	if h.InRecovery() || len(h.Unsettled) > 0 &&
		(x.mayHaveSpent(string(g.Payer)) || x.view().hasUnsettledSuspect(h, suspectGrantKey(g.ID)) ||
			g.CreatedAt.After(h.LostFrom) && x.view().hasUnsettledSuspect(h, suspectGrantKey(LaterPayer))) {
		return false
	}
	return x.cfg.Book == nil || x.bookNamedHolds(g)
}

// mayHaveSpent reports whether a peer that has not been compared may have taken money from an account. A core system
// protects its balances itself, so an opaque peer stops only the accounts of a Book.
func (x *tx) mayHaveSpent(account string) bool {
	h := &x.History
	return len(h.Opaque) > 0 && x.cfg.Book != nil || x.view().hasUnsettledSuspect(h, suspectAccountKey(account))
}

// keepSuspects stores the holds that a peer's lane shows, except those whose end is known. Unless the peer has returned
// all of its evidence, it also stores the accounts.
func (x *tx) keepSuspects(c *ReportSource) {
	peer, isRead := c.Source, c.Waits == "" && !c.Unproven && c.Rejected == 0
	recognizable := isRead || !x.keepSuspectAccounts(peer, c.Suspects)
	for _, holdID := range c.Suspects {
		id, isHold := payment.OfHold(holdID)
		if !isHold {
			continue
		}
		p := x.payments.Get(id)
		if p != nil && p.Leg(holdID) != nil && p.Leg(holdID).Asked > 0 && p.Leg(holdID).State != payment.LegRequested {
			continue // the payment waits for that peer by its own legs
		}
		recognizable = recognizable && (p != nil || !x.History.Untagged)
		x.keepSuspect(peer, id)
	}
	if recognizable {
		x.History.Opaque = without(x.History.Opaque, peer)
		x.checkWaitingPayments()
		x.thaw()
	}
}

func (x *tx) keepSuspect(peer federation.Region, paymentID string) {
	x.Set(append(suspectKey(paymentID), peer...), nil)
	if x.Format >= FormatRoutine && billTagOf(paymentID) != "" {
		x.Set(append(suspectBillKey(paymentID), peer...), nil)
	}
}

// suspectClaimedLeg holds back the retry of a payment that a peer claims, even if Kafka has lost its trace.
func (x *tx) suspectClaimedLeg(peer federation.Region, d *Difference) {
	id, isHold := payment.OfHold(d.ID)
	if x.Format >= FormatRoutine && x.History.IsUnsettled(peer) && d.Kind == ObligationLeg && d.Here == "" &&
		d.AmountThere > 0 && isHold && isIDOf("p", id, x.Self) {
		x.keepSuspect(peer, id)
	}
}

func (x *tx) ignorePeer(_ time.Time, c *IgnorePeer) state.Outcome {
	h := &x.History
	if c.Generation != h.Generation || !slices.Contains(h.Opaque, c.Peer) {
		return refuseState("That peer does not hold back all requests. See gateway recovery show.",
			"该统筹区并未导致全部请求暂缓办理，请查看 gateway recovery show。")
	}
	h.Opaque = without(h.Opaque, c.Peer)
	x.checkWaitingPayments()
	x.thaw()
	return state.Outcome{ID: string(c.Peer)}
}

// settlePeer records that a peer knows of nothing more that this region has lost.
func (x *tx) settlePeer(peer federation.Region) {
	h := &x.History
	h.Unsettled, h.Opaque = without(h.Unsettled, peer), without(h.Opaque, peer)
	x.checkWaitingPayments()
	if len(h.Unsettled) == 0 {
		for _, key := range state.Keys(x.Txn, state.Key(state.KeyRecovery, partSuspect), "", math.MaxInt) {
			x.Delete(state.Key(state.KeyRecovery, key))
		}
	}
	x.thaw()
}

// IsSuspect reports whether a peer that has not been compared may have a leg that this region does not know, of a
// payment or of another one with the same request or bill.
func (v View) IsSuspect(h *History, paymentID string) bool {
	return len(h.Opaque) > 0 || len(h.Unsettled) > 0 &&
		(v.hasUnsettledSuspect(h, suspectKey(paymentID)) || v.hasUnsettledSuspect(h, suspectBillKey(paymentID)))
}

func (v View) hasUnsettledSuspect(h *History, prefix []byte) bool {
	return slices.ContainsFunc(state.Keys(v.State, prefix, "", federation.MembersMax), func(key string) bool {
		return h.IsUnsettled(federation.Region(key[len(prefix)-1:]))
	})
}

// mayLackLegs reports whether a recovered payment may have further legs at peers that have not been compared.
func (v View) mayLackLegs(h *History, p *PaymentRecord) bool {
	return p.Recovery != nil && (p.Recovery.Lost || p.Recovery.Requesting) && p.hasRoomForLeg() && v.IsSuspect(h, p.ID)
}

// IsIncomplete reports whether the recovery may still add facts to a payment. p is nil if the payment is not known.
func (v View) IsIncomplete(h *History, id string, p *PaymentRecord) bool {
	if p != nil {
		return p.Recovery != nil && p.Recovery.Unsettled || v.mayLackLegs(h, p)
	}
	return idTime(id).After(h.LostFrom.Add(-idTimeSlack)) &&
		(h.Stage == StageRestored || h.IsPending(regionOfID(id)) || v.IsSuspect(h, id))
}
