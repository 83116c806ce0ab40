//go:build integration

package premium_test

import (
	"bytes"
	"context"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"gongji/adapters"
	"gongji/adapters/adaptertest"
	"gongji/consensus"
	"gongji/consensus/consensustest"
	"gongji/federation"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
	"gongji/gateway/internal/simtest/regiontest"
)

func (w *testFederation) mustPut(c state.Command) {
	w.t.Helper()
	if out, err := w.Regions[home].Put(w.t.Context(), c); err != nil || out.Code != "" {
		w.t.Fatalf("%T: %+v, %v", c, out, err)
	}
}

func (w *testFederation) recoverHome(backup consensustest.Backup, restored func()) {
	w.t.Helper()
	if err := w.Restore(w.t.Context(), home, backup.Then(ledger.EncodeCommand(&ledger.Restored{}))); err != nil {
		w.t.Fatal(err)
	}
	restored()
	time.Sleep(5 * time.Second)
	w.mustPut(&ledger.BeginRecovery{Generation: 1, Epoch: w.Regions[home].Exchange.NewEpoch()})
	time.Sleep(30 * time.Second)
	w.mustPut(&ledger.FinishRecovery{Generation: 1})
	if h := w.Regions[home].Ledger.InForce().History; len(h.Unsettled) > 0 {
		w.t.Fatalf("%+v", h)
	}
}

func (w *testFederation) homeAlarms() []ledger.Alarm {
	var list []ledger.Alarm
	_ = w.Regions[home].ReadState(func(v ledger.View) error {
		v.VisitOpenAlarms(func(a ledger.Alarm) bool {
			list = append(list, a)
			return true
		})
		return nil
	})
	return list
}

// lastCallCore registers a premium, and the region dies before it sends the capture.
type lastCallCore struct {
	*adaptertest.SimCore

	after func()
}

func (c *lastCallCore) PayPremium(
	ctx context.Context, call adapters.Call, p adapters.Person, purpose string, year int, amount int64,
) error {
	defer c.after()
	return c.SimCore.PayPremium(ctx, call, p, purpose, year, amount)
}

// TestRegisteredPremiumWithLostCaptureRaisesAlarm: the tax office has the premium as paid, and nobody will
// capture the recovered hold.
func TestRegisteredPremiumWithLostCaptureRaisesAlarm(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		core, bank := &lastCallCore{SimCore: newCore(1)}, newCore(2)
		w := newTestFederation(t, regiontest.Config{
			Codes: []federation.Region{payers, home}, Cores: map[federation.Region]adapters.Core{payers: bank, home: core},
		})
		lane := federation.Lane{From: home, To: payers}
		core.after = func() { w.Bus.Cut(lane) }
		w.passUntil("2000-08-31", "23:50:00", 5*time.Second)
		w.mustPut(&ledger.NameHistory{ID: "history"})
		payer, kin := regiontest.NewEmployee(string(payers), "张建国", 1, 0), regiontest.NewResident(string(home), "王秀英", 1)
		addEmployee(bank, payer, 1000_00)
		core.AddPerson(corePerson(kin), adapters.Account{Scheme: adapters.SchemeResident, Status: adapters.StatusNormal})
		grant := w.makeGrant(payer, kin)
		w.makeMandate(grant)
		time.Sleep(time.Until(beijingTime(t, "2000-08-31", "23:59:59")))
		backup := w.Regions[home].Group.Backup()
		time.Sleep(10 * time.Second)
		w.recoverHome(backup, func() { core.after = func() {}; w.Bus.Mend(lane) })
		time.Sleep(time.Hour)
		w.passUntil("2000-09-02", "00:00:00", 2*time.Minute)
		ref := core.PremiumRef(corePerson(kin), "resident_premium", 2001)
		if ref == "" {
			t.Fatal("the premium was never registered")
		}
		if payerBalance(t.Context(), t, bank, payer) == 1000_00 && len(w.homeAlarms()) == 0 {
			t.Errorf("registered as paid under %s; the payer has paid nothing; no alarm; the mandate shows %q",
				ref, w.mandateResults(grant))
		}
	})
}

// TestRecoveredPremiumIsNotCollectedAgain: the grant is in the backup, or was made in the lost interval.
func TestRecoveredPremiumIsNotCollectedAgain(t *testing.T) {
	t.Parallel()
	for name, lost := range map[string]bool{"grant in the backup": false, "grant in the lost interval": true} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				bank := newCore(2)
				w := newTestFederation(t, regiontest.Config{
					Codes: []federation.Region{payers, home}, Cores: map[federation.Region]adapters.Core{payers: bank},
				})
				w.passUntil("2000-08-31", "23:50:00", 5*time.Second)
				w.mustPut(&ledger.NameHistory{ID: "history"})
				payer := regiontest.NewEmployee(string(payers), "张建国", 1, 0)
				kin := regiontest.NewResident(string(home), "王秀英", 1)
				addEmployee(bank, payer, 5000_00)
				w.openAccounts(home, kin)
				backup := w.Regions[home].Group.Backup()
				grant := w.makeGrant(payer, kin)
				w.makeMandate(grant)
				if time.Sleep(5 * time.Second); !lost {
					backup = w.Regions[home].Group.Backup()
				}
				time.Sleep(time.Until(beijingTime(t, "2000-09-01", "00:01:00")))
				once := payerBalance(t.Context(), t, bank, payer)
				if once == 5000_00 {
					t.Fatal("nothing was collected")
				}
				w.recoverHome(backup, func() {})
				time.Sleep(2 * time.Minute)
				w.passUntil("2000-09-02", "00:00:00", 2*time.Minute)
				if got := payerBalance(t.Context(), t, bank, payer); got != once {
					t.Errorf("the balance is %d, and %d after one premium; alarms %v", got, once, w.homeAlarms())
				}
			})
		})
	}
}

// collectionLog counts the proposals that collect resident premiums.
type collectionLog struct {
	consensus.Log

	proposed *atomic.Int64
}

func (l collectionLog) Propose(ctx context.Context, command []byte) ([]byte, error) {
	if bytes.Equal(command, ledger.EncodeCommand(&ledger.CollectPremiums{Purpose: "resident_premium"})) {
		l.proposed.Add(1)
	}
	return l.Log.Propose(ctx, command)
}

// TestCollectionWaitsForTheRecovery: the log would reject every proposal, and grow meanwhile.
func TestCollectionWaitsForTheRecovery(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var proposed atomic.Int64
		w := newTestFederation(t, regiontest.Config{
			Codes: []federation.Region{payers, home},
			Log:   func(_ federation.Region, l consensus.Log) consensus.Log { return collectionLog{l, &proposed} },
		})
		w.passUntil("2000-08-31", "09:00:00", time.Second)
		backup := w.Regions[home].Group.Backup()
		w.passUntil("2000-09-01", "09:00:00", 10*time.Second)
		before := proposed.Load()
		w.recoverHome(backup, func() {
			if time.Sleep(10 * time.Second); proposed.Load() != before {
				t.Errorf("%d proposals during the recovery", proposed.Load()-before)
			}
		})
		if time.Sleep(10 * time.Second); proposed.Load() == before {
			t.Error("the collection has not resumed")
		}
	})
}
