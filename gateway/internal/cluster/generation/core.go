package generation

// This file checks that the core system is the one that has the region's holds. Another one could not return the held
// money, and it would execute a retried call a second time.

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"gongji/adapters"
	"gongji/consensus"
	"gongji/gateway/internal/domain/hold"
	"gongji/gateway/internal/fsm/leader"
	"gongji/gateway/internal/fsm/ledger"
)

// coreCheck is what a node has found out about its core system.
type coreCheck struct {
	turn    chan struct{} // allows one check at a time
	changes atomic.Uint64 // how often the core system has shown another history, or has come back
	last    atomic.Pointer[coreFinding]
	passed  passedMarks // Only the holder of the turn uses it.
}

// occasion identifies the circumstances of a check. Its result does not apply to another one: a region may have got
// its first holds under another leader, and the address may now lead to another system.
type occasion struct {
	lead    consensus.Leadership
	changes uint64
	loss    uint64       // the revision of the ledger.CoreLoss
	stage   ledger.Stage // The core system may have been restored too, while a restored gateway was waiting.
}

// coreFinding is the result of a check.
type coreFinding struct {
	occasion

	isOther  bool         // new_core has accepted a system without the region's holds
	isOld    bool         // RecheckCore has asked for another check
	mismatch error        // nil if the core system is accepted
	holds    *knownHolds  // kept after a mismatch, because reading them visits every hold
	expected *expectation // kept too, because calls that were under way can still change the mark
}

// knownHolds describes the holds that a core system has confirmed to this region.
type knownHolds struct {
	samples    []string // references
	unfinished int      // holds, refunds, wallets and premiums for which that core system must still be called
	examples   []string // the IDs of the first unfinished ones
}

const (
	examplesMax = 20
	coreEvery   = 10 * time.Second // between two checks of a leader
)

func (h *knownHolds) addUnfinished(id string) {
	if h.unfinished++; len(h.examples) < examplesMax {
		h.examples = append(h.examples, id)
	}
}

// currentFinding returns nil if the core system has not been checked on this occasion.
func (k *Keeper) currentFinding() (*coreFinding, occasion) {
	in := k.Ledger.InForce()
	now := occasion{changes: k.core.changes.Load(), loss: in.CoreLoss.Revision, stage: in.History.Stage}
	for _, f := range k.fences {
		if counter, ok := f.Records.(adapters.LossCounter); ok {
			now.changes += counter.CountLosses()
		}
	}
	now.lead, _ = k.Log.Leadership()
	if last := k.core.last.Load(); last != nil && last.occasion == now {
		return last, now
	}
	return nil, now
}

// CheckCore returns adapters.ErrUnavailable unless the core system may be asked about persons and money. After a
// success it returns immediately, until the leader changes, a recovery begins, or the core system may have been
// replaced.
func (k *Keeper) CheckCore(ctx context.Context) error {
	if last, _ := k.currentFinding(); last != nil && last.mismatch == nil && !last.isOld {
		return nil
	}
	return k.checkInTurn(ctx, false)
}

// DoubtCore makes the next CheckCore query the core system again.
func (k *Keeper) DoubtCore() { k.core.changes.Add(1) }

// WatchCore checks the core system regularly while this node leads, until ctx ends. Calls do not wait for these checks.
func (k *Keeper) WatchCore(ctx context.Context) {
	for leader.Pause(ctx, coreEvery); ctx.Err() == nil; leader.Pause(ctx, coreEvery) {
		if leader.Leads(k.Log) && k.Ledger.InForce().History.Stage != ledger.StageRestored {
			_ = k.checkInTurn(ctx, true) // Only a loss changes the finding.
		}
	}
}

