//go:build integration

package exchange_test

import (
	"testing"
	"time"

	"gongji/adapters"
	"gongji/federation"
	"gongji/gateway/client"
	"gongji/gateway/internal/domain/policy"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/simtest/regiontest"
)

// rename changes a person's name in their core system, if they have one, and returns the old identity.
func (w *walletFamily) rename(p *regiontest.Person, name string) regiontest.Person {
	old := *p
	p.Name = name
	if core := w.cores[federation.Region(p.Region)]; core != nil {
		core.change(func() { core.old, core.now = regiontest.CorePersonOf(old), regiontest.CorePersonOf(*p) })
	}
	return old
}

// wantOffer checks the mother's first wallet in her summary. It is usable if the reason is empty.
func (w *walletFamily) wantOffer(available, reason string) {
	w.t.Helper()
	s, err := w.Regions[fuzhou].Service.Summary(w.t.Context(), w.mother.Identity())
	w.must(err)
	if g := s.Grants[0]; g.Available != available || g.Usable != (reason == "") || !g.Usable && g.Reason.Code != reason {
		w.t.Errorf("the summary offers %s (%+v), want %s (%s)", g.Available, g.Reason, available, reason)
	}
}

func (w *walletFamily) wantFound(at federation.Region, who regiontest.Person, role string, n int) {
	w.t.Helper()
	found, _, err := w.Regions[at].Service.Service.SearchGrants(w.t.Context(), who.Identity(), role, 10, "")
	if w.must(err); len(found) != n {
		w.t.Errorf("%s finds %d grants of the %s, want %d", at, len(found), role, n)
	}
}

func (w *walletFamily) orderPremium(id string) {
	w.t.Helper()
	_, _, err := w.Regions[beijing].Service.CreateMandate(w.t.Context(), w.key(), id,
		client.MandateRequest{Purpose: "resident_premium"})
	w.must(err)
	passTime(10 * time.Second)
}

func (w *walletFamily) isPremiumPaid(id string) bool {
	w.t.Helper()
	list, err := w.Regions[beijing].Service.Mandates(w.t.Context(), id)
	w.must(err)
	results := list.Mandates[0].Results
	return len(results) == 1 && results[0].Status == client.PremiumPaid
}

// TestRenamedPayerCanPay: a request under the new name also repairs the payer's earlier grants.
func TestRenamedPayerCanPay(t *testing.T) {
	t.Parallel()
	withWalletFamily(t, []federation.Region{beijing}, func(w *walletFamily) {
		id := w.bind(w.mother, regiontest.WithLimit("100.00"))
		w.rename(&w.son, "王建军")
		if why := w.spend(w.mother, "50.00").DeclineReason; why == nil || why.Code != "identity_mismatch" {
			w.t.Errorf("the reason is %+v", why)
		}
		w.wantOffer("0.00", "identity_mismatch")
		w.SkipDays(1)
		w.wantWork(beijing, "grant other_name "+id)
		w.bind(w.father, regiontest.WithLimit("1000.00"))
		w.wantWork(beijing, "")
		w.wantPaid(w.father, "50.00")
		w.wantPaid(w.mother, "50.00")
	})
}

// TestNewNameIsALifeEvent: an external core system must confirm the name.
func TestNewNameIsALifeEvent(t *testing.T) {
	t.Parallel()
	forEachStore(t, func(w *walletFamily) {
		w.bind(w.mother, regiontest.WithLimit("100.00"))
		home, wrong := w.Regions[beijing], w.son
		wrong.Name = "赵无名"
		if w.cores[beijing] != nil && home.EnterLifeEvent(w.t.Context(), "0", ledger.LifeNewName, w.son, &wrong) == nil {
			w.t.Error("a name was entered that the core system does not have")
		}
		old := w.rename(&w.son, "王建军")
		w.must(home.EnterLifeEvent(w.t.Context(), "1", ledger.LifeNewName, old, &w.son))
		w.wantPaid(w.mother, "50.00")
		w.wantFound(beijing, old, client.RolePayer, 0)
		w.wantFound(beijing, w.son, client.RolePayer, 1)
	})
}

// TestRenamedResidentKeepsThePremium: a hospital visit brings the new name to both homes before the event.
func TestRenamedResidentKeepsThePremium(t *testing.T) {
	t.Parallel()
	withWalletFamily(t, []federation.Region{fuzhou}, func(w *walletFamily) {
		id := w.bind(w.mother)
		old := w.rename(&w.mother, "李秀瑛")
		w.wantPaid(w.mother, "1.00")
		if w.orderPremium(id); !w.isPremiumPaid(id) {
			w.t.Error("the premium is not paid")
		}
		w.wantFound(beijing, w.mother, client.RoleBeneficiary, 1)
		w.must(w.Regions[fuzhou].EnterLifeEvent(w.t.Context(), "1", ledger.LifeNewName, old, &w.mother))
	})
}

