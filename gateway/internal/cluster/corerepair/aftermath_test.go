package corerepair_test

// These tests follow premiums, old writes and debts through losses, restores and outages.

import (
	"context"
	"sync/atomic"
	"testing"
	"time"

	"gongji/adapters"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/simtest/regiontest"
)

// listAlarms returns all of Beijing's open alarms.
func (w *world) listAlarms() []string {
	var found []string
	w.must(w.home.ReadState(func(v ledger.View) error {
		return v.VisitAlarms(func(a *ledger.AlarmRecord) bool {
			if a.IsOpen() {
				found = append(found, a.What+" "+a.ID+" "+a.Amount.String())
			}
			return true
		})
	}))
	return found
}

// TestLossOfASiteWithAPremium: both backups lack a premium that a payer in Shanghai has paid. The resident
// is registered again, or an alarm says that this is due.
func TestLossOfASiteWithAPremium(t *testing.T) {
	t.Parallel()
	withUsedCore(t, 3, func(w *world, _ *realCore) {
		pay := w.preparePremium()
		database, own := w.core.Backup(), w.home.Group.Backup()
		pay()
		want := w.readTable().premium
		w.pay(0, 10_00)
		w.core.Restore(database)
		w.restoreGateway(own)
		w.beginRecovery()
		w.finishRecovery()
		w.repair(time.Time{})
		w.skipDays(2)
		if got := w.readTable().premium; got != want && len(w.listAlarms()) == 0 {
			w.t.Errorf("the premium is registered as %q, want %q, and there is no alarm", got, want)
		}
	})
}

// TestLossOfARebuiltPremium: a recovery has rebuilt a premium, and the database later loses its
// registration together with a payment.
func TestLossOfARebuiltPremium(t *testing.T) {
	t.Parallel()
	withUsedCore(t, 3, func(w *world, _ *realCore) {
		pay := w.preparePremium()
		database, own := w.core.Backup(), w.home.Group.Backup()
		pay()
		want := w.readTable().premium
		w.restoreGateway(own)
		w.beginRecovery()
		w.finishRecovery()
		passTime(time.Hour)
		w.pay(0, 10_00)
		w.core.Restore(database)
		passTime(time.Minute)
		w.repair(time.Time{})
		if got := w.readTable().premium; got != want && len(w.listAlarms()) == 0 {
			w.t.Errorf("the premium is registered as %q, want %q, and there is no alarm", got, want)
		}
	})
}

// registerCore has a register of premiums that can be unavailable while the accounts work.
type registerCore struct {
	*faultyCore

	isDown atomic.Bool
}

func (c *registerCore) PremiumPaid(ctx context.Context, p adapters.Person, purpose string, year int) (bool, error) {
	if c.isDown.Load() {
		return false, adapters.ErrUnavailable
	}
	return c.faultyCore.PremiumPaid(ctx, p, purpose, year)
}

// TestBillsDoNotNeedTheRegisterOfPremiums: the newest write is a registration, and only the register is down.
func TestBillsDoNotNeedTheRegisterOfPremiums(t *testing.T) {
	t.Parallel()
	core := new(registerCore)
	claims := adapters.Capabilities{NativeHolds: true, ReleaseIsFinal: true, RemembersRefusals: true, Premiums: true}
	withCore(t, claims, func(c *faultyCore) adapters.Core { core.faultyCore = c; return core }, func(w *world) {
		w.preparePremium()()
		passTime(time.Minute)
		core.isDown.Store(true)
		w.changeLeader()
		passTime(10 * time.Minute)
		if w.tryHold(shanghai, 0, 1_00) == "" {
			w.t.Errorf("no account pays: %v", w.leaderOf(beijing).Exchange.CheckCore(w.t.Context()))
		}
	})
}

// TestRepairReachesTheWriteThatStoppedTheRegion: the lost write is 20 days old, and no payment is lost.
func TestRepairReachesTheWriteThatStoppedTheRegion(t *testing.T) {
	t.Parallel()
	for _, kind := range listWrites() {
		if kind.name != "top-up" && kind.method != "PayPremium" {
			continue
		}
		t.Run(kind.method+" "+kind.name, func(t *testing.T) {
			t.Parallel()
			withKeepingCore(t, func(w *world) {
				step := kind.prepare(w)
				backup, _ := w.backUp()
				step()
				w.skipDays(20)
				want := w.readTable()
				w.core.Restore(backup)
				if passTime(time.Minute); !w.isStopped() {
					w.t.Fatal("the loss is not noticed")
				}
				w.repair(time.Time{})
				passTime(time.Hour)
				if got := w.readTable(); got != want && !w.isStopped() && len(w.alarms(ledger.AlarmCoreLacks)) == 0 {
					w.t.Errorf("the region is open without an alarm, and the accounts are %+v, want %+v", got, want)
				}
			})
		})
	}
}

