package corerepair_test

// These tests have a core system that is slow or probes itself, and losses that coincide with other events.

import (
	"context"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"gongji/adapters"
	"gongji/adapters/adaptertest"
	"gongji/federation"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/simtest/regiontest"
)

// realCore adds what the real core systems do: latency, a probe, and money that a closed account does not take back.
type realCore struct {
	*faultyCore

	delay    atomic.Int64
	isClosed atomic.Bool
	fault    atomic.Pointer[error]  // of Probe
	released atomic.Pointer[func()] // runs after a release has been committed
	kept     sync.Map               // hold → fen
}

func (c *realCore) wait(ctx context.Context) error {
	if c.delay.Load() == 0 {
		return nil
	}
	select {
	case <-time.After(time.Duration(c.delay.Load())):
		return nil
	case <-ctx.Done():
		return adapters.ErrUnavailable
	}
}

func (c *realCore) report(ctx context.Context, hold string) {
	if fen, ok := c.kept.Load(hold); ok && adapters.UnreturnedOf(ctx) != nil {
		adapters.UnreturnedOf(ctx).Store(fen.(int64))
	}
}

func (c *realCore) Status(ctx context.Context, hold string) (adapters.Hold, error) {
	if err := c.wait(ctx); err != nil {
		return adapters.Hold{}, err
	}
	c.report(ctx, hold)
	return c.faultyCore.Status(ctx, hold)
}

func (c *realCore) Person(ctx context.Context, p adapters.Person) (adapters.Account, error) {
	if err := c.wait(ctx); err != nil {
		return adapters.Account{}, err
	}
	return c.faultyCore.Person(ctx, p)
}

func (c *realCore) Release(ctx context.Context, call adapters.Call, hold string) error {
	before, _ := c.faultyCore.Status(ctx, hold)
	err := c.faultyCore.Release(ctx, call, hold)
	if err == nil && before.State == adapters.HoldOpen && c.isClosed.Load() {
		c.kept.Store(hold, before.Held)
	}
	c.report(ctx, hold)
	if after := c.released.Swap(nil); after != nil {
		(*after)()
	}
	return err
}

func (c *realCore) Probe(context.Context) error {
	if fault := c.fault.Load(); fault != nil {
		return *fault
	}
	return nil
}

func withRealCore(t *testing.T, o adaptertest.SimOptions, format, families int, act func(*world, *realCore)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		time.Sleep(time.Until(time.Date(2000, 12, 20, 10, 0, 0, 0, date.Beijing())))
		o.Clock = time.Now
		o.Claims = adapters.Capabilities{RemembersRefusals: true, ReleaseIsFinal: true, NativeHolds: true, Premiums: true}
		w := &world{t: t, core: &faultyCore{SimCore: adaptertest.NewCoreWith(o)}}
		core := &realCore{faultyCore: w.core}
		var err error
		w.Federation, err = regiontest.New(regiontest.Config{
			Codes: []federation.Region{beijing, shanghai}, Cores: map[federation.Region]adapters.Core{beijing: core},
			Nodes: 2, ChecksCores: true, Format: format,
		})
		w.must(err)
		w.Start(t)
		w.home = w.Regions[beijing]
		passTime(15 * time.Second)
		for i := range families {
			w.addFamily(i)
		}
		act(w, core)
	})
}

func withUsedCore(t *testing.T, families int, act func(*world, *realCore)) {
	t.Helper()
	withRealCore(t, adaptertest.SimOptions{}, 0, families, func(w *world, core *realCore) {
		w.refund(w.pay(0, 1_00), 1_00)
		passTime(11 * time.Second)
		act(w, core)
	})
}

// No loss. Reads take 1.1 s, far below the limit of a call. Five of them in a row would exceed it.
func TestSlowCoreKeepsPaying(t *testing.T) {
	t.Run("control", func(t *testing.T) { playSlowCore(t, 900*time.Millisecond) })
	t.Run("1.1 s", func(t *testing.T) { playSlowCore(t, 1100*time.Millisecond) })
}

