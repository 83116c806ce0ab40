package generation

// This file checks that the core system has the newest operations that it has confirmed, and the history that it once
// stored. A copy of the right database has the region's older holds too.

import (
	"context"
	"errors"

	"gongji/adapters"
	"gongji/gateway/internal/fsm/leader"
	"gongji/gateway/internal/fsm/ledger"
)

// expectation is what the state says about the core system.
type expectation struct {
	mark   ledger.CoreMark
	placed string // the newest hold
	blank  bool
}

// readExpectation uses the newest open hold in a state whose holds are all older than the mark.
func readExpectation(v ledger.View) (*expectation, error) {
	mark, err := v.CoreMark()
	blank, failed := v.IsBlank()
	e := &expectation{mark, mark.Placed, blank}
	if err = errors.Join(err, failed); err != nil || e.placed != "" || mark.Reset {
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

// compareNewest accepts a core system that lacks something only if operators have declared it.
func (k *Keeper) compareNewest(ctx context.Context, p Place, e *expectation) error {
	missing, err := p.findMissing(ctx, e)
	mismatch := outdatedCore(missing)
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
	case err != nil || missing == "":
		return err
	case !k.NewCore():
		return mismatch
	}
	k.Logger.WarnContext(ctx, "accepted a core system without the region's newest records, because new_core is set")
	return k.proposeMark(ctx, &ledger.MarkCore{Forget: &e.mark})
}

// findMissing returns the reference of a hold that the core system lacks, or has in an earlier state.
func (p Place) findMissing(ctx context.Context, e *expectation) (string, error) {
	if e.placed != "" {
		h, err := p.Records.Status(ctx, e.placed)
		if err != nil || h.Held == 0 && h.State != adapters.HoldReleased {
			return e.placed, err
		}
	}
	if m := &e.mark; m.Ended != "" {
		h, err := p.Records.Status(ctx, m.Ended)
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
