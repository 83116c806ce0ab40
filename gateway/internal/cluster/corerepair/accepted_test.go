package corerepair_test

// These tests have recoveries after an accepted loss, and core systems that do only what the contract requires.

import (
	"context"
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"gongji/adapters"
	"gongji/adapters/adaptertest"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/simtest/regiontest"
)

// slowLister has no index for its open holds, so a page takes longer than other calls.
type slowLister struct {
	*faultyCore

	isSlow atomic.Bool
}

func (c *slowLister) OpenHolds(ctx context.Context, cursor string) ([]adapters.OpenHold, string, error) {
	if c.isSlow.Load() {
		select {
		case <-time.After(8 * time.Second):
		case <-ctx.Done():
			return nil, "", adapters.ErrUnavailable
		}
	}
	return c.faultyCore.OpenHolds(ctx, cursor)
}

// TestSlowPagePreventsNoRepair: the region has once been restored, so each repair lists the open holds.
func TestSlowPagePreventsNoRepair(t *testing.T) {
	t.Parallel()
	core := new(slowLister)
	claims := adapters.Capabilities{NativeHolds: true, ReleaseIsFinal: true, RemembersRefusals: true}
	withCore(t, claims, func(c *faultyCore) adapters.Core { core.faultyCore = c; return core }, func(w *world) {
		core.isSlow.Store(true) // The recovery copes with that.
		w.recoverFromOwnBackup(w.home.Group.Backup())
		database, since := w.backUp()
		w.pay(0, 100_00)
		w.core.Restore(database)
		w.repair(since)
		w.wantBalance(opening - 100_00)
	})
}

// amountlessCore does not show the amount of a released hold, which is optional.
type amountlessCore struct{ *faultyCore }

func (c amountlessCore) Status(ctx context.Context, hold string) (adapters.Hold, error) {
	found, err := c.faultyCore.Status(ctx, hold)
	if found.State == adapters.HoldReleased {
		found.Held = 0
	}
	return found, err
}

// TestRightSystemEndsTheStopWithoutAmounts: the address briefly leads to a copy that lacks a canceled hold.
func TestRightSystemEndsTheStopWithoutAmounts(t *testing.T) {
	t.Parallel()
	claims := adapters.Capabilities{NativeHolds: true, ReleaseIsFinal: true, RemembersRefusals: true}
	withCore(t, claims, func(c *faultyCore) adapters.Core { return amountlessCore{c} }, func(w *world) {
		outdated, _ := w.backUp()
		w.cancel(w.hold(0, 2_00))
		passTime(time.Minute)
		right, _ := w.backUp()
		w.core.Restore(outdated)
		if passTime(time.Minute); !w.isStopped() {
			w.t.Fatal("the copy is not noticed")
		}
		w.core.Restore(right)
		if passTime(10 * time.Minute); w.isStopped() {
			w.t.Errorf("the region stays stopped, although nothing is lost: %+v", w.loss().Lacks)
		}
	})
}

// TestSecondReadingAdoptsANewerBackingHold: the restored nodes first read an old copy. Only the right
// system has the wallet's newest backing hold, which was placed days after the use of new_core.
func TestSecondReadingAdoptsANewerBackingHold(t *testing.T) {
	t.Parallel()
	for _, wasAccepted := range []bool{false, true} {
		t.Run(fmt.Sprint("accepted ", wasAccepted), func(t *testing.T) {
			t.Parallel()
			withRealCore(t, adaptertest.SimOptions{Notes: true}, 0, 2, func(w *world, _ *realCore) {
				if w.pay(0, 1_00); wasAccepted {
					w.acceptLoss()
				}
				w.skipDays(3)
				outdated := w.core.Backup()
				w.pay(0, 2_00)
				own := w.home.Group.Backup()
				w.confirm(w.tryHold(beijing, 1, 100_00), 100_00)
				right := w.core.Backup()
				w.core.Restore(outdated)
				w.recoverFromOwnBackup(own)
				w.core.Restore(right)
				passTime(time.Minute)
				w.finishRecovery()
				if passTime(time.Hour); w.readTable().held[1] != 900_00 {
					w.t.Errorf("the wallet has %s, the accounts are %+v, and the alarms %v",
						w.readWalletLeft(w.grants[1]), w.readTable(), w.listAlarms())
				}
			})
		})
	}
}

// TestRecoveryKeepsTheAcceptedLossOfALostWallet: the database has lost the release of a lost wallet, and
// the agency has credited that money by hand. Days later, only the gateway is restored.
func TestRecoveryKeepsTheAcceptedLossOfALostWallet(t *testing.T) {
	t.Parallel()
	withUsedCore(t, 1, func(w *world, _ *realCore) {
		own := w.home.Group.Backup()
		w.addFamily(1)
		old := ledger.FormatReserveRef(w.grants[1], 1)
		database, _ := w.backUp()
		w.recoverFromOwnBackup(own)
		w.core.Restore(database)
		w.acceptLoss()
		passTime(time.Hour)
		_, err := w.leaderOf(beijing).Exchange.Reconciler().CompareCore(w.t.Context(), date.Of(time.Now()), nil)
		w.must(err)
		w.core.Credit(regiontest.CorePersonOf(w.payers[1]), "by-hand", 1000_00)
		_, err = w.home.Put(w.t.Context(), &ledger.ResolveAlarm{
			What: ledger.AlarmHoldForgotten, ID: old, Reason: "credited by hand", By: "alice",
		})
		w.must(err)
		w.skipDays(3)
		w.restoreGateway(w.home.Group.Backup())
		_, err = w.home.Put(w.t.Context(), &ledger.BeginRecovery{Generation: 2, Epoch: w.home.Exchange.NewEpoch()})
		w.must(err)
		passTime(5 * time.Minute)
		if found, _ := w.core.Status(w.t.Context(), old); found.State != adapters.HoldOpen {
			w.t.Errorf("the payer has got %d fen a second time, and the alarms are %v", found.Held, w.listAlarms())
		}
	})
}
