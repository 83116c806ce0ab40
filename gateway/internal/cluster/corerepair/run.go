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
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/fsm/leader"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
	"gongji/gateway/internal/support/record"
)

// probeWait limits the wait for a core system that reads but cannot write. Its probe can also fail until a hold passes.
const probeWait = time.Minute

var (
	errStopped = errors.New("corerepair: the repair has been stopped")
	errTooLate = errors.New("corerepair: many older movements are missing too: repair again without --since")
)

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

	mu          sync.Mutex
	missing     map[string]bool // the holds that must be placed again
	hasRepeated bool            // The current pass has corrected something.
	// repeated and agreed are the newest movements that the repair has made, and that it has found.
	repeated, agreed ledger.CoreMark
	report           ledger.ReportRepair // of the current page
	confirmed        []ledger.CoreMark   // the page's writes that another loss could take
}

// Run finishes the approved repair, if there is one. It returns when the repair has ended, or when ctx ends.
func (r *Repairer) Run(ctx context.Context) {
	for ctx.Err() == nil {
		in := r.Ledger.InForce()
		if !in.CoreLoss.IsRepairing() || in.History.InRecovery() || !IsPossible(r.Core) {
			return
		}
		leader.Pause(ctx, r.CoreCall) // Calls that began before the approval may still be in progress.
		attempt := &run{Repairer: r, since: in.CoreLoss.LastRepair().Since, revision: in.CoreLoss.Revision}
		if err := attempt.repair(ctx); err != nil && ctx.Err() == nil {
			r.Logger.ErrorContext(ctx, "the repair of the core system was interrupted", slog.String("error", err.Error()))
		}
	}
}

// repair makes passes until one finds nothing more to repeat, so that it also notices a loss during an earlier pass.
func (r *run) repair(ctx context.Context) error {
	job := leader.BeginJob(r.Log, "repair of the core system", "修复核心系统")
	defer job.End()
	if err := r.propose(ctx, &ledger.ReportRepair{Revision: r.revision}); err != nil { // The state is now current.
		return err
	}
	p, err := r.readPeriod(ctx, job, r.since)
	if err == nil {
		err = r.checkStart(ctx, p)
	}
	var newest ledger.CoreMark // A later pass can end with an older hold.
	for r.hasRepeated = true; r.hasRepeated && err == nil; {
		r.hasRepeated, r.missing = false, map[string]bool{}
		err = r.makePass(ctx, job, p)
		newest = cmp.Or(newest, r.repeated)
	}
	if err != nil {
		return err
	}
	return r.propose(ctx, &ledger.ReportRepair{Revision: r.revision, Newest: cmp.Or(newest, r.agreed), Done: true})
}

// checkStart ends the repair, and keeps the region stopped, if the loss begins long before the period. Most of those
// older movements would get no alarm.
func (r *run) checkStart(ctx context.Context, p *period) error {
	lost := 0
	for _, t := range p.older {
		e, found, err := r.examine(ctx, t.id)
		if err != nil {
			return err
		}
		if e == nil && found.State == adapters.HoldNone || e != nil && e.lack == nil && e.compare(found).Capture > 0 {
			lost++
		}
	}
	if lost < olderMax/2 {
		return nil
	}
	stop := &ledger.MarkCore{Lacks: &ledger.CoreMark{Placed: ledger.InterruptedRepair}, Revision: r.revision}
	return cmp.Or(r.propose(ctx, stop), errTooLate)
}

// makePass first frees money, and then places the lost holds in their original order. The wallets hold the rest of
// their money only after the repair has ended.
func (r *run) makePass(ctx context.Context, job *leader.Job, p *period) error {
	job.SetProgress(0, int64(len(p.wallets)+len(p.orphans)+2*len(p.holds)+len(p.premiums)))
	for _, s := range []step{
		{p.wallets, r.repairWallet},
		{p.orphans, r.repairOrphan},
		{p.holds, r.repairSurviving},
		{p.holds, r.repairMissing},
		{p.premiums, r.repairPremium},
	} {
		for page := range slices.Chunk(s.tasks, pageMax) {
			r.report, r.confirmed = ledger.ReportRepair{Revision: r.revision}, nil
			err := r.workOnPage(ctx, page, s.work)
			if err == nil && len(r.report.Gaps)+len(r.report.Covers) > 0 {
				err = r.propose(ctx, &r.report)
			}
			if err == nil && len(r.confirmed) > 0 && r.Ledger.InForce().Format >= ledger.FormatResults {
				err = r.propose(ctx, &ledger.MarkCore{Confirmed: r.confirmed})
			}
			if err = cmp.Or(err, job.Yield(ctx, len(page))); err != nil {
				return err
			}
		}
	}
	return nil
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

// confirm adds the mark of a write, because the marks from before the repair no longer count.
func (r *run) confirm(m ledger.CoreMark) {
	r.note(func(*ledger.ReportRepair) {
		if m != (ledger.CoreMark{}) && len(r.confirmed) < record.ListMax {
			r.confirmed = append(r.confirmed, m)
		}
	})
}

// isRecent reports whether a write may not have been read back before the repair.
func (r *run) isRecent(at time.Time) bool {
	return r.Ledger.InForce().CoreLoss.LastRepair().Began.Sub(at) < 2*readBackAfter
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
		if prober, ok := r.Core.(adapters.Prober); ok {
			limited, cancel := context.WithTimeout(ctx, probeWait)
			r.await(limited, prober.Probe)
			cancel()
		}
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
