package corerepair_test

// These tests have outages of the core system, and losses that follow another loss.

import (
	"fmt"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"gongji/adapters"
	"gongji/adapters/adaptertest"
	"gongji/gateway/client"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/simtest/regiontest"
)

// No loss. Reads take 200 ms, and hang once for 8 s, as in a failover. Callers arrive 20 times a second.
func TestCheckRecoversFromAHang(t *testing.T) {
	for name, hang := range map[string]time.Duration{"control": 2 * time.Second, "hang": 8 * time.Second} {
		t.Run(name, func(t *testing.T) {
			withUsedCore(t, 1, func(w *world, core *realCore) {
				x := w.leaderOf(beijing).Exchange
				core.delay.Store(int64(hang))
				time.AfterFunc(hang, func() { core.delay.Store(int64(200 * time.Millisecond)) })
				x.DoubtCore()
				var calls sync.WaitGroup
				var failed atomic.Int64
				for i := range 2400 {
					calls.Go(func() {
						if x.CheckCore(w.t.Context()) != nil && i >= 1200 {
							failed.Add(1)
						}
					})
					<-time.After(50 * time.Millisecond)
				}
				calls.Wait()
				if failed.Load() > 0 {
					w.t.Errorf("%d of 1200 checks failed in the second minute", failed.Load())
				}
			})
		})
	}
}

// The same through the service: five payments a second, and lookups of persons, which no queue limits.
func TestPaymentsResumeAfterAHang(t *testing.T) {
	for _, c := range []struct {
		read, hang time.Duration
		lookups    int // a second
	}{
		{200 * time.Millisecond, 12 * time.Second, 50}, {time.Second, 12 * time.Second, 5},
	} {
		t.Run(fmt.Sprint(c.read, " hang ", c.hang, " lookups ", c.lookups), func(t *testing.T) {
			withUsedCore(t, 40, func(w *world, core *realCore) {
				core.delay.Store(int64(max(c.hang, c.read)))
				time.AfterFunc(c.hang, func() { core.delay.Store(int64(c.read)) })
				var calls sync.WaitGroup
				var failed atomic.Int64
				node, end := w.leaderOf(beijing), time.Now().Add(2*time.Minute)
				calls.Go(func() {
					random := rand.New(rand.NewPCG(1, 2))
					for i := 0; c.lookups > 0 && time.Now().Before(end); i++ {
						calls.Go(func() { _, _ = node.Service.Service.Quota(w.t.Context(), w.payers[i%40].Identity(), 10, "") })
						<-time.After(time.Duration(random.ExpFloat64() * float64(time.Second) / float64(c.lookups)))
					}
				})
				for i := range 600 {
					key := w.key()
					request := w.home.PaymentRequest(w.patients[i%20*2], key.ID, "1.00")
					calls.Go(func() {
						p, _, err := node.Service.CreatePayment(w.t.Context(), key, request)
						if (err != nil || p.Status != client.PaymentHeld) && i >= 300 && i < 550 {
							failed.Add(1)
						}
					})
					<-time.After(200 * time.Millisecond)
				}
				calls.Wait()
				if failed.Load() > 0 {
					w.t.Errorf("%d of 250 payments were not held between seconds 60 and 110", failed.Load())
				}
			})
		})
	}
}

// A refund finds its capture missing. The alarm would not come back if one operator could resolve it.
func TestUntriedAlarmIsNotDismissed(t *testing.T) {
	withUsedCore(t, 1, func(w *world, _ *realCore) {
		backup, _ := w.backUp()
		id := w.pay(0, 100_00)
		w.core.Restore(backup)
		w.pay(0, 5_00)
		w.refund(id, 30_00)
		passTime(time.Minute)
		dismiss := &ledger.ResolveAlarm{What: ledger.AlarmCoreLacks, ID: regiontest.HoldOf(id), Reason: "seen", By: "li"}
		if _, err := w.home.Put(w.t.Context(), dismiss); err == nil {
			w.t.Error("one operator has dismissed the missing money")
		}
	})
}

