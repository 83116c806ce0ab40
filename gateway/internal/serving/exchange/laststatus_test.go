//go:build integration

package exchange_test

import (
	"testing"
	"time"

	"gongji/adapters"
	"gongji/federation"
	"gongji/gateway/internal/domain/policy"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/simtest/regiontest"
)

// TestStatusEndsGrantsAfterThirtyChecks: until then it only declines. A correction by day restarts the count.
func TestStatusEndsGrantsAfterThirtyChecks(t *testing.T) {
	t.Parallel()
	forEachHome(t, func(w *walletFamily, home federation.Region) {
		ids, people := w.bindFamilies(1, home)
		w.setStatus(people[0], policy.StatusTerminated)
		w.wantUnpaid(w.mother)
		_, _, _ = w.Regions[beijing].Service.CreateTopUp(w.t.Context(), w.key(), ids[0], 10_00)
		w.SkipDays(1)
		w.setStatus(people[0], policy.StatusNormal)
		passTime(20 * time.Second)
		w.wantPaid(w.mother, "10.00")
		w.setStatus(people[0], policy.StatusTerminated)
		for range 29 {
			w.SkipDays(1)
		}
		w.wantUnpaid(w.mother)
		w.wantGrants("active", ids...)
		w.wantWork(home, "")
		w.SkipDays(1)
		w.wantGrants("ended", ids...)
	})
}

// TestEachSideCountsItsOwnChecks: a payer has been a resident for 29 checks, and is terminated during the next.
func TestEachSideCountsItsOwnChecks(t *testing.T) {
	t.Parallel()
	withWalletFamily(t, []federation.Region{beijing}, func(w *walletFamily) {
		given, former := w.bind(w.mother), w.son
		w.son = regiontest.NewEmployee(string(beijing), "王建华", 7, 5000_00)
		w.insure(w.son)
		received := w.bind(former)
		former.Facts.Scheme = adapters.SchemeResident
		w.insure(former)
		for range 29 {
			w.SkipDays(1)
		}
		w.setStatus(former, policy.StatusTerminated)
		w.SkipDays(1)
		w.wantGrants("ended", given)
		w.wantGrants("active", received)
	})
}

// TestPremiumHintsDoNotWait: the new home learns of the paid premium while the old grant is still active.
func TestPremiumHintsDoNotWait(t *testing.T) {
	t.Parallel()
	withWalletFamily(t, []federation.Region{beijing, shanghai, fuzhou}, func(f *walletFamily) {
		w := &movingFamily{walletFamily: f, daughter: regiontest.NewEmployee(string(shanghai), "王建华", 7, 5000_00)}
		id := w.bind(w.mother)
		w.orderPremium(id)
		w.insure(w.daughter)
		w.setStatus(w.mother, policy.StatusTerminated)
		w.SkipDays(1)
		w.wantGrants("active", id)
		w.orderByDaughter(w.arrive(w.mother))
		w.wantCharged(w.son, 400_00)
		w.wantCharged(w.daughter, 0)
		w.wantWork(shanghai, ledger.AlarmPremiumClaimed)
	})
}

// TestPremiumOutlastsAWrongStatus: the status is also wrong at midnight, and is corrected before morning.
func TestPremiumOutlastsAWrongStatus(t *testing.T) {
	t.Parallel()
	for _, ofPayer := range []bool{true, false} {
		withWalletFamily(t, []federation.Region{beijing, fuzhou}, func(w *walletFamily) {
			id, who := w.bind(w.mother), w.mother
			if ofPayer {
				who = w.son
			}
			w.setStatus(who, policy.StatusTerminated)
			w.orderPremium(id)
			w.SkipDays(1)
			w.wantCharged(w.son, 0)
			w.setStatus(who, policy.StatusNormal)
			w.SkipTime(8 * time.Hour)
			w.wantCharged(w.son, 400_00)
		})
	}
}

// TestBriefStatusAfterAPaidPremium: the hints about a person who has not moved raise no alarm.
func TestBriefStatusAfterAPaidPremium(t *testing.T) {
	t.Parallel()
	withWalletFamily(t, []federation.Region{beijing, fuzhou}, func(w *walletFamily) {
		w.orderPremium(w.bind(w.mother))
		for _, status := range []policy.InsuredStatus{policy.StatusTerminated, policy.StatusNormal} {
			w.setStatus(w.mother, status)
			w.SkipDays(1)
		}
		w.wantCharged(w.son, 400_00)
		w.wantWork(beijing, "")
		w.wantWork(fuzhou, "")
	})
}

// TestPremiumOutlastsAWrongAmount: at midnight, a nightly job has left the amount invalid, zero or too high.
func TestPremiumOutlastsAWrongAmount(t *testing.T) {
	t.Parallel()
	for _, atNight := range []int64{-1, 0, 400_01} {
		withWalletFamily(t, []federation.Region{beijing, fuzhou}, func(w *walletFamily) {
			setDue := func(fen int64) {
				w.cores[fuzhou].SetPremiumDue(regiontest.CorePersonOf(w.mother), adapters.PremiumResident, 2001, fen)
			}
			setDue(atNight)
			w.orderPremium(w.bind(w.mother))
			w.SkipDays(1)
			w.wantCharged(w.son, 0)
			setDue(380_00)
			w.SkipTime(8 * time.Hour)
			w.wantCharged(w.son, 380_00)
		})
	}
}

// TestSuspendedPayerRaisesNoAlarm: the alarm is open only while the wallet could pay and money is missing.
func TestSuspendedPayerRaisesNoAlarm(t *testing.T) {
	t.Parallel()
	withWalletFamily(t, []federation.Region{beijing}, func(w *walletFamily) {
		w.bind(w.mother, regiontest.WithLimit("100.00"))
		paid, core := w.spend(w.mother, "10.00"), w.cores[beijing]
		w.setStatus(w.son, policy.StatusSuspended)
		w.giveBack(paid, 3_09)
		w.SkipDays(1)
		w.wantWork(beijing, "")
		core.change(func() {
			core.before = func(kind, _ string) error {
				if kind == "hold" {
					return &adapters.RefusedError{Reason: adapters.ReasonBalance}
				}
				return nil
			}
		})
		w.SkipDays(1)
		w.wantWork(beijing, ledger.AlarmLimitUncovered)
		core.change(func() { core.before = nil })
		w.SkipDays(1)
		w.wantWork(beijing, "")
		w.setStatus(w.son, policy.StatusNormal)
		w.SkipDays(1)
		if held := core.Accounts()[0].Account.Held; held != 93_09 {
			w.t.Errorf("the core system holds %d fen", held)
		}
	})
}
