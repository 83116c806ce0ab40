// Package recovery rebuilds the data that a restored region has lost, using its core system and its peer regions
//
//
// The leader reads each source, converts its records into facts, and writes the facts to the Raft log. The ledger
// decides how they change the state. Every step is idempotent, so a new leader restarts an unfinished source. ADR 23
// explains the design.
package recovery

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"
	"golang.org/x/sync/semaphore"

	"gongji/adapters"
	"gongji/consensus"
	"gongji/federation"
	"gongji/gateway/internal/audit/archive"
	"gongji/gateway/internal/fsm/leader"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
	"gongji/gateway/internal/support/record"
)

const (
	retryEvery = time.Second
	// lastCallsWait lets the last calls of old nodes to the core system end.
	lastCallsWait = 3 * time.Second
	// oldNodesWait lets old nodes see the new generation, even if one of their calls for it fails.
	oldNodesWait = 12 * time.Second
	// closedWait lets a closed region that is still running respond.
	closedWait = 10 * time.Minute
	// peersMax peers are read at the same time, so that those that do not respond delay the others very little.
	peersMax = 32
	// Only largeMax of those readings may exceed largeBytes, which bounds the memory.
	largeMax, largeBytes = 4, 1 << 20
)

var errNotResumed = errors.New("recovery: the peer's operators have not resumed the link")

// Rebuilder works for one node. It is safe for concurrent use.
type Rebuilder struct {
	Self   federation.Region
	Log    consensus.Log
	Ledger *ledger.Ledger
	Sealer federation.Sealer
	Core   adapters.Core // nil with a Book
	// CheckCore returns an error if Core is not the system that has the region's holds.
	CheckCore func(ctx context.Context) error
	// FindMissing returns the mark for a stop if Core lacks a write. Without it, the recovery looks for no loss.
	FindMissing func(ctx context.Context, mark ledger.CoreMark) (ledger.CoreMark, error)
	// FindAccount looks up a stored identity in Core.
	FindAccount func(ctx context.Context, sealed []byte) (ledger.Facts, error)
	// Archives has the messages that have left the state.
	Archives archive.Folder
	// Ask brings a query to the peer's Answer, and returns the response.
	Ask func(ctx context.Context, peer federation.Region, query []byte) ([]byte, error)
	// Leftovers returns the holds and grants that a peer's records name since the backup, and whether all were read.
	Leftovers func(peer federation.Region) ([]string, bool)
	Now       func() time.Time
	NewEpoch  func() uint64
	CoreCall  time.Duration // the time limit of one call to the core system
	CoreCalls int           // how many statuses are queried at the same time
	Logger    *slog.Logger
}

// Run reads the pending sources until ctx ends: first the core system, and then the peers. The leader calls it.
func (r *Rebuilder) Run(ctx context.Context) error {
	var work errgroup.Group
	var busy sync.Map
	work.SetLimit(peersMax)
	large := semaphore.NewWeighted(largeMax)
	for ; ctx.Err() == nil; leader.Pause(ctx, retryEvery) {
		history := r.Ledger.InForce().History
		if history.Stage == ledger.StageRestored {
			continue
		}
		if history.IsPending(r.Self) {
			r.rebuildFrom(ctx, &history, r.Self, nil)
			continue
		}
		for _, peer := range history.Unsettled {
			if !history.IsPending(peer) && r.Ledger.InForce().IsPeer(peer) {
				continue
			}
			if _, running := busy.LoadOrStore(peer, true); !running {
				work.Go(func() error {
					defer busy.Delete(peer)
					slot := &largeSlot{slots: large}
					defer slot.release()
					r.rebuildFrom(ctx, &history, peer, slot)
					return nil
				})
			}
		}
	}
	return work.Wait()
}

