package recovery

// This file handles the backing holds whose release the core system has lost. If operators have accepted that loss with
// new_core, the agency may have credited their money by hand, and a release would return it a second time.

import (
	"context"

	"gongji/adapters"
	"gongji/gateway/internal/cluster/corerepair"
	"gongji/gateway/internal/fsm/leader"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/support/lists"
)

// isAccepted reports whether the recovery must leave an open backing hold alone. cover is nil if the wallet is lost.
func (c *coreReading) isAccepted(cover *ledger.Cover, grantID string, number int) bool {
	in := c.Ledger.InForce()
	if cover != nil {
		return cover.HadEndedAt(in.CoreLoss.Accepted, number)
	}
	// A hold from before the entries that were read has no time.
	return corerepair.IsOrphanAccepted(in, c.refs[ledger.FormatReserveRef(grantID, number)].placed)
}

// reportLostAcceptances is for a backup from before an accepted loss, which it cannot know. If the core system may have
// lost one of a wallet's later backing holds, each of the backup's that is still open gets an alarm.
func (c *coreReading) reportLostAcceptances(ctx context.Context) error {
	if !c.Core.Capabilities().RemembersRefusals {
		return nil
	}
	for _, grantID := range lists.Keys(c.placed) {
		cover, err := leader.FindInOwnState(c.Log, c.Ledger, ledger.View.Cover, grantID)
		if cover != nil {
			err = c.reportOldHolds(ctx, cover)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (c *coreReading) reportOldHolds(ctx context.Context, cover *ledger.Cover) error {
	open := c.found.covers.find(cover.GrantID, ledger.CoverFacts{GrantID: cover.GrantID}).Open
	if len(open) == 0 || open[0].Number > cover.Number {
		return nil
	}
	hasGap, err := c.hasGap(ctx, cover)
	for _, h := range open {
		if hasGap && err == nil && h.Number <= cover.Number {
			ref := ledger.FormatReserveRef(cover.GrantID, h.Number)
			err = c.propose(ctx, &ledger.RaiseAlarm{What: ledger.AlarmRecoveryIncomplete, ID: ref, Amount: h.Amount})
		}
	}
	return err
}

// hasGap reports whether the core system has released a reference of the lost interval without an entry that places
// it. It ignores the references that another recovery has skipped.
func (c *coreReading) hasGap(ctx context.Context, cover *ledger.Cover) (bool, error) {
	newest := 0
	for _, h := range c.placed[cover.GrantID] {
		if h.Number <= cover.Number+ledger.CoverNumberSkip {
			newest = max(newest, h.Number)
		}
	}
	for number := cover.Number + 1; number < newest; number++ {
		ref := ledger.FormatReserveRef(cover.GrantID, number)
		if clues := c.refs[ref]; clues != nil && !clues.placed.IsZero() {
			continue
		}
		var found adapters.Hold
		err := c.callCore(ctx, func(ctx context.Context) error {
			var failed error
			found, failed = c.Core.Status(ctx, ref)
			return failed
		})
		if err != nil || found.State == adapters.HoldReleased && found.Held == 0 {
			return err == nil, err
		}
	}
	return false, nil
}