func playSlowCore(t *testing.T, delay time.Duration) {
	withUsedCore(t, 1, func(w *world, core *realCore) {
		core.delay.Store(int64(delay))
		failed := 0
		for range 30 {
			if id := w.tryHold(beijing, 0, 1_00); id == "" {
				failed++
			} else {
				w.confirm(id, 1_00)
			}
			passTime(5 * time.Second)
		}
		if failed > 0 {
			w.t.Errorf("%d of 30 payments were not held; the check says: %v", failed,
				w.leaderOf(beijing).Exchange.CheckCore(w.t.Context()))
		}
	})
}

// The leader changes between a repeated release and its KeepUnreturned.
func TestLeaderChangeKeepsUnreturnedMoney(t *testing.T) {
	for name, changes := range map[string]bool{"control": false, "leader change": true} {
		t.Run(name, func(t *testing.T) {
			withUsedCore(t, 1, func(w *world, core *realCore) {
				id := w.hold(0, 40_00)
				backup, since := w.backUp()
				w.cancel(id)
				passTime(time.Second)
				w.core.Restore(backup)
				w.setStatus(w.payers[0], adapters.StatusTerminated)
				core.isClosed.Store(true)
				if changes {
					core.released.Store(new(func() {
						w.home.Group.SetLeader(1)
						time.Sleep(time.Second)
					}))
				}
				w.repair(since)
				w.repair(since)
				if _, ok := core.kept.Load(regiontest.HoldOf(id)); !ok {
					w.t.Fatal("the release was not repeated")
				}
				if items := w.openItems(); len(items) != 1 {
					w.t.Errorf("the account did not take 40.00 back; items %+v, alarms %v", items, w.alarms(ledger.AlarmCoreLacks))
				}
			})
		})
	}
}

// During a repair, the address leads to an outdated copy. The right system returns afterward.
func TestRepairOfACopyKeepsTheStop(t *testing.T) {
	withUsedCore(t, 1, func(w *world, _ *realCore) {
		open := w.hold(0, 100_00)
		backup, since := w.backUp()
		w.confirm(open, 100_00)
		w.pay(0, 500_00)
		w.core.Restore(backup)
		var right adaptertest.SimBackup
		w.core.intercept(func(string, string) error {
			right = w.core.Backup()
			w.core.Restore(backup)
			return nil
		})
		w.repair(since)
		w.core.intercept(nil)
		w.core.Restore(right)
		passTime(time.Minute)
		if !w.isStopped() {
			w.t.Error("the region works, although it is only partly repaired")
		}
		w.repair(since)
		w.wantBalance(opening - 600_00)
	})
}

// One canceled payment after the restore satisfies both of the newest marks.
func TestCancellationHidesNoLoss(t *testing.T) {
	withUsedCore(t, 1, func(w *world, _ *realCore) {
		backup, _ := w.backUp()
		w.pay(0, 400_00)
		passTime(time.Minute)
		w.cancel(w.hold(0, 1_00))
		last := w.hold(0, 2_00)
		passTime(21 * time.Second)
		w.core.Restore(backup)
		w.cancel(last)
		passTime(time.Minute)
		if !w.isStopped() {
			w.t.Error("the loss is not noticed")
			w.wantAccounts()
		}
	})
}

// As sqlcore does: a failed trial of the statements fails Probe until a later hold passes.
func TestFailingProbeDelaysNoRepair(t *testing.T) {
	withUsedCore(t, 1, func(w *world, core *realCore) {
		backup, since := w.backUp()
		broken := regiontest.HoldOf(w.pay(0, 100_00))
		w.pay(0, 5_00)
		w.core.Restore(backup)
		w.core.intercept(func(_, ref string) error {
			if ref == broken {
				core.fault.Store(&adapters.ErrUnavailable)
				return adapters.ErrUnavailable
			}
			core.fault.Store(nil)
			return nil
		})
		w.approve(since)
		passTime(10 * time.Minute)
		if w.loss().IsRepairing() {
			w.t.Error("one account keeps the repair, and the region's stop, from ending")
		}
	})
}

