//go:build integration

package premium_test

// These tests reject the registration of a premium whose money was captured before a restore.

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"gongji/adapters"
	"gongji/federation"
	"gongji/gateway/internal/fsm/ledger"
)

// restoreUndecided captures a premium while the tax office is down, and restores its home after some idle time.
func restoreUndecided(t *testing.T, lost time.Duration) *registry {
	t.Helper()
	r := newRegistry(t)
	r.mustPut(&ledger.NameHistory{ID: "history"})
	r.core.SetPremiumsDown(true)
	r.makeMandate(r.grant)
	time.Sleep(20 * time.Second)
	r.passIdle(13 * time.Hour)
	time.Sleep(30 * time.Second)
	r.wantBalance(2600_00)
	backup := r.Regions[home].Group.Backup()
	r.passIdle(lost)
	if err := r.Restore(t.Context(), home, backup.Then(ledger.EncodeCommand(&ledger.Restored{}))); err != nil {
		t.Fatal(err)
	}
	time.Sleep(5 * time.Second)
	return r
}

func (r *registry) finishRecovery(after time.Duration) {
	r.t.Helper()
	r.mustPut(&ledger.BeginRecovery{Generation: 1, Epoch: r.Regions[home].Exchange.NewEpoch()})
	time.Sleep(after)
	r.mustPut(&ledger.FinishRecovery{Generation: 1})
}

// rejectRegistration lets the tax office reject the premium once. It would accept the next attempt.
func (r *registry) rejectRegistration() {
	r.addResident(r.mother, adapters.StatusSuspended)
	r.core.SetPremiumsDown(false)
	time.Sleep(6 * time.Minute)
	r.addResident(r.mother, adapters.StatusNormal)
}

func (r *registry) listDebts() []ledger.Alarm {
	return slices.DeleteFunc(r.homeAlarms(), func(a ledger.Alarm) bool {
		return !slices.Contains(ledger.DebtAlarms, a.What)
	})
}

// payOutHeldRefund lets payouts_unknown hold the refund back, and has operators pay the money out.
func payOutHeldRefund(t *testing.T) *registry {
	t.Helper()
	r := restoreUndecided(t, 48*time.Hour)
	r.finishRecovery(30 * time.Second)
	r.rejectRegistration()
	r.wantBalance(2600_00)
	debts := r.listDebts()
	if len(debts) == 0 || r.premiumRef() != "" {
		t.Fatalf("the premium is %s, and the alarms are %v", r.premiumState(), r.homeAlarms())
	}
	r.mustPut(&ledger.ResolveAlarm{What: ledger.AlarmPayoutsUnknown, ID: "1", Reason: "not paid out", By: "li"})
	r.passUntil("2000-11-11", "10:00:00", time.Minute)
	plan, err := r.Regions[home].Exchange.Clearer().PlanSettlement(t.Context(), debts[0].ID, ledger.EndPaid, "2000-17")
	if err != nil || plan.Item.Amount != 400_00 {
		t.Fatalf("%+v, %v", plan, err)
	}
	r.mustPut(plan)
	return r
}

// TestHeldPremiumRefundIsPaidOutOnce: one payout ends both alarms, and no refund follows it.
func TestHeldPremiumRefundIsPaidOutOnce(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		r := payOutHeldRefund(t)
		time.Sleep(time.Minute)
		r.wantBalance(2600_00)
		if debts := r.listDebts(); len(debts) > 0 {
			t.Errorf("the payer has the money, but the debts are %v", debts)
		}
	})
}

// TestPaidOutPremiumIsCollectedAgain: the payer has the money back, so the premium is unpaid.
func TestPaidOutPremiumIsCollectedAgain(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		r := payOutHeldRefund(t)
		r.passUntil("2000-11-12", "10:00:00", time.Minute)
		r.passUntil("2000-11-13", "10:00:00", time.Minute)
		if r.premiumRef() == "" {
			o := &taxOffices{registry: r, at: home}
			_, status := o.ask(home, r.mother, "resident_premium", "auto")
			t.Errorf("never registered; the mandate shows %q; the tax office's own payment gets %s; alarms %v",
				r.mandateResults(r.grant), status, r.homeAlarms())
		}
	})
}

// TestPremiumRefundSurvivesAnUncomparedPeer: the rejection comes before the payer's region is compared.
func TestPremiumRefundSurvivesAnUncomparedPeer(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		r := restoreUndecided(t, time.Second)
		lane := federation.Lane{From: home, To: payers}
		r.Bus.Cut(lane)
		r.finishRecovery(time.Minute + federation.ClockSkewMax)
		r.rejectRegistration()
		r.Bus.Mend(lane)
		time.Sleep(10 * time.Minute)
		r.passUntil("2000-11-07", "10:00:00", time.Minute)
		r.passUntil("2000-11-08", "10:00:00", time.Minute)
		if h := r.Regions[home].Ledger.InForce().History; len(h.Unsettled) > 0 {
			t.Fatalf("%+v", h)
		}
		balance := payerBalance(t.Context(), t, r.bank, r.son)
		if r.premiumRef() == "" && balance < 3000_00 && len(r.listDebts()) == 0 {
			t.Errorf("the payer has %d for an unregistered premium, which is %s; the mandate shows %q; alarms %v",
				balance, r.premiumState(), r.mandateResults(r.grant), r.homeAlarms())
		}
	})
}
