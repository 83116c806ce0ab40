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

// newSlowSeason makes mandates whose payers have a core system with a delay. It returns one more patient of that
// region.
func newSlowSeason(t *testing.T, mandates int) (*testFederation, *regiontest.SlowCore, regiontest.Person) {
	t.Helper()
	bank := newCore(1)
	core := &regiontest.SlowCore{Core: bank}
	w := newTestFederation(t, regiontest.Config{
		Codes: []federation.Region{payers, home}, Cores: map[federation.Region]adapters.Core{payers: core},
	})
	w.passUntil("2000-08-31", "10:00:00", time.Second)
	for i := 0; ; i++ {
		payer, kin := regiontest.NewEmployee(string(payers), "张建国", i, 0), regiontest.NewResident(string(home), "王秀英", i)
		addEmployee(bank, payer, 1000_00)
		w.openAccounts(home, kin)
		grant := w.makeGrant(payer, kin)
		if i == mandates {
			return w, core, kin
		}
		w.makeMandate(grant)
	}
}

// TestSeasonWithSlowCore: with 200 ms a call, every premium is paid at its first attempt, and so are the
// patients meanwhile.
func TestSeasonWithSlowCore(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const mandates = 150
		w, core, patient := newSlowSeason(t, mandates)
		core.Delay.Store(int64(200 * time.Millisecond))
		w.passUntil("2000-09-01", "00:00:00", time.Second)
		for i := range 30 {
			p, err := w.Regions[home].MakePayment(t.Context(), patient, fmt.Sprint("visit-", i), "1.00")
			if err != nil || p.Status != client.PaymentHeld {
				t.Fatalf("a patient got %+v, %v", p, err)
			}
		}
		time.Sleep(30 * time.Second)
		if s := w.readSeason(); s.Paid != mandates {
			t.Errorf("the season is %+v", s)
		}
	})
}

// TestOutageIsRetriedWithinMinutes: a premium whose payer could not be asked does not wait for the next
// day.
func TestOutageIsRetriedWithinMinutes(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w, core, _ := newSlowSeason(t, 1)
		core.Delay.Store(int64(time.Hour))
		w.passUntil("2000-09-01", "00:00:00", time.Minute)
		if s := w.readSeason(); s.Waiting != 1 {
			t.Fatalf("during the outage, the season is %+v", s)
		}
		core.Delay.Store(0)
		time.Sleep(2 * time.Minute)
		if s := w.readSeason(); s.Paid != 1 || s.Waiting != 0 {
			t.Errorf("after the outage, the season is %+v", s)
		}
	})
}