// A site is lost, so both the gateway and the core database are restored.
func TestBothRestoredHasANextStep(t *testing.T) {
	t.Run("core system first", func(t *testing.T) { playBothRestored(t, false) })
	t.Run("gateway first", func(t *testing.T) { playBothRestored(t, true) })
}

func playBothRestored(t *testing.T, isGatewayFirst bool) {
	withUsedCore(t, 1, func(w *world, _ *realCore) {
		backup, since := w.backUp()
		w.pay(0, 100_00)
		own := w.home.Group.Backup()
		if !isGatewayFirst {
			w.core.Restore(backup)
		}
		w.must(w.Restore(w.t.Context(), beijing, own.Then(ledger.EncodeCommand(&ledger.Restored{}))))
		passTime(32 * time.Second)
		if isGatewayFirst {
			w.must(w.leaderOf(beijing).Exchange.CheckCore(w.t.Context())) // as gateway status does
			w.core.Restore(backup)
		}
		_, err := w.home.Put(w.t.Context(), &ledger.BeginRecovery{Generation: 1, Epoch: w.home.Exchange.NewEpoch()})
		w.must(err)
		passTime(5 * time.Minute)
		stop := w.leaderOf(beijing).Exchange.CheckCore(w.t.Context())
		_, refused := w.leaderOf(beijing).Exchange.Repairer().Compare(w.t.Context(), since)
		_, unfinished := w.home.Put(w.t.Context(), &ledger.FinishRecovery{Generation: 1})
		if stop == nil || refused == nil || unfinished != nil || !w.isStopped() ||
			!strings.Contains(stop.Error(), "finish the recovery and run gateway core repair") {
			w.t.Fatalf("status: %v\nrepair: %v\nfinish: %v", stop, refused, unfinished)
		}
		w.repair(since)
		w.wantBalance(opening - 100_00)
	})
}

// An earlier loss was accepted, and the forgotten backing hold was credited by hand, because nothing could end it.
func TestOldBackingHoldIsNotReleased(t *testing.T) {
	withUsedCore(t, 2, func(w *world, core *realCore) {
		old := ledger.FormatReserveRef(w.grants[1], 1)
		backup, _ := w.backUp()
		w.pay(1, 300_00)
		w.core.Restore(backup)
		w.acceptLoss()
		_, err := w.leaderOf(beijing).Exchange.Reconciler().CompareCore(w.t.Context(), date.Of(time.Now()), nil)
		w.must(err)
		w.core.Credit(regiontest.CorePersonOf(w.payers[1]), "by-hand", 1000_00)
		w.SkipDays(3)
		passTime(time.Minute)
		backup, since := w.backUp()
		w.pay(1, 5_00)
		w.core.Restore(backup)
		c := w.repair(since)
		if found, _ := core.Status(w.t.Context(), old); found.State != adapters.HoldOpen {
			w.t.Errorf("a release from days before --since was repeated (%d fen); %+v", found.Held, c)
		}
	})
}

// The system was changed, or corrected by hand, in format 15. The manual allows "an earlier time".
func TestPeriodBeforeTheUpgradeWarns(t *testing.T) {
	withRealCore(t, adaptertest.SimOptions{}, ledger.FormatBills-1, 1, func(w *world, _ *realCore) {
		w.pay(0, 1_00)
		backup, early := w.backUp()
		w.pay(0, 100_00)
		w.core.Restore(backup)
		w.acceptLoss()
		w.core.Spend(regiontest.CorePersonOf(w.payers[0]), "by-hand", 100_00)
		passTime(time.Minute)
		_, err := w.home.Put(w.t.Context(), &ledger.Upgrade{Format: ledger.FormatBills})
		w.must(err)
		passTime(time.Minute)
		if c := w.repair(early); w.loss().LastExcuse().Before(c.Since) {
			w.t.Error("the approvers get no warning")
		}
	})
}

