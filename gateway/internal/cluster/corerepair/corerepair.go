// Package corerepair compares a core system with the log, and repeats the movements that the core system has lost
// . It uses only the adapter's contract, and every reference comes from the log. A repair can therefore be
// interrupted at any point, and a new leader begins it again.
//
// marks.go looks for a single write, and readback.go does that for the recent ones.
// expected.go says what the core system should have of one hold, and period.go finds the holds, wallets and premiums
// of a period. compare.go counts the differences for the approvers. run.go orders the repair, whose calls are in
// holds.go, wallets.go, orphans.go and premiums.go.
package corerepair

import (
	"context"
	"log/slog"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"gongji/adapters"
	"gongji/consensus"
	"gongji/gateway/internal/fsm/leader"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/vault"
)

const (
	pageMax = 256 // records in one page of a job
	// triesMax is how often a call is made without a result before it counts as failed.
	triesMax  = 5
	retryWait = 500 * time.Millisecond
)

// Repairer works for one node. It is safe for concurrent use.
type Repairer struct {
	Log       consensus.Log
	Ledger    *ledger.Ledger
	Vault     *vault.Vault
	Core      adapters.Core
	CoreCall  time.Duration // the limit of one call
	CoreCalls int           // how many calls may be in progress
	Now       func() time.Time
	Logger    *slog.Logger
	// KeepsAmounts is set once the core system has shown the amount of a released hold, which the conformance check does
	// not require. From then on, a released hold without an amount is one that was lost before its release.
	KeepsAmounts *atomic.Bool
	// Prepare adds the benefit year and the note with which a hold or a refund was first sent. The refund may be nil.
	Prepare func(ctx context.Context, h *ledger.HoldRecord, r *ledger.ReturnRecord) (context.Context, error)
}

// IsPossible reports whether a region can repair its core system. If that system has no native holds, the money of a
// hold has never left the account, and the contract cannot show which debits are missing.
func IsPossible(core adapters.Core) bool {
	return core != nil && core.Capabilities().NativeHolds
}

// read reads this node's own state.
func (r *Repairer) read(read func(ledger.View) error) error {
	return r.Log.ReadStale(func(s consensus.Reader) error { return read(r.Ledger.View(s)) })
}

// call makes one call to the core system, within its time limit.
func (r *Repairer) call(ctx context.Context, call func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(ctx, r.CoreCall)
	defer cancel()
	return call(ctx)
}

// retry repeats a call until the core system responds, at most triesMax times.
func (r *Repairer) retry(ctx context.Context, call func(context.Context) error) error {
	err := r.call(ctx, call)
	for try := 1; try < triesMax && !isAnswer(err) && ctx.Err() == nil; try++ {
		leader.Pause(ctx, retryWait)
		err = r.call(ctx, call)
	}
	return err
}

// isAnswer reports whether a call has succeeded or was rejected.
func isAnswer(err error) bool { return err == nil || adapters.ReasonOf(err) != "" }

func (r *Repairer) readStatus(ctx context.Context, ref string) (adapters.Hold, error) {
	var found adapters.Hold
	err := r.retry(ctx, func(ctx context.Context) error {
		var failed error
		found, failed = r.Core.Status(ctx, ref)
		return failed
	})
	return found, err
}

// workOnPage does the work of a page's tasks. Tasks of different accounts run in parallel, and those of one account in
// their order.
func (r *Repairer) workOnPage(ctx context.Context, page []task, work func(context.Context, task) error) error {
	byAccount := map[string][]task{}
	for _, t := range page {
		byAccount[t.account] = append(byAccount[t.account], t)
	}
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(r.CoreCalls)
	for _, first := range page {
		tasks := byAccount[first.account]
		delete(byAccount, first.account)
		group.Go(func() error {
			for _, t := range tasks {
				if err := work(ctx, t); err != nil {
					return err
				}
			}
			return nil
		})
	}
	return group.Wait()
}
