//go:build integration

package premium_test

import (
	"context"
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

// silentRegister is a core system that can lose its responses to the registration of premiums.
type silentRegister struct {
	*adaptertest.SimCore

	silent atomic.Bool
}

func (c *silentRegister) PayPremium(
	ctx context.Context, call adapters.Call, p adapters.Person, purpose string, year int, amount int64,
) error {
	err := c.SimCore.PayPremium(ctx, call, p, purpose, year, amount)
	if c.silent.Load() {
		return adapters.ErrUnknown
	}
	return err
}

// TestNewNumberDuringARegistration: the core system has registered a premium, but its response was lost.
// The person then gets a new number. The repeated call must not differ, or its rejection would release the money.
func TestNewNumberDuringARegistration(t *testing.T) {
	t.Parallel()
	for name, away := range map[string]time.Duration{"held": time.Minute, "captured undecided": 24 * time.Hour} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				core := &silentRegister{SimCore: newCore(7)}
				r := &registry{
					core: core.SimCore, bank: newCore(8), son: regiontest.NewEmployee(string(payers), "张建国", 1, 5000_00),
					mother: regiontest.NewResident(string(home), "王秀英", 2),
				}
				r.testFederation = newTestFederation(t, regiontest.Config{
					Codes: []federation.Region{payers, home},
					Cores: map[federation.Region]adapters.Core{payers: r.bank, home: core},
				})
				r.passUntil("2000-11-05", "10:00:00", time.Second)
				addEmployee(r.bank, r.son, 3000_00)
				r.addResident(r.mother, adapters.StatusNormal)
				grant := r.makeGrant(r.son, r.mother)
				core.silent.Store(true)
				r.makeMandate(grant)
				time.Sleep(20 * time.Second)
				r.passIdle(away)
				time.Sleep(30 * time.Second)

				next := regiontest.NewResident(string(home), "王秀英", 102)
				r.addResident(next, adapters.StatusNormal)
				if err := r.Regions[home].EnterLifeEvent(t.Context(), "1", ledger.LifeNewNumber, r.mother, &next); err != nil {
					t.Fatal(err)
				}
				core.silent.Store(false)
				time.Sleep(6 * time.Minute)
				if r.premiumRef() == "" {
					t.Fatal("the core system has not registered the premium")
				}
				r.wantResults(grant, "2001 paid 400.00 ;")
				r.wantBalance(2600_00)
			})
		})
	}
}
