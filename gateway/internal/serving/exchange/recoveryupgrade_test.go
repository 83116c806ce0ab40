package exchange_test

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
	"gongji/federation"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/simtest/regiontest"
)

// heldBackLog keeps its region at data format 9 until upgraded is set.
type heldBackLog struct {
	consensus.Log

	upgraded *atomic.Bool
}

func (l heldBackLog) Propose(ctx context.Context, command []byte) ([]byte, error) {
	if !l.upgraded.Load() && bytes.Equal(command, ledger.EncodeCommand(&ledger.Upgrade{Format: ledger.FormatNewest})) {
		command = ledger.EncodeCommand(&ledger.Upgrade{Format: ledger.FormatRoutine - 1})
	}
	return l.Log.Propose(ctx, command)
}

// terminatingCore keeps what it releases for a caller that can take it, and otherwise credits the closed account.
type terminatingCore struct {
	*adaptertest.SimCore

	closed   atomic.Bool
	credited atomic.Int64
}

func (c *terminatingCore) Release(ctx context.Context, call adapters.Call, hold string) error {
	if status, err := c.Status(ctx, hold); err == nil && c.closed.Load() {
		if kept := adapters.UnreturnedOf(ctx); kept != nil {
			kept.Store(status.Held)
		} else {
			c.credited.Add(status.Held)
		}
	}
	return c.SimCore.Release(ctx, call, hold)
}

// withOlderRegion is withLostRegion in data format 9. upgrade raises Beijing's format.
func withOlderRegion(t *testing.T, act func(w *lostRegion, core *terminatingCore, upgrade func())) {
	t.Helper()
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var upgraded atomic.Bool
		core := &terminatingCore{SimCore: adaptertest.NewCoreWith(adaptertest.SimOptions{Clock: time.Now, Claims: both})}
		f, err := regiontest.New(regiontest.Config{
			Cores: map[federation.Region]adapters.Core{beijing: core},
			Log:   func(_ federation.Region, l consensus.Log) consensus.Log { return heldBackLog{l, &upgraded} },
		})
		w := &lostRegion{sim: core.SimCore, son: regiontest.NewResident(string(beijing), "王小刚", 5)}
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
		act(w, core, func() {
			upgraded.Store(true)
			w.put(beijing, &ledger.Upgrade{Format: ledger.FormatNewest})
		})
	})
}

// TestHoldRecoveredBeforeTheUpgradeStaysSpent: the core system is read in data format 9.
func TestHoldRecoveredBeforeTheUpgradeStaysSpent(t *testing.T) {
	withOlderRegion(t, func(w *lostRegion, _ *terminatingCore, upgrade func()) {
		id := w.makeWallet("1000.00")
		_, unused := w.addFamily(withLimit("500.00"))
		w.takeBackup()
		w.pay(beijing, w.niece, "lost", "900.00")
		w.recoverFully()
		upgrade()
		w.wantLeft(id, "100.00")
		w.wantLeft(unused, "500.00")
		w.pay(beijing, w.niece, "lost", "900.00")
		_, err := w.request(shanghai, w.niece, "next", "1000.00")
		w.must(err)
		w.wantTakenAtMost(1000_00)
	})
}

// TestPaddedBillFromBeforeTheUpgradeIsPaidOnce: the bill comes again without its padding.
func TestPaddedBillFromBeforeTheUpgradeIsPaidOnce(t *testing.T) {
	withOlderRegion(t, func(w *lostRegion, _ *terminatingCore, upgrade func()) {
		w.pay(beijing, w.son, "bill  ", "100.00")
		upgrade()
		_, _ = w.request(beijing, w.son, "bill", "100.00")
		w.wantTakenAtMost(100_00)
	})
}

// TestLostWalletOfAClosedAccountGoesIntoSuspense: the recovery itself releases the backing hold.
func TestLostWalletOfAClosedAccountGoesIntoSuspense(t *testing.T) {
	withOlderRegion(t, func(w *lostRegion, core *terminatingCore, upgrade func()) {
		upgrade()
		w.takeBackup()
		w.makeWallet("1000.00")
		core.closed.Store(true)
		w.recoverFully()
		if fen := core.credited.Load(); fen > 0 {
			w.t.Errorf("%d fen were credited to the closed account; alarms %q", fen, w.openAlarms())
		}
	})
}

// TestHoldOfAnEarlierRecoveryStaysSpent: the region is restored twice in data format 9.
func TestHoldOfAnEarlierRecoveryStaysSpent(t *testing.T) {
	withOlderRegion(t, func(w *lostRegion, _ *terminatingCore, upgrade func()) {
		id := w.makeWallet("1000.00")
		w.takeBackup()
		w.pay(beijing, w.niece, "lost", "900.00")
		w.recoverFully()
		w.takeBackup()
		w.restore()
		w.begin()
		w.finish() // Peers follow a second recovery only later.
		upgrade()
		w.wantLeft(id, "100.00")
	})
}
