//go:build !race

package premium_test

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"gongji/adapters"
	"gongji/federation"
	"gongji/gateway/client"
	"gongji/gateway/internal/simtest/regiontest"
)

// TestBlockedRegionDelaysNoOtherPremium: premiums whose payers have embedded accounts do not wait for
// those of a region whose core system is blocked.
func TestBlockedRegionDelaysNoOtherPremium(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const blocked, healthy = 400, 20
		bank := newCore(1)
		core := &regiontest.SlowCore{Core: bank}
		w := newTestFederation(t, regiontest.Config{
			Codes: []federation.Region{payers, home}, Cores: map[federation.Region]adapters.Core{payers: core},
		})
		w.passUntil("2000-08-31", "10:00:00", time.Second)
		for i := range blocked + healthy {
			payer, kin := regiontest.NewEmployee(string(payers), "张建国", i, 0), regiontest.NewResident(string(home), "王秀英", i)
			if w.openAccounts(home, kin); i < blocked {
				addEmployee(bank, payer, 1000_00)
				w.makeMandate(w.makeGrant(payer, kin))
				continue
			}
			payer = regiontest.NewEmployee(string(home), "张建国", 500+i, 20_000_00)
			w.openAccounts(home, payer)
			_, _, err := w.leaderOf(home).Service.CreateMandate(t.Context(), regiontest.RequestKey(payer.IDNumber),
				w.makeGrant(payer, kin), client.MandateRequest{Purpose: "resident_premium"})
			if err != nil {
				t.Fatal(err)
			}
		}
		time.Sleep(time.Second)
		core.Delay.Store(int64(time.Hour))
		w.passUntil("2000-09-01", "00:00:00", 2*time.Minute)
		if s := w.readSeason(); s.Paid != healthy {
			t.Errorf("after two minutes, %d of %d premiums with a healthy payer are paid", s.Paid, healthy)
		}
	})
}

// TestSlowIdleCoreIsUsed: with 0.9 s a call, a core system can pay about six premiums a second, and every
// hold is in time. The season must not fall to a few premiums a minute.
func TestSlowIdleCoreIsUsed(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const mandates = 40
		w, core, _ := newSlowSeason(t, mandates)
		core.Delay.Store(int64(900 * time.Millisecond))
		w.passUntil("2000-09-01", "00:00:00", 3*time.Minute)
		if s := w.readSeason(); s.Paid != mandates {
			t.Errorf("after three minutes, %d of %d premiums are paid", s.Paid, mandates)
		}
	})
}

// TestOutageLateInSeasonIsRetriedWithinMinutes: the daily attempts that found too little money do not
// prolong the wait after the first outage.
func TestOutageLateInSeasonIsRetriedWithinMinutes(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		bank := newCore(1)
		core := &regiontest.SlowCore{Core: bank}
		w := newTestFederation(t, regiontest.Config{
			Codes: []federation.Region{payers, home}, Cores: map[federation.Region]adapters.Core{payers: core},
		})
		w.passUntil("2000-08-31", "10:00:00", time.Second)
		payer, kin := regiontest.NewEmployee(string(payers), "张建国", 1, 0), regiontest.NewResident(string(home), "王秀英", 1)
		addEmployee(bank, payer, 0)
		w.openAccounts(home, kin)
		w.makeMandate(w.makeGrant(payer, kin))
		time.Sleep(time.Second)
		for day := range 7 {
			w.passUntil(fmt.Sprintf("2000-09-%02d", 1+day), "00:00:00", 5*time.Second)
		}
		bank.Credit(corePerson(payer), "contribution", 1000_00)
		core.Delay.Store(int64(time.Hour))
		w.passUntil("2000-09-08", "00:00:00", time.Minute)
		core.Delay.Store(0)
		w.passUntil("2000-09-08", "00:30:00", time.Minute)
		if s := w.readSeason(); s.Paid != 1 {
			t.Errorf("half an hour after an outage of a minute, the season is %+v", s)
		}
	})
}