// rebuildFrom makes one attempt to read a source, and records the result.
func (r *Rebuilder) rebuildFrom(
	ctx context.Context, history *ledger.History, region federation.Region, slot *largeSlot,
) {
	source, err := leader.FindInOwnState(r.Log, r.Ledger, ledger.View.Source, region)
	found := &facts{self: r.Self, ambiguous: map[string]bool{}}
	report := &ledger.ReportSource{Generation: history.Generation, Source: region}
	switch {
	case err != nil:
	case region != r.Self && !r.Ledger.InForce().IsPeer(region):
		report.Removed = true
	case !source.Rebuilt.IsZero():
		return // another attempt has just finished
	case region == r.Self:
		err = r.readCore(ctx, history, found)
	default:
		report.Rejected, err = r.readPeer(ctx, history, &source, found, slot)
		if r.isGone(history, region, err) {
			report.Removed, found, err = true, &facts{}, nil
		}
		report.Restarted = found.restarted
		if err == nil {
			err = r.findCoreLoss(ctx, found)
		}
	}
	if err == nil {
		err = r.proposeFacts(ctx, report, found)
	}
	if slices.Contains(history.Opaque, region) {
		report.Suspects, report.Scanned = r.Leftovers(region)
	}
	r.reportResult(ctx, report, &source, err)
}

// isGone reports whether the recovery stops waiting for a peer that it has failed to read. That is a closed region that
// has been silent for closedWait, and for which nothing waits.
func (r *Rebuilder) isGone(history *ledger.History, peer federation.Region, failure error) bool {
	if failure == nil || errors.Is(failure, errNotResumed) || r.Now().Sub(history.Began) < closedWait {
		return false
	}
	in := r.Ledger.InForce()
	retired, err := leader.ReadOwnState(r.Log, r.Ledger, func(v ledger.View) (bool, error) {
		return v.IsRetired(&in, peer)
	})
	return retired && err == nil
}

// reportResult writes the result of an attempt to the log, unless the log already has it.
func (r *Rebuilder) reportResult(ctx context.Context, report *ledger.ReportSource, source *ledger.Source, err error) {
	switch {
	case errors.Is(err, errNotResumed):
		report.Waits = ledger.WaitsOperators
	case err != nil:
		report.Waits = ledger.WaitsUnreachable
	}
	if ctx.Err() != nil || report.Waits != "" && report.Waits == source.Waits && (!report.Scanned || source.Scanned) {
		return
	}
	if report.Waits != "" {
		r.Logger.WarnContext(ctx, "the recovery is waiting for a source; retrying",
			slog.String("source", string(report.Source)), slog.String("error", err.Error()))
	}
	_ = r.propose(ctx, report) // the next attempt repeats it
}

func (r *Rebuilder) proposeFacts(ctx context.Context, report *ledger.ReportSource, found *facts) error {
	job := leader.BeginJob(r.Log, "storing of recovered records", "写入恢复的记录")
	defer job.End()
	store := func(page *ledger.Rebuild) error {
		page.Generation, page.Source = report.Generation, report.Source
		count := len(page.Covers) + len(page.Holds) + len(page.Legs) + len(page.Refunds) + len(page.Grants)
		return errors.Join(r.propose(ctx, page), job.Yield(ctx, count))
	}
	hasChanged := func(f ledger.CoverFacts) bool { return found.covers.byID[f.GrantID] != nil }
	for _, data := range found.sameCovers {
		var page ledger.Rebuild
		if err := record.Decode(data, &page); err != nil {
			return err
		}
		if err := store(&ledger.Rebuild{Covers: slices.DeleteFunc(page.Covers, hasChanged)}); err != nil {
			return err
		}
	}
	for _, page := range found.makePages() {
		if err := store(page); err != nil {
			return err
		}
	}
	return r.proposeNotes(ctx, job, report.Generation, found)
}

func (r *Rebuilder) propose(ctx context.Context, c state.Command) error {
	out, err := leader.Propose(ctx, r.Log, c)
	if err == nil && out.Code != "" {
		return fmt.Errorf("recovery: the state machine rejected %T: %s", c, out.Code)
	}
	return err
}
