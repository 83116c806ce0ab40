package corerepair_test

// These tests repair without a time, and follow a debt that the repair leaves.

import (
	"testing"
	"time"

	"gongji/adapters/adaptertest"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/simtest/regiontest"
)

func (w *world) skipDays(days int) {
	w.SkipDays(days)
	passTime(time.Minute)
}

// TestRepairFindsItsPeriod: the backup is 50 days old, and the region has had weeks without a payment.
func TestRepairFindsItsPeriod(t *testing.T) {
	t.Parallel()
	withUsedCore(t, 1, func(w *world, _ *realCore) {
		backup, _ := w.backUp()
		for _, days := range []int{5, 40, 5} {
			w.pay(0, 100_00)
			w.skipDays(days)
		}
		w.pay(0, 5_00)
		if c := w.repair(time.Time{}); time.Since(c.Since).Round(24*time.Hour) != 14*24*time.Hour {
			w.t.Errorf("without a loss, the comparison begins at %v", c.Since)
		}
		w.core.Restore(backup)
		if c := w.repair(time.Time{}); c.Captures.Count != 4 || !c.Older.IsZero() {
			w.t.Errorf("%+v", c)
		}
		w.wantBalance(opening - 305_00)
	})
}

// TestRepairKeepsAnAcceptedLoss: the account was corrected by hand after new_core. Not even an earlier repair's
// period leads back to that payment.
func TestRepairKeepsAnAcceptedLoss(t *testing.T) {
	t.Parallel()
	withUsedCore(t, 1, func(w *world, _ *realCore) {
		w.repair(time.Time{})
		backup, _ := w.backUp()
		w.pay(0, 100_00)
		w.core.Restore(backup)
		w.acceptLoss()
		w.core.Spend(regiontest.CorePersonOf(w.payers[0]), "by-hand", 100_00)
		passTime(time.Minute)
		backup, _ = w.backUp()
		w.pay(0, 5_00)
		w.core.Restore(backup)
		if c := w.repair(time.Time{}); !c.Since.After(w.loss().Accepted) {
			w.t.Errorf("the comparison begins at %v", c.Since)
		}
		w.wantBalance(opening - 105_00)
	})
}

// TestRepairReturnsToAnOldDebt: the next contribution comes a month later, after many other payments.
func TestRepairReturnsToAnOldDebt(t *testing.T) {
	t.Parallel()
	withUsedCore(t, 3, func(w *world, _ *realCore) {
		w.loseAndSpend(300_00, 0)
		for range 25 {
			w.pay(2, 1_00)
		}
		w.skipDays(30)
		w.core.Credit(regiontest.CorePersonOf(w.payers[0]), "wages", 500_00)
		w.repair(time.Time{})
		w.wantBalance(200_00)
		w.wantAlarms(ledger.AlarmCoreLacks, nil)
	})
}

// loseAndSpend loses a payment. The payer spends so much that the repair can capture only a part of it.
func (w *world) loseAndSpend(amount, part money.Amount) string {
	backup, _ := w.backUp()
	id := w.pay(0, amount)
	w.core.Restore(backup)
	if part == 0 {
		w.spendAll()
	}
	w.core.intercept(func(string, string) error {
		w.core.Spend(regiontest.CorePersonOf(w.payers[0]), "pharmacy", (opening - part).Fen())
		return nil
	})
	w.repair(time.Time{})
	w.core.intercept(nil)
	w.wantAlarms(ledger.AlarmCoreLacks, map[string]money.Amount{regiontest.HoldOf(id): amount - part})
	return id
}

// TestRefundCancelsTheDebt: the payer gets back only what the account has paid. A later repair changes nothing.
func TestRefundCancelsTheDebt(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		captured      money.Amount // of 300.00
		refunds       []money.Amount
		balance, debt money.Amount
	}{
		"all":              {0, []money.Amount{300_00}, 0, 0},
		"a part":           {0, []money.Amount{100_00, 50_00}, 0, 150_00},
		"more than a debt": {200_00, []money.Amount{300_00}, 200_00, 0},
		"in steps":         {200_00, []money.Amount{60_00, 90_00, 150_00}, 200_00, 0},
	} {
		t.Run(name, func(t *testing.T) {
			withFamily(t, func(w *world) {
				id, day := w.loseAndSpend(300_00, c.captured), date.Of(time.Now())
				w.core.SetFaults(adaptertest.Faults{UnknownDone: 300})
				for _, amount := range c.refunds {
					w.refund(id, amount)
				}
				passTime(30 * time.Minute)
				w.core.SetFaults(adaptertest.Faults{})
				passTime(5 * time.Minute)
				w.wantBalance(c.balance)
				w.wantAccounts()
				if w.alarms(ledger.AlarmCoreLacks)[regiontest.HoldOf(id)] != c.debt || w.isStopped() {
					w.t.Errorf("the alarms are %v, and the loss is %+v", w.alarms(ledger.AlarmCoreLacks), w.loss())
				}
				w.wantDaysAgree(day)
				w.core.Credit(regiontest.CorePersonOf(w.payers[0]), "wages", 500_00)
				w.repair(time.Time{})
				w.wantBalance(500_00 + c.balance - c.debt)
				w.wantAlarms(ledger.AlarmCoreLacks, nil)
			})
		})
	}
}

// TestComparisonOfADayFindsALostPremium: a quiet shard loses an old registration.
func TestComparisonOfADayFindsALostPremium(t *testing.T) {
	t.Parallel()
	withKeepingCore(t, func(w *world) {
		pay := w.preparePremium()
		backup, _ := w.backUp()
		pay()
		want, day := w.readTable(), date.Of(time.Now())
		w.keepPaying(time.Minute)
		w.loseShard(backup)
		found, err := w.home.Exchange.Reconciler().CompareCore(w.t.Context(), day, nil)
		if w.must(err); len(found) != 1 || w.alarms(ledger.AlarmCoreLacks)[want.premium] == 0 {
			w.t.Fatalf("the differences are %+v, and the alarms %v", found, w.alarms(ledger.AlarmCoreLacks))
		}
		w.repair(time.Time{})
		w.wantAlarms(ledger.AlarmCoreLacks, nil)
		if w.wantDaysAgree(day); w.readTable() != want {
			w.t.Errorf("the accounts are %+v", w.readTable())
		}
	})
}
