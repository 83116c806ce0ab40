package premium_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"gongji/adapters"
	"gongji/adapters/adaptertest"
	"gongji/consensus"
	"gongji/federation"
	"gongji/gateway/client"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/policy"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/serving/api"
	"gongji/gateway/internal/serving/premium"
	"gongji/gateway/internal/simtest/regiontest"
)

// registry is a town whose tax office is a core system, with one family.
type registry struct {
	*testFederation

	core   *adaptertest.SimCore // of the insured's home
	bank   *adaptertest.SimCore // of the payers' home
	son    regiontest.Person
	mother regiontest.Person
	grant  string
}

func newRegistry(t *testing.T) *registry {
	t.Helper()
	return newRegistryWith(t, nil)
}

func newRegistryWith(t *testing.T, log func(federation.Region, consensus.Log) consensus.Log) *registry {
	t.Helper()
	r := &registry{
		core: newCore(7), bank: newCore(8),
		son:    regiontest.NewEmployee(string(payers), "张建国", 1, 5000_00),
		mother: regiontest.NewResident(string(home), "王秀英", 2),
	}
	r.testFederation = newTestFederation(t, regiontest.Config{
		Codes: []federation.Region{payers, home}, Log: log,
		Cores: map[federation.Region]adapters.Core{payers: r.bank, home: r.core},
	})
	r.passUntil("2000-11-05", "10:00:00", time.Second)
	addEmployee(r.bank, r.son, 3000_00)
	r.addResident(r.mother, adapters.StatusNormal)
	r.grant = r.makeGrant(r.son, r.mother)
	return r
}

func (r *registry) addResident(p regiontest.Person, status int) {
	r.core.AddPerson(corePerson(p), adapters.Account{Scheme: adapters.SchemeResident, Status: status})
}

// premiumState is where the mother's premium stands at home.
func (r *registry) premiumState() ledger.PremiumState {
	r.t.Helper()
	var state ledger.PremiumState
	err := r.Regions[home].ReadState(func(v ledger.View) error {
		return v.Premiums(policy.PurposeResidentPremium, 2001, func(p *ledger.PremiumRecord) bool {
			state = p.State
			return true
		})
	})
	if err != nil {
		r.t.Fatal(err)
	}
	return state
}

func (r *registry) wantBalance(want int64) {
	r.t.Helper()
	if got := payerBalance(r.t.Context(), r.t, r.bank, r.son); got != want {
		r.t.Errorf("the payer has %d, want %d", got, want)
	}
}

func (r *registry) premiumRef() string {
	return r.core.PremiumRef(corePerson(r.mother), adapters.PremiumResident, 2001)
}

// TestRegister: what the tax office says decides: paid, paid before by somebody else, or not insured.
func TestRegister(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		r := newRegistry(t)
		m := r.makeMandate(r.grant)
		time.Sleep(10 * time.Second)
		r.wantResults(r.grant, "2001 paid 400.00 ;")
		r.wantBalance(2600_00)
		list, err := r.leaderOf(payers).Service.Mandates(t.Context(), r.grant)
		if err != nil || list.Mandates[0].MandateID != m.MandateID ||
			r.premiumRef() != list.Mandates[0].Results[0].PaymentID {
			t.Errorf("%+v, %v: registered under %q", list, err, r.premiumRef())
		}
	})
	synctest.Test(t, func(t *testing.T) {
		r := newRegistry(t)
		r.core.PayElsewhere(corePerson(r.mother), adapters.PremiumResident, 2001)
		r.makeMandate(r.grant)
		time.Sleep(10 * time.Second)
		r.wantResults(r.grant, "2001 skipped 0.00 ;")
		r.wantBalance(3000_00)
	})
	synctest.Test(t, func(t *testing.T) {
		r := newRegistry(t)
		r.addResident(r.mother, adapters.StatusSuspended)
		r.makeMandate(r.grant)
		time.Sleep(10 * time.Second)
		r.wantResults(r.grant, "2001 skipped 0.00 beneficiary_not_insured;")
		r.addResident(r.mother, adapters.StatusNormal)
		r.passUntil("2000-11-06", "00:00:00", 20*time.Second)
		r.wantResults(r.grant, "2001 paid 400.00 ;")
	})
}

// TestCoreWithoutPremiums: a new mandate is rejected if the core takes no premiums. An existing one waits, and
// its payer is told.
func TestCoreWithoutPremiums(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		core := adaptertest.NewCore(7, time.Now, adaptertest.Faults{})
		w := newTestFederation(t, regiontest.Config{
			Codes: []federation.Region{payers, home}, Cores: map[federation.Region]adapters.Core{home: core},
		})
		w.passUntil("2000-11-05", "10:00:00", time.Second)
		son := regiontest.NewEmployee(string(payers), "张建国", 1, 5000_00)
		mother := regiontest.NewResident(string(home), "王秀英", 2)
		w.openAccounts(payers, son)
		core.AddPerson(corePerson(mother), adapters.Account{Scheme: adapters.SchemeResident, Status: adapters.StatusNormal})
		id := w.makeGrant(son, mother)
		_, err := w.tryMandate(id, client.MandateRequest{Purpose: "resident_premium"})
		if err == nil || !strings.Contains(err.Error(), "purpose_not_open") {
			t.Errorf("a new mandate: %v", err)
		}
		_, err = w.Regions[payers].Put(t.Context(), &ledger.MakeMandate{
			Request: ledger.Request{Platform: "p", ID: "earlier"}, MandateID: "m-" + string(payers) + "-1", GrantID: id,
			Purpose: "resident_premium",
		})
		if err != nil {
			t.Fatal(err)
		}
		time.Sleep(10 * time.Second)
		w.wantResults(id, "2001 waiting 400.00 not_supported;")
	})
}

