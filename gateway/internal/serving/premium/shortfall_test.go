package premium_test

import (
	"context"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"gongji/adapters"
	"gongji/adapters/adaptertest"
	"gongji/federation"
	"gongji/gateway/client"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/simtest/regiontest"
)

// refusingBank is a core system that rejects the captures of one amount, and every refund.
type refusingBank struct {
	*adaptertest.SimCore

	refusedAmount, refunds atomic.Int64
}

func (b *refusingBank) Capture(ctx context.Context, call adapters.Call, hold string, amount int64) error {
	if amount == b.refusedAmount.Load() {
		return &adapters.RefusedError{Reason: adapters.ReasonBalance}
	}
	return b.SimCore.Capture(ctx, call, hold, amount)
}

func (b *refusingBank) Refund(context.Context, adapters.Call, string, int64) error {
	b.refunds.Add(1)
	return &adapters.RefusedError{Reason: adapters.ReasonIdentity}
}

func newRefusingRegistry(t *testing.T, day string, balance int64) (*registry, *refusingBank) {
	t.Helper()
	r := &registry{
		core: newCore(7), bank: newCore(8),
		son:    regiontest.NewEmployee(string(payers), "张建国", 1, 5000_00),
		mother: regiontest.NewResident(string(home), "王秀英", 2),
	}
	bank := &refusingBank{SimCore: r.bank}
	bank.refusedAmount.Store(400_00)
	r.testFederation = newTestFederation(t, regiontest.Config{
		Codes: []federation.Region{payers, home}, Cores: map[federation.Region]adapters.Core{payers: bank, home: r.core},
	})
	r.passUntil(day, "10:00:00", time.Second)
	addEmployee(r.bank, r.son, balance)
	r.addResident(r.mother, adapters.StatusNormal)
	r.grant = r.makeGrant(r.son, r.mother)
	return r, bank
}

// TestRegisteredShortfallIsNotPaidAgain: a mandate has registered the premium, and its capture fails.
func TestRegisteredShortfallIsNotPaidAgain(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		r, bank := newRefusingRegistry(t, "2000-11-05", 3000_00)
		r.makeMandate(r.grant)
		time.Sleep(time.Minute)
		bank.refusedAmount.Store(0)
		o := &taxOffices{registry: r}
		for _, o.at = range []federation.Region{home, payers} {
			o.want(client.ConfirmAuto, "premium_paid")
		}
		r.passUntil("2000-11-07", "00:00:00", 20*time.Second)
		r.wantBalance(3000_00)
	})
}

// TestUnregisteredShortfallFreesItsPremium: the home's core system is down until the money must be captured, and
// that capture fails. The home then rejects the registration. No platform can reverse a mandate's payment.
func TestUnregisteredShortfallFreesItsPremium(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		r, bank := newRefusingRegistry(t, "2000-11-05", 3000_00)
		r.core.SetPremiumsDown(true)
		r.makeMandate(r.grant)
		time.Sleep(20 * time.Second)
		r.passIdle(13 * time.Hour)
		time.Sleep(30 * time.Second)
		bank.refusedAmount.Store(0)
		r.addResident(r.mother, adapters.StatusSuspended)
		r.core.SetPremiumsDown(false)
		time.Sleep(6 * time.Minute)

		r.addResident(r.mother, adapters.StatusNormal)
		r.passUntil("2000-11-07", "00:00:00", 20*time.Second)
		r.passUntil("2000-11-08", "00:00:00", 20*time.Second)
		r.wantResults(r.grant, "2001 paid 400.00 ;")
		r.wantBalance(2600_00)
		events := strings.Join(r.leaderOf(home).Audits.List(), "\n")
		if !strings.Contains(events, ledger.AlarmShortfallReversed) {
			t.Errorf("no alarm says that nobody owes the shortfall:\n%s", events)
		}
	})
}

// TestMandateWithShortfallStartsOneRefund: two relatives pay, and only one is debited. The registration is
// rejected, and so is the refund. The alarms ask operators to return the money, so the gateway must not try again.
func TestMandateWithShortfallStartsOneRefund(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		r, bank := newRefusingRegistry(t, "2000-08-30", 250_00)
		daughter := regiontest.NewEmployee(string(payers), "张建华", 3, 5000_00)
		addEmployee(r.bank, daughter, 250_00)
		bank.refusedAmount.Store(150_00)
		r.core.SetPremiumsDown(true)
		r.makeMandate(r.grant)
		r.makeMandate(r.makeGrant(daughter, r.mother))
		r.passUntil("2000-09-01", "00:00:00", 2*time.Minute)
		r.passIdle(13 * time.Hour)
		time.Sleep(30 * time.Second)
		r.addResident(r.mother, adapters.StatusSuspended)
		r.core.SetPremiumsDown(false)
		time.Sleep(8 * time.Minute)
		events := strings.Join(r.leaderOf(home).Audits.List(), "\n")
		if refunds := bank.refunds.Load(); refunds != 1 || !strings.Contains(events, ledger.AlarmShortfallReversed) {
			t.Errorf("%d refunds, want 1 and a reversed shortfall:\n%s", refunds, events)
		}
	})
}
