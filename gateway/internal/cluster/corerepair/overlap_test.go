package corerepair_test

// These tests have repairs that overlap with a recovery, or that follow a decision of the operators.

import (
	"context"
	"fmt"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"gongji/adapters"
	"gongji/adapters/adaptertest"
	"gongji/consensus"
	"gongji/federation"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
	"gongji/gateway/internal/simtest/regiontest"
)

// watchedLog shows each command to a test before it is proposed.
type watchedLog struct {
	consensus.Log

	before func(context.Context, state.Command) error
}

func (l watchedLog) Propose(ctx context.Context, command []byte) ([]byte, error) {
	c, _ := ledger.DecodeCommand(command)
	if err := l.before(ctx, c); err != nil {
		return nil, err
	}
	return l.Log.Propose(ctx, command)
}

// withWatchedLog has two families, and watches Beijing's log.
func withWatchedLog(t *testing.T, hasNotes bool, before func(context.Context, state.Command) error, act func(*world)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		time.Sleep(time.Until(time.Date(2000, 12, 20, 10, 0, 0, 0, date.Beijing())))
		claims := adapters.Capabilities{RemembersRefusals: true, ReleaseIsFinal: true, NativeHolds: true}
		o := adaptertest.SimOptions{Clock: time.Now, Claims: claims, Notes: hasNotes}
		w := &world{t: t, core: &faultyCore{SimCore: adaptertest.NewCoreWith(o)}}
		var err error
		w.Federation, err = regiontest.New(regiontest.Config{
			Codes: []federation.Region{beijing, shanghai}, Cores: map[federation.Region]adapters.Core{beijing: w.core},
			Nodes: 2, ChecksCores: true,
			Log: func(code federation.Region, log consensus.Log) consensus.Log {
				if code != beijing {
					return log
				}
				return watchedLog{log, before}
			},
		})
		w.must(err)
		w.Start(t)
		w.home = w.Regions[beijing]
		passTime(15 * time.Second)
		w.addFamily(0)
		w.addFamily(1)
		act(w)
	})
}

// TestPeersRecordsArriveDuringTheRepair: after the loss of a site, operators finish the recovery without
// Shanghai. Its records are still being stored when they approve the repair. Shanghai is paid for that bill.
func TestPeersRecordsArriveDuringTheRepair(t *testing.T) {
	t.Parallel()
	for _, when := range []string{"before", "during", "after"} {
		t.Run(when, func(t *testing.T) {
			t.Parallel()
			var isLate atomic.Bool
			delay := func(ctx context.Context, c state.Command) error {
				page, ok := c.(*ledger.Rebuild)
				for ok && page.Source == shanghai && isLate.Load() && ctx.Err() == nil {
					time.Sleep(10 * time.Millisecond)
				}
				return ctx.Err()
			}
			withWatchedLog(t, true, delay, func(w *world) {
				w.pay(0, 1_00)
				database, _ := w.backUp()
				w.pay(0, 2_00)
				own := w.home.Group.Backup()
				w.pay(0, 100_00)
				w.core.Restore(database)
				isLate.Store(true)
				w.restoreGateway(own)
				w.beginRecovery()
				_, err := w.home.Put(w.t.Context(), &ledger.FinishRecovery{Generation: 1})
				w.must(err)
				isLate.Store(when != "before")
				passTime(time.Second)
				w.core.intercept(func(string, string) error { // The repair places its first hold.
					if when == "during" && isLate.Swap(false) {
						time.Sleep(100 * time.Millisecond)
					}
					return nil
				})
				w.repair(time.Time{})
				isLate.Store(false)
				if passTime(10 * time.Minute); w.isStopped() {
					w.repair(time.Time{})
					passTime(10 * time.Minute)
				}
				w.wantAccounts()
			})
		})
	}
}

// TestRepairKeepsALossAcceptedBeforeTheUpgrade: the wallet has paid again in data format 16. The agency has
// credited the money of the forgotten backing hold by hand.
func TestRepairKeepsALossAcceptedBeforeTheUpgrade(t *testing.T) {
	t.Parallel()
	for _, format := range []int{ledger.FormatBills, ledger.FormatResults} {
		t.Run(fmt.Sprint("format ", format), func(t *testing.T) {
			t.Parallel()
			withRealCore(t, adaptertest.SimOptions{}, format, 2, func(w *world, _ *realCore) {
				w.pay(0, 1_00)
				old := w.acceptLostBackingRelease()
				w.pay(1, 2_00)
				if format < ledger.FormatResults {
					_, err := w.home.Put(w.t.Context(), &ledger.Upgrade{Format: ledger.FormatResults})
					w.must(err)
				}
				w.repairLaterLoss()
				if found, _ := w.core.Status(w.t.Context(), old); found.State != adapters.HoldOpen {
					w.t.Errorf("the payer has got %d fen a second time", found.Held)
				}
			})
		})
	}
}

// TestResolvedReleaseHidesNoLostReturn: the agency has repeated the lost release for a closed account by
// hand. Days later, the suspense item is returned, and another failover loses that return.
func TestResolvedReleaseHidesNoLostReturn(t *testing.T) {
	t.Parallel()
	withKeepingCore(t, func(w *world) {
		id := w.hold(0, 100_00)
		ref := regiontest.HoldOf(id)
		backup, _ := w.backUp()
		giveBack := w.suspend(func() { w.cancel(id) })
		w.core.Restore(backup)
		if w.repair(time.Time{}); w.alarms(ledger.AlarmCoreLacks)[ref] != 100_00 {
			w.t.Fatalf("the alarms are %v", w.listAlarms())
		}
		w.must(w.core.Release(w.t.Context(), adapters.Call{Ref: "by-hand"}, ref))
		w.core.Spend(regiontest.CorePersonOf(w.payers[0]), "kept-"+ref, 100_00)
		_, err := w.home.Put(w.t.Context(), &ledger.ResolveAlarm{
			What: ledger.AlarmCoreLacks, ID: ref, Reason: "released by hand", By: "alice",
		})
		w.must(err)
		w.skipDays(3)
		backup, _ = w.backUp()
		giveBack()
		passTime(time.Minute)
		w.wantBalance(opening)
		w.core.Restore(backup)
		if passTime(time.Minute); !w.isStopped() {
			w.t.Fatal("the loss is not noticed")
		}
		w.repair(time.Time{})
		if passTime(time.Hour); !w.isStopped() && len(w.alarms(ledger.AlarmCoreLacks)) == 0 {
			w.wantBalance(opening)
		}
	})
}

// TestResolvedAlarmHidesNoHeldMoney: an operator resolves hold_forgotten, and leaves the release to the repair.
// The gateway cannot know that, so it raises another alarm.
func TestResolvedAlarmHidesNoHeldMoney(t *testing.T) {
	t.Parallel()
	withUsedCore(t, 1, func(w *world, _ *realCore) {
		id := w.hold(0, 100_00)
		hold := regiontest.HoldOf(id)
		backup, _ := w.backUp()
		w.cancel(id)
		w.core.Restore(backup)
		_, err := w.home.Exchange.Reconciler().CompareCore(w.t.Context(), date.Of(time.Now()), nil)
		w.must(err)
		_, err = w.home.Put(w.t.Context(), &ledger.ResolveAlarm{
			What: ledger.AlarmHoldForgotten, ID: hold, Reason: "we will repair", By: "alice",
		})
		w.must(err)
		if w.repair(time.Time{}); w.wantAccounts() != 1 {
			w.t.Errorf("the alarms are %v", w.listAlarms())
		}
	})
}
