//go:build integration

package exchange_test

import (
	"fmt"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"gongji/adapters"
	"gongji/adapters/adaptertest"
	"gongji/consensus"
	"gongji/federation"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/simtest/regiontest"
)

// coldReplica gives Beijing two nodes. Once cold is set, node 0 forgets its memory after every command, as in a
// restart.
type coldReplica struct {
	*lostRegion

	bank *adaptertest.SimCore // Shanghai's
	cold atomic.Bool
}

func withColdReplica(t *testing.T, core bool, act func(w *coldReplica)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		w := &coldReplica{lostRegion: &lostRegion{son: regiontest.NewResident(string(beijing), "王小刚", 5)}}
		options := adaptertest.SimOptions{Clock: time.Now, Claims: both}
		w.bank = adaptertest.NewCoreWith(options)
		config := regiontest.Config{Nodes: 2, Cores: map[federation.Region]adapters.Core{shanghai: w.bank}}
		if core {
			w.sim = adaptertest.NewCoreWith(options)
			config.Cores[beijing] = w.sim
		}
		config.Watch = func(r federation.Region, v ledger.View) {
			if r == beijing && w.cold.Load() {
				_ = w.Regions[beijing].Nodes[0].Machine.Reset(v.State)
			}
		}
		f, err := regiontest.New(config)
		w.threeRegions = &threeRegions{
			Federation: f, t: t, father: regiontest.NewEmployee(string(beijing), "王建国", 1, openingBalance),
			aunt:  regiontest.NewEmployee(string(shanghai), "李美华", 2, openingBalance),
			child: regiontest.NewResident(string(fuzhou), "王小明", 3), niece: regiontest.NewResident(string(fuzhou), "李小红", 4),
		}
		w.must(err)
		f.Start(t)
		passTime(joining)
		rich := adapters.Account{Scheme: adapters.SchemeEmployee, Status: 1, Balance: openingBalance.Fen()}
		w.bank.AddPerson(corePersonOf(w.aunt), rich)
		if core {
			w.sim.AddPerson(corePersonOf(w.father), rich)
			w.sim.AddPerson(corePersonOf(w.son), adapters.Account{Scheme: adapters.SchemeResident, Status: 1})
		} else {
			w.must(w.Regions[beijing].OpenAccounts(t.Context(), w.father, w.son))
		}
		w.must(w.Regions[fuzhou].OpenAccounts(t.Context(), w.child, w.niece))
		passTime(time.Second)
		w.createGrant(beijing, w.father, w.child)
		w.createGrant(beijing, w.father, w.son)
		w.createGrant(shanghai, w.aunt, w.niece)
		w.put(beijing, &ledger.NameHistory{ID: "history"})
		passTime(2 * time.Second)
		act(w)
	})
}

func (w *coldReplica) recoverCold() {
	w.restore()
	w.Regions[beijing].Group.SetLeader(1)
	passTime(joining)
	w.cold.Store(true)
	w.begin()
	w.finish()
}

func (w *coldReplica) wantSameState() {
	w.t.Helper()
	var states [2][]string
	for i := range states {
		w.must(w.Regions[beijing].Nodes[i].Log.ReadStale(func(r consensus.Reader) error {
			r.Scan([]byte{0}, []byte{0xff}, func(key, value []byte) bool {
				states[i] = append(states[i], fmt.Sprintf("%q = %q", key, value))
				return true
			})
			return nil
		}))
	}
	for i := range states {
		for _, line := range states[i] {
			if !slices.Contains(states[1-i], line) {
				w.t.Errorf("only node %d has %s", i, line)
			}
		}
	}
}