// checkInTurn relies on the result of a check that it has waited for, unless isForced is set.
func (k *Keeper) checkInTurn(ctx context.Context, isForced bool) error {
	at := slices.IndexFunc(k.fences, func(f *fence) bool { return f.Records != nil })
	if at < 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, callMax)
	defer cancel()
	var err error
	select {
	case k.core.turn <- struct{}{}:
		// The caller may have spent most of its time waiting, and all other callers need this check to finish.
		own, stop := context.WithTimeout(context.WithoutCancel(ctx), callMax)
		err = k.verifyCore(own, k.fences[at].Place, isForced)
		stop()
		<-k.core.turn
	case <-ctx.Done():
		err = ctx.Err()
	}
	if err == nil || errors.Is(err, adapters.ErrUnavailable) {
		return err
	}
	return fmt.Errorf("%w: %w", adapters.ErrUnavailable, err)
}

// RecheckCore is CheckCore, but a follower does not rely on an earlier success. It makes no calls of its own, so a copy
// of the core system shows only when the leader has placed further holds.
func (k *Keeper) RecheckCore(ctx context.Context) error {
	if last, now := k.currentFinding(); last != nil && !now.lead.Leader {
		old := *last
		old.isOld = true
		k.core.last.CompareAndSwap(last, &old)
	}
	return k.CheckCore(ctx)
}

func (k *Keeper) verifyCore(ctx context.Context, p Place, isForced bool) error {
	last, now := k.currentFinding()
	next := &coreFinding{occasion: now}
	switch {
	case last == nil:
	case last.mismatch != nil || last.isOld:
		next.holds, next.expected = last.holds, last.expected
	case !isForced:
		return nil
	}
	if in := k.Ledger.InForce(); in.CoreLoss.IsRepairing() {
		return k.awaitRepair(ctx, in)
	}
	err := k.compareCore(ctx, p, next)
	if err != nil && !errors.Is(err, errOtherCore) {
		return err
	}
	if next.mismatch = err; err != nil && (last == nil || last.mismatch == nil) {
		k.Logger.ErrorContext(ctx, "this node is not using the core system", slog.String("reason", err.Error()),
			slog.String("unfinished", strings.Join(cmp.Or(next.holds, new(knownHolds)).examples, " ")))
	}
	k.core.last.Store(next)
	return err
}

func (k *Keeper) compareCore(ctx context.Context, p Place, finding *coreFinding) error {
	var err error
	if finding.expected == nil || !finding.lead.Leader {
		finding.expected, err = leader.ReadOwnState(k.Log, k.Ledger, readExpectation)
	}
	if err != nil {
		return err
	}
	e := finding.expected
	lacks, err := k.findLoss(ctx, e)
	// A system that has the newest hold is the right one, and so is one that operators have approved for a repair.
	// Any system can know a hold from its release.
	isReleased := e.placed == e.mark.Ended && e.mark.Captured == 0
	isKnown := lacks == ledger.CoreMark{} && (e.placed != "" && !isReleased || len(e.loss.Repairs) > 0)
	if err == nil && !isKnown {
		err = k.compareHolds(ctx, p, finding)
	}
	if err != nil {
		return err
	}
	return k.compareNewest(ctx, p, finding, lacks)
}

// compareHolds accepts a core system that has any one of the sampled holds, or the region's history. One hold is
// enough, because an earlier change of the core system may have lost the oldest. In a recovery the history is not
// enough: the backup may be older than such a change, and this system would not show what was paid.
func (k *Keeper) compareHolds(ctx context.Context, p Place, finding *coreFinding) error {
	first, err := leader.ReadOwnState(k.Log, k.Ledger, readFirstHold)
	if err != nil || len(first) == 0 {
		return err
	}
	if found, failed := p.hasAnyHold(ctx, first); found || failed != nil {
		return failed
	}
	g, unread := p.readGeneration(ctx)
	h := k.Ledger.InForce().History
	hasHistory := unread == nil && h.ID != "" && g.History == h.ID
	if hasHistory && !h.InRecovery() {
		return nil
	}
	if finding.holds == nil {
		if finding.holds, err = leader.ReadOwnState(k.Log, k.Ledger, readAllHolds); err != nil {
			return err
		}
	}
	found, err := p.hasAnyHold(ctx, finding.holds.samples)
	switch {
	case found || err != nil:
		return err
	case unread != nil && !errors.Is(unread, adapters.ErrUnsupported):
		return unread
	case finding.holds.unfinished > 0 && !hasHistory: // The region's own database can be older than its first hold.
		return unfinishedInCore(finding.holds.unfinished)
	case !k.NewCore():
		return errUndeclaredCore
	}
	k.Logger.WarnContext(ctx, "accepted a core system without the region's earlier holds, because new_core is set")
	finding.isOther = true
	return nil
}

