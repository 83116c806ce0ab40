//go:build integration

package exchange_test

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

// withOwnerCore runs in data format 9 unless newest is set. upgrade raises Beijing's format.
func withOwnerCore(t *testing.T, newest bool, act func(w *lostRegion, upgrade func())) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		var upgraded atomic.Bool
		upgraded.Store(newest)
		core := &ownerCore{SimCore: adaptertest.NewCoreWith(adaptertest.SimOptions{Clock: time.Now, Claims: both})}
		w := &lostRegion{son: regiontest.NewResident(string(beijing), "王小刚", 5), sim: core.SimCore}
		f, err := regiontest.New(regiontest.Config{
			Log:   func(_ federation.Region, l consensus.Log) consensus.Log { return heldBackLog{l, &upgraded} },
			Cores: map[federation.Region]adapters.Core{beijing: core},
		})
		w.threeRegions = &threeRegions{
			Federation: f, t: t, father: regiontest.NewEmployee(string(beijing), "王建国", 1, openingBalance),
			aunt:  regiontest.NewEmployee(string(shanghai), "李美华", 2, openingBalance),
			child: regiontest.NewResident(string(fuzhou), "王小明", 3), niece: regiontest.NewResident(string(fuzhou), "李小红", 4),
		}
		w.must(err)
		f.Start(t)
		passTime(joining)
		w.addPeople()
		w.put(beijing, &ledger.NameHistory{ID: "history"})
		act(w, func() {
			upgraded.Store(true)
			w.put(beijing, &ledger.Upgrade{Format: ledger.FormatNewest})
		})
		if p := core.named.Load(); p != nil && *p != corePersonOf(w.father) {
			t.Errorf("the father has paid, and the refund goes to %s; alarms %q", p.Name, w.openAlarms())
		}
	})
}

// TestWrongAttributionRedirectsNoRefund: operators name a stranger's grant for the father's recovered
// hold.
func TestWrongAttributionRedirectsNoRefund(t *testing.T) {
	t.Parallel()
	for _, upgradeAt := range []string{"start", "refund", "never"} {
		t.Run(upgradeAt, func(t *testing.T) {
			t.Parallel()
			withOwnerCore(t, upgradeAt == "start", func(w *lostRegion, upgrade func()) {
				_, wrong := w.addFamily()
				w.takeBackup()
				paid := w.pay(beijing, w.son, "lost", "70.00")
				w.recoverFully()
				w.put(beijing, &ledger.AttributeHold{HoldID: holdOf(paid), GrantID: wrong})
				if upgradeAt == "refund" {
					upgrade()
				}
				w.wantRefunded(beijing, paid, "back", 70_00)
			})
		})
	}
}

// TestPeersRequestRedirectsNoRefund: Shanghai has sent a rejected request with a stranger's grant, and
// then a valid one with the same hold ID. It returns only the first in the recovery. The test logs what the leader then
// logs.
func TestPeersRequestRedirectsNoRefund(t *testing.T) {
	t.Parallel()
	withOwnerCore(t, true, func(w *lostRegion, _ func()) {
		_, wrong := w.addFamily()
		w.takeBackup()
		paid := w.pay(shanghai, w.child, "lost", "70.00")
		w.restore()
		w.Bus.Cut(federation.Lane{From: beijing, To: shanghai})
		w.beginUnheard()
		w.put(beijing, &ledger.Rebuild{Generation: 1, Source: shanghai, Holds: []ledger.HoldFacts{{
			ID: holdOf(paid), Placed: 70_00, Captured: 70_00, End: "captured", PlacedAt: time.Now(), EndedAt: time.Now(),
			Visit: ledger.Visit{GrantID: wrong, Asked: 70_00, Purpose: "outpatient", DecideBy: time.Now()},
		}}})
		w.changeLanes(shanghai, w.Bus.Mend)
		passTime(time.Minute)
		w.finish()
		w.wantSettled()
		w.wantRefunded(shanghai, paid, "back", 70_00)
	})
}
