package corerepair_test

// These tests have losses that concern released holds, lost wallets, and wallets whose loss was once accepted.

import (
	"context"
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"gongji/adapters"
	"gongji/adapters/adaptertest"
	"gongji/consensus/consensustest"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/fsm/ledger"
)

func (w *world) recoverFromOwnBackup(own consensustest.Backup) {
	w.t.Helper()
	w.restoreGateway(own)
	w.beginRecovery()
	w.finishRecovery()
	passTime(time.Minute)
}

func (w *world) readWalletLeft(id string) money.Amount {
	w.t.Helper()
	var left money.Amount
	w.must(w.home.ReadState(func(v ledger.View) error {
		g, err := v.Grant(id)
		if g != nil {
			left = g.Reserve.Left
		}
		return err
	}))
	return left
}

// TestNewLeaderKeepsTheStopForAReleasedHold: a shard loses a payment and a later hold, which is then canceled.
func TestNewLeaderKeepsTheStopForAReleasedHold(t *testing.T) {
	t.Parallel()
	withKeepingCore(t, func(w *world) {
		w.cancel(w.hold(2, 1_00)) // The leader sees that a released hold keeps its amount.
		passTime(time.Minute)
		backup, _ := w.backUp()
		w.pay(0, 400_00)
		w.keepPaying(2 * time.Minute)
		id := w.hold(0, 2_00)
		w.keepPaying(5 * time.Second)
		w.loseShard(backup)
		w.cancel(id)
		if w.keepPaying(time.Minute); !w.isStopped() {
			w.t.Fatal("the loss is not noticed")
		}
		w.changeLeader()
		if passTime(10 * time.Minute); !w.isStopped() {
			w.t.Errorf("the stop has ended without a repair; the accounts are %+v, and the alarms %v",
				w.readTable(), w.listAlarms())
		}
	})
}

// TestLostReleaseOfAMuchUsedLostWallet: only the last of the wallet's backing holds is released by the
// recovery, and the database loses that release.
func TestLostReleaseOfAMuchUsedLostWallet(t *testing.T) {
	t.Parallel()
	for _, payments := range []int{3, 30} {
		t.Run(fmt.Sprint(payments, " payments"), func(t *testing.T) {
			t.Parallel()
			withUsedCore(t, 1, func(w *world, _ *realCore) {
				own := w.home.Group.Backup()
				w.addFamily(1)
				for range payments {
					w.pay(1, 1_00)
				}
				for range 20 {
					w.pay(0, 1_00)
				}
				database, _ := w.backUp()
				w.recoverFromOwnBackup(own)
				w.core.Restore(database)
				if passTime(10 * time.Minute); !w.isStopped() {
					w.t.Errorf("the loss is not noticed; the accounts are %+v", w.readTable())
				}
			})
		})
	}
}

// TestRepairSinceTheBackupReleasesALostWallet: operators give the time of the database's backup. The
// backing hold is older than that, but its release is not.
func TestRepairSinceTheBackupReleasesALostWallet(t *testing.T) {
	t.Parallel()
	withUsedCore(t, 1, func(w *world, _ *realCore) {
		own := w.home.Group.Backup()
		w.addFamily(1)
		database, since := w.backUp()
		w.recoverFromOwnBackup(own)
		w.core.Restore(database)
		if c := w.repair(since); w.readTable().held[1] != 0 {
			w.t.Errorf("the comparison is %+v, the accounts are %+v, and the alarms %v", c, w.readTable(), w.listAlarms())
		}
	})
}

// longLister has 300 pages of open holds, as a region with many wallets does. One request in a hundred can fail.
type longLister struct {
	*faultyCore

	isFlaky atomic.Bool
	calls   atomic.Int64
}

func (c *longLister) OpenHolds(ctx context.Context, cursor string) ([]adapters.OpenHold, string, error) {
	if c.isFlaky.Load() && c.calls.Add(1)%100 == 0 {
		return nil, "", adapters.ErrUnavailable
	}
	if len(cursor) < 300 {
		return nil, cursor + "x", nil
	}
	return c.faultyCore.OpenHolds(ctx, "")
}

// TestFailingPagePreventsNoRepair: the region has once been restored, so each repair lists the open holds.
func TestFailingPagePreventsNoRepair(t *testing.T) {
	t.Parallel()
	core := new(longLister)
	claims := adapters.Capabilities{NativeHolds: true, ReleaseIsFinal: true, RemembersRefusals: true}
	withCore(t, claims, func(c *faultyCore) adapters.Core { core.faultyCore = c; return core }, func(w *world) {
		core.isFlaky.Store(true) // The recovery copes with that.
		w.recoverFromOwnBackup(w.home.Group.Backup())
		database, since := w.backUp()
		w.pay(0, 100_00)
		w.core.Restore(database)
		w.repair(since)
		w.wantBalance(opening - 100_00)
	})
}

// TestRecoveredBackingHoldIsNoAcceptedLoss: new_core was used days before the wallet's payment that the
// gateway's backup lacks. The release of that payment's backing hold therefore has nothing to do with it.
func TestRecoveredBackingHoldIsNoAcceptedLoss(t *testing.T) {
	t.Parallel()
	withUsedCore(t, 2, func(w *world, _ *realCore) {
		w.acceptLoss()
		w.skipDays(3)
		own := w.home.Group.Backup()
		w.pay(1, 100_00)
		w.recoverFromOwnBackup(own)
		if w.repairLaterLoss(); w.readTable().held[1] != 895_00 {
			w.t.Errorf("the accounts are %+v, and the alarms %v", w.readTable(), w.listAlarms())
		}
	})
}

// TestRecoveryKeepsAnAcceptedLoss: the agency has credited the money of a forgotten backing hold by hand.
// Days later, only the gateway is restored.
func TestRecoveryKeepsAnAcceptedLoss(t *testing.T) {
	t.Parallel()
	withUsedCore(t, 2, func(w *world, _ *realCore) {
		old := w.acceptLostBackingRelease()
		_, err := w.home.Put(w.t.Context(), &ledger.ResolveAlarm{
			What: ledger.AlarmHoldForgotten, ID: old, Reason: "credited by hand", By: "alice",
		})
		w.must(err)
		w.skipDays(3)
		w.recoverFromOwnBackup(w.home.Group.Backup())
		if found, _ := w.core.Status(w.t.Context(), old); found.State != adapters.HoldOpen {
			w.t.Errorf("the payer has got %d fen a second time, and the alarms are %v", found.Held, w.listAlarms())
		}
	})
}

// TestSuspendedRefundLeavesTheRestOfTheWallet: the account is closed before the refund is repeated.
func TestSuspendedRefundLeavesTheRestOfTheWallet(t *testing.T) {
	t.Parallel()
	withRealCore(t, adaptertest.SimOptions{}, 0, 2, func(w *world, core *realCore) {
		id := w.pay(1, 100_00)
		database, _ := w.backUp()
		w.refund(id, 30_00)
		passTime(time.Second)
		w.core.Restore(database)
		w.setStatus(w.payers[1], adapters.StatusTerminated)
		core.isClosed.Store(true)
		w.repair(time.Time{})
		passTime(time.Hour)
		if items := w.openItems(); len(items) != 1 || w.readTable().held[1] != 900_00 {
			w.t.Errorf("the wallet has %s, the accounts are %+v, the items %+v, and the alarms %v",
				w.readWalletLeft(w.grants[1]), w.readTable(), items, w.listAlarms())
		}
	})
}
