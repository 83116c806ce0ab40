package exchange

// This file keeps captures and refunds from failing permanently in a core system that has lost their holds, and starts
// an approved repair.

import (
	"context"
	"errors"
	"fmt"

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
		Now: s.Now, Logger: s.Logger,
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

// askCapture returns no rejection if the core system has lost the hold. The region then stops until it is repaired.
func (t *term) askCapture(ctx context.Context, h *ledger.HoldRecord) error {
	in := t.s.Ledger.InForce()
	err := corerepair.Capture(ctx, t.s.Core, in.CoreLoss, h.ID, h.Take, repeatUntil(h))
	if adapters.ReasonOf(err) != adapters.ReasonNotHeld || !corerepair.IsPossible(t.s.Core, in) {
		return err
	}
	t.s.DoubtCore()
	if failed := t.s.CheckCore(ctx); failed != nil {
		return failed
	}
	if !in.CoreLoss.IsNewLoss(h.Placed) || !h.WasCheckedHere() {
		return err
	}
	switch found, failed := t.s.Core.Status(ctx, h.ID); {
	case failed != nil:
		return adapters.ErrUnknown
	case found.Held > 0:
		return err
	}
	return t.reportLoss(ctx, ledger.CoreMark{Placed: h.ID})
}

// reportLoss stops the region, unless it has stopped since the call began.
func (t *term) reportLoss(ctx context.Context, lacks ledger.CoreMark) error {
	loss := t.s.Ledger.InForce().CoreLoss
	if loss.IsRepairing() || loss.Lacks != (ledger.CoreMark{}) {
		return errAwaitsRepair
	}
	return errors.Join(errAwaitsRepair, t.propose(ctx, &ledger.MarkCore{Lacks: &lacks, Revision: loss.Revision}))
}

// awaitCapture makes a refund wait while the core system lacks its capture, because a rejection would be permanent. If
// two operators have ended that debt, the refund becomes a suspense item.
func (t *term) awaitCapture(h *ledger.HoldRecord, r *ledger.ReturnRecord, call coreCall) coreCall {
	if h == nil || !corerepair.IsPossible(t.s.Core, t.s.Ledger.InForce()) {
		return call
	}
	return func(ctx context.Context) (state.Command, error) {
		found, err := t.s.Core.Status(ctx, h.ID)
		if err != nil {
			return nil, err
		}
		if found.Captured >= h.Captured.Fen() || r.State != refund.ReturnRequested {
			return call(ctx)
		}
		lack, err := leader.ReadOwnState(t.s.Log, t.s.Ledger, func(v ledger.View) (*ledger.Irregular, error) {
			return v.CoreLack(h.ID)
		})
		switch loss := t.s.Ledger.InForce().CoreLoss; {
		case err != nil:
			return nil, err
		case lack != nil && lack.End != "":
			return &ledger.ReturnResult{
				HoldID: h.ID, RefundID: r.RefundID, Call: refund.CallRefund, Refused: string(adapters.ReasonClosed), Final: true,
			}, nil
		case lack != nil:
			return nil, errAwaitsRepair
		case !loss.Expects(h.Ended) || !h.WasCheckedHere():
			t.s.DoubtCore()
			if err = t.s.CheckCore(ctx); err != nil {
				return nil, err
			}
			return call(ctx)
		case loss.IsNewLoss(h.Ended):
			return nil, t.reportLoss(ctx, ledger.CoreMark{Ended: h.ID, Captured: h.Captured})
		}
		return nil, errAwaitsRepair
	}
}

// doubtIfUnanswered has the core system checked again after a call without a response, because it may have failed over.
func (s *Exchange) doubtIfUnanswered(err error) {
	if err != nil && !isRefusal(err) && !errors.Is(err, errAwaitsRepair) {
		s.DoubtCore()
	}
}