// A repair captures 60.00 of 100.00, and the payer pays the other 40.00 at the counter. A second loss takes the 60.00.
func TestSecondLossOfASettledHold(t *testing.T) {
	withUsedCore(t, 1, func(w *world, _ *realCore) {
		backup, since := w.backUp()
		id := w.pay(0, 100_00)
		w.core.Restore(backup)
		w.core.intercept(func(string, string) error {
			w.core.Spend(regiontest.CorePersonOf(w.payers[0]), "pharmacy", opening-60_00)
			return nil
		})
		w.repair(since)
		w.core.intercept(nil)
		w.settle(w.openItems()[0])
		w.wantAccounts()
		w.core.Restore(backup)
		passTime(11 * time.Second)
		w.repair(since)
		w.wantAlarms(ledger.AlarmCoreLacks, map[string]money.Amount{regiontest.HoldOf(id) + "/c": 60_00})
	})
}

// The database goes back again in the middle of the first page that repeats something.
func TestLossWithinAPage(t *testing.T) {
	withUsedCore(t, 1, func(w *world, _ *realCore) {
		backup, since := w.backUp()
		w.pay(0, 400_00)
		last := regiontest.HoldOf(w.pay(0, 5_00))
		w.core.Restore(backup)
		w.core.intercept(func(_, ref string) error {
			if ref == last {
				last = ""
				w.core.Restore(backup)
			}
			return nil
		})
		w.repair(since)
		passTime(time.Minute)
		w.wantBalance(opening - 405_00)
	})
}

// The loss is stored. A release that was under way then arrives, which must not end the stop.
func TestLateReleaseKeepsTheStop(t *testing.T) {
	withUsedCore(t, 1, func(w *world, core *realCore) {
		backup, _ := w.backUp()
		w.pay(0, 400_00)
		passTime(time.Minute)
		w.cancel(w.hold(0, 1_00))
		last := w.hold(0, 2_00)
		passTime(21 * time.Second)
		w.core.SetFaults(adaptertest.Faults{Down: true})
		w.cancel(last) // Its release gets no response.
		w.core.Restore(backup)
		w.core.SetFaults(adaptertest.Faults{})
		if !w.isStopped() || w.loss().Lacks == (ledger.CoreMark{}) {
			w.t.Fatal("the loss is not stored")
		}
		ref := regiontest.HoldOf(last)
		w.must(core.Release(w.t.Context(), adapters.Call{Ref: ref + "/r"}, ref))
		passTime(time.Minute)
		if !w.isStopped() {
			w.t.Error("the stop has ended without a repair")
			w.wantAccounts()
		}
	})
}

// The holds are from format 15. The address leads to a system without any of them, which gets one release.
func TestReleaseProvesNoSystem(t *testing.T) {
	withRealCore(t, adaptertest.SimOptions{NoRecovery: true}, ledger.FormatBills-1, 1, func(w *world, _ *realCore) {
		other, _ := w.backUp()
		w.pay(0, 400_00)
		w.hold(0, 100_00)
		last := w.hold(0, 2_00)
		_, err := w.home.Put(w.t.Context(), &ledger.Upgrade{Format: ledger.FormatNewest})
		w.must(err)
		passTime(21 * time.Second)
		w.core.Restore(other)
		w.cancel(last)
		passTime(time.Second)
		w.changeLeader()
		if !w.isStopped() {
			w.t.Error("a system that has none of the region's holds is accepted")
		}
	})
}

// Reads work, and every write fails for a minute. Probe reports that.
func TestWriteOutageMakesNoAlarms(t *testing.T) {
	withUsedCore(t, 1, func(w *world, core *realCore) {
		backup, since := w.backUp()
		for range 5 {
			w.pay(0, 100_00)
		}
		open := w.hold(0, 300_00)
		w.core.Restore(backup)
		until := time.Now().Add(time.Minute)
		core.fault.Store(&adapters.ErrUnavailable)
		time.AfterFunc(time.Minute, func() { core.fault.Store(nil) })
		w.core.intercept(func(string, string) error {
			if time.Now().Before(until) {
				return adapters.ErrUnavailable
			}
			return nil
		})
		w.repair(since)
		passTime(time.Minute)
		w.wantAlarms(ledger.AlarmCoreLacks, nil)
		w.confirm(open, 300_00)
		passTime(time.Minute)
		w.repair(since)
		w.wantAlarms(ledger.AlarmCaptureFailed, nil)
		w.wantBalance(opening - 800_00)
	})
}

