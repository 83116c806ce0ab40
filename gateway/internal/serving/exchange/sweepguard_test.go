//go:build integration

package exchange_test

import (
	"strings"
	"testing"
	"time"

	"gongji/federation"
	"gongji/gateway/internal/domain/policy"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/simtest/regiontest"
)

// forEachHome runs a test with a core system at the payers' home, and again with one at the beneficiaries' home.
func forEachHome(t *testing.T, act func(w *walletFamily, home federation.Region)) {
	t.Helper()
	for name, home := range map[string]federation.Region{"payers": beijing, "beneficiaries": fuzhou} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			withWalletFamily(t, []federation.Region{home}, func(w *walletFamily) { act(w, home) })
		})
	}
}

func (c *agencyCore) setEmpty(empty bool) { c.change(func() { c.isEmpty = empty }) }

// bindFamilies returns the grants of n new families, and their members who live in one region.
func (w *walletFamily) bindFamilies(n int, home federation.Region) ([]string, []regiontest.Person) {
	ids, people := make([]string, n), make([]regiontest.Person, n)
	for i := range n {
		w.son = regiontest.NewEmployee(string(beijing), "王建国", 100+i, 5000_00)
		w.mother = regiontest.NewResident(string(fuzhou), "李秀英", 100+i)
		w.insure(w.son, w.mother)
		if ids[i], people[i] = w.bind(w.mother, regiontest.WithLimit("100.00")), w.mother; home == beijing {
			people[i] = w.son
		}
	}
	return ids, people
}

func (w *walletFamily) wantGrants(status string, ids ...string) {
	w.t.Helper()
	for _, id := range ids {
		if g := w.readGrant(id); g.Status != status {
			w.t.Fatalf("the grant is %s (%s), want %s", g.Status, g.EndCause, status)
		}
	}
}

// wantWork checks that the open work mentions a text. An empty text means that there is no open work.
func (w *walletFamily) wantWork(at federation.Region, text string) {
	w.t.Helper()
	if work := strings.Join(w.listWork(at), "; "); !strings.Contains(work, text) || text == "" && work != "" {
		w.t.Fatalf("the open work is %q, want %q", work, text)
	}
}

func (w *walletFamily) wantPaid(who regiontest.Person, amount string) {
	w.t.Helper()
	if p := w.spend(who, amount); p.Captured != amount {
		w.t.Fatalf("%s of %s is captured: %+v", p.Captured, amount, p.DeclineReason)
	}
}

func (w *walletFamily) wantUnpaid(who regiontest.Person) {
	w.t.Helper()
	p, err := w.Regions[shanghai].MakePayment(w.t.Context(), who, w.key().ID, "1.00")
	if err == nil && p.Status != "declined" {
		w.t.Fatalf("the payment is %s", p.Status)
	}
}

// TestNightlyReloadEndsNoGrant: for more than 30 nights, the table of persons is empty during the check.
func TestNightlyReloadEndsNoGrant(t *testing.T) {
	t.Parallel()
	withWalletFamily(t, []federation.Region{beijing, fuzhou}, func(w *walletFamily) {
		id := w.bind(w.mother, regiontest.WithLimit("100.00"))
		for range 32 {
			w.cores[beijing].setEmpty(true)
			w.cores[fuzhou].setEmpty(true)
			w.SkipDays(1)
			w.wantUnpaid(w.mother)
			w.cores[fuzhou].setEmpty(false)
			w.wantUnpaid(w.mother)
			w.cores[beijing].setEmpty(false)
			passTime(20 * time.Second)
		}
		w.wantGrants("active", id)
		w.wantPaid(w.mother, "100.00")
	})
}

// TestOpenWorkListsAGrantOnce: the core system finds neither the payer nor the beneficiary of a local grant.
func TestOpenWorkListsAGrantOnce(t *testing.T) {
	t.Parallel()
	withWalletFamily(t, []federation.Region{beijing}, func(w *walletFamily) {
		child := regiontest.NewResident(string(beijing), "王小明", 100)
		w.insure(child)
		id := w.bind(child)
		w.cores[beijing].setEmpty(true)
		w.SkipDays(2)
		if work := strings.Join(w.listWork(beijing), "; "); strings.Count(work, id) != 1 {
			t.Errorf("the open work is %q, want %s once", work, id)
		}
	})
}

// TestUnknownPersonEndsGrantsAfterThirtyChecks: one check that finds the person restarts the count.
func TestUnknownPersonEndsGrantsAfterThirtyChecks(t *testing.T) {
	t.Parallel()
	forEachHome(t, func(w *walletFamily, home federation.Region) {
		ids := []string{w.bind(w.mother, regiontest.WithLimit("100.00")), w.bind(w.father)}
		for day := -2; day < 30; day++ {
			w.cores[home].setEmpty(day != 0)
			w.SkipDays(1)
		}
		w.wantGrants("active", ids...)
		w.wantOverdue(home, "unknown_person")
		w.SkipDays(1)
		w.wantGrants("ended", ids...)
	})
}