// TestCanceledDebtSurvivesARestore: the account has paid 200.00 of 300.00, and the whole bill is refunded.
// The gateway's backup has the debt, but not that refund.
func TestCanceledDebtSurvivesARestore(t *testing.T) {
	t.Parallel()
	withUsedCore(t, 1, func(w *world, _ *realCore) {
		id := w.loseAndSpend(300_00, 200_00)
		own := w.home.Group.Backup()
		w.refund(id, 300_00)
		passTime(time.Minute)
		w.restoreGateway(own)
		w.beginRecovery()
		_, err := w.home.Put(w.t.Context(), &ledger.FinishRecovery{Generation: 1})
		w.must(err)
		passTime(10 * time.Minute)
		w.repair(time.Time{})
		w.wantBalance(200_00)
		w.wantAlarms(ledger.AlarmCoreLacks, nil)
		if h := w.home.Ledger.InForce().History; len(h.Unsettled) > 0 {
			w.t.Errorf("the recovery waits for %v", h.Unsettled)
		}
	})
}

// TestRepairKeepsTheAcceptedLossOfAWallet: the lost release of a backing hold was accepted with new_core, and
// the agency has credited its money by hand. A later repair without a time must not free that money again.
func TestRepairKeepsTheAcceptedLossOfAWallet(t *testing.T) {
	t.Parallel()
	withUsedCore(t, 2, func(w *world, core *realCore) {
		old := ledger.FormatReserveRef(w.grants[1], 1)
		backup, _ := w.backUp()
		w.pay(1, 300_00)
		w.core.Restore(backup)
		w.acceptLoss()
		passTime(time.Hour)
		_, err := w.leaderOf(beijing).Exchange.Reconciler().CompareCore(w.t.Context(), date.Of(time.Now()), nil)
		if w.must(err); w.alarms(ledger.AlarmHoldForgotten)[old] != 1000_00 {
			w.t.Fatalf("the alarms are %v", w.listAlarms())
		}
		w.core.Credit(regiontest.CorePersonOf(w.payers[1]), "by-hand", 1000_00)
		_, err = w.home.Put(w.t.Context(), &ledger.ResolveAlarm{
			What: ledger.AlarmHoldForgotten, ID: old, Reason: "credited by hand", By: "alice",
		})
		w.must(err)
		w.skipDays(3)
		backup, _ = w.backUp()
		w.pay(1, 5_00)
		w.core.Restore(backup)
		w.repair(time.Time{})
		if found, _ := core.Status(w.t.Context(), old); found.State != adapters.HoldOpen {
			w.t.Errorf("the payer has got %d fen a second time", found.Held)
		}
	})
}

// TestRepairKeepsAReleaseThatWasCreditedByHand: a repair with a late time has left a lost release. The agency
// has credited the money, and an operator has resolved the alarm. A later repair without a time must not free it again.
func TestRepairKeepsAReleaseThatWasCreditedByHand(t *testing.T) {
	t.Parallel()
	withUsedCore(t, 1, func(w *world, core *realCore) {
		id := w.hold(0, 100_00)
		hold := regiontest.HoldOf(id)
		backup, _ := w.backUp()
		w.cancel(id)
		passTime(time.Minute)
		_, late := w.backUp()
		w.core.Restore(backup)
		w.repair(late)
		w.core.Credit(regiontest.CorePersonOf(w.payers[0]), "by-hand", 100_00)
		_, err := w.home.Put(w.t.Context(), &ledger.ResolveAlarm{
			What: ledger.AlarmCoreLacks, ID: hold, Reason: "credited by hand", By: "alice",
		})
		w.must(err)
		w.wantAlarms(ledger.AlarmCoreLacks, nil)
		w.skipDays(3)
		w.repair(time.Time{})
		if found, _ := core.Status(w.t.Context(), hold); found.State != adapters.HoldOpen {
			w.t.Errorf("the payer has got %d fen a second time", found.Held)
		}
	})
}
