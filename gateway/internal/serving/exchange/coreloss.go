package exchange

// This file keeps captures and refunds from failing permanently in a core system that has lost their holds, and starts
// an approved repair.

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"gongji/adapters"
	"gongji/gateway/internal/cluster/corerepair"
	"gongji/gateway/internal/domain/refund"
	"gongji/gateway/internal/fsm/leader"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
)

var errAwaitsRepair = fmt.Errorf("%w: the hold waits for gateway core repair", adapters.ErrUnavailable)

// Repairer returns the part that compares and repairs the core system.
func (s *Exchange) Repairer() *corerepair.Repairer {
	return &corerepair.Repairer{
		Log: s.Log, Ledger: s.Ledger, Vault: s.Vault, Core: s.Core, CoreCall: s.Timing.CoreCall, CoreCalls: s.CoreCalls,
		Now: s.Now, Logger: s.Logger, KeepsAmounts: &s.keepsAmounts,
		Prepare: func(ctx context.Context, h *ledger.HoldRecord, r *ledger.ReturnRecord) (context.Context, error) {
			return s.addNote(s.withYear(ctx), h, r)
		},
	}
}

// runRepairs runs each approved repair, and then resumes the calls that have waited for it.
func (t *term) runRepairs(ctx context.Context) error {
	for {
		if t.s.Ledger.InForce().CoreLoss.IsRepairing() {
			t.s.Repairer().Run(ctx)
			if err := t.queueOpenCalls(ctx); err != nil {
				return err
			}
		}
		select {
		case <-t.repairs:
		case <-ctx.Done():
			return nil
		}
	}
}

func (t *term) readBack(ctx context.Context) error {
	spare := func() int { return t.s.CoreCalls - int(t.busyCalls.Load()) }
	return (&corerepair.ReadBack{Repairer: t.s.Repairer(), CheckCore: t.s.CheckCore, SpareCalls: spare}).Run(ctx)
}

// checkForLookup is CheckCore, but lets a recovery look people up in an outdated system. It must find the payers of
// lost holds, and operators must enter lost life events before the region opens.
func (s *Exchange) checkForLookup(ctx context.Context) error {
	if in := s.Ledger.InForce(); in.CoreLoss.Lacks != (ledger.CoreMark{}) && in.History.InRecovery() {
		return nil
	}
	return s.CheckCore(ctx)
}

// askCapture returns no rejection if the core system has lost the hold. The region then stops until it is repaired.
func (t *term) askCapture(ctx context.Context, h *ledger.HoldRecord) error {
	in := t.s.Ledger.InForce()
	rejection := corerepair.Capture(ctx, t.s.Core, in.CoreLoss, h.ID, h.Take, repeatUntil(h))
	if adapters.ReasonOf(rejection) != adapters.ReasonNotHeld || !corerepair.IsPossible(t.s.Core) {
		return rejection
	}
	gap, err := t.confirmLoss(ctx, h, h.Placed)
	if err != nil || gap.IsEmpty() {
		return cmp.Or(err, rejection)
	}
	alarm, err := leader.ReadOwnState(t.s.Log, t.s.Ledger, func(v ledger.View) (*ledger.AlarmRecord, error) {
		return v.Alarm(ledger.AlarmCoreLacks, h.ID)
	})
	switch loss := t.s.Ledger.InForce().CoreLoss; {
	case err != nil:
		return err
	case loss.Revision != in.CoreLoss.Revision || loss.IsRepairing(): // The region has stopped during the call.
		return errAwaitsRepair
	case alarm != nil && !alarm.WasCleared(): // A repair could not place the hold again.
		return rejection
	}
	stop := &ledger.MarkCore{Lacks: &ledger.CoreMark{Placed: h.ID}, Revision: in.CoreLoss.Revision}
	return cmp.Or(t.propose(ctx, stop), errAwaitsRepair)
}

// confirmLoss is for a hold whose movement at the given time is missing. It returns an error if the core system is
// outdated, and an empty gap if no repair could repeat the movement.
func (t *term) confirmLoss(ctx context.Context, h *ledger.HoldRecord, made time.Time) (ledger.CoreGap, error) {
	t.s.DoubtCore()
	in := t.s.Ledger.InForce()
	isExcused := made.Before(ledger.Latest(in.CoreLoss.LastExcuse(), in.ArchivedBefore)) ||
		!h.WasCheckedHere() && h.Account == ""
	if err := t.s.CheckCore(ctx); err != nil || isExcused {
		return ledger.CoreGap{}, err
	}
	return t.s.Repairer().FindGap(ctx, h.ID)
}