// TestManyEndsWaitForAnOperator: eight people are terminated, one of them by mistake. Operators are
// asked when the wait begins, and again before the grants end.
func TestManyEndsWaitForAnOperator(t *testing.T) {
	t.Parallel()
	forEachHome(t, func(w *walletFamily, home federation.Region) {
		ids, people := w.bindFamilies(8, home)
		for _, p := range people {
			w.setStatus(p, policy.StatusTerminated)
		}
		w.SkipDays(1)
		w.wantUnpaid(w.mother)
		w.SkipDays(1)
		w.wantGrants("active", ids...)
		w.wantWork(home, "alarm grants_ending 2000-12-29/8")
		w.setStatus(people[7], policy.StatusNormal)
		_, err := w.Regions[home].Put(w.t.Context(),
			&ledger.ResolveAlarm{What: ledger.AlarmGrantsEnding, ID: "2000-12-29/8", Reason: "verified", By: "li"})
		w.must(err)
		passTime(15 * time.Second)
		w.wantWork(home, "")
		for range 27 {
			w.SkipDays(1)
		}
		w.wantWork(home, "")
		w.SkipDays(1)
		w.wantGrants("active", ids...)
		_, err = w.Regions[home].Put(w.t.Context(),
			&ledger.ResolveAlarm{What: ledger.AlarmGrantsEnding, ID: "2001-01-27/7", Reason: "verified", By: "li"})
		w.must(err)
		passTime(15 * time.Second)
		w.wantGrants("ended", ids[:7]...)
		w.wantWork(home, "")
		w.wantPaid(w.mother, "100.00")
	})
}

// TestApprovalDoesNotApplyToEarlierFindings: the statuses are corrected, and the alarm is resolved, while
// the next day's check is waiting for the core system.
func TestApprovalDoesNotApplyToEarlierFindings(t *testing.T) {
	t.Parallel()
	withWalletFamily(t, []federation.Region{beijing}, func(w *walletFamily) {
		ids, people := w.bindFamilies(8, beijing)
		for _, p := range people {
			w.setStatus(p, policy.StatusTerminated)
		}
		w.SkipDays(1)
		w.wantWork(beijing, "alarm grants_ending 2000-12-29/8")
		core, asked := w.cores[beijing], make(chan struct{}, 1)
		core.change(func() {
			core.afterLookup = func() {
				select {
				case asked <- struct{}{}:
				default:
				}
				<-time.After(200 * time.Millisecond)
			}
		})
		resolved := make(chan error)
		go func() {
			<-asked
			for _, p := range people {
				w.setStatus(p, policy.StatusNormal)
			}
			_, err := w.Regions[beijing].Put(w.t.Context(),
				&ledger.ResolveAlarm{What: ledger.AlarmGrantsEnding, ID: "2000-12-29/8", Reason: "corrected", By: "li"})
			resolved <- err
		}()
		w.SkipDays(1)
		w.must(<-resolved)
		passTime(30 * time.Second)
		w.wantGrants("active", ids...)
		w.wantWork(beijing, "")
	})
}

// TestCorrectedStatusesClearTheAlarm: a wrong import into the embedded account store is corrected.
func TestCorrectedStatusesClearTheAlarm(t *testing.T) {
	t.Parallel()
	withWalletFamily(t, nil, func(w *walletFamily) {
		ids, people := w.bindFamilies(6, beijing)
		for _, p := range people {
			w.setStatus(p, policy.StatusTerminated)
		}
		w.SkipDays(1)
		w.wantWork(beijing, "grants_ending")
		w.insure(people...)
		w.SkipDays(1)
		w.wantWork(beijing, "")
		w.wantGrants("active", ids...)
	})
}

// TestNewNumberInNextMorningsFile: the core system has the new number a night before the event is approved.
func TestNewNumberInNextMorningsFile(t *testing.T) {
	t.Parallel()
	withWalletFamily(t, []federation.Region{fuzhou}, func(w *walletFamily) {
		id, next, core := w.bind(w.mother, regiontest.WithLimit("1000.00")), w.mother, w.cores[fuzhou]
		next.IDNumber = regiontest.IdentityNumber(next.Region, 77)
		core.change(func() { core.old, core.now = regiontest.CorePersonOf(w.mother), regiontest.CorePersonOf(next) })
		w.SkipDays(1)
		w.must(w.Regions[fuzhou].EnterLifeEvent(w.t.Context(), "1", ledger.LifeNewNumber, w.mother, &next))
		w.wantGrants("active", id)
		w.wantWork(fuzhou, "")
		w.wantPaid(next, "50.00")
	})
}

// TestPaymentsEndNoGrants: a wrong table is loaded by day, and every family tries to pay.
func TestPaymentsEndNoGrants(t *testing.T) {
	t.Parallel()
	forEachHome(t, func(w *walletFamily, home federation.Region) {
		ids, people := w.bindFamilies(11, home)
		for i, p := range people {
			w.setStatus(p, policy.StatusTerminated)
			w.wantUnpaid(regiontest.NewResident(string(fuzhou), "李秀英", 100+i))
			passTime(time.Second)
		}
		w.SkipDays(1)
		w.wantGrants("active", ids...)
		w.wantWork(home, "grants_ending")
	})
}

// TestEmptyTableIsReportedAtOnce: the status does not wait for the daily check.
func TestEmptyTableIsReportedAtOnce(t *testing.T) {
	t.Parallel()
	forEachHome(t, func(w *walletFamily, home federation.Region) {
		w.bindFamilies(2, home)
		for _, empty := range []bool{false, true, false} {
			w.cores[home].setEmpty(empty)
			if err := w.Regions[home].Exchange.CheckPeople(w.t.Context()); (err != nil) != empty {
				w.t.Errorf("empty is %v, and the check returns %v", empty, err)
			}
		}
	})
}

// TestFailingAccountIsOpenWork: it stays listed until the core system responds for it again.
func TestFailingAccountIsOpenWork(t *testing.T) {
	t.Parallel()
	forEachHome(t, func(w *walletFamily, home federation.Region) {
		ids, people := w.bindFamilies(2, home)
		core := w.cores[home]
		core.change(func() { core.failsFor = people[0].IDNumber })
		w.SkipDays(1)
		passTime(2 * time.Minute)
		w.wantWork(home, "lookup_fails "+ids[0])
		core.change(func() { core.failsFor = "" })
		passTime(2 * time.Minute)
		w.wantWork(home, "")
		w.wantGrants("active", ids...)
	})
}
