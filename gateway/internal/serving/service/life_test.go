package service_test

import (
	"slices"
	"testing"
	"time"

	"gongji/federation"
	"gongji/gateway/client"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/policy"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/serving/exchange"
	"gongji/gateway/internal/simtest/regiontest"
)

// sweepConfig is a federation whose day's sweep begins half a minute after its start, at 8 in Beijing.
func sweepConfig() regiontest.Config {
	timing := exchange.DefaultTiming()
	timing.SweepFrom = 8*time.Hour + 30*time.Second
	return regiontest.Config{Timing: timing}
}

// setInsurance sets what a region's Book says of a person.
func (w *testFederation) setInsurance(p regiontest.Person, status policy.InsuredStatus) {
	w.t.Helper()
	r := w.regionByCode(p.Region)
	who, err := r.Vault.Person(p.Identity(), r.Vault.NewPersonNumber())
	if err != nil {
		w.t.Fatal(err)
	}
	c := &ledger.SetStanding{Person: who, Scheme: policy.Scheme(p.Facts.Scheme), Status: status}
	if _, err := r.Put(w.t.Context(), c); err != nil {
		w.t.Fatal(err)
	}
}

// wantGrant asks the payer's home, and the beneficiary's by a search.
func (w *testFederation) wantGrant(at *regiontest.Region, id, status, cause string, beneficiary regiontest.Person) {
	w.t.Helper()
	g, err := at.Service.Grant(w.t.Context(), id)
	if err != nil || g.Status != status || g.EndCause != cause {
		w.t.Errorf("%s is %s %q, want %s %q (%v)", id, g.Status, g.EndCause, status, cause, err)
	}
	list, _, err := w.regionByCode(beneficiary.Region).Service.SearchGrants(w.t.Context(), client.GrantSearch{
		Beneficiary: &beneficiary.Person, Limit: 100,
	})
	for _, g := range list {
		if g.GrantID == id && g.Status == status && g.EndCause == cause {
			return
		}
	}
	w.t.Errorf("%s is not %s %q at the beneficiary's home: %+v, %v", id, status, cause, list, err)
}

// TestSweep: once a day each region ends what has to end, of its payers and of its index; a suspended person's
// grants stay.
func TestSweep(t *testing.T) {
	t.Parallel()
	runFederation(t, sweepConfig(), func(t *testing.T, w *testFederation) {
		grandson, payers := w.newFamily()
		sister := regiontest.NewResident(string(fuzhou), "周小妹", 44)
		w.openAccounts(sister)
		terminated, suspended := w.makeGrant(payers[1], grandson), w.makeGrant(payers[2], grandson)
		lost := w.makeGrant(payers[0], sister)
		w.setInsurance(payers[1], policy.StatusTerminated)
		w.setInsurance(payers[2], policy.StatusSuspended)
		w.setInsurance(sister, policy.StatusTerminated)
		w.wantGrant(w.sh, terminated, "active", "", grandson)
		letPass(45 * time.Second)
		w.wantGrant(w.sh, terminated, "ended", "payer_insurance_ended", grandson)
		w.wantGrant(w.fz, suspended, "active", "", grandson)
		w.wantGrant(w.bj, lost, "ended", "beneficiary_insurance_ended", sister)
		for _, r := range w.Regions {
			var at ledger.SweepRecord
			err := r.ReadState(func(v ledger.View) error {
				var err error
				at, err = v.Sweep()
				return err
			})
			if err != nil || at.Finished != date.Of(time.Now()) {
				t.Errorf("%s: %+v, %v", r.Code, at, err)
			}
		}
	})
}

// TestLastDayIsGivenAsCause: both homes say why a grant has ended, even before the sweep has stored its end.
func TestLastDayIsGivenAsCause(t *testing.T) {
	t.Parallel()
	config := sweepConfig()
	config.Clock = func() time.Time { return time.Now().Add(16*time.Hour - time.Minute) } // just before midnight
	runFederation(t, config, func(t *testing.T, w *testFederation) {
		grandson, payers := w.newFamily()
		id, today := w.makeGrant(payers[1], grandson), date.Of(config.Clock())
		patch := client.GrantPatch{ValidUntil: client.Set(today.String())}
		if _, _, err := w.sh.Service.PatchGrant(t.Context(), w.nextKey(), id, patch); err != nil {
			t.Fatal(err)
		}
		w.wantGrant(w.sh, id, "active", "", grandson)
		letPass(time.Minute)
		w.wantGrant(w.sh, id, "ended", client.EndValidityOver, grandson)
	})
}

