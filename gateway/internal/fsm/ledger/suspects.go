package ledger

// This file reads which requests a peer may have paid while that peer has not been compared after a restore.

import (
	"slices"
	"time"

	"gongji/federation"
	"gongji/gateway/internal/fsm/state"
)

// SuspectsMax is how many holds and grants of one lane are listed. A peer with more stays opaque.
const SuspectsMax = 4096

// idTimeSlack is how long before its first log entry a payment's id may have been made.
const idTimeSlack = time.Minute

// SuspectKey begins the keys of the peers that may have paid the same request as a payment.
func SuspectKey(paymentID string) []byte {
	return state.Key(state.KeyRecovery, PartSuspect+state.JoinKey(requestTagOf(paymentID)))
}

// SuspectBillKey begins the keys of the peers that may have paid the same bill as a payment.
func SuspectBillKey(paymentID string) []byte {
	return state.Key(state.KeyRecovery, PartSuspect+state.JoinKey("bill "+BillTagOf(paymentID)))
}

// SuspectAccountKey begins the keys of the peers that may have taken money from an account.
func SuspectAccountKey(account string) []byte {
	return state.Key(state.KeyRecovery, PartSuspect+state.JoinKey("account "+account))
}

// SuspectGrantKey also finds the grant that the request of a lost one makes again.
func SuspectGrantKey(id string) []byte {
	return state.Key(state.KeyRecovery, PartSuspect+state.JoinKey("grant "+GrantTagOf(id)))
}

// MayHaveSpent reports whether a peer that has not been compared may have taken money from an account. A core system
// protects its balances itself, so an opaque peer stops only the accounts of a Book.
func (v View) MayHaveSpent(h *History, account string) bool {
	return len(h.Opaque) > 0 && v.book != nil || v.HasUnsettledSuspect(h, SuspectAccountKey(account))
}

// AwaitsPeer reports whether a grant of this region takes no new holds until a peer has been compared.
func (v View) AwaitsPeer(h *History, g *GrantRecord) bool {
	return len(h.Unsettled) > 0 &&
		(v.MayHaveSpent(h, string(g.Payer)) || v.HasUnsettledSuspect(h, SuspectGrantKey(g.ID)) ||
			g.CreatedAt.After(h.LostFrom) && v.HasUnsettledSuspect(h, SuspectGrantKey(LaterPayer)))
}

// OffersAwaitPeer reports whether a payment could be offered a grant of this region that awaits a peer.
func (v View) OffersAwaitPeer(h *History, offers []Offer) (bool, error) {
	for _, o := range offers {
		if o.Code != "" || o.Region != string(v.self) {
			continue
		}
		if g, err := v.Grant(o.GrantID); err != nil || g != nil && v.AwaitsPeer(h, g) {
			return err == nil, err
		}
	}
	return false, nil
}

// IsSuspect reports whether a peer that has not been compared may have a leg that this region does not know, of a
// payment or of another one with the same request or bill.
func (v View) IsSuspect(h *History, paymentID string) bool {
	return len(h.Opaque) > 0 || len(h.Unsettled) > 0 &&
		(v.HasUnsettledSuspect(h, SuspectKey(paymentID)) || v.HasUnsettledSuspect(h, SuspectBillKey(paymentID)))
}

// HasUnsettledSuspect reports whether a peer that is listed under a prefix has not been compared yet.
func (v View) HasUnsettledSuspect(h *History, prefix []byte) bool {
	return slices.ContainsFunc(state.Keys(v.State, prefix, "", federation.MembersMax), func(key string) bool {
		return h.IsUnsettled(federation.Region(key[len(prefix)-1:]))
	})
}

// MayLackLegs reports whether a recovered payment may have further legs at peers that have not been compared.
func (v View) MayLackLegs(h *History, p *PaymentRecord) bool {
	return p.Recovery != nil && (p.Recovery.Lost || p.Recovery.Requesting) && p.HasRoomForLeg() && v.IsSuspect(h, p.ID)
}

// IsIncomplete reports whether the recovery may still add facts to a payment. p is nil if the payment is not known.
func (v View) IsIncomplete(h *History, id string, p *PaymentRecord) bool {
	if p != nil {
		return p.Recovery != nil && p.Recovery.Unsettled || v.MayLackLegs(h, p)
	}
	return IDTime(id).After(h.LostFrom.Add(-idTimeSlack)) &&
		(h.Stage == StageRestored || h.IsPending(RegionOfID(id)) || v.IsSuspect(h, id))
}
