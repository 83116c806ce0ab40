package corerepair_test

// These tests check stops at an older data format, gaps in a wallet's references, and lost wallets after an accepted
// loss.

import (
	"context"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"gongji/adapters"
	"gongji/adapters/adaptertest"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/simtest/regiontest"
)

// TestStopAtAnOlderFormatHasNoNewField: nodes of 0.6.0 drop NeedsAmount, so their state would differ.
func TestStopAtAnOlderFormatHasNoNewField(t *testing.T) {
	t.Parallel()
	withRealCore(t, adaptertest.SimOptions{}, ledger.FormatBills, 1, func(w *world, _ *realCore) {
		w.pay(0, 1_00)
		w.cancel(w.hold(0, 1_00))
		passTime(time.Minute)
		database, _ := w.backUp()
		w.hold(0, 2_00)
		w.core.Restore(database)
		passTime(time.Minute)
		if lacks := w.loss().Lacks; lacks.Placed == "" || lacks.NeedsAmount {
			w.t.Errorf("at format %d, the stop has the mark %+v", w.home.Ledger.InForce().Format, lacks)
		}
	})
}

// TestRepairKeepsAnAcceptedLossWithAnOpenAlarm: the agency has credited a lost wallet's money by hand, and
// no operator has resolved the alarm yet. A repair without a time must not release that hold.
func TestRepairKeepsAnAcceptedLossWithAnOpenAlarm(t *testing.T) {
	t.Parallel()
	for _, isRecovered := range []bool{false, true} {
		t.Run(fmt.Sprint("recovered again ", isRecovered), func(t *testing.T) {
			t.Parallel()
			withUsedCore(t, 1, func(w *world, _ *realCore) {
				old := w.acceptLostWalletRelease()
				if w.skipDays(3); isRecovered {
					w.recoverAgain()
				}
				w.wantStillOpen(old)
				w.repair(time.Time{})
				w.wantStillOpen(old)
			})
		})
	}
}

// silentCore shows no rejected hold, which the conformance check allows.
type silentCore struct{ *faultyCore }

func (c silentCore) Status(ctx context.Context, hold string) (adapters.Hold, error) {
	found, err := c.faultyCore.Status(ctx, hold)
	if found.State == adapters.HoldRefused {
		found = adapters.Hold{State: adapters.HoldNone}
	}
	return found, err
}

func (w *world) topUp(amount money.Amount) {
	w.t.Helper()
	_, _, err := w.leaderOf(beijing).Service.CreateTopUp(w.t.Context(), w.key(), w.grants[1], amount)
	w.must(err)
	passTime(5 * time.Second)
}

// TestOrdinaryRecoveryFindsNoGap: only the gateway is restored, and the core system has lost nothing.
func TestOrdinaryRecoveryFindsNoGap(t *testing.T) {
	t.Parallel()
	cores := map[string]func(*faultyCore) adapters.Core{
		"complete status": func(c *faultyCore) adapters.Core { return c },
		"no rejections":   func(c *faultyCore) adapters.Core { return silentCore{c} },
		"no amounts":      func(c *faultyCore) adapters.Core { return amountlessCore{c} },
	}
	acts := map[string]func(*world){
		"rejected top-up": func(w *world) {
			payer := regiontest.CorePersonOf(w.payers[1])
			w.core.intercept(func(string, string) error { // The payer spends the balance just before the hold.
				w.core.intercept(nil)
				w.core.Spend(payer, "pharmacy", opening-1000_00)
				return nil
			})
			w.topUp(50_00)
			w.core.Credit(payer, "contribution", 500_00)
			w.topUp(50_00)
		},
		"top-up and payment": func(w *world) {
			w.topUp(50_00)
			w.pay(1, 10_00)
		},
	}
	claims := adapters.Capabilities{NativeHolds: true, ReleaseIsFinal: true, RemembersRefusals: true}
	for coreName, wrap := range cores {
		for name, act := range acts {
			t.Run(coreName+", "+name, func(t *testing.T) {
				t.Parallel()
				withCore(t, claims, wrap, func(w *world) {
					own := w.home.Group.Backup()
					act(w)
					w.recoverFromOwnBackup(own)
					if amount, has := w.alarms(ledger.AlarmRecoveryIncomplete)[ledger.FormatReserveRef(w.grants[1], 1)]; has {
						w.t.Errorf("the wallet's first hold has an alarm of %s, although nothing is lost", amount)
					}
				})
			})
		}
	}
}

// stuckCore fails to release backing holds.
type stuckCore struct {
	*faultyCore

	isStuck atomic.Bool
}

func (c *stuckCore) Release(ctx context.Context, call adapters.Call, hold string) error {
	if c.isStuck.Load() && strings.HasPrefix(hold, "g-") {
		return adapters.ErrUnavailable
	}
	return c.faultyCore.Release(ctx, call, hold)
}

// TestSecondRecoveryKeepsRetryingALostWallet: the log is still retrying the release of a lost wallet when the
// gateway is restored again. The accepted loss is days older than that wallet.
func TestSecondRecoveryKeepsRetryingALostWallet(t *testing.T) {
	t.Parallel()
	for _, wasAccepted := range []bool{false, true} {
		t.Run(fmt.Sprint("accepted ", wasAccepted), func(t *testing.T) {
			t.Parallel()
			core := new(stuckCore)
			claims := adapters.Capabilities{NativeHolds: true, ReleaseIsFinal: true, RemembersRefusals: true}
			withCore(t, claims, func(c *faultyCore) adapters.Core { core.faultyCore = c; return core }, func(w *world) {
				if w.pay(0, 1_00); wasAccepted {
					w.acceptLoss()
				}
				w.skipDays(3)
				own := w.home.Group.Backup()
				w.addFamily(5)
				ref := ledger.FormatReserveRef(w.grants[len(w.grants)-1], 1)
				core.isStuck.Store(true)
				w.recoverFromOwnBackup(own)
				w.skipDays(2)
				w.recoverAgain()
				core.isStuck.Store(false)
				passTime(2 * time.Hour)
				w.compareToday()
				if found, _ := w.core.Status(w.t.Context(), ref); found.State != adapters.HoldReleased {
					w.t.Errorf("the lost wallet's hold is %+v, and the alarms are %v", found, w.listAlarms())
				}
			})
		})
	}
}

// TestEarlyBackupKeepsTheAcceptedLossOfALostWallet: the gateway's backup has the use of new_core and the
// resolved alarm, but is less than an hour newer than the lost wallet.
func TestEarlyBackupKeepsTheAcceptedLossOfALostWallet(t *testing.T) {
	t.Parallel()
	withUsedCore(t, 1, func(w *world, _ *realCore) {
		own := w.home.Group.Backup()
		w.addFamily(1)
		old := ledger.FormatReserveRef(w.grants[1], 1)
		database, _ := w.backUp()
		w.recoverFromOwnBackup(own)
		w.core.Restore(database)
		w.acceptLoss()
		passTime(20 * time.Minute)
		w.compareToday()
		w.core.Credit(regiontest.CorePersonOf(w.payers[1]), "by-hand", 1000_00)
		w.resolveForgotten(old)
		w.recoverAgain()
		w.wantStillOpen(old)
	})
}
