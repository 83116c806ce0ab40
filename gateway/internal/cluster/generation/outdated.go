package generation

// This file checks that the core system has the newest operations that it has confirmed, and the history that it once
// stored. A copy of the right database has the region's older holds too.

import (
	"cmp"
	"context"
	"errors"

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
	e := &expectation{mark, mark.Placed, blank, loss}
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

// newest returns the mark with the newest hold.
func (e *expectation) newest() ledger.CoreMark {
	m := e.mark
	m.Placed = e.placed
	return m
}

// compareNewest accepts a core system that lacks something only if operators have declared it.
func (k *Keeper) compareNewest(ctx context.Context, p Place, finding *coreFinding) error {
	e := finding.expected
	lacks, missing, err := k.findLoss(ctx, p, e)
	mismatch := p.describeOutdated(missing, k.Ledger.InForce().Format)
	if err == nil && missing == "" && e.placed == "" && e.mark.Fenced && !e.blank {
		g, unread := p.readGeneration(ctx)
		if unread != nil && !errors.Is(unread, adapters.ErrUnsupported) {
			return unread
		}
		if own := k.Ledger.InForce().History.ID; g.History != own {
			missing, mismatch = own, errHistoryGone
		}
	}
	switch {
	case err != nil:
		return err
	case missing == "":
		k.core.passed = *e
		return k.storeLoss(ctx, e, lacks)
	case !k.NewCore():
		return cmp.Or(k.storeLoss(ctx, e, lacks), mismatch)
	}
	k.Logger.WarnContext(ctx, "accepted a core system without the region's newest records, because new_core is set")
	k.core.passed = expectation{}
	isOther := finding.isOther && k.Ledger.InForce().Format >= ledger.FormatBills
	return k.proposeMark(ctx, &ledger.MarkCore{Forget: &e.mark, IsOther: isOther})
}

// findLoss returns the first mark that the core system lacks, and the missing reference. It also looks for the mark of
// the last check, because calls to an outdated system replace the newest one.
func (k *Keeper) findLoss(ctx context.Context, p Place, e *expectation) (ledger.CoreMark, string, error) {
	marks := []ledger.CoreMark{e.loss.Lacks, e.newest()}
	if last := &k.core.passed; k.Ledger.InForce().Format >= ledger.FormatBills &&
		last.loss.Revision == e.loss.Revision && last.newest() != e.newest() {
		marks = append(marks, last.newest())
	}
	for _, mark := range marks {
		if missing, err := FindMissing(ctx, p.Records, mark); missing != "" || err != nil {
			return mark, missing, err
		}
	}
	return ledger.CoreMark{}, "", nil
}

// storeLoss writes a loss to the log, so that the next leader stops too. An empty mark ends the stop.
func (k *Keeper) storeLoss(ctx context.Context, e *expectation, lacks ledger.CoreMark) error {
	if lacks == e.loss.Lacks || k.Ledger.InForce().Format < ledger.FormatBills {
		return nil
	}
	return k.proposeMark(ctx, &ledger.MarkCore{Lacks: &lacks, Revision: e.loss.Revision})
}

// awaitRepair stops all other calls while a repair runs. A gateway that was restored from a backup of that time cannot
// continue the repair, because it may have lost the operators' later decisions.
func (k *Keeper) awaitRepair(ctx context.Context, h ledger.History) error {
	switch {
	case !h.InRecovery():
		return errRepairing
	case !k.NewCore():
		return errRepairRestored
	}
	return cmp.Or(k.proposeMark(ctx, &ledger.MarkCore{Forget: new(ledger.CoreMark)}), errRepairRestored)
}

// FindMissing returns the reference of a mark's hold that the core system lacks, or has in an earlier state.
func FindMissing(ctx context.Context, core adapters.Records, m ledger.CoreMark) (string, error) {
	if m.Placed != "" {
		h, err := core.Status(ctx, m.Placed)
		if err != nil || h.Held == 0 && h.State != adapters.HoldReleased {
			return m.Placed, err
		}
	}
	if m.Ended != "" {
		h, err := core.Status(ctx, m.Ended)
		if err != nil || h.State == adapters.HoldOpen || h.Captured < m.Captured.Fen() || h.Refunded < m.Refunded.Fen() {
			return m.Ended, err
		}
	}
	return "", nil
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
	if k.Ledger.InForce().Format < ledger.FormatRoutine || !k.isLeader() {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, callMax)
	defer cancel()
	_, err := leader.Propose(ctx, k.Log, c)
	return err
}
