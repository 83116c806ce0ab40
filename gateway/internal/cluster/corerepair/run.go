package corerepair

// This file runs an approved repair on the leader. All other calls to the core system wait meanwhile.

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"slices"
	"sync"
	"time"

	"gongji/adapters"
	"gongji/gateway/internal/cluster/generation"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/fsm/leader"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
)

var errStopped = errors.New("corerepair: the repair has been stopped")

// step is one pass over a list of tasks.
type step struct {
	tasks []task
	work  func(context.Context, task) error
}

// run is one leader's attempt to finish a repair.
type run struct {
	*Repairer

	since    time.Time
	revision uint64

	mu      sync.Mutex
	missing map[string]bool // the holds that must be placed again
	agreed  ledger.CoreMark // the mark of a run that repeats nothing
	report  ledger.ReportRepair
}

// Run finishes the approved repair, if there is one. It returns when the repair has ended, or when ctx ends.
func (r *Repairer) Run(ctx context.Context) {
	for ctx.Err() == nil {
		in := r.Ledger.InForce()
		if !in.CoreLoss.IsRepairing() || in.History.InRecovery() || !IsPossible(r.Core, in) {
			return
		}
		leader.Pause(ctx, r.CoreCall) // Calls that began before the approval may still be in progress.
		attempt := &run{
			Repairer: r, since: in.CoreLoss.LastRepair().Since, revision: in.CoreLoss.Revision, missing: map[string]bool{},
		}
		if err := attempt.repair(ctx); err != nil && ctx.Err() == nil {
			r.Logger.ErrorContext(ctx, "the repair of the core system was interrupted", slog.String("error", err.Error()))
		}
	}
}

// repair first frees money, and then places the lost holds in their original order. The wallets hold the rest of their
// money only after the repair has ended.
func (r *run) repair(ctx context.Context) error {
	job := leader.BeginJob(r.Log, "repair of the core system", "修复核心系统")
	defer job.End()
	if err := r.propose(ctx, &ledger.ReportRepair{Revision: r.revision}); err != nil { // The state is now current.
		return err
	}
	p, err := r.readPeriod(ctx, job, r.since)
	if err != nil {
		return err
	}
	job.SetProgress(0, int64(len(p.wallets)+2*len(p.holds)+len(p.premiums)))
	for _, s := range []step{
		{p.wallets, r.repairWallet}, {p.holds, r.repairSurviving}, {p.holds, r.repairMissing}, {p.premiums, r.repairPremium},
	} {
		for page := range slices.Chunk(s.tasks, pageMax) {
			if err = r.workOnPage(ctx, page, s.work); err != nil {
				return err
			}
			if err = cmp.Or(r.finishPage(ctx, false), job.Yield(ctx, len(page))); err != nil {
				return err
			}
		}
	}
	return r.finishPage(ctx, true)
}

// finishPage writes a page's results to the log. It ends the repair if the core system has lost an earlier page.
func (r *run) finishPage(ctx context.Context, isLast bool) error {
	report := r.report
	report.Revision, report.Done = r.revision, isLast
	r.report = ledger.ReportRepair{}
	if len(report.Gaps)+len(report.Covers) == 0 && !isLast {
		return nil
	}
	mark, err := leader.ReadOwnState(r.Log, r.Ledger, ledger.View.CoreMark)
	if err != nil {
		return err
	}
	var isLost bool
	r.await(ctx, func(ctx context.Context) error {
		isLost, err = generation.IsMissing(ctx, r.Core, mark)
		return err
	})
	if isLost && err == nil {
		stop := &ledger.MarkCore{Lacks: &ledger.CoreMark{Placed: ledger.InterruptedRepair}, Revision: r.revision}
		return errors.Join(errStopped, r.propose(ctx, stop))
	}
	if isLast && mark.Placed+mark.Ended == "" {
		report.Newest = cmp.Or(report.Newest, r.agreed)
	}
	return cmp.Or(err, r.propose(ctx, &report))
}

func (r *run) propose(ctx context.Context, c state.Command) error {
	out, err := leader.Propose(ctx, r.Log, c)
	if err == nil && out.Code != "" {
		return errStopped
	}
	return err
}

// note adds to the page's results.
func (r *run) note(add func(*ledger.ReportRepair)) {
	r.mu.Lock()
	defer r.mu.Unlock()
	add(&r.report)
}

// await repeats a call until it succeeds, or until ctx ends.
func (r *run) await(ctx context.Context, call func(context.Context) error) {
	for r.call(ctx, call) != nil && ctx.Err() == nil {
		leader.Pause(ctx, retryWait)
	}
}

// awaitStatus waits through an outage of the core system. It opens a suspense item for freed money that a closed
// account has not taken back, because an earlier leader may have made that call and not recorded its result.
func (r *run) awaitStatus(ctx context.Context, ref string) (adapters.Hold, error) {
	var found adapters.Hold
	ctx, unreturned := adapters.WithUnreturned(ctx)
	r.await(ctx, func(ctx context.Context) error {
		var err error
		found, err = r.Core.Status(ctx, ref)
		return err
	})
	if fen := unreturned.Load(); fen > 0 {
		return found, r.propose(ctx, &ledger.KeepUnreturned{Ref: ref, Amount: money.Amount(fen)})
	}
	return found, ctx.Err()
}

// move makes a call that changes an account. It gives up only if the call fails repeatedly while the core system
// responds, so that an outage does not turn the rest of the repair into alarms.
func (r *run) move(ctx context.Context, ref string, call func(context.Context) error) error {
	err := r.call(ctx, call)
	for try := 1; try < triesMax && !isAnswer(err) && ctx.Err() == nil; try++ {
		leader.Pause(ctx, retryWait)
		if _, err = r.awaitStatus(ctx, "gongji-probe"); err != nil {
			return err
		}
		err = r.call(ctx, call)
	}
	if err != nil && ctx.Err() == nil {
		r.Logger.WarnContext(ctx, "failed to repeat a lost movement", slog.String("reference", ref),
			slog.String("error", err.Error()))
	}
	return err
}
