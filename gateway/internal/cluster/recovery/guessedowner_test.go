//go:build integration

package recovery_test

import (
	"context"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"gongji/adapters"
	"gongji/adapters/adaptertest"
	"gongji/consensus"
	"gongji/federation"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/simtest/regiontest"
	"gongji/gateway/internal/simtest/restoretest"
)

// ownerCore remembers the person whom a SQL adapter would credit with a refund.
type ownerCore struct {
	*adaptertest.SimCore

	named atomic.Pointer[adapters.Person]
}

func (c *ownerCore) Refund(ctx context.Context, call adapters.Call, hold string, amount int64) error {
	if p, ok := adapters.OwnerOf(ctx); ok {
		c.named.Store(&p)
	}
	return c.SimCore.Refund(ctx, call, hold, amount)
}

// withOwnerCore runs in data format 9 unless newest is set. upgrade raises the format of all regions.
func withOwnerCore(t *testing.T, newest bool, act func(w *restoretest.LostRegion, upgrade func())) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		var upgraded atomic.Bool
		upgraded.Store(newest)
		core := &ownerCore{
			SimCore: adaptertest.NewCoreWith(adaptertest.SimOptions{Clock: time.Now, Claims: restoretest.CoreClaims()}),
		}
		w := &restoretest.LostRegion{Son: regiontest.NewResident(string(beijing), "王小刚", 5), Sim: core.SimCore}
		f, err := regiontest.New(regiontest.Config{
			Log:   func(_ federation.Region, l consensus.Log) consensus.Log { return heldBackLog{l, &upgraded} },
			Cores: map[federation.Region]adapters.Core{beijing: core},
		})
		w.ThreeRegions = &restoretest.ThreeRegions{
			Federation: f, T: t, Father: regiontest.NewEmployee(string(beijing), "王建国", 1, restoretest.OpeningBalance),
			Aunt:  regiontest.NewEmployee(string(shanghai), "李美华", 2, restoretest.OpeningBalance),
			Child: regiontest.NewResident(string(fuzhou), "王小明", 3), Niece: regiontest.NewResident(string(fuzhou), "李小红", 4),
		}
		w.Must(err)
		f.Start(t)
		passTime(joining)
		w.AddPeople()
		w.Put(beijing, &ledger.NameHistory{ID: "history"})
		act(w, func() {
			upgraded.Store(true)
			upgradeAll(w)
		})
		if p := core.named.Load(); p != nil && *p != regiontest.CorePersonOf(w.Father) {
			t.Errorf("the father has paid, and the refund goes to %s; alarms %q", p.Name, w.OpenAlarms())
		}
	})
}

// TestWrongAttributionRedirectsNoRefund: operators name a stranger's grant for the father's recovered
// hold.
func TestWrongAttributionRedirectsNoRefund(t *testing.T) {
	t.Parallel()
	for _, upgradeAt := range []string{"start", "restore", "refund"} {
		t.Run(upgradeAt, func(t *testing.T) {
			t.Parallel()
			withOwnerCore(t, upgradeAt == "start", func(w *restoretest.LostRegion, upgrade func()) {
				_, wrong := w.AddFamily()
				w.TakeBackup()
				paid := w.Pay(beijing, w.Son, "lost", "70.00")
				if upgradeAt == "restore" {
					w.Upgrade = upgrade
				}
				w.RecoverFully()
				w.Put(beijing, &ledger.AttributeHold{HoldID: regiontest.HoldOf(paid), GrantID: wrong})
				if upgradeAt == "refund" {
					upgrade()
				}
				w.WantRefunded(beijing, paid, "back", 70_00)
			})
		})
	}
}

// TestPeersRequestRedirectsNoRefund: Shanghai has sent a rejected request with a stranger's grant, and
// then a valid one with the same hold ID. It returns only the first in the recovery. The test logs what the leader then
// logs.
func TestPeersRequestRedirectsNoRefund(t *testing.T) {
	t.Parallel()
	withOwnerCore(t, true, func(w *restoretest.LostRegion, _ func()) {
		_, wrong := w.AddFamily()
		w.TakeBackup()
		paid := w.Pay(shanghai, w.Child, "lost", "70.00")
		w.RestoreBeijing()
		w.Bus.Cut(federation.Lane{From: beijing, To: shanghai})
		w.Begin()
		w.Put(beijing, &ledger.Rebuild{Generation: 1, Source: shanghai, Holds: []ledger.HoldFacts{{
			ID: regiontest.HoldOf(paid), Placed: 70_00, Captured: 70_00, End: "captured",
			PlacedAt: time.Now(), EndedAt: time.Now(),
			Visit: ledger.Visit{GrantID: wrong, Asked: 70_00, Purpose: "outpatient", DecideBy: time.Now()},
		}}})
		w.ChangeLanes(shanghai, w.Bus.Mend)
		passTime(time.Minute)
		w.Finish()
		w.WantSettled()
		w.WantRefunded(shanghai, paid, "back", 70_00)
	})
}