// TestPremiumOutlastsANightlyReload: the attempt at midnight finds nobody, and is repeated in the morning.
func TestPremiumOutlastsANightlyReload(t *testing.T) {
	t.Parallel()
	forEachHome(t, func(w *walletFamily, home federation.Region) {
		id := w.bind(w.mother)
		w.setStatus(w.son, policy.StatusSuspended)
		w.orderPremium(id)
		w.setStatus(w.son, policy.StatusNormal)
		w.cores[home].setEmpty(true)
		w.SkipDays(1)
		passTime(time.Minute)
		list, err := w.Regions[beijing].Service.Mandates(w.t.Context(), id)
		w.must(err)
		if result := list.Mandates[0].Results[0]; result.Status != client.PremiumWaiting {
			w.t.Errorf("during the reload, the result is %+v", result)
		}
		w.cores[home].setEmpty(false)
		w.SkipTime(8*time.Hour - 2*time.Minute)
		if passTime(10 * time.Second); !w.isPremiumPaid(id) {
			w.t.Error("the premium is not paid")
		}
	})
}

// TestSummaryKnowsThePatientsStatus: nothing is offered to a patient whose payments would be rejected.
func TestSummaryKnowsThePatientsStatus(t *testing.T) {
	t.Parallel()
	forEachHome(t, func(w *walletFamily, home federation.Region) {
		w.bind(w.mother, regiontest.WithLimit("400.00"))
		w.cores[home].setEmpty(true)
		w.wantOffer("0.00", "identity_mismatch")
		w.cores[home].setEmpty(false)
		w.wantOffer("400.00", "")
		w.setStatus(w.mother, policy.StatusSuspended)
		w.wantOffer("0.00", "beneficiary_not_insured")
	})
}

// TestGrantSearchChecksTheName: an identity number alone finds nothing, in either role and at either home.
func TestGrantSearchChecksTheName(t *testing.T) {
	t.Parallel()
	forEachHome(t, func(w *walletFamily, _ federation.Region) {
		w.bind(w.mother, regiontest.WithLimit("400.00"))
		for _, n := range []int{1, 0} {
			w.wantFound(beijing, w.son, client.RolePayer, n)
			w.wantFound(beijing, w.mother, client.RoleBeneficiary, n)
			w.wantFound(fuzhou, w.mother, client.RoleBeneficiary, n)
			w.son.Name, w.mother.Name = "赵无名", "赵无名"
		}
	})
}

// TestBindingBeforeTheNewNumberIsEntered: relatives in both regions bind the new number before its event.
func TestBindingBeforeTheNewNumberIsEntered(t *testing.T) {
	t.Parallel()
	withWalletFamily(t, []federation.Region{fuzhou}, func(w *walletFamily) {
		ctx, home, core, next := w.t.Context(), w.Regions[fuzhou], w.cores[fuzhou], w.mother
		w.bind(w.mother, regiontest.WithLimit("100.00"))
		w.bind(w.father)
		if home.EnterLifeEvent(ctx, "0", ledger.LifeNewNumber, w.mother, &w.father) == nil {
			w.t.Fatal("two insured people were merged")
		}
		next.IDNumber = regiontest.IdentityNumber(next.Region, 77)
		core.change(func() { core.old, core.now = regiontest.CorePersonOf(w.mother), regiontest.CorePersonOf(next) })
		w.bind(next, regiontest.WithLimit("20.00"))
		daughter := regiontest.NewEmployee(string(fuzhou), "王小红", 9, 5000_00)
		w.insure(daughter)
		_, err := home.MakeGrant(ctx, daughter, next, regiontest.WithLimit("4.00"))
		w.must(err)
		w.wantPaid(next, "1.00")
		w.must(home.EnterLifeEvent(ctx, "1", ledger.LifeNewNumber, w.mother, &next))
		w.SkipDays(1)
		w.wantFound(fuzhou, next, client.RoleBeneficiary, 3)
		w.wantPaid(next, "123.00")
		w.wantWork(fuzhou, "")
	})
}

// TestRenameStrandsNoHold: the response to a hold is lost, and the retry is rejected for the payer's name.
func TestRenameStrandsNoHold(t *testing.T) {
	t.Parallel()
	withWalletFamily(t, []federation.Region{beijing}, func(w *walletFamily) {
		w.bind(w.mother)
		core := w.cores[beijing]
		core.change(func() {
			core.before = func(kind, ref string) error {
				if kind != "hold" {
					return nil
				}
				_, err := core.SimCore.Hold(w.t.Context(), adapters.Call{Ref: ref}, regiontest.CorePersonOf(w.son), 50_00, 0)
				if err != nil {
					w.t.Error("the first attempt has failed:", err)
				}
				return &adapters.RefusedError{Reason: adapters.ReasonIdentity}
			}
		})
		w.spend(w.mother, "50.00")
		passTime(15 * time.Second)
		if a := core.Accounts()[0].Account; a.Held != 0 || a.Balance != 5000_00 {
			w.t.Errorf("%+v", a)
		}
	})
}
