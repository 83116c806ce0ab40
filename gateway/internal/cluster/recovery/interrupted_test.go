//go:build integration

package recovery_test

// This file changes the leader while a recovery stores what the core system has shown.

import (
	"context"
	"fmt"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"gongji/adapters"
	"gongji/adapters/adaptertest"
	"gongji/consensus"
	"gongji/federation"
	"gongji/gateway/client"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/simtest/regiontest"
	"gongji/gateway/internal/simtest/restoretest"
)

// interruptedLog lets the leader change just before the first page of legs, which follows the pages of holds.
type interruptedLog struct {
	consensus.Log

	w     *restoretest.LostRegion
	isDue *atomic.Bool
}

func (l interruptedLog) Propose(ctx context.Context, command []byte) ([]byte, error) {
	c, _ := ledger.DecodeCommand(command)
	if page, ok := c.(*ledger.Rebuild); ok && page.Source == beijing && len(page.Legs) > 0 && l.isDue.Swap(false) {
		l.w.Regions[beijing].Group.SetLeader(1)
		return nil, consensus.ErrNoLeader
	}
	return l.Log.Propose(ctx, command)
}

// withInterruption runs a test without and with that change of the leader.
func withInterruption(t *testing.T, act func(w *restoretest.LostRegion)) {
	t.Helper()
	for _, isInterrupted := range []bool{false, true} {
		t.Run(fmt.Sprint("interrupted ", isInterrupted), func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				w := &restoretest.LostRegion{Son: regiontest.NewResident(string(beijing), "王小刚", 5)}
				w.Sim = adaptertest.NewCoreWith(adaptertest.SimOptions{Clock: time.Now, Claims: restoretest.CoreClaims()})
				var isDue atomic.Bool
				isDue.Store(isInterrupted)
				f, err := regiontest.New(regiontest.Config{
					Nodes: 2, Cores: map[federation.Region]adapters.Core{beijing: w.Sim},
					Log: func(_ federation.Region, log consensus.Log) consensus.Log { return interruptedLog{log, w, &isDue} },
				})
				w.ThreeRegions = &restoretest.ThreeRegions{
					Federation: f, T: t, Father: regiontest.NewEmployee(string(beijing), "王建国", 1, restoretest.OpeningBalance),
					Aunt:  regiontest.NewEmployee(string(shanghai), "李美华", 2, restoretest.OpeningBalance),
					Child: regiontest.NewResident(string(fuzhou), "王小明", 3),
					Niece: regiontest.NewResident(string(fuzhou), "李小红", 4),
				}
				w.Must(err)
				f.Start(t)
				passTime(joining)
				w.AddPeople()
				w.Put(beijing, &ledger.NameHistory{ID: "history"})
				w.TakeBackup()
				act(w)
			})
		})
	}
}

// recoverOnFirstNode recovers Beijing, and lets the node lead again to which the cashier is connected.
func recoverOnFirstNode(w *restoretest.LostRegion) {
	w.RestoreBeijing()
	w.Begin()
	passTime(2 * time.Minute)
	w.Regions[beijing].Group.SetLeader(0)
	passTime(time.Minute)
	w.Finish()
	w.WantSettled()
}

// TestInterruptedRecoveryKeepsALocalPayment: the new leader must not take the recovered holds for the backup's.
func TestInterruptedRecoveryKeepsALocalPayment(t *testing.T) {
	t.Parallel()
	withInterruption(t, func(w *restoretest.LostRegion) {
		bill := newCashierBill(w, w.Son)
		wantSettlement(w, bill, client.Paid)
		recoverOnFirstNode(w)
		wantSettlement(w, bill, client.Paid)
		passTime(time.Minute)
		w.WantSpent(beijing, 100_00, 0)
	})
}

// TestInterruptedRecoveryKeepsAShortfall: the region owes the hospital the bill, so the payer does not pay it.
func TestInterruptedRecoveryKeepsAShortfall(t *testing.T) {
	t.Parallel()
	withInterruption(t, func(w *restoretest.LostRegion) {
		bill := newCashierBill(w, w.Son)
		id := holdBill(w, bill)
		confirmReleasedHold(w, id, "100.00")
		recoverOnFirstNode(w)
		wantSettlement(w, bill, client.Paid)
		passTime(time.Minute)
		w.WantSpent(beijing, 0, 0)
	})
}
