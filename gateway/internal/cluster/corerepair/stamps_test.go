package corerepair_test

// These tests check what an accepted loss protects, and what keeps or ends a stop.

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"gongji/adapters"
	"gongji/adapters/adaptertest"
	"gongji/federation"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/ops/approval"
	"gongji/gateway/internal/simtest/regiontest"
)

func (w *world) compareToday() {
	w.t.Helper()
	_, err := w.leaderOf(beijing).Exchange.Reconciler().CompareCore(w.t.Context(), date.Of(time.Now()), nil)
	w.must(err)
}

// acceptLostWalletRelease accepts the lost release of a lost wallet. The agency credits that money by hand.
func (w *world) acceptLostWalletRelease() string {
	own := w.home.Group.Backup()
	w.addFamily(1)
	database, _ := w.backUp()
	w.recoverFromOwnBackup(own)
	w.core.Restore(database)
	w.acceptLoss()
	passTime(time.Hour)
	w.compareToday()
	w.core.Credit(regiontest.CorePersonOf(w.payers[1]), "by-hand", 1000_00)
	return ledger.FormatReserveRef(w.grants[1], 1)
}

func (w *world) resolveForgotten(ref string) {
	w.t.Helper()
	_, err := w.home.Put(w.t.Context(), &ledger.ResolveAlarm{
		What: ledger.AlarmHoldForgotten, ID: ref, Reason: "credited by hand", By: "alice",
	})
	w.must(err)
}

// recoverAgain restores only the gateway, from a backup that lacks nothing.
func (w *world) recoverAgain() {
	w.t.Helper()
	w.restoreGateway(w.home.Group.Backup())
	_, err := w.home.Put(w.t.Context(), &ledger.BeginRecovery{Generation: 2, Epoch: w.home.Exchange.NewEpoch()})
	w.must(err)
	passTime(5 * time.Minute)
	_, err = w.home.Put(w.t.Context(), &ledger.FinishRecovery{Generation: 2})
	w.must(err)
	passTime(time.Minute)
}

func (w *world) wantStillOpen(ref string) {
	w.t.Helper()
	if found, _ := w.core.Status(w.t.Context(), ref); found.State != adapters.HoldOpen {
		w.t.Errorf("the payer has got %d fen a second time, and the alarms are %v", found.Held, w.listAlarms())
	}
}

// TestRecoveryKeepsAnAcceptedLossWithAnOpenAlarm: the agency has credited the money by hand, and no
// operator has resolved the alarm yet.
func TestRecoveryKeepsAnAcceptedLossWithAnOpenAlarm(t *testing.T) {
	t.Parallel()
	t.Run("known wallet", func(t *testing.T) {
		t.Parallel()
		withUsedCore(t, 2, func(w *world, _ *realCore) {
			old := w.acceptLostBackingRelease()
			w.skipDays(3)
			w.recoverFromOwnBackup(w.home.Group.Backup())
			w.wantStillOpen(old)
		})
	})
	t.Run("lost wallet", func(t *testing.T) {
		t.Parallel()
		withUsedCore(t, 1, func(w *world, _ *realCore) {
			old := w.acceptLostWalletRelease()
			w.skipDays(3)
			w.recoverAgain()
			w.wantStillOpen(old)
		})
	})
}

// TestRepairAsksForNoSecondCreditOfALostWallet: a later recovery does not renew the accepted loss.
func TestRepairAsksForNoSecondCreditOfALostWallet(t *testing.T) {
	t.Parallel()
	for _, isRecovered := range []bool{false, true} {
		t.Run(fmt.Sprint("recovered again ", isRecovered), func(t *testing.T) {
			t.Parallel()
			withUsedCore(t, 1, func(w *world, _ *realCore) {
				old := w.acceptLostWalletRelease()
				w.resolveForgotten(old)
				if w.skipDays(3); isRecovered {
					w.recoverAgain()
				}
				w.repair(time.Time{})
				w.wantStillOpen(old)
				w.wantAlarms(ledger.AlarmCoreLacks, nil)
			})
		})
	}
}

// TestRecoveryFromBeforeAnAcceptedLoss: the gateway's backup lacks the use of new_core and the credit by
// hand. The recovery must keep the hold, stop the accounts, or raise an alarm.
func TestRecoveryFromBeforeAnAcceptedLoss(t *testing.T) {
	t.Parallel()
	for _, hasPayment := range []bool{false, true} {
		t.Run(fmt.Sprint("backup has the payment ", hasPayment), func(t *testing.T) {
			t.Parallel()
			withRealCore(t, adaptertest.SimOptions{Notes: true}, 0, 2, func(w *world, _ *realCore) {
				w.pay(0, 1_00)
				database, _ := w.backUp()
				own := w.home.Group.Backup()
				w.confirm(w.tryHold(beijing, 1, 300_00), 300_00)
				if passTime(time.Minute); hasPayment {
					own = w.home.Group.Backup()
				}
				w.core.Restore(database)
				w.acceptLoss()
				passTime(time.Hour)
				w.core.Credit(regiontest.CorePersonOf(w.payers[1]), "by-hand", 1000_00)
				w.confirm(w.tryHold(beijing, 1, 5_00), 5_00)
				if w.recoverFromOwnBackup(own); !w.isStopped() && len(w.listAlarms()) == 0 {
					w.wantStillOpen(ledger.FormatReserveRef(w.grants[1], 1))
				}
			})
		})
	}
}

