package corerepair_test

import (
	"maps"
	"strings"
	"testing"
	"time"

	"gongji/adapters"
	"gongji/adapters/adaptertest"
	"gongji/gateway/client"
	"gongji/gateway/client/admin"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/serving/search"
	"gongji/gateway/internal/simtest/regiontest"
)

func withFamily(t *testing.T, act func(w *world)) {
	t.Helper()
	t.Parallel()
	withWorld(t, adaptertest.SimOptions{}, 1, func(w *world) {
		w.pay(0, 1_00)
		w.refund(w.payments[0], 1_00)
		passTime(11 * time.Second)
		act(w)
	})
}

func (w *world) wantAlarms(what string, want map[string]money.Amount) {
	w.t.Helper()
	if got := w.alarms(what); !maps.Equal(got, want) {
		w.t.Errorf("the alarms %s are %v, want %v", what, got, want)
	}
}

func (w *world) spendAll() { w.core.Spend(regiontest.CorePersonOf(w.payers[0]), w.key().ID, opening) }

// TestComparisonCountsEachKind also requires that the comparison changes nothing.
func TestComparisonCountsEachKind(t *testing.T) {
	withFamily(t, func(w *world) {
		confirmed, canceled := w.hold(0, 400_00), w.hold(0, 40_00)
		backup, since := w.backUp()
		w.confirm(confirmed, 400_00)
		w.cancel(canceled)
		w.refund(w.pay(0, 100_00), 20_00)
		w.hold(0, 7_00)
		w.core.Restore(backup)
		c, err := w.home.Exchange.Repairer().Compare(w.t.Context(), since)
		w.must(err)
		w.wantBalance(opening)
		got := [...]ledger.LostSum{c.Captures, c.Refunds, c.Releases, c.Holds, c.Unrepeatable}
		want := [5]ledger.LostSum{
			{Count: 2, Amount: 500_00},
			{Count: 1, Amount: 20_00},
			{Count: 1, Amount: 40_00},
			{Count: 1, Amount: 7_00},
		}
		if got != want || len(c.Examples) != 3 || !c.Older.IsZero() {
			w.t.Errorf("%+v", c)
		}
		passTime(11 * time.Second) // The leader notices the loss before the second operator approves.
		_, err = w.home.Put(w.t.Context(), c)
		w.must(err)
		w.awaitRepair()
		w.wantBalance(opening - 480_00)
		w.wantAccounts()
	})
}

// TestLossIsNoticedBehindNewPayments: no call fails, and a new payment replaces the mark before the next check.
func TestLossIsNoticedBehindNewPayments(t *testing.T) {
	withFamily(t, func(w *world) {
		backup, _ := w.backUp()
		w.pay(0, 100_00)
		passTime(10 * time.Second)
		current, _ := w.backUp()
		w.core.Restore(backup)
		w.pay(0, 5_00)
		passTime(10 * time.Second)
		w.changeLeader()
		if !w.isStopped() {
			w.t.Error("the region works")
		}
		w.core.Restore(current) // It lacks the payment that was made on the copy.
		if !w.isStopped() {
			w.t.Error("the region works again")
		}
	})
}

// TestRightSystemEndsTheStop: the address has briefly led to a test copy.
func TestRightSystemEndsTheStop(t *testing.T) {
	withFamily(t, func(w *world) {
		backup, _ := w.backUp()
		w.pay(0, 100_00)
		current, _ := w.backUp()
		w.core.Restore(backup)
		passTime(11 * time.Second)
		if w.loss().Lacks == (ledger.CoreMark{}) {
			w.t.Error("the loss is not stored")
		}
		w.core.Restore(current)
		w.pay(0, 1_00)
		w.wantAccounts()
	})
}

// TestCallsThatFindTheLossWait: the loss is too short for the marks, which a new payment has replaced.
func TestCallsThatFindTheLossWait(t *testing.T) {
	t.Parallel()
	for _, isRefund := range []bool{false, true} {
		t.Run(map[bool]string{false: "capture", true: "refund"}[isRefund], func(t *testing.T) {
			withFamily(t, func(w *world) {
				backup, since := w.backUp()
				id := w.hold(0, 100_00)
				if isRefund {
					w.confirm(id, 100_00)
				}
				w.core.Restore(backup)
				w.pay(0, 5_00)
				if isRefund {
					w.refund(id, 30_00)
				} else {
					w.confirm(id, 70_00)
				}
				passTime(time.Minute)
				if isRefund {
					w.wantAlarms(ledger.AlarmCoreLacks, map[string]money.Amount{regiontest.HoldOf(id): 100_00})
				} else if !w.isStopped() {
					w.t.Error("the region works")
				}
				w.repair(since)
				w.wantBalance(opening - 75_00)
				w.wantAccounts()
			})
		})
	}
}

