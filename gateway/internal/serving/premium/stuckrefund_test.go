//go:build integration

package premium_test

// These tests follow the money of a rejected premium whose own refund did not return it.

import (
	"testing"
	"testing/synctest"
	"time"

	"gongji/adapters"
	"gongji/federation"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/simtest/regiontest"
)

// wantPremiumOrMoney lets days pass, and expects a registration, the money or an alarm.
func (r *registry) wantPremiumOrMoney() {
	r.t.Helper()
	time.Sleep(10 * time.Minute)
	r.passUntil("2000-11-07", "10:00:00", time.Minute)
	r.passUntil("2000-11-08", "10:00:00", time.Minute)
	if h := r.Regions[home].Ledger.InForce().History; len(h.Unsettled) > 0 || h.InRecovery() {
		r.t.Fatalf("%+v", h)
	}
	balance := payerBalance(r.t.Context(), r.t, r.bank, r.son)
	if r.premiumRef() == "" && balance < 3000_00 && len(r.listDebts()) == 0 {
		r.t.Errorf("the payer has %d for an unregistered premium, which is %s; the mandate shows %q; alarms %v",
			balance, r.premiumState(), r.mandateResults(r.grant), r.homeAlarms())
	}
}

// TestPremiumRejectedDuringTheRecovery: the tax office is back before the recovery begins.
func TestPremiumRejectedDuringTheRecovery(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		r := restoreUndecided(t, time.Second)
		r.addResident(r.mother, adapters.StatusSuspended)
		r.core.SetPremiumsDown(false)
		time.Sleep(10 * time.Minute)
		r.finishRecovery(time.Minute)
		r.wantPremiumOrMoney()
	})
}

// TestPremiumRejectedDuringTheComparison: the payer's region has been read, but not yet compared.
func TestPremiumRejectedDuringTheComparison(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		r := restoreUndecided(t, time.Second)
		r.mustPut(&ledger.BeginRecovery{Generation: 1, Epoch: r.Regions[home].Exchange.NewEpoch()})
		for r.Regions[home].Ledger.InForce().History.IsPending(payers) {
			time.Sleep(time.Millisecond)
		}
		lane := federation.Lane{From: payers, To: home}
		r.Bus.Cut(lane)
		time.Sleep(time.Minute)
		r.mustPut(&ledger.FinishRecovery{Generation: 1})
		if h := r.Regions[home].Ledger.InForce().History; !h.IsUnsettled(payers) {
			t.Fatalf("the comparison has ended: %+v", h)
		}
		r.rejectRegistration()
		r.Bus.Mend(lane)
		r.wantPremiumOrMoney()
	})
}

// failOwnRefund captures a premium in a data format. Its registration is rejected, and so is its refund. It returns the
// IDs of the open debts by kind.
func failOwnRefund(t *testing.T, format int) (*registry, map[string]string) {
	t.Helper()
	r := &registry{
		core: newCore(7), bank: newCore(8),
		son:    regiontest.NewEmployee(string(payers), "张建国", 1, 5000_00),
		mother: regiontest.NewResident(string(home), "王秀英", 2),
	}
	r.testFederation = newTestFederation(t, regiontest.Config{
		Codes: []federation.Region{payers, home}, Format: format,
		Cores: map[federation.Region]adapters.Core{payers: &refusingBank{SimCore: r.bank}, home: r.core},
	})
	r.passUntil("2000-11-05", "10:00:00", time.Second)
	addEmployee(r.bank, r.son, 3000_00)
	r.addResident(r.mother, adapters.StatusNormal)
	r.grant = r.makeGrant(r.son, r.mother)
	r.core.SetPremiumsDown(true)
	r.makeMandate(r.grant)
	time.Sleep(20 * time.Second)
	r.passIdle(13 * time.Hour)
	time.Sleep(30 * time.Second)
	r.rejectRegistration()
	r.wantBalance(2600_00)
	debts := map[string]string{}
	for _, a := range r.listDebts() {
		debts[a.What] = a.ID
	}
	if len(debts) != 2 {
		t.Fatalf("the alarms are %v", r.homeAlarms())
	}
	return r, debts
}

// TestPremiumOwedBeforeTheUpgradeCanBePaidOut: at the older format, an operator keeps one of the two
// alarms about the same money.
func TestPremiumOwedBeforeTheUpgradeCanBePaidOut(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		r, debts := failOwnRefund(t, ledger.FormatBills)
		r.mustPut(&ledger.ResolveAlarm{
			What: ledger.AlarmRefundFailed, ID: debts[ledger.AlarmRefundFailed], Reason: "see premium_owed", By: "li",
		})
		r.upgrade(payers, home)
		r.passUntil("2000-11-11", "10:00:00", time.Minute)
		var rejections []string
		for _, a := range r.listDebts() {
			plan, err := r.Regions[home].Exchange.Clearer().PlanSettlement(t.Context(), a.ID, ledger.EndPaid, "2000-17")
			if err != nil {
				t.Fatal(err)
			}
			out, err := r.Regions[home].Put(t.Context(), plan)
			if err == nil && out.Code == "" {
				return
			}
			rejections = append(rejections, a.What+": "+out.Detail)
		}
		r.wantBalance(2600_00)
		t.Errorf("400.00 is owed, and no payout is accepted: %q", rejections)
	})
}
