package premium_test

import (
	"testing"
	"testing/synctest"
	"time"

	"gongji/adapters"
	"gongji/federation"
	"gongji/gateway/client"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/policy"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/simtest/regiontest"
)

// TestPassContinuesAfterMidnight: an unfinished pass continues, and the new day still gets its own.
func TestPassContinuesAfterMidnight(t *testing.T) {
	t.Parallel()
	rule, day := policy.Premium{SeasonFrom: 901, SeasonTo: 1231}, date.Of(beijingTime(t, "2000-09-01", "12:00:00"))
	var s ledger.SeasonRecord
	s.BeginPass(rule, day, ledger.FormatNewest)
	s.AdvancePass("middle", false)
	old := s
	old.BeginPass(rule, day.AddDays(1), ledger.FormatCorrections-1)
	if s.BeginPass(rule, day.AddDays(1), ledger.FormatNewest); s.After != "middle" || old.After != "" || old.Carried {
		t.Fatalf("the pass is %+v, and %+v in the previous format", s, old)
	}
	for _, done := range []bool{false, true} {
		if s.AdvancePass("last", true); s.Done != done || s.After != "" {
			t.Errorf("the pass is %+v", s)
		}
	}
}

// TestLackOfMoneyWaits: a lack of money is retried weekly, after a new mandate, and daily in the last week.
func TestLackOfMoneyWaits(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := newTestFederation(t, regiontest.Config{Codes: []federation.Region{payers, home}})
		w.passUntil("2000-08-31", "09:00:00", 2*time.Second)
		kin := regiontest.NewResident(string(home), "王亲", 1)
		w.openAccounts(home, kin)
		addPoorPayer := func(n int) {
			poor := regiontest.NewEmployee(string(payers), "张贫", n, 100_00)
			w.openAccounts(payers, poor)
			w.makeMandate(w.makeGrant(poor, kin))
		}
		wantAttempts := func(day string, want int) {
			t.Helper()
			w.passUntil("2000-"+day, "09:00:00", 20*time.Second)
			no, _, _ := w.leaderOf(home).Exchange.PersonFacts(t.Context(), kin.Identity())
			var rec *ledger.PremiumRecord
			err := w.Regions[home].ReadState(func(v ledger.View) error {
				var failed error
				rec, failed = v.Premium(ledger.PremiumKey(policy.PurposeResidentPremium, 2001, no))
				return failed
			})
			if rec == nil || rec.Attempt != want {
				t.Fatalf("on %s the premium is %+v (%v), want %d attempts", day, rec, err, want)
			}
		}
		addPoorPayer(1)
		wantAttempts("09-01", 1)
		wantAttempts("09-02", 1)
		wantAttempts("09-07", 1)
		wantAttempts("09-08", 2)
		addPoorPayer(2)
		wantAttempts("09-09", 3)
		wantAttempts("12-23", 4)
		wantAttempts("12-24", 4)
		wantAttempts("12-25", 5)
		wantAttempts("12-26", 6)
	})
}

// TestPremiumBeforeGrantEnds: the weekly retry would come after the grant's last day, so it does not wait.
func TestPremiumBeforeGrantEnds(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		core := newCore(1)
		w := newTestFederation(t, regiontest.Config{
			Codes: []federation.Region{payers, home}, Cores: map[federation.Region]adapters.Core{payers: core},
		})
		w.passUntil("2000-08-31", "09:00:00", 2*time.Second)
		poor, kin := regiontest.NewEmployee(string(payers), "张贫", 1, 0), regiontest.NewResident(string(home), "王亲", 1)
		addEmployee(core, poor, 100_00)
		w.openAccounts(home, kin)
		id, err := w.Regions[payers].MakeGrant(t.Context(), poor, kin,
			func(g *client.GrantRequest) { g.ValidUntil = "2000-09-07" })
		if err != nil {
			t.Fatal(err)
		}
		w.makeMandate(id)
		w.passUntil("2000-09-01", "09:00:00", 20*time.Second)
		w.wantResults(id, "2001 waiting 400.00 balance_insufficient;")
		core.Credit(corePerson(poor), "salary", 500_00)
		w.passUntil("2000-09-07", "09:00:00", 20*time.Second)
		w.wantResults(id, "2001 paid 400.00 ;")
	})
}