// TestComparisonOfADayRaisesAlarms: nothing else has noticed the loss.
func TestComparisonOfADayRaisesAlarms(t *testing.T) {
	withFamily(t, func(w *world) {
		backup, since := w.backUp()
		lost, day := w.pay(0, 100_00), date.Of(time.Now())
		w.core.Restore(backup)
		w.pay(0, 5_00)
		w.SkipDays(1)
		passTime(11 * time.Minute)
		w.must(w.home.Exchange.Reconciler().CloseDays(w.t.Context()))
		w.wantAlarms(ledger.AlarmCoreLacks, map[string]money.Amount{regiontest.HoldOf(lost): 100_00})
		w.repair(since)
		w.wantAlarms(ledger.AlarmCoreLacks, nil)
		w.must(w.home.Exchange.Reconciler().CloseDays(w.t.Context()))
		w.must(w.home.ReadState(func(v ledger.View) error {
			d, err := v.PairDay(beijing, day)
			if !d.IsDone(beijing) {
				w.t.Errorf("the day is %+v", d)
			}
			return err
		}))
		w.core.Restore(backup) // The alarm must open again for the same amount.
		_, err := w.home.Exchange.Reconciler().CompareCore(w.t.Context(), day, nil)
		if w.must(err); w.alarms(ledger.AlarmCoreLacks)[regiontest.HoldOf(lost)] != 100_00 {
			w.t.Error("the second loss has no alarm")
		}
	})
}

// TestSettledDebtIsNotCollectedAgain: the payer has spent the money, and pays it at the agency's counter.
func TestSettledDebtIsNotCollectedAgain(t *testing.T) {
	withFamily(t, func(w *world) {
		backup, since := w.backUp()
		id, day := w.pay(0, 100_00), date.Of(time.Now())
		w.core.Restore(backup)
		w.spendAll()
		w.repair(since)
		w.wantAlarms(ledger.AlarmCoreLacks, map[string]money.Amount{regiontest.HoldOf(id): 100_00})
		w.wantDaysAgree(day)
		w.core.Credit(regiontest.CorePersonOf(w.payers[0]), "wages", 500_00)
		dismiss := &ledger.ResolveAlarm{What: ledger.AlarmCoreLacks, ID: regiontest.HoldOf(id), Reason: "seen", By: "li"}
		if _, err := w.home.Put(w.t.Context(), dismiss); err == nil {
			w.t.Error("one operator has dismissed the missing money")
		}
		w.settle(w.openItems()[0])
		w.refund(id, 30_00)
		w.repair(since)
		passTime(5 * time.Minute)
		w.wantBalance(500_00)
		w.wantAlarms(ledger.AlarmCoreLacks, nil)
		if items := w.openItems(); len(items) != 1 || items[0].Kind != ledger.IrregularSuspense || items[0].Amount != 30_00 {
			w.t.Fatalf("the items are %+v", items)
		}
		w.wantAdvice(id, "offset it against the debt")
		back := &ledger.SettleIrregular{Item: w.openItems()[0], End: ledger.EndReturned}
		if _, err := w.home.Put(w.t.Context(), back); err == nil {
			w.t.Error("the return has begun, although the core system lacks the debit")
		}
	})
}

// wantAdvice checks the next step that gateway payment show prints.
func (w *world) wantAdvice(id, words string) {
	w.t.Helper()
	cases := []admin.Case{{PaymentID: id}}
	judge := search.Judge{Self: string(beijing), Now: time.Now()}
	w.must(w.home.ReadState(func(v ledger.View) error { return judge.AddAlarms(v, cases) }))
	if next := cases[0].Next; next == nil || !strings.Contains(next.What.EN, words) {
		w.t.Errorf("the next step is %+v", next)
	}
}