// TestCoreAway: a core that is away while the money is held. The money is never given back on an unknown
// outcome: near the deadline it is taken, and what the core says afterwards decides whether it stays so.
func TestCoreAway(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name      string
		elsewhere bool // somebody pays at the tax office meanwhile
		away      time.Duration
		result    string
		has       int64
	}{
		{"an hour", false, time.Hour, "2001 paid 400.00 ;", 2600_00},
		{"an hour, paid elsewhere", true, time.Hour, "2001 skipped 0.00 ;", 3000_00},
		{"a day", false, 24 * time.Hour, "2001 paid 400.00 ;", 2600_00},
		{"a day, paid elsewhere", true, 24 * time.Hour, "2001 skipped 0.00 ;", 3000_00},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				r := newRegistry(t)
				r.core.SetPremiumsDown(true)
				r.makeMandate(r.grant)
				time.Sleep(20 * time.Second)
				if s := r.premiumState(); s != ledger.StatePaying {
					t.Fatalf("the premium is %s", s)
				}
				r.refuseDecisions()
				r.passIdle(c.away)
				time.Sleep(30 * time.Second)
				r.wantResults(r.grant, "")
				undecided := strings.Contains(strings.Join(r.leaderOf(home).Audits.List(), "\n"), ledger.AlarmPremiumUndecided)
				if undecided != (c.away > 12*time.Hour) {
					t.Errorf("after %s away, taken undecided: %v", c.away, undecided)
				}
				if c.elsewhere {
					r.core.PayElsewhere(corePerson(r.mother), adapters.PremiumResident, 2001)
				}
				r.core.SetPremiumsDown(false)
				time.Sleep(6 * time.Minute)
				r.wantResults(r.grant, c.result)
				r.wantBalance(c.has)
				if (r.premiumRef() == "elsewhere") != c.elsewhere {
					t.Errorf("registered under %q", r.premiumRef())
				}
			})
		})
	}
}

// TestLateCheckReleasesNoPremium: a slow check whether the premium is paid can see the payment's own
// registration. Its report must not release the money.
func TestLateCheckReleasesNoPremium(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		r := newRegistry(t)
		r.core.SetPremiumsDown(true)
		r.makeMandate(r.grant)
		time.Sleep(20 * time.Second)
		late := &ledger.PremiumReport{Finding: ledger.PremiumPaidBefore, Code: code.PremiumPaid}
		err := r.Regions[home].ReadState(func(v ledger.View) error {
			return v.Premiums(policy.PurposeResidentPremium, 2001, func(p *ledger.PremiumRecord) bool {
				late.Key, late.Attempt = p.Key(), p.Attempt
				return false
			})
		})
		if _, failed := r.Regions[home].Put(t.Context(), late); err != nil || failed != nil || late.Key == "" {
			t.Fatal(late, err, failed)
		}
		r.core.SetPremiumsDown(false)
		time.Sleep(6 * time.Minute)
		r.wantResults(r.grant, "2001 paid 400.00 ;")
		r.wantBalance(2600_00)
	})
}

// refuseDecisions: no platform decides on a premium's payment.
func (r *registry) refuseDecisions() {
	r.t.Helper()
	var id string
	err := r.Regions[home].ReadState(func(v ledger.View) error {
		return v.Payments(func(p *ledger.PaymentRecord) bool {
			id = p.ID
			return true
		})
	})
	if err != nil {
		r.t.Fatal(err)
	}
	_, _, confirmed := r.leaderOf(home).Service.Confirm(r.t.Context(), regiontest.RequestKey("confirm"), id, nil, 0)
	_, _, cancelled := r.leaderOf(home).Service.Cancel(r.t.Context(), regiontest.RequestKey("cancel"), id)
	for _, err := range []error{confirmed, cancelled} {
		if e, ok := errors.AsType[*api.Error](err); !ok || e.Code != code.WrongState {
			r.t.Errorf("a platform decides on a premium: %v", err)
		}
	}
}

// TestUnreliableCore: answers that are lost, late, or come twice; leaders change in the middle. Each premium is
// registered once, and the money taken is exactly that of the registered ones.
func TestUnreliableCore(t *testing.T) {
	t.Parallel()
	for seed := range uint64(4) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) { runUnreliable(t, seed) })
		})
	}
}

