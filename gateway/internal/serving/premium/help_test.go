package premium_test

import (
	"context"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"gongji/adapters"
	"gongji/adapters/adaptertest"
	"gongji/federation"
	"gongji/gateway/client"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/policy"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/simtest/regiontest"
)

// testFederation is a federation whose days pass as a test says.
type testFederation struct {
	t *testing.T
	*regiontest.Federation

	leader int // which node leads each region
	fresh  int
}

func newTestFederation(t *testing.T, c regiontest.Config) *testFederation {
	t.Helper()
	c.RotationLook = 24 * time.Hour // These tests let years pass, and rotate no key.
	f, err := regiontest.New(c)
	if err != nil {
		t.Fatal(err)
	}
	f.Start(t)
	return &testFederation{t: t, Federation: f}
}

// premiumCapabilities are those of a core that takes premiums.
func premiumCapabilities() adapters.Capabilities {
	return adapters.Capabilities{NativeHolds: true, RemembersRefusals: true, ReleaseIsFinal: true, Premiums: true}
}

func newCore(seed uint64) *adaptertest.SimCore {
	return adaptertest.NewCoreWith(adaptertest.SimOptions{Seed: seed, Clock: time.Now, Claims: premiumCapabilities()})
}

// beijingTime is a moment in Beijing of the year in which virtual time begins.
func beijingTime(t *testing.T, date, clock string) time.Time {
	t.Helper()
	at, err := time.Parse("2006-01-02 15:04:05 -07:00", date+" "+clock+" +08:00")
	if err != nil {
		t.Fatal(err)
	}
	return at
}

// passUntil lets time pass quickly: nobody leads, so nothing happens, and then work goes on for a while.
func (w *testFederation) passUntil(date, clock string, work time.Duration) {
	w.t.Helper()
	w.passIdle(time.Until(beijingTime(w.t, date, clock)))
	time.Sleep(work)
	synctest.Wait()
}

func (w *testFederation) passIdle(d time.Duration) {
	w.t.Helper()
	if d < 0 {
		w.t.Fatalf("time does not go back by %s", -d)
	}
	w.setLeader(-1)
	time.Sleep(d)
	w.setLeader(w.leader)
}

func (w *testFederation) setLeader(node int) {
	for _, r := range w.Regions {
		if len(r.Nodes) > 0 {
			r.Group.SetLeader(node)
		}
	}
	synctest.Wait()
}

// leaderOf is the leading node of a region.
func (w *testFederation) leaderOf(region federation.Region) *regiontest.Node {
	return w.Regions[region].Nodes[w.leader]
}

// corePerson makes a person of the clear identity that cores know.
func corePerson(p regiontest.Person) adapters.Person {
	return adapters.Person{IDType: p.IDType, Number: p.IDNumber, Name: p.Name}
}

func (w *testFederation) openAccounts(region federation.Region, people ...regiontest.Person) {
	w.t.Helper()
	if err := w.Regions[region].OpenAccounts(w.t.Context(), people...); err != nil {
		w.t.Fatal(err)
	}
}

// makeGrant makes a grant at the payer's home.
func (w *testFederation) makeGrant(payer, beneficiary regiontest.Person) string {
	w.t.Helper()
	r := w.Regions[federation.Region(payer.Region)]
	id, err := r.MakeGrant(w.t.Context(), payer, beneficiary)
	if err != nil {
		w.t.Fatal(err)
	}
	return id
}

// makeMandate has the resident premium collected under a grant.
func (w *testFederation) makeMandate(grantID string) client.Mandate {
	w.t.Helper()
	m, err := w.tryMandate(grantID, client.MandateRequest{Purpose: "resident_premium"})
	if err != nil {
		w.t.Fatal(err)
	}
	return m
}

func (w *testFederation) tryMandate(grantID string, f client.MandateRequest) (client.Mandate, error) {
	w.fresh++
	m, _, err := w.leaderOf(payers).Service.CreateMandate(
		w.t.Context(), regiontest.RequestKey(fmt.Sprintf("m-%d", w.fresh)), grantID, f)
	return m, err
}

// mandateResults is what a grant's first mandate shows, one word or two for each year.
func (w *testFederation) mandateResults(grantID string) string {
	w.t.Helper()
	list, err := w.leaderOf(payers).Service.Mandates(w.t.Context(), grantID)
	if err != nil || len(list.Mandates) == 0 {
		w.t.Fatalf("%v, %v", list, err)
	}
	out := ""
	for _, r := range list.Mandates[0].Results {
		out += fmt.Sprintf("%d %s %s %s;", r.Year, r.Status, r.Amount, r.Code)
	}
	return out
}

func (w *testFederation) wantResults(grantID, wantResults string) {
	w.t.Helper()
	if got := w.mandateResults(grantID); got != wantResults {
		w.t.Errorf("%s shows %q, want %q", grantID, got, wantResults)
	}
}

// readSeason is how far the collection of the resident premium has come.
func (w *testFederation) readSeason() ledger.SeasonRecord {
	w.t.Helper()
	var s *ledger.SeasonRecord
	err := w.Regions[home].ReadState(func(v ledger.View) error {
		var err error
		s, err = v.Season(policy.PurposeResidentPremium)
		return err
	})
	if err != nil {
		w.t.Fatal(err)
	}
	if s == nil {
		return ledger.SeasonRecord{}
	}
	return *s
}

func payerBalance(ctx context.Context, t *testing.T, core *adaptertest.SimCore, p regiontest.Person) int64 {
	t.Helper()
	a, err := core.Person(ctx, corePerson(p))
	if err != nil {
		t.Fatal(err)
	}
	if a.Held != 0 {
		t.Errorf("%d is still held", a.Held)
	}
	return a.Balance
}

func addEmployee(core *adaptertest.SimCore, p regiontest.Person, has int64) {
	core.AddPerson(corePerson(p), adapters.Account{
		Scheme: adapters.SchemeEmployee, Status: adapters.StatusNormal, Balance: has, Year: date.YearOf(time.Now()),
		Opening: 5000_00,
	})
}
