package visit

// This file holds back payments and premiums after a restore, until what they depend on has been compared.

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

// IsFrozen reports whether a payment waits for a source. One with an undecided leg waits for the whole comparison,
// because a peer that cannot prove a decision may still know of it.
func IsFrozen(x *journal.Tx, p *ledger.PaymentRecord) bool {
	h := &x.History
	if h.IsPending(x.Self) {
		return true
	}
	if len(h.Unsettled) == 0 || !h.NeedsSettling(p) && !ledger.LastChange(p.StateChanges, p.Created).Before(h.Began) {
		return false
	}
	if (h.InRecovery() || p.HasUndecidedLeg()) && x.View().MayLackLegs(h, p) {
		return true
	}
	waits := h.Pending
	if p.HasUndecidedLeg() {
		waits = h.Unsettled
	}
	isAwaited := func(region string) bool { return slices.Contains(waits, federation.Region(region)) }
	return slices.ContainsFunc(p.Legs, func(l payment.Leg) bool { return isAwaited(l.Region) }) ||
		slices.ContainsFunc(p.Candidates, func(c payment.Candidate) bool { return isAwaited(c.Region) })
}

// awaitsRecovery reports whether nothing may be decided about a payment yet.
func awaitsRecovery(x *journal.Tx, p *ledger.PaymentRecord) bool {
	return x.History.NeedsSettling(p) || IsFrozen(x, p) || x.View().MayLackLegs(&x.History, p)
}

// hasUnsettledLeg reports whether a peer may know of a refund of the payment that this region has lost.
func hasUnsettledLeg(x *journal.Tx, p *ledger.PaymentRecord) bool {
	return slices.ContainsFunc(p.Legs, func(l payment.Leg) bool {
		home := federation.Region(l.Region)
		return x.History.IsUnsettled(home) || x.History.IsUnsettled(x.Successor(home))
	})
}

// IsPremiumFrozen reports whether the payment of a premium is frozen. rec may be nil.
func IsPremiumFrozen(x *journal.Tx, rec *ledger.PremiumRecord) bool {
	if rec == nil || len(x.History.Unsettled) == 0 {
		return false
	}
	p := x.Payments.Get(rec.PaymentID)
	return p != nil && IsFrozen(x, p)
}

// Thaw stores the history after a source or a stage has ended, and has every parked deadline checked again.
func Thaw(x *journal.Tx) {
	StoreHistory(x)
	for _, key := range x.ListKeys(state.Key(state.KeyRecovery, ledger.PartParked), math.MaxInt) {
		x.Remove(state.KeyRecovery, key)
	}
	x.ReloadDeadlines()
}

// AtTime runs a step as if the command had an earlier stamp, so that lists and statements show when it happened.
func AtTime(x *journal.Tx, at time.Time, step func()) {
	now := x.Now
	x.Now = at
	step()
	x.Now = now
}

// StoreHistory stores the changes that a command has made to x.History.
func StoreHistory(x *journal.Tx) {
	x.Store(state.KeyMeta, ledger.MetaHistory, &x.History)
	x.InForceChanged = true
}
