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
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/simtest/regiontest"
)

// refusingBank is a core system that can reject every capture.
type refusingBank struct {
	*adaptertest.SimCore

	refuses atomic.Bool
}

func (b *refusingBank) Capture(ctx context.Context, call adapters.Call, hold string, amount int64) error {
	if b.refuses.Load() {
		return &adapters.RefusedError{Reason: adapters.ReasonBalance}
	}
	return b.SimCore.Capture(ctx, call, hold, amount)
}

// TestUnregisteredShortfallFreesItsPremium: the home's core system is down until the money must be captured, and
// that capture fails. The home then rejects the registration. No platform can reverse a mandate's payment.
func TestUnregisteredShortfallFreesItsPremium(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		r := &registry{
			core: newCore(7), bank: newCore(8),
			son:    regiontest.NewEmployee(string(payers), "张建国", 1, 5000_00),
			mother: regiontest.NewResident(string(home), "王秀英", 2),
		}
		bank := &refusingBank{SimCore: r.bank}
		r.testFederation = newTestFederation(t, regiontest.Config{
			Codes: []federation.Region{payers, home}, Cores: map[federation.Region]adapters.Core{payers: bank, home: r.core},
		})
		r.passUntil("2000-11-05", "10:00:00", time.Second)
		addEmployee(r.bank, r.son, 3000_00)
		r.addResident(r.mother, adapters.StatusNormal)
		r.grant = r.makeGrant(r.son, r.mother)

		r.core.SetPremiumsDown(true)
		r.makeMandate(r.grant)
		time.Sleep(20 * time.Second)
		bank.refuses.Store(true)
		r.passIdle(13 * time.Hour)
		time.Sleep(30 * time.Second)
		bank.refuses.Store(false)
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
