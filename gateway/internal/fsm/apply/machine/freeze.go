package machine

// This file holds back commands and deadlines after a restore, until what they depend on has been compared.

import (
	"slices"
	"time"

	"gongji/federation"
	"gongji/gateway/internal/domain/refund"
	"gongji/gateway/internal/fsm/apply/journal"
	"gongji/gateway/internal/fsm/apply/payer"
	"gongji/gateway/internal/fsm/apply/visit"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
)

// isHeldBack reports whether a command has to wait for the recovery.
func isHeldBack(x *journal.Tx, c state.Command) bool {
	h := &x.History
	if h.Superseded != nil {
		_, restored := c.(*ledger.Restored)
		_, again := c.(*ledger.Supersede)
		return !restored && !again
	}
	if !h.InRecovery() && len(h.Unsettled) == 0 {
		return false
	}
	switch c := c.(type) {
	case *ledger.CreatePayment, *ledger.Complete, *ledger.Confirm, *ledger.Cancel, *ledger.CreateRefund,
		*ledger.CloseRequest, *ledger.ReverseRequest, *ledger.ForceRelease, *ledger.AskAgain, *ledger.RetryRefund,
		*ledger.MakeGrant, *ledger.RevokeGrant, *ledger.AcceptGrant, *ledger.RenounceGrant, *ledger.SetOrder,
		*ledger.EndInsurance, *ledger.SweepGrants, *ledger.RebuildIndex,
		*ledger.CollectPremiums, *ledger.PremiumReport, *ledger.ReportPremiums, *ledger.PledgeRound, *ledger.ConfirmRound,
		*ledger.CutArchive, *ledger.Instruct, *ledger.BookBank, *ledger.StartCenter, *ledger.AcceptSettlement:
		return h.InRecovery()
	case *ledger.ChangeGrant:
		return h.InRecovery() || payer.IsGrantPending(x, c.GrantID)
	case *ledger.MakeMandate:
		return h.InRecovery() || payer.IsGrantPending(x, c.GrantID)
	case *ledger.MakeTopUp:
		g := x.Grants.Get(c.GrantID)
		return h.InRecovery() || payer.IsGrantPending(x, c.GrantID) || g != nil && x.View().MayHaveSpent(h, string(g.Payer))
	case *ledger.EnterLifeEvents: // operators enter lost events again before the recovery ends and the sweep resumes
		return h.Stage == ledger.StageRestored || h.InRecovery() && len(h.Pending) > 0
	case *ledger.EndMandates, *ledger.EndPeerCheck, *ledger.ImportGrants, *ledger.RepairCore, *ledger.ReportRepair:
		return h.InRecovery()
	case *ledger.ReportDay:
		return h.InRecovery() || h.IsUnsettled(c.Peer)
	case *ledger.AmendDays:
		return h.InRecovery() || h.IsUnsettled(c.Peer)
	case *ledger.RepeatMovements:
		return h.InRecovery() || h.IsUnsettled(c.Peer)
	case *ledger.ReportDifferences:
		return h.IsPending(c.Peer)
	case *ledger.CloseDay:
		return h.InRecovery() || h.IsUnsettled(c.Closed.A) || h.IsUnsettled(c.Closed.B)
	case *ledger.Deliver, *ledger.DeliverWithoutHolds, *ledger.BeginEpoch, *ledger.ResumeLink, *ledger.CoreResult,
		*ledger.ReturnResult, *ledger.CoverResult:
		return h.Stage == ledger.StageRestored
	}
	return false
}

func isDeadlineFrozen(x *journal.Tx, d state.Deadline) bool {
	h := &x.History
	if h.IsPending(x.Self) {
		return true
	}
	switch d.Kind {
	case state.DuePayment:
		p := x.Payments.Get(d.ID)
		return p != nil && visit.IsFrozen(x, p)
	case state.DueHold:
		return h.IsPending(ledger.RegionOfID(d.ID))
	case state.DueReturn:
		return h.IsPending(ledger.RegionOfID(state.SplitKey([]byte(d.ID))[0]))
	case state.DueUnattributed:
		return h.InRecovery() && h.IsPending(ledger.RegionOfID(d.ID))
	case state.DueRefund:
		r := x.Refunds.Get(d.ID)
		return r != nil &&
			slices.ContainsFunc(r.Legs, func(l refund.Leg) bool { return h.IsPending(federation.Region(l.Receiver())) })
	case state.DuePremium:
		return h.InRecovery() || visit.IsPremiumFrozen(x, x.Premiums.Get(d.ID))
	}
	return h.InRecovery()
}

// unlessFrozen parks a deadline that has to wait. A parked deadline leaves the memory and stays in the state, so a node
// that restarts sees it again. The mark makes that node leave it parked too, until the next thaw.
func unlessFrozen(
	pass func(*journal.Tx, time.Time, state.Deadline) bool,
) func(*journal.Tx, time.Time, state.Deadline) bool {
	return func(x *journal.Tx, now time.Time, d state.Deadline) bool {
		if !x.History.InRecovery() && len(x.History.Unsettled) == 0 {
			return pass(x, now, d)
		}
		mark := state.Key(state.KeyRecovery, ledger.PartParked+string(d.Kind)+ledger.IDWithTime(d.At, d.ID))
		if _, parked := x.Get(mark); parked { // only a restarted node gets here, and a write would change its digest
			return false
		}
		if isDeadlineFrozen(x, d) {
			x.Set(mark, nil)
			return false
		}
		return pass(x, now, d)
	}
}
