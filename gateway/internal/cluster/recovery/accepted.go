package recovery

// This file handles the backing holds whose release the core system has lost. If operators have accepted that loss with
// new_core, the agency may have credited their money by hand, and a release would return it a second time.

import (
	"context"

	"gongji/adapters"
	"gongji/gateway/internal/fsm/leader"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/support/lists"
)

// isAccepted reports whether the recovery must leave an open backing hold alone. cover is nil if the wallet is lost.
// Unless its hold was placed in this interval, an earlier recovery has already released it.
func (c *coreReading) isAccepted(cover *ledger.Cover, grantID string, number int) bool {
	accepted := c.Ledger.InForce().CoreLoss.Accepted
	if cover != nil {
		return cover.HadEndedAt(accepted, number)
	}
	return !accepted.IsZero() && c.refs[ledger.FormatReserveRef(grantID, number)].placed.IsZero()
}

// reportLostAcceptances is for a backup from before an accepted loss, which it cannot know. If the core system has lost
// one of a wallet's later backing holds, each of the backup's that is still open gets an alarm.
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

// hasGap reports whether the core system has neither placed nor rejected a reference of the lost interval, although it
// has placed a later one. It ignores the references that another recovery has skipped.
func (c *coreReading) hasGap(ctx context.Context, cover *ledger.Cover) (bool, error) {
	isPlaced, newest := map[int]bool{}, 0
	for _, h := range c.placed[cover.GrantID] {
		if isPlaced[h.Number] = true; h.Number <= cover.Number+ledger.CoverNumberSkip {
			newest = max(newest, h.Number)
		}
	}
	for number := cover.Number + 1; number < newest; number++ {
		if isPlaced[number] {
			continue
		}
		var found adapters.Hold
		err := c.callCore(ctx, func(ctx context.Context) error {
			var failed error
			found, failed = c.Core.Status(ctx, ledger.FormatReserveRef(cover.GrantID, number))
			return failed
		})
		if err != nil || found.Held == 0 && found.State != adapters.HoldRefused {
			return err == nil, err
		}
	}
	return false, nil
}
