package generation

// This file checks that the core system has the newest operations that it has confirmed, and the history that it once
// stored. A copy of the right database has the region's older holds too.

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"golang.org/x/sync/errgroup"

	"gongji/adapters"
	"gongji/gateway/internal/fsm/leader"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
)

// expectation is what the state says about the core system.
type expectation struct {
	mark   ledger.CoreMark
	placed string // the newest hold
	blank  bool
	loss   ledger.CoreLoss
}

// readExpectation uses the newest open hold in a state whose holds are all older than the mark.
func readExpectation(v ledger.View) (*expectation, error) {
	mark, err := v.CoreMark()
	blank, failed := v.IsBlank()
	loss, unread := state.Value[ledger.CoreLoss](v.State, state.KeyMeta, ledger.MetaCoreLoss)
	e := &expectation{mark: mark, placed: mark.Placed, blank: blank, loss: loss}
	if err = errors.Join(err, failed, unread); err != nil || e.placed != "" || mark.Reset {
		return e, err
	}
	var newest *ledger.HoldRecord
	err = v.VisitOpen(ledger.OpenVisitors{Holds: func(h *ledger.HoldRecord) bool {
		if isConfirmed(h) && (newest == nil || h.Placed.After(newest.Placed)) {
			newest, e.placed = h, h.ID
		}
		return true
	}})
	return e, err
}

// passedMarks are what earlier checks have found. Calls to an outdated system replace the state's mark, so the next
// check looks for these too. A release proves little, so the last capture is kept until there is another.
type passedMarks struct {
	revision               uint64 // of the ledger.CoreLoss
	placed, ended, capture ledger.CoreMark
}

// listMarks returns a mark for each of the newest movements.
func (e *expectation) listMarks() (ledger.CoreMark, ledger.CoreMark) {
	return ledger.CoreMark{Placed: e.placed},
		ledger.CoreMark{Ended: e.mark.Ended, Captured: e.mark.Captured, Refunded: e.mark.Refunded}
}

// compareNewest accepts a core system that lacks something only if operators have declared it.
func (k *Keeper) compareNewest(ctx context.Context, p Place, finding *coreFinding, lacks ledger.CoreMark) error {
	e := finding.expected
	missing := cmp.Or(lacks.Placed, lacks.Ended, lacks.Voided, lacks.Returned, lacks.Premium)
	mismatch := p.describeOutdated(missing, k.Ledger.InForce())
	if missing == "" && e.placed == "" && e.mark.Fenced && !e.blank {
		g, unread := p.readGeneration(ctx)
		if unread != nil && !errors.Is(unread, adapters.ErrUnsupported) {
			return unread
		}
		if own := k.Ledger.InForce().History.ID; g.History != own {
			missing, mismatch = own, errHistoryGone
		}
	}
	switch {
	case missing == "":
		passed := &k.core.passed
		if passed.placed, passed.ended = e.listMarks(); passed.ended.Captured > 0 {
			passed.capture = passed.ended
		}
		return k.storeLoss(ctx, e, lacks)
	case !k.NewCore():
		return cmp.Or(k.storeLoss(ctx, e, lacks), mismatch)
	}
	k.Logger.WarnContext(ctx, "accepted a core system without the region's newest records, because new_core is set")
	k.core.passed = passedMarks{}
	return k.proposeMark(ctx, &ledger.MarkCore{Forget: &e.mark, IsOther: finding.isOther})
}

// findLoss returns the first mark that the core system lacks, or the zero value. Payments may be waiting, so it queries
// all marks at the same time.
func (k *Keeper) findLoss(ctx context.Context, e *expectation) (ledger.CoreMark, error) {
	passed := &k.core.passed
	if passed.revision != e.loss.Revision {
		*passed = passedMarks{revision: e.loss.Revision}
	}
	placed, ended := e.listMarks()
	// The first missing mark is stored. A capture comes early, because no delayed release can satisfy it.
	marks := []ledger.CoreMark{e.loss.Lacks, passed.capture, ended, placed, passed.ended, passed.placed}
	missing := make([]ledger.CoreMark, len(marks))
	var calls errgroup.Group
	for i, mark := range marks {
		if slices.Index(marks, mark) == i && mark != (ledger.CoreMark{}) {
			calls.Go(func() error {
				var err error
				missing[i], err = k.FindMissing(ctx, mark)
				return err
			})
		}
	}
	if err := calls.Wait(); err != nil {
		return ledger.CoreMark{}, err
	}
	return cmp.Or(missing...), nil
}

// storeLoss writes a loss to the log, so that the next leader stops too. An empty mark ends the stop.
func (k *Keeper) storeLoss(ctx context.Context, e *expectation, lacks ledger.CoreMark) error {
	if lacks == e.loss.Lacks {
		return nil
	}
	return k.proposeMark(ctx, &ledger.MarkCore{Lacks: &lacks, Revision: e.loss.Revision})
}

// awaitRepair stops all other calls while a repair runs. A gateway that was restored from a backup of that time cannot
// continue the repair, because it may have lost the operators' later decisions. It stays stopped until the next one.
func (k *Keeper) awaitRepair(ctx context.Context, in ledger.InForce) error {
	if !in.History.InRecovery() {
		return errRepairing
	}
	end := &ledger.MarkCore{Lacks: &ledger.CoreMark{Placed: ledger.InterruptedRepair}, Revision: in.CoreLoss.Revision}
	return cmp.Or(k.proposeMark(ctx, end), errRepairing)
}

// noteFenced records that the core system has the region's history.
func (k *Keeper) noteFenced(ctx context.Context) error {
	mark, err := leader.ReadOwnState(k.Log, k.Ledger, ledger.View.CoreMark)
	if err != nil || mark.Fenced {
		return err
	}
	return k.proposeMark(ctx, &ledger.MarkCore{Fenced: true})
}

func (k *Keeper) proposeMark(ctx context.Context, c *ledger.MarkCore) error {
	if !leader.Leads(k.Log) {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, callMax)
	defer cancel()
	_, err := leader.Propose(ctx, k.Log, c)
	return err
}