// TestRepeatedRefundFactKeepsReplicasEqual: a fact that changes nothing must not change the cached record
// either.
func TestRepeatedRefundFactKeepsReplicasEqual(t *testing.T) {
	t.Parallel()
	withColdReplica(t, false, func(w *coldReplica) {
		paid := w.pay(beijing, w.niece, "paid", "10.00")
		w.bank.SetFaults(adaptertest.Faults{Down: true})
		r, err := w.refund(beijing, paid, "back", 3_00)
		w.must(err)
		passTime(3 * time.Minute)
		w.takeBackup()
		passTime(20 * time.Minute)
		w.changeLanes(shanghai, w.Bus.Cut)
		w.recoverCold()
		// What the leader logs for a refund that was only repeated in the lost interval. The next response is late.
		w.put(beijing, &ledger.Rebuild{Generation: 1, Source: shanghai, Refunds: []ledger.RefundFacts{
			{RefundID: r.RefundID, HoldID: holdOf(paid), Amount: 3_00, At: time.Now()},
		}})
		w.put(beijing, &ledger.ReportSource{Generation: 1, Source: shanghai})
		passTime(5 * time.Second)
		w.wantSameState()
	})
}

func (w *lostRegion) loseMuch() {
	w.fatherPaysFirst()
	held, err := w.Regions[beijing].MakePayment(w.t.Context(), w.niece, "held", "100.00")
	w.must(err)
	far := w.payAndHold(shanghai, w.child)
	w.takeBackup()
	w.confirmPayment(beijing, held.PaymentID)
	w.confirmPayment(shanghai, far)
	w.wantRefunded(beijing, held.PaymentID, "r1", 80_00)
	w.wantRefunded(shanghai, w.pay(shanghai, w.child, "a", "300.00"), "r2", 100_00)
	w.wantRefunded(beijing, w.pay(beijing, w.niece, "b", "100.00"), "r3", 5_00)
	w.payAndHold(beijing, w.son)
	w.payAndHold(shanghai, w.child)
}

// TestReplicasAgreeAfterRecovery: one node restarts after every command.
func TestReplicasAgreeAfterRecovery(t *testing.T) {
	t.Parallel()
	for _, core := range []bool{false, true} {
		withColdReplica(t, core, func(w *coldReplica) {
			w.loseMuch()
			w.recoverCold()
			w.wantSettled()
			w.wantSameState()
			passTime(20 * time.Minute)
			w.wantSameState()
		})
	}
}

// TestLeaderChangesDuringRecovery: each new leader reads the unfinished sources again.
func TestLeaderChangesDuringRecovery(t *testing.T) {
	t.Parallel()
	withColdReplica(t, true, func(w *coldReplica) {
		w.loseMuch()
		w.restore()
		w.restores++
		w.put(beijing, &ledger.BeginRecovery{Generation: 1, Epoch: w.Regions[beijing].Exchange.NewEpoch()})
		for i := range 12 {
			passTime(time.Duration(i) * 500 * time.Millisecond)
			w.Regions[beijing].Group.SetLeader(1 - i%2)
		}
		passTime(20 * time.Second)
		w.finish()
		w.wantSettled()
		passTime(20 * time.Minute)
		w.wantSpent(beijing, 260_00, 0)
		w.wantDayAgrees()
	})
}

// TestRecoveryAcrossMidnight: the lost interval includes midnight and a closed day.
func TestRecoveryAcrossMidnight(t *testing.T) {
	withBothLostRegions(t, func(w *lostRegion) {
		day := date.Of(time.Now())
		lead := func(node int) {
			for _, r := range w.Regions {
				r.Group.SetLeader(node)
			}
		}
		lead(-1)
		passTime(time.Until((day + 1).Start().Add(-time.Minute)))
		lead(0)
		passTime(10 * time.Second)
		w.loseMuch()
		passTime(2 * time.Minute)
		w.wantRefunded(shanghai, w.pay(shanghai, w.child, "next", "7.00"), "r4", 1_00)
		found, err := w.Regions[beijing].Exchange.Reconciler().CloseDay(w.t.Context(), shanghai, day)
		wantKinds(w.t, found, err)
		w.recoverFully()
		found, err = w.Regions[beijing].Exchange.Reconciler().CloseDay(w.t.Context(), shanghai, day)
		wantKinds(w.t, found, err)
		w.wantDayAgrees()
	})
}