// TestNoSettlementDuringARepair: the repair could collect the same money.
func TestNoSettlementDuringARepair(t *testing.T) {
	withFamily(t, func(w *world) {
		backup, since := w.backUp()
		w.pay(0, 100_00)
		w.core.Restore(backup)
		w.spendAll()
		w.repair(since)
		item := w.openItems()[0]
		c := w.approve(since)
		if _, err := w.home.Put(w.t.Context(), &ledger.SettleIrregular{Item: item, End: ledger.EndPaid}); err == nil {
			w.t.Error("the item was settled")
		}
		w.awaitRepair()
		if _, err := w.home.Put(w.t.Context(), c); err == nil {
			w.t.Error("an old comparison was approved")
		}
	})
}

// TestNothingOlderIsRepeated: the operator gives a time that is too late.
func TestNothingOlderIsRepeated(t *testing.T) {
	withFamily(t, func(w *world) {
		backup, since := w.backUp()
		passTime(time.Second)
		older := w.pay(0, 100_00)
		late := time.Now()
		w.pay(0, 5_00)
		w.core.Restore(backup)
		if c := w.repair(late); !c.Older.After(since) || !c.Older.Before(late) {
			w.t.Errorf("%+v", c)
		}
		w.wantBalance(opening - 5_00)
		w.wantAlarms(ledger.AlarmCoreLacks, map[string]money.Amount{regiontest.HoldOf(older): 100_00})
		w.repair(since)
		w.wantBalance(opening - 105_00)
		if w.wantAccounts(); len(w.openItems()) > 0 {
			w.t.Errorf("the items are %+v", w.openItems())
		}
	})
}

// TestBackupFromBeforeARepair: the second backup is newer than the payment, but older than its repetition.
func TestBackupFromBeforeARepair(t *testing.T) {
	withFamily(t, func(w *world) {
		backup, since := w.backUp()
		w.pay(0, 100_00)
		w.core.Restore(backup)
		backup, later := w.backUp()
		w.repair(since)
		w.core.Restore(backup)
		passTime(11 * time.Second)
		if !w.isStopped() {
			w.t.Error("the second loss is not noticed")
		}
		w.repair(later)
		w.wantBalance(opening - 100_00)
	})
}

// TestLossDuringARepair is found by the next pass.
func TestLossDuringARepair(t *testing.T) {
	withFamily(t, func(w *world) {
		open := w.hold(0, 100_00)
		backup, since := w.backUp()
		w.confirm(open, 100_00)
		w.pay(0, 5_00)
		w.core.Restore(backup)
		w.core.intercept(func(string, string) error {
			w.core.Restore(backup)
			return nil
		})
		w.repair(since)
		w.wantBalance(opening - 105_00)
	})
}

// TestRepeatedErrorCountsAsTried: one hold always fails, after an outage that must not cause alarms.
func TestRepeatedErrorCountsAsTried(t *testing.T) {
	withFamily(t, func(w *world) {
		backup, since := w.backUp()
		w.pay(0, 5_00)
		broken := regiontest.HoldOf(w.pay(0, 100_00))
		w.core.Restore(backup)
		outages := 1
		w.core.intercept(func(_, ref string) error {
			if outages--; outages == 0 {
				w.core.SetFaults(adaptertest.Faults{Down: true})
				time.AfterFunc(time.Minute, func() { w.core.SetFaults(adaptertest.Faults{}) })
			}
			if ref == broken {
				return adapters.ErrUnknown
			}
			return nil
		})
		w.repair(since)
		w.wantAlarms(ledger.AlarmCoreLacks, map[string]money.Amount{broken: 100_00})
		w.pay(0, 1_00)
		w.wantBalance(opening - 6_00)
	})
}

// TestShortHoldIsCaptured: the owner spends between the look at the account and the hold.
func TestShortHoldIsCaptured(t *testing.T) {
	withFamily(t, func(w *world) {
		backup, since := w.backUp()
		id, day := w.pay(0, 100_00), date.Of(time.Now())
		w.core.Restore(backup)
		w.core.intercept(func(string, string) error {
			w.core.Spend(regiontest.CorePersonOf(w.payers[0]), "pharmacy", opening-60_00)
			return nil
		})
		w.repair(since)
		w.wantBalance(0)
		w.wantAlarms(ledger.AlarmCoreLacks, map[string]money.Amount{regiontest.HoldOf(id): 40_00})
		w.wantDaysAgree(day)
	})
}