// TestWalletsAreRepairedExactlyAfterTwoAcceptances: a wallet pays before, between and after two accepted losses.
func TestWalletsAreRepairedExactlyAfterTwoAcceptances(t *testing.T) {
	t.Parallel()
	withUsedCore(t, 2, func(w *world, _ *realCore) {
		old := w.acceptLostBackingRelease()
		w.resolveForgotten(old)
		w.pay(1, 10_00)
		w.acceptLoss()
		w.addFamily(3)
		w.changeLeader()
		w.skipDays(1)
		database, _ := w.backUp()
		for range 3 {
			w.pay(1, 10_00)
			w.pay(2, 10_00)
		}
		want, known := w.core.Accounts(), w.alarms(ledger.AlarmCoreLacks)
		w.core.Restore(database)
		w.repair(time.Time{})
		w.wantStillOpen(old)
		w.wantAlarms(ledger.AlarmCoreLacks, known)
		if got := w.core.Accounts(); fmt.Sprint(got) != fmt.Sprint(want) {
			w.t.Errorf("the accounts are %v, want %v", got, want)
		}
	})
}

// TestDelayedReleaseEndsNoStop: the regular check finds that a shard lacks the newest hold. The release of that
// hold was already under way, and arrives afterward.
func TestDelayedReleaseEndsNoStop(t *testing.T) {
	t.Parallel()
	for _, isNewLeader := range []bool{false, true} {
		t.Run(fmt.Sprint("new leader ", isNewLeader), func(t *testing.T) {
			t.Parallel()
			withKeepingCore(t, func(w *world) {
				w.cancel(w.hold(2, 1_00))
				passTime(time.Minute)
				backup, _ := w.backUp()
				w.pay(0, 400_00)
				w.keepPaying(2 * time.Minute)
				ref := regiontest.HoldOf(w.hold(0, 2_00))
				w.loseShard(backup)
				if passTime(11 * time.Second); w.loss().Lacks.Placed != ref {
					w.t.Fatalf("the loss is %+v", w.loss())
				}
				w.must(w.core.Release(w.t.Context(), adapters.Call{Ref: ref + ledger.ReleaseSuffix}, ref))
				if isNewLeader {
					w.changeLeader()
				}
				if passTime(10 * time.Minute); !w.isStopped() {
					w.t.Errorf("the stop has ended without a repair; the accounts are %+v, and the alarms %v",
						w.readTable(), w.listAlarms())
				}
			})
		})
	}
}

// acceptOtherSystem does what a leader does with new_core if the core system has none of the region's holds.
func (w *world) acceptOtherSystem() {
	w.t.Helper()
	var mark ledger.CoreMark
	w.must(w.home.ReadState(func(v ledger.View) error {
		var err error
		mark, err = v.CoreMark()
		return err
	}))
	_, err := w.home.Put(w.t.Context(), &ledger.MarkCore{Forget: &mark, IsOther: true})
	w.must(err)
}

// TestConfirmationBeforeTheRepairRaisesAnAlarm: a recovery has accepted a database without the hold.
func TestConfirmationBeforeTheRepairRaisesAnAlarm(t *testing.T) {
	t.Parallel()
	for _, at := range []federation.Region{beijing, shanghai} {
		t.Run(string(at), func(t *testing.T) {
			t.Parallel()
			withRealCore(t, adaptertest.SimOptions{}, 0, 1, func(w *world, _ *realCore) {
				w.refund(w.pay(0, 1_00), 1_00) // The test's nodes cannot set new_core, so they must recognize the system.
				passTime(time.Second)
				database, since := w.backUp()
				id := w.tryHold(at, 0, 60_00)
				own := w.home.Group.Backup()
				w.core.Restore(database)
				w.restoreGateway(own)
				w.beginRecovery()
				w.acceptOtherSystem()
				passTime(time.Minute)
				w.finishRecovery()
				w.confirm(id, 60_00)
				passTime(time.Minute)
				if w.repair(since); len(w.alarms(ledger.AlarmCaptureFailed)) == 0 {
					w.wantBalance(opening - 60_00)
				}
			})
		})
	}
}

// TestRepairAcrossAChangeOfSystemWarns: the approvers are told that money would move twice.
func TestRepairAcrossAChangeOfSystemWarns(t *testing.T) {
	t.Parallel()
	withRealCore(t, adaptertest.SimOptions{}, 0, 1, func(w *world, _ *realCore) {
		database, since := w.backUp()
		w.pay(0, 100_00)
		w.core.Restore(database)
		w.core.Spend(regiontest.CorePersonOf(w.payers[0]), "migrated", 100_00)
		w.acceptOtherSystem()
		passTime(time.Hour)
		c, err := w.leaderOf(beijing).Exchange.Repairer().Compare(w.t.Context(), since)
		w.must(err)
		summary, err := approval.Reader{InForce: w.home.Ledger.InForce()}.Summarize(c)
		if w.must(err); !strings.Contains(fmt.Sprint(summary.Facts), "would move twice") {
			t.Errorf("the approvers are told only %v", summary.Facts)
		}
	})
}