// askRefund makes the call that a refund waits for. It waits while the core system lacks the capture, because a
// rejection would be permanent.
func (t *term) askRefund(ctx context.Context, h *ledger.HoldRecord, r *ledger.ReturnRecord) (state.Command, error) {
	if h == nil || !corerepair.IsPossible(t.s.Core) {
		return t.callForReturn(ctx, r, 0)
	}
	found, err := t.s.Core.Status(ctx, h.ID)
	if err != nil {
		return nil, err
	}
	if found.Captured >= h.Captured.Fen() {
		return t.refundCaptured(ctx, h, r)
	}
	lack, err := leader.FindInOwnState(t.s.Log, t.s.Ledger, ledger.View.CoreLack, h.ID)
	switch {
	case err != nil:
		return nil, err
	case lack != nil && (lack.End == "" || lack.End == ledger.EndRefunded):
		return t.offsetRefund(ctx, h, r, lack, found)
	case r.State != refund.ReturnRequested:
		return t.callForReturn(ctx, r, 0)
	case lack != nil: // Two operators have ended the debt, so the refund becomes a suspense item.
		return &ledger.ReturnResult{
			HoldID: h.ID, RefundID: r.RefundID, Call: refund.CallRefund, Refused: string(adapters.ReasonClosed), Final: true,
		}, nil
	}
	gap, err := t.confirmLoss(ctx, h, h.Ended)
	if err != nil {
		return nil, err
	}
	if gap.IsEmpty() {
		return t.callForReturn(ctx, r, 0)
	}
	alarm := &ledger.RaiseAlarm{What: ledger.AlarmCoreLacks, ID: h.ID, Amount: gap.Amount()}
	return nil, cmp.Or(t.propose(ctx, alarm), errAwaitsRepair)
}

// refundCaptured makes the call for a capture that the core system has just shown. If that system then denies the
// capture, it may have lost it during the call, and the refund waits. A remembered rejection outlasts the repair, so
// the refund then becomes a suspense item, whose return has a new reference. If no repair explains the rejection, the
// refund fails with an alarm, because the agency may have refunded the money itself.
func (t *term) refundCaptured(
	ctx context.Context, h *ledger.HoldRecord, r *ledger.ReturnRecord,
) (state.Command, error) {
	result, err := t.callForReturn(ctx, r, 0)
	if err != nil || result.Call != refund.CallRefund || !corerepair.DeniesCapture(adapters.Reason(result.Refused)) {
		return result, err
	}
	found, err := t.s.Core.Status(ctx, h.ID)
	if err != nil || found.Captured < h.Captured.Fen() {
		return nil, adapters.ErrUnknown
	}
	if t.s.Ledger.InForce().CoreLoss.LastRepair().Began.After(r.Asked) && corerepair.CanRefund(found, r.Amount) {
		result.Refused = string(adapters.ReasonClosed)
	}
	return result, nil
}

// offsetRefund cancels a refund against the debit that a repair could not repeat, and credits only the rest. The
// refunds of a hold take turns, so that each retry has the same amount. An open hold still has the payer's money, so
// its refunds wait.
func (t *term) offsetRefund(
	ctx context.Context, h *ledger.HoldRecord, r *ledger.ReturnRecord, lack *ledger.Irregular, found adapters.Hold,
) (state.Command, error) {
	refunds, err := leader.FindInOwnState(t.s.Log, t.s.Ledger, ledger.View.ReturnsOf, h.ID)
	isEarlier := func(other *ledger.ReturnRecord) bool {
		return other.PendingCall() != 0 && cmp.Or(other.Asked.Compare(r.Asked), cmp.Compare(other.RefundID, r.RefundID)) < 0
	}
	isCurrent := found.State != adapters.HoldOpen && found.Captured == (h.Captured-lack.Amount).Fen()
	if err != nil || !isCurrent || slices.ContainsFunc(refunds, isEarlier) ||
		t.s.Ledger.InForce().Format < ledger.FormatResults {
		return nil, errAwaitsRepair
	}
	return t.callForReturn(ctx, r, min(r.Amount, lack.Amount.Less(lack.Refunded)))
}

// doubtIfUnanswered has the core system checked again after a call without a response, because it may have failed over.
func (s *Exchange) doubtIfUnanswered(ctx context.Context, err error) {
	if err != nil && !isRefusal(err) && !errors.Is(err, errAwaitsRepair) && !errors.Is(ctx.Err(), context.Canceled) {
		s.DoubtCore()
	}
}