// TestContradictionIsNotCorrected: somebody has captured a canceled hold by hand.
func TestContradictionIsNotCorrected(t *testing.T) {
	withFamily(t, func(w *world) {
		id := w.hold(0, 100_00)
		backup, since := w.backUp()
		w.cancel(id)
		w.core.Restore(backup)
		w.must(w.core.Capture(w.t.Context(), adapters.Call{Ref: "by-hand"}, regiontest.HoldOf(id), 60_00))
		w.repair(since)
		w.wantBalance(opening - 60_00)
		w.wantAlarms(ledger.AlarmCoreLacks, map[string]money.Amount{regiontest.HoldOf(id): 60_00})
	})
}

// TestSuspenseIsNeverRepeated: the finance office may have paid the item, and the restored account is open.
func TestSuspenseIsNeverRepeated(t *testing.T) {
	withFamily(t, func(w *world) {
		paid, held := w.pay(0, 100_00), w.hold(0, 40_00)
		backup, since := w.backUp()
		w.setStatus(w.payers[0], adapters.StatusTerminated)
		w.refund(paid, 30_00)
		w.cancel(held)
		_, err := w.home.Put(w.t.Context(), &ledger.KeepUnreturned{Ref: regiontest.HoldOf(held), Amount: 40_00})
		w.must(err)
		w.core.Restore(backup)
		w.repair(since)
		w.wantBalance(opening - 100_00)
		w.wantAlarms(ledger.AlarmCoreLacks, map[string]money.Amount{regiontest.HoldOf(held): 40_00})
		if held := w.core.Accounts()[0].Account.Held; held != 40_00 {
			w.t.Errorf("%d fen are held", held)
		}
	})
}

// TestLostReturnOfAnItem is repeated under its stored reference, so that the day agrees.
func TestLostReturnOfAnItem(t *testing.T) {
	withFamily(t, func(w *world) {
		paid, day := w.pay(0, 100_00), date.Of(time.Now())
		w.setStatus(w.payers[0], adapters.StatusTerminated)
		w.refund(paid, 30_00)
		w.setStatus(w.payers[0], adapters.StatusNormal)
		passTime(time.Minute)
		backup, since := w.backUp()
		_, err := w.home.Put(w.t.Context(), &ledger.SettleIrregular{Item: w.openItems()[0], End: ledger.EndReturned})
		w.must(err)
		passTime(time.Second)
		w.core.Restore(backup)
		w.repair(since)
		w.wantBalance(opening - 70_00)
		w.wantDaysAgree(day)
	})
}

// TestClosedAccountRejectsARepeatedRefund, whose money becomes a suspense item.
func TestClosedAccountRejectsARepeatedRefund(t *testing.T) {
	withFamily(t, func(w *world) {
		paid, day := w.pay(0, 100_00), date.Of(time.Now())
		backup, since := w.backUp()
		w.refund(paid, 30_00)
		w.core.Restore(backup)
		w.setStatus(w.payers[0], adapters.StatusTerminated)
		w.repair(since)
		w.repair(since)
		if n := w.wantAccounts(); n > 0 || len(w.openItems()) != 1 {
			w.t.Errorf("%d alarms, and the items %+v", n, w.openItems())
		}
		w.wantDaysAgree(day)
	})
}

// TestPremiumPaidElsewhereMeanwhile: the restored system showed the premium as unpaid.
func TestPremiumPaidElsewhereMeanwhile(t *testing.T) {
	withFamily(t, func(w *world) {
		backup, since := w.backUp()
		_, _, err := w.home.Service.CreateMandate(w.t.Context(), w.key(), w.grants[0],
			client.MandateRequest{Purpose: "resident_premium"})
		w.must(err)
		passTime(time.Minute)
		patient := regiontest.CorePersonOf(w.patients[0])
		paid := w.core.PremiumRef(patient, adapters.PremiumResident, 2001)
		w.core.Restore(backup)
		c, err := w.home.Exchange.Repairer().Compare(w.t.Context(), since)
		if w.must(err); c.Premiums.Count != 1 || !strings.HasPrefix(paid, "p-") {
			w.t.Fatalf("the premium is registered under %q, and the comparison is %+v", paid, c)
		}
		w.core.PayElsewhere(patient, adapters.PremiumResident, 2001)
		w.repair(since)
		w.wantAlarms(ledger.AlarmPremiumTwice, map[string]money.Amount{paid: 0})
	})
}