func runUnreliable(t *testing.T, seed uint64) {
	t.Helper()
	core, bank := newCore(seed), newCore(seed+100)
	w := newTestFederation(t, regiontest.Config{
		Codes: []federation.Region{payers, home}, Nodes: 2,
		Cores: map[federation.Region]adapters.Core{payers: bank, home: core},
	})
	w.passUntil("2000-08-31", "10:00:00", time.Second)
	son := regiontest.NewEmployee(string(payers), "张建国", 1, 0)
	bank.AddPerson(corePerson(son), adapters.Account{
		Scheme: adapters.SchemeEmployee, Status: adapters.StatusNormal, Balance: 50_000_00, Year: 2000, Opening: 50_000_00,
	})
	const family = 12
	var kin [family]regiontest.Person
	var grants [family]string
	for i := range kin {
		kin[i] = regiontest.NewResident(string(home), "王亲", 10+i)
		core.AddPerson(corePerson(kin[i]), adapters.Account{Scheme: adapters.SchemeResident, Status: adapters.StatusNormal})
		grants[i] = w.makeGrant(son, kin[i])
		w.makeMandate(grants[i])
	}
	faults := adaptertest.Some(60)
	faults.LateMax = 10 * time.Minute
	core.SetFaults(faults)
	bank.SetFaults(faults)
	w.passUntil("2000-09-01", "00:00:00", 5*time.Second)
	for n := range 6 {
		w.leader = n % 2
		w.setLeader(w.leader)
		time.Sleep(7 * time.Second)
	}
	for _, day := range []string{"2000-09-02", "2000-09-03", "2000-09-04"} {
		w.passUntil(day, "00:00:00", 4*time.Minute)
	}
	core.SetFaults(adaptertest.Faults{})
	bank.SetFaults(adaptertest.Faults{})
	w.passUntil("2000-09-05", "00:00:00", 6*time.Minute)
	core.RunPending()
	bank.RunPending()
	for i := range kin {
		w.wantResults(grants[i], "2001 paid 400.00 ;")
		if core.PremiumRef(corePerson(kin[i]), adapters.PremiumResident, 2001) == "" {
			t.Errorf("person %d: paid, and not registered", i)
		}
	}
	if got := payerBalance(t.Context(), t, bank, son); got != 50_000_00-family*400_00 {
		t.Errorf("the payer has %d", got)
	}
}

// TestRegisterGone: a premium whose registration is under way waits if its core system is not configured any
// more. The node goes on.
func TestRegisterGone(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		r := newRegistry(t)
		r.core.SetPremiumsDown(true)
		r.makeMandate(r.grant)
		time.Sleep(20 * time.Second)
		metrics, err := premium.NewMetrics(prometheus.NewRegistry())
		if err != nil {
			t.Fatal(err)
		}
		n := r.leaderOf(home)
		c, err := premium.New(premium.Deps{
			Log: n.Log, Ledger: n.Ledger, Service: n.Service.Service, Vault: n.Vault, Now: time.Now, Logger: n.Logger(),
			Metrics: metrics,
		})
		if err != nil {
			t.Fatal(err)
		}
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		if err = c.Run(ctx); err != nil && ctx.Err() == nil {
			t.Error(err)
		}
		if s := r.premiumState(); s != ledger.StatePaying {
			t.Errorf("the premium is %s", s)
		}
	})
}

// TestMandateForAnUnreachableHomeIsCheckedLater: it ends if that home cannot register premiums, also outside
// the season.
func TestMandateForAnUnreachableHomeIsCheckedLater(t *testing.T) {
	t.Parallel()
	for registers, want := range map[bool]string{true: client.MandateActive, false: client.MandateEnded} {
		synctest.Test(t, func(t *testing.T) {
			claims := adaptertest.NewCore(7, time.Now, adaptertest.Faults{}).Capabilities()
			claims.Premiums = registers
			core := adaptertest.NewCoreWith(adaptertest.SimOptions{Clock: time.Now, Claims: claims})
			w := newTestFederation(t, regiontest.Config{
				Codes: []federation.Region{payers, home}, Cores: map[federation.Region]adapters.Core{home: core},
			})
			w.passUntil("2000-05-05", "10:00:00", time.Second)
			son := regiontest.NewEmployee(string(payers), "张建国", 1, 5000_00)
			mother := regiontest.NewResident(string(home), "王秀英", 2)
			w.openAccounts(payers, son)
			core.AddPerson(corePerson(mother), adapters.Account{Scheme: adapters.SchemeResident, Status: adapters.StatusNormal})
			id := w.makeGrant(son, mother)
			w.Regions[home].Group.SetLeader(-1)
			synctest.Wait() // The former leader answers queries until it notices.
			w.makeMandate(id)
			time.Sleep(20 * time.Second)
			w.Regions[home].Group.SetLeader(0)
			time.Sleep(30 * time.Second)
			list, err := w.leaderOf(payers).Service.Mandates(t.Context(), id)
			if err != nil || list.Mandates[0].Status != want {
				t.Errorf("%+v, %v, want %s", list, err, want)
			}
		})
	}
}
