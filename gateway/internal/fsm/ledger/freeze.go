package ledger

// This file holds back commands and deadlines after a restore, until what they depend on has been compared.

import (
	"math"
	"slices"
	"time"

	"gongji/federation"
	"gongji/gateway/internal/domain/payment"
	"gongji/gateway/internal/domain/refund"
	"gongji/gateway/internal/fsm/state"
)

// isHeldBack reports whether a command has to wait for the recovery.
func (x *tx) isHeldBack(c state.Command) bool {
	h := &x.History
	if h.Superseded != nil {
		_, restored := c.(*Restored)
		_, again := c.(*Supersede)
		return !restored && !again
	}
	if !h.InRecovery() && len(h.Unsettled) == 0 {
		return false
	}
	switch c := c.(type) {
	case *CreatePayment, *Complete, *Confirm, *Cancel, *CreateRefund, *ForceRelease, *AskAgain, *RetryRefund,
		*MakeGrant, *RevokeGrant, *AcceptGrant, *RenounceGrant, *SetOrder, *EndInsurance, *SweepGrants, *RebuildIndex,
		*CollectPremiums, *PremiumReport, *ReportPremiums, *PledgeRound, *ConfirmRound, *CutArchive:
		return h.InRecovery()
	case *ChangeGrant:
		return h.InRecovery() || x.isGrantPending(c.GrantID)
	case *MakeMandate:
		return h.InRecovery() || x.isGrantPending(c.GrantID)
	case *MakeTopUp:
		g := x.grants.Get(c.GrantID)
		return h.InRecovery() || x.isGrantPending(c.GrantID) || g != nil && x.mayHaveSpent(string(g.Payer))
	case *EnterLifeEvents: // operators enter lost events again before the recovery ends and the sweep resumes
		return h.Stage == StageRestored || h.InRecovery() && len(h.Pending) > 0
	case *EndMandates, *EndPeerCheck:
		return h.InRecovery()
	case *ReportDay:
		return h.InRecovery() || h.IsUnsettled(c.Peer)
	case *AmendDays:
		return h.InRecovery() || h.IsUnsettled(c.Peer)
	case *RepeatMovements:
		return h.InRecovery() || h.IsUnsettled(c.Peer)
	case *ReportDifferences:
		return h.IsPending(c.Peer)
	case *CloseDay:
		return h.InRecovery() || h.IsUnsettled(c.Closed.A) || h.IsUnsettled(c.Closed.B)
	case *Deliver, *DeliverWithoutHolds, *BeginEpoch, *ResumeLink, *CoreResult, *ReturnResult, *CoverResult:
		return h.Stage == StageRestored
	}
	return false
}

// isGrantPending reports whether the beneficiary's home may still return a newer revision of a grant.
func (x *tx) isGrantPending(id string) bool {
	g := x.grants.Get(id)
	return g != nil && x.History.IsPending(federation.Region(g.BeneficiaryRegion))
}

// needsSettling reports whether a payment's state has to be derived from its legs before anything else happens to it.
// That includes one that was still asking for holds in the backup, which must not go on to another payer.
func (h History) needsSettling(p *PaymentRecord) bool {
	return p.Recovery != nil && p.Recovery.Unsettled ||
		p.State == payment.Requested && lastChange(p.StateChanges, p.Created).Before(h.Began)
}

// isFrozen reports whether a payment waits for a source. One with an undecided leg waits for the whole comparison,
// because a peer that cannot prove a decision may still know of it.
func (x *tx) isFrozen(p *PaymentRecord) bool {
	h := &x.History
	if h.IsPending(x.Self) {
		return true
	}
	if len(h.Unsettled) == 0 || !h.needsSettling(p) && !lastChange(p.StateChanges, p.Created).Before(h.Began) {
		return false
	}
	if (h.InRecovery() || p.HasUndecidedLeg()) && x.view().mayLackLegs(h, p) {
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
func (x *tx) awaitsRecovery(p *PaymentRecord) bool {
	return x.History.needsSettling(p) || x.isFrozen(p) || x.view().mayLackLegs(&x.History, p)
}

// hasUnsettledLeg reports whether a peer may know of a refund of the payment that this region has lost.
func (x *tx) hasUnsettledLeg(p *PaymentRecord) bool {
	return slices.ContainsFunc(p.Legs, func(l payment.Leg) bool {
		return x.History.IsUnsettled(federation.Region(l.Region))
	})
}

func (x *tx) isDeadlineFrozen(d state.Deadline) bool {
	h := &x.History
	if h.IsPending(x.Self) {
		return true
	}
	switch d.Kind {
	case state.DuePayment:
		p := x.payments.Get(d.ID)
		return p != nil && x.isFrozen(p)
	case state.DueHold:
		return h.IsPending(regionOfID(d.ID))
	case state.DueReturn:
		return h.IsPending(regionOfID(state.SplitKey([]byte(d.ID))[0]))
	case state.DueUnattributed:
		return h.InRecovery() && h.IsPending(regionOfID(d.ID))
	case state.DueRefund:
		r := x.refunds.Get(d.ID)
		return r != nil &&
			slices.ContainsFunc(r.Legs, func(l refund.Leg) bool { return h.IsPending(federation.Region(l.Region)) })
	case state.DuePremium:
		return h.InRecovery() || x.isPremiumFrozen(x.premiums.Get(d.ID))
	}
	return h.InRecovery()
}

func (x *tx) isPremiumFrozen(rec *PremiumRecord) bool {
	if rec == nil || len(x.History.Unsettled) == 0 {
		return false
	}
	p := x.payments.Get(rec.PaymentID)
	return p != nil && x.isFrozen(p)
}

// unlessFrozen parks a deadline that has to wait. A parked deadline leaves the memory and stays in the state, so a node
// that restarts sees it again. The mark makes that node leave it parked too, until the next thaw.
func unlessFrozen(pass func(*tx, time.Time, state.Deadline) bool) func(*tx, time.Time, state.Deadline) bool {
	return func(x *tx, now time.Time, d state.Deadline) bool {
		if !x.History.InRecovery() && len(x.History.Unsettled) == 0 {
			return pass(x, now, d)
		}
		mark := state.Key(state.KeyRecovery, partParked+string(d.Kind)+idWithTime(d.At, d.ID))
		if _, parked := x.Get(mark); parked { // only a restarted node gets here, and a write would change its digest
			return false
		}
		if x.isDeadlineFrozen(d) {
			x.Set(mark, nil)
			return false
		}
		return pass(x, now, d)
	}
}

// thaw stores the history after a source or a stage has ended, and has every parked deadline checked again.
func (x *tx) thaw() {
	x.storeHistory()
	for _, key := range state.Keys(x.Txn, state.Key(state.KeyRecovery, partParked), "", math.MaxInt) {
		x.Delete(state.Key(state.KeyRecovery, key))
	}
	x.ReloadDeadlines()
}

// atTime runs a step as if the command had an earlier stamp, so that lists and statements show when it happened.
func (x *tx) atTime(at time.Time, step func()) {
	now := x.Now
	x.Now = at
	step()
	x.Now = now
}

// lostTime limits a time that a source has reported to the lost interval and what has followed it.
func (x *tx) lostTime(at time.Time) time.Time {
	switch at = at.Truncate(time.Microsecond).UTC(); {
	case at.Before(x.History.LostFrom):
		return x.History.LostFrom
	case at.After(x.Now):
		return x.Now
	}
	return at
}
