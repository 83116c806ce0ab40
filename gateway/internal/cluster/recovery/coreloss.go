package recovery

// This file handles a core system that has lost data together with the gateway. The recovery only records
// what was confirmed. The accounts stay stopped, and the ordinary repair then repeats what they lack.

import (
	"context"
	"errors"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"gongji/adapters"
	"gongji/gateway/internal/cluster/corerepair"
	"gongji/gateway/internal/cluster/generation"
	"gongji/gateway/internal/domain/hold"
	"gongji/gateway/internal/domain/refund"
	"gongji/gateway/internal/fsm/leader"
	"gongji/gateway/internal/fsm/ledger"
)

// newestEntries is how many of the core system's last entries become marks. One would do if they had a total order.
const newestEntries = 16

var errCoreChanged = errors.New("recovery: the core system has changed while it was read")

// admitCore returns an error unless the core system is complete, or can be repaired after the recovery. The result is
// the state in which that was found.
func (r *Rebuilder) admitCore(ctx context.Context) (ledger.CoreLoss, error) {
	err := r.CheckCore(ctx)
	loss := r.Ledger.InForce().CoreLoss
	if !errors.Is(err, generation.ErrRepairable) || r.Ledger.InForce().Format < ledger.FormatResults {
		return loss, err
	}
	return r.continueWithLoss(ctx, loss, loss.Lacks)
}

// continueWithLoss stores a loss that the recovery leaves to the repair.
func (r *Rebuilder) continueWithLoss(
	ctx context.Context, loss ledger.CoreLoss, lacks ledger.CoreMark,
) (ledger.CoreLoss, error) {
	if !loss.IsRecovering {
		if err := r.propose(ctx, &ledger.MarkCore{Lacks: &lacks, Revision: loss.Revision, IsRecovering: true}); err != nil {
			return loss, err
		}
	}
	if loss = r.Ledger.InForce().CoreLoss; !loss.IsRecovering {
		return loss, errCoreChanged
	}
	return loss, nil
}

// findCoreLoss stops the accounts if the core system lacks a movement that this region has reported to a peer.
func (r *Rebuilder) findCoreLoss(ctx context.Context, found *facts) error {
	in := r.Ledger.InForce()
	canRepair := r.FindMissing != nil && corerepair.IsPossible(r.Core) && in.Format >= ledger.FormatResults
	if !canRepair || in.CoreLoss.LeavesToRepair() {
		return nil
	}
	marks, err := leader.ReadOwnState(r.Log, r.Ledger, func(v ledger.View) ([]ledger.CoreMark, error) {
		return found.listUnseen(v, ledger.Latest(in.CoreLoss.LastExcuse(), in.ArchivedBefore))
	})
	if err != nil || len(marks) == 0 {
		return err
	}
	loss, err := r.admitCore(ctx)
	for i := 0; i < len(marks) && err == nil && !loss.IsRecovering; i++ {
		within, cancel := context.WithTimeout(ctx, r.CoreCall)
		var lacks ledger.CoreMark
		lacks, err = r.FindMissing(within, marks[i])
		if cancel(); lacks != (ledger.CoreMark{}) {
			loss, err = r.continueWithLoss(ctx, loss, lacks)
		}
	}
	return err
}

// listUnseen returns the marks of the reported movements that neither the backup nor the core system has shown. It
// leaves out those before a time.
func (f *facts) listUnseen(v ledger.View, excused time.Time) ([]ledger.CoreMark, error) {
	var marks []ledger.CoreMark
	var failed error
	for _, said := range f.holds.list {
		h, err := v.Hold(said.ID)
		switch failed = errors.Join(failed, err); {
		case h != nil && (h.State.Final() || !h.InCore), !ledger.Latest(said.PlacedAt, said.EndedAt).After(excused):
		case hold.ParseEnd(said.End) != 0:
			marks = append(marks, ledger.CoreMark{Ended: said.ID, Captured: said.Captured})
		case said.Placed > 0 && (h == nil || h.Placed.IsZero()):
			marks = append(marks, ledger.CoreMark{Placed: said.ID})
		}
	}
	for _, said := range f.refunds.list {
		h, err := v.Hold(said.HoldID)
		r, unread := v.Return(ledger.ReturnKey(said.HoldID, said.RefundID))
		debt, unknown := v.CoreLack(said.HoldID) // A refund that has canceled it has no credit.
		isCredited := debt == nil && said.State == refund.Done.String() && said.Code == "" && said.At.After(excused)
		if isCredited && h != nil && h.InCore && (r == nil || !r.State.Final()) {
			credit := &ledger.ReturnRecord{Return: refund.Return{RefundID: said.RefundID, Amount: said.Amount}}
			var mark ledger.CoreMark
			mark, err = v.MarkRefund(h, credit, excused)
			marks = append(marks, mark)
		}
		failed = errors.Join(failed, err, unread, unknown)
	}
	return marks, failed
}

// markNewest marks the core system's last writes, because the region may make no newer one before they are lost.
func (c *coreReading) markNewest(ctx context.Context) error {
	if c.FindMissing == nil || c.Ledger.InForce().Format < ledger.FormatResults {
		return nil
	}
	var refs []string
	for i := len(c.entries) - 1; i >= 0 && len(refs) < newestEntries; i-- {
		ref := c.entries[i].Ref
		if c.entries[i].Kind == adapters.KindRefund {
			ref = (&ledger.PairMovement{ID: ref}).HoldID()
		}
		if ledger.RegionOfID(ref).Valid() {
			refs = ledger.AppendOnce(refs, ref)
		}
	}
	slices.Reverse(refs)
	refs = append(refs, c.released[max(0, len(c.released)-newestEntries):]...)
	marks := make([]ledger.CoreMark, len(refs))
	var calls errgroup.Group
	for i, ref := range refs {
		calls.Go(func() error {
			return c.callCore(ctx, func(ctx context.Context) error {
				found, err := c.Core.Status(ctx, ref)
				marks[i] = corerepair.MarkOf(ref, found)
				return err
			})
		})
	}
	if err := calls.Wait(); err != nil {
		return err
	}
	marks = slices.DeleteFunc(marks, func(m ledger.CoreMark) bool { return m == ledger.CoreMark{} })
	return c.propose(ctx, &ledger.MarkCore{Confirmed: marks})
}

// isConfirmed reports whether the backup has a backing hold as placed. c may be nil.
func isConfirmed(c *ledger.Cover, number int) bool {
	if c == nil {
		return false
	}
	at := slices.IndexFunc(c.Holds, func(h ledger.CoverHold) bool { return h.Number == number })
	return at >= 0 && (at < len(c.Holds)-1 || c.Call != hold.CallHold)
}

// dropOutdatedWallets leaves those wallets to the repair. What the core system has of them is older than the backup, so
// it shows no payment of the lost interval. A wallet with a newer backing hold is kept, because a repair in that
// interval has already replaced the missing ones.
func (c *coreReading) dropOutdatedWallets() {
	covers := &c.found.covers
	covers.list = slices.DeleteFunc(covers.list, func(f *ledger.CoverFacts) bool {
		return c.outdated[f.GrantID] && len(c.placed[f.GrantID]) == 0
	})
}