// TestLookUpEnds: a beneficiary whose insurance has ended is refused, and the look-up that found it has
// the grants end; a wrong name ends nothing.
func TestLookUpEnds(t *testing.T) {
	t.Parallel()
	runFederation(t, regiontest.Config{}, func(t *testing.T, w *testFederation) {
		grandson, payers := w.newFamily()
		ids := []string{w.makeGrant(payers[0], grandson), w.makeGrant(payers[1], grandson)}
		wrong := grandson
		wrong.Name = "周无此人"
		_, err := w.sh.MakePayment(t.Context(), wrong, "v-1", "1.00")
		wantRefusal(t, err, code.IdentityMismatch)
		w.setInsurance(grandson, policy.StatusSuspended)
		_, err = w.sh.MakePayment(t.Context(), grandson, "v-2", "1.00")
		wantRefusal(t, err, code.BeneficiaryNotInsured)
		letPass(2 * time.Second)
		w.wantGrant(w.bj, ids[0], "active", "", grandson)
		w.setInsurance(grandson, policy.StatusTerminated)
		_, err = w.sh.MakePayment(t.Context(), grandson, "v-3", "1.00")
		wantRefusal(t, err, code.BeneficiaryNotInsured)
		letPass(2 * time.Second)
		w.wantGrant(w.bj, ids[0], "ended", "beneficiary_insurance_ended", grandson)
		w.wantGrant(w.sh, ids[1], "ended", "beneficiary_insurance_ended", grandson)
	})
}

// TestRenounce: the beneficiary declines a grant that waits for consent, and ends one that is active.
func TestRenounce(t *testing.T) {
	t.Parallel()
	c := regiontest.Config{Rules: func(at federation.Region, r *policy.Rules) {
		if at == shanghai {
			r.Consent = policy.ConsentBoth
		}
	}}
	runFederation(t, c, func(t *testing.T, w *testFederation) {
		grandson, payers := w.newFamily()
		pending, active := w.makeGrant(payers[1], grandson), w.makeGrant(payers[0], grandson)
		_, _, err := w.bj.Service.RenounceGrant(t.Context(), w.nextKey(), active)
		wantRefusal(t, err, code.NotFound)
		_, _, err = w.fz.Service.RenounceGrant(t.Context(), w.nextKey(), "none")
		wantRefusal(t, err, code.NotFound)
		key := w.nextKey()
		for n, id := range []string{pending, active} {
			g, replay, err := w.fz.Service.RenounceGrant(t.Context(), key, id)
			if n == 1 { // the same key for another grant is the same request to the ledger: what it made
				g, replay, err = w.fz.Service.RenounceGrant(t.Context(), w.nextKey(), id)
			}
			if err != nil || g.Status != "revoked" || replay {
				t.Fatalf("%+v %+v %v", g, replay, err)
			}
		}
		letPass(2 * time.Second)
		w.wantGrant(w.sh, pending, "revoked", "beneficiary_renounced", grandson)
		w.wantGrant(w.bj, active, "revoked", "beneficiary_renounced", grandson)
		_, _, err = w.fz.Service.AcceptGrant(t.Context(), w.nextKey(), pending)
		wantRefusal(t, err, code.WrongState)
	})
}

// TestVirtualLimit: shown with what is left; a payment of another region draws from it; a region whose core
// system is outside does not offer it.
func TestVirtualLimit(t *testing.T) {
	t.Parallel()
	runFederation(t, regiontest.Config{}, func(t *testing.T, w *testFederation) {
		grandson, payers := w.newFamily()
		limited := func(amount string) func(f *client.GrantRequest) {
			return func(f *client.GrantRequest) { f.Funding, f.Limit = client.FundingVirtualLimit, amount }
		}
		_, err := w.sh.MakeGrant(t.Context(), payers[1], grandson, limited("700.01"))
		wantRefusal(t, err, code.AnnualQuota)
		id, err := w.sh.MakeGrant(t.Context(), payers[1], grandson, limited("50.00"))
		if err != nil {
			t.Fatal(err)
		}
		if p := w.makePayment(w.fz, grandson, "30.00"); p.Held != "30.00" {
			t.Fatalf("%+v", p)
		}
		g, err := w.sh.Service.Grant(t.Context(), id)
		if err != nil || g.Limit != "50.00" || g.LimitLeft != "20.00" || g.Funding != "virtual_limit" {
			t.Errorf("%+v, %v", g, err)
		}
		known, _, err := w.fz.Service.SearchGrants(t.Context(), client.GrantSearch{Beneficiary: &grandson.Person, Limit: 100})
		i := slices.IndexFunc(known, func(k client.Grant) bool { return k.GrantID == id })
		if err != nil || i < 0 || known[i].Limit != "50.00" || known[i].LimitLeft != "" { // what is left only its home knows
			t.Errorf("%+v, %v", known, err)
		}
		p := w.makePayment(w.bj, grandson, "30.00")
		if p.Held != "20.00" || p.Legs[0].LimitedBy != "balance_insufficient" {
			t.Errorf("%+v", p)
		}
	})
}