// The notes say: "Have the account corrected, and resolve the alarm." Another payment then needs a second run.
func TestSecondRunLeavesAResolvedAlarm(t *testing.T) {
	withUsedCore(t, 1, func(w *world, _ *realCore) {
		id := w.hold(0, 40_00)
		backup, since := w.backUp()
		w.cancel(id)
		_, err := w.home.Put(w.t.Context(), &ledger.KeepUnreturned{Ref: regiontest.HoldOf(id), Amount: 40_00})
		w.must(err)
		w.core.Restore(backup)
		w.repair(since)
		_, err = w.home.Put(w.t.Context(), &ledger.ResolveAlarm{
			What: ledger.AlarmCoreLacks, ID: regiontest.HoldOf(id), Reason: "corrected by hand", By: "alice",
		})
		w.must(err)
		w.wantAlarms(ledger.AlarmCoreLacks, map[string]money.Amount{})
		w.repair(since)
		w.wantAlarms(ledger.AlarmCoreLacks, map[string]money.Amount{})
	})
}

// A second run, which the alarm advises, finds nothing and leaves no mark. The database then goes back again.
func TestSecondRunKeepsAMark(t *testing.T) {
	withUsedCore(t, 1, func(w *world, _ *realCore) {
		backup, since := w.backUp()
		w.pay(0, 100_00)
		open := w.hold(0, 30_00)
		w.core.Restore(backup)
		w.repair(since)
		w.repair(since)
		w.core.Restore(backup)
		passTime(21 * time.Second)
		if !w.isStopped() {
			w.t.Error("the loss is not noticed")
		}
		w.confirm(open, 30_00)
		w.repair(since)
		w.wantBalance(opening - 130_00)
	})
}

// The core system stores no history, and the two sampled holds were canceled, so the repair only releases them.
func TestStopEndsWithTheRepair(t *testing.T) {
	withRealCore(t, adaptertest.SimOptions{NoRecovery: true}, 0, 1, func(w *world, _ *realCore) {
		backup, since := w.backUp()
		w.cancel(w.hold(0, 1_00))
		open := w.hold(0, 100_00)
		passTime(time.Second)
		w.cancel(w.hold(0, 2_00))
		passTime(time.Second)
		w.core.Restore(backup)
		passTime(11 * time.Second)
		w.confirm(open, 100_00)
		w.repair(since)
		passTime(5 * time.Minute)
		if err := w.leaderOf(beijing).Exchange.CheckCore(w.t.Context()); err != nil {
			w.t.Error(err)
		}
	})
}

// No loss. Reads take 200 ms, and a few calls in a hundred are not answered. Each of those makes all calls wait.
func TestUnansweredCallsDelayOthersLittle(t *testing.T) {
	for name, doubts := range map[string]bool{"control": false, "doubts": true} {
		t.Run(name, func(t *testing.T) {
			withUsedCore(t, 1, func(w *world, core *realCore) {
				core.delay.Store(int64(200 * time.Millisecond))
				x := w.leaderOf(beijing).Exchange
				var calls sync.WaitGroup
				var failed, waited atomic.Int64
				for i := range 3000 { // 100 calls a second
					calls.Go(func() {
						began := time.Now()
						err := x.CheckCore(w.t.Context())
						waited.Add(time.Since(began).Milliseconds())
						if err != nil {
							failed.Add(1)
						} else if doubts && i%50 == 0 {
							time.Sleep(time.Duration(i*37%2000) * time.Millisecond)
							x.DoubtCore() // as doubtIfUnanswered does
						}
					})
					time.Sleep(10 * time.Millisecond)
				}
				calls.Wait()
				if failed.Load() > 0 || waited.Load()/3000 > 200 {
					w.t.Errorf("%d of 3000 checks failed, and the mean wait was %d ms", failed.Load(), waited.Load()/3000)
				}
			})
		})
	}
}