// The first backup turns out to be damaged after the comparison, so an older one is restored before the approval.
func TestApprovalAfterAnOlderRestore(t *testing.T) {
	withUsedCore(t, 1, func(w *world, _ *realCore) {
		older, earlier := w.backUp()
		for range 25 {
			w.pay(0, 10_00)
		}
		backup, since := w.backUp()
		w.pay(0, 5_00)
		w.core.Restore(backup)
		c, err := w.home.Exchange.Repairer().Compare(w.t.Context(), since)
		w.must(err)
		w.core.Restore(older)
		passTime(11 * time.Second)
		_, err = w.home.Put(w.t.Context(), c)
		w.must(err)
		w.awaitRepair()
		if !w.isStopped() {
			w.t.Error("the region works")
		}
		w.repair(earlier)
		w.wantBalance(opening - 255_00)
	})
}

// A settled hold loses its capture of 100.00 and a later refund of 20.00. The account is wrong by 80.00.
func TestSettledHoldAmount(t *testing.T) {
	withUsedCore(t, 1, func(w *world, _ *realCore) {
		first, earliest := w.backUp()
		id := w.pay(0, 100_00)
		backup, _ := w.backUp()
		w.refund(id, 30_00)
		passTime(time.Second)
		_, late := w.backUp()
		w.core.Restore(backup)
		w.repair(late) // The refund is older, so it becomes an item.
		w.settle(w.openItems()[0])
		w.refund(id, 20_00)
		passTime(time.Minute)
		w.wantBalance(opening - 80_00)
		w.core.Restore(first)
		passTime(11 * time.Second)
		w.repair(earliest)
		w.wantBalance(opening)
		w.wantAlarms(ledger.AlarmCoreLacks, map[string]money.Amount{regiontest.HoldOf(id) + "/c": 80_00})
	})
}

// The newest payments before the given time were canceled, but 40 captures before them are lost too.
func TestTooLateWithCanceledHolds(t *testing.T) {
	withUsedCore(t, 1, func(w *world, _ *realCore) {
		backup, _ := w.backUp()
		for range 40 {
			w.pay(0, 10_00)
		}
		for range 11 {
			w.cancel(w.hold(0, 1_00))
			passTime(time.Second)
		}
		_, late := w.backUp()
		w.pay(0, 5_00)
		w.core.Restore(backup)
		passTime(11 * time.Second)
		w.repair(late)
		if !w.isStopped() {
			w.t.Errorf("the region works, with %d alarms for 40 lost captures", len(w.alarms(ledger.AlarmCoreLacks)))
		}
	})
}

// A repair whose period does not include the hold has not tried it.
func TestUntriedAlarmAfterAnotherRepair(t *testing.T) {
	withUsedCore(t, 1, func(w *world, _ *realCore) {
		backup, _ := w.backUp()
		id := w.pay(0, 100_00)
		w.core.Restore(backup)
		for range 25 {
			w.pay(0, 5_00)
		}
		w.refund(id, 30_00)
		passTime(time.Minute)
		w.wantAlarms(ledger.AlarmCoreLacks, map[string]money.Amount{regiontest.HoldOf(id): 100_00})
		w.repair(time.Now().Add(-time.Minute))
		dismiss := &ledger.ResolveAlarm{What: ledger.AlarmCoreLacks, ID: regiontest.HoldOf(id), Reason: "seen", By: "li"}
		if _, err := w.home.Put(w.t.Context(), dismiss); err == nil {
			passTime(time.Hour)
			w.t.Errorf("one operator has dismissed the missing money; alarms an hour later: %v, items: %v",
				w.alarms(ledger.AlarmCoreLacks), w.openItems())
		}
	})
}
