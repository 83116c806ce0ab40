package corerepair_test

// These tests have losses that later writes hide, that are old, or that were corrected by hand.

import (
	"context"
	"testing"
	"time"

	"gongji/adapters"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/simtest/regiontest"
)

// TestCanceledHoldHidesNoOlderWrite: one database loses a write and the next hold, which is then canceled.
func TestCanceledHoldHidesNoOlderWrite(t *testing.T) {
	t.Parallel()
	for _, kind := range listWrites() {
		t.Run(kind.method+" "+kind.name, func(t *testing.T) {
			t.Parallel()
			withKeepingCore(t, func(w *world) {
				step := kind.prepare(w)
				passTime(time.Minute)
				backup, _ := w.backUp()
				step()
				passTime(2 * time.Minute)
				want := w.readTable()
				id := w.hold(2, 1_00)
				passTime(15 * time.Second)
				w.core.Restore(backup)
				w.cancel(id)
				if passTime(10 * time.Minute); !w.isStopped() {
					w.t.Errorf("the region is open, and the accounts are %+v, want %+v", w.readTable(), want)
				}
			})
		})
	}
}

// TestRepairReachesEveryOldWrite: the only lost write is 20 days old.
func TestRepairReachesEveryOldWrite(t *testing.T) {
	t.Parallel()
	for _, kind := range listWrites() {
		if kind.method == "Hold" || kind.method == "PayPremium" {
			continue
		}
		t.Run(kind.method+" "+kind.name, func(t *testing.T) {
			t.Parallel()
			withKeepingCore(t, func(w *world) {
				step := kind.prepare(w)
				backup, _ := w.backUp()
				step()
				passTime(time.Minute)
				w.skipDays(20)
				want := w.readTable()
				w.core.Restore(backup)
				if passTime(time.Minute); !w.isStopped() {
					w.t.Fatal("the loss is not noticed")
				}
				w.repair(time.Time{})
				passTime(time.Hour)
				if got := w.readTable(); got != want && !w.isStopped() && len(w.alarms(ledger.AlarmCoreLacks)) == 0 {
					w.t.Errorf("the region is open, and the accounts are %+v, want %+v; alarms: %v", got, want, w.listAlarms())
				}
			})
		})
	}
}

// acceptLostBackingRelease loses a payment from the wallet, and accepts that as new_core does. It returns the backing
// hold that is open again, and whose money the agency has credited by hand.
func (w *world) acceptLostBackingRelease() string {
	backup, _ := w.backUp()
	w.pay(1, 300_00)
	w.core.Restore(backup)
	w.acceptLoss()
	passTime(time.Hour)
	_, err := w.leaderOf(beijing).Exchange.Reconciler().CompareCore(w.t.Context(), date.Of(time.Now()), nil)
	w.must(err)
	w.core.Credit(regiontest.CorePersonOf(w.payers[1]), "by-hand", 1000_00)
	return ledger.FormatReserveRef(w.grants[1], 1)
}

// repairLaterLoss loses a payment from the wallet three days later, and repairs that without a time.
func (w *world) repairLaterLoss() {
	w.skipDays(3)
	backup, _ := w.backUp()
	w.pay(1, 5_00)
	w.core.Restore(backup)
	w.repair(time.Time{})
}

// TestRepairAsksForNoSecondCreditByHand: the note of core_lacks tells operators to have the account corrected.
func TestRepairAsksForNoSecondCreditByHand(t *testing.T) {
	t.Parallel()
	withUsedCore(t, 2, func(w *world, _ *realCore) {
		old := w.acceptLostBackingRelease()
		_, err := w.home.Put(w.t.Context(), &ledger.ResolveAlarm{
			What: ledger.AlarmHoldForgotten, ID: old, Reason: "credited by hand", By: "alice",
		})
		w.must(err)
		w.repairLaterLoss()
		if amount := w.alarms(ledger.AlarmCoreLacks)[old]; amount > 0 {
			w.t.Errorf("a new alarm asks for the %s that the payer has got already", amount)
		}
	})
}

// unlistingCore has no list of its open holds, which is optional.
type unlistingCore struct{ *faultyCore }

func (unlistingCore) OpenHolds(context.Context, string) ([]adapters.OpenHold, string, error) {
	return nil, "", adapters.ErrUnsupported
}

// TestRepairKeepsAnAcceptedLossWithoutAnAlarm: no alarm dates the lost release of the backing hold.
func TestRepairKeepsAnAcceptedLossWithoutAnAlarm(t *testing.T) {
	t.Parallel()
	claims := adapters.Capabilities{NativeHolds: true, ReleaseIsFinal: true, RemembersRefusals: true}
	withCore(t, claims, func(c *faultyCore) adapters.Core { return unlistingCore{c} }, func(w *world) {
		old := w.acceptLostBackingRelease()
		w.repairLaterLoss()
		if found, _ := w.core.Status(w.t.Context(), old); found.State != adapters.HoldOpen {
			w.t.Errorf("the payer has got %d fen a second time", found.Held)
		}
	})
}