// hasAnyHold does not count a reference that the core system knows only from a release.
func (p Place) hasAnyHold(ctx context.Context, refs []string) (bool, error) {
	for _, ref := range refs {
		if h, err := p.Records.Status(ctx, ref); err != nil || h.Held > 0 {
			return err == nil, err
		}
	}
	return false, nil
}

// isConfirmed reports whether a core system has placed a hold. A recovered hold without an account may exist only in a
// peer's claim.
func isConfirmed(h *ledger.HoldRecord) bool { return h.InCore && !h.Placed.IsZero() && h.Account != "" }

// findConfirmedRef returns the reference of a hold that a core system has placed for a wallet, or "".
func findConfirmedRef(c *ledger.Cover) string {
	if len(c.Holds) == 0 || len(c.Holds) == 1 && c.Call == hold.CallHold {
		return ""
	}
	return c.ListRefs()[0]
}

// readFirstHold returns the reference of one confirmed hold, if the region has any.
func readFirstHold(v ledger.View) ([]string, error) {
	var refs []string
	err := v.Holds(func(h *ledger.HoldRecord) bool {
		if isConfirmed(h) {
			refs = append(refs, h.ID)
		}
		return len(refs) == 0
	})
	if err != nil || len(refs) > 0 {
		return refs, err
	}
	err = v.Covers(func(c *ledger.Cover) bool {
		if ref := findConfirmedRef(c); ref != "" {
			refs = append(refs, ref)
		}
		return len(refs) == 0
	})
	return refs, err
}

// readAllHolds samples the oldest and the newest hold of a payment, and one hold of a wallet. It does not count a hold
// that still waits for its payer's account, because no money can have moved for it.
func readAllHolds(v ledger.View) (*knownHolds, error) {
	known := &knownHolds{}
	var ends []*ledger.HoldRecord // the oldest and the newest
	err := v.Holds(func(h *ledger.HoldRecord) bool {
		if isConfirmed(h) {
			ends = append(ends, h)
			slices.SortFunc(ends, func(a, b *ledger.HoldRecord) int { return a.Placed.Compare(b.Placed) })
			ends = append(ends[:1], ends[len(ends)-1])
		}
		if h.InCore && (h.Checked && !h.State.Final() || h.Refunding > 0) {
			known.addUnfinished(h.ID)
		}
		return true
	})
	err = errors.Join(err, v.Covers(func(c *ledger.Cover) bool {
		if ref := findConfirmedRef(c); ref != "" && len(known.samples) == 0 {
			known.samples = append(known.samples, ref)
		}
		if len(c.Holds) > 0 {
			known.addUnfinished(c.GrantID)
		}
		return true
	}))
	if err = errors.Join(err, known.addPremiums(v)); err != nil {
		return nil, err
	}
	for _, h := range ends {
		known.samples = append(known.samples, h.ID)
	}
	return known, nil
}

// addPremiums adds the premiums that are being registered in the core system.
func (h *knownHolds) addPremiums(v ledger.View) error {
	for _, key := range v.DuePremiums() {
		p, err := v.Premium(key)
		if err != nil {
			return err
		}
		if p != nil && p.State == ledger.StatePaying {
			h.addUnfinished(p.PaymentID)
		}
	}
	return nil
}
