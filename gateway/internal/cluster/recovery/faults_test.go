//go:build integration

package recovery_test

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
	"gongji/gateway/internal/simtest/restoretest"
)

// coldReplica gives Beijing two nodes. Once cold is set, node 0 forgets its memory after every command, as in a
// restart.
type coldReplica struct {
	*restoretest.LostRegion

	bank *adaptertest.SimCore // Shanghai's
	cold atomic.Bool
}

func withColdReplica(t *testing.T, core bool, act func(w *coldReplica)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		w := &coldReplica{LostRegion: &restoretest.LostRegion{Son: regiontest.NewResident(string(beijing), "王小刚", 5)}}
		options := adaptertest.SimOptions{Clock: time.Now, Claims: restoretest.CoreClaims()}
		w.bank = adaptertest.NewCoreWith(options)
		config := regiontest.Config{Nodes: 2, Cores: map[federation.Region]adapters.Core{shanghai: w.bank}}
		if core {
			w.Sim = adaptertest.NewCoreWith(options)
			config.Cores[beijing] = w.Sim
		}
		config.Watch = func(r federation.Region, v ledger.View) {
			if r == beijing && w.cold.Load() {
				_ = w.Regions[beijing].Nodes[0].Machine.Reset(v.State)
			}
		}
		f, err := regiontest.New(config)
		w.ThreeRegions = &restoretest.ThreeRegions{
			Federation: f, T: t, Father: regiontest.NewEmployee(string(beijing), "王建国", 1, restoretest.OpeningBalance),
			Aunt:  regiontest.NewEmployee(string(shanghai), "李美华", 2, restoretest.OpeningBalance),
			Child: regiontest.NewResident(string(fuzhou), "王小明", 3), Niece: regiontest.NewResident(string(fuzhou), "李小红", 4),
		}
		w.Must(err)
		f.Start(t)
		passTime(joining)
		rich := adapters.Account{Scheme: adapters.SchemeEmployee, Status: 1, Balance: restoretest.OpeningBalance.Fen()}
		w.bank.AddPerson(regiontest.CorePersonOf(w.Aunt), rich)
		if core {
			w.Sim.AddPerson(regiontest.CorePersonOf(w.Father), rich)
			w.Sim.AddPerson(regiontest.CorePersonOf(w.Son), adapters.Account{Scheme: adapters.SchemeResident, Status: 1})
		} else {
			w.Must(w.Regions[beijing].OpenAccounts(t.Context(), w.Father, w.Son))
		}
		w.Must(w.Regions[fuzhou].OpenAccounts(t.Context(), w.Child, w.Niece))
		passTime(time.Second)
		w.CreateGrant(beijing, w.Father, w.Child)
		w.CreateGrant(beijing, w.Father, w.Son)
		w.CreateGrant(shanghai, w.Aunt, w.Niece)
		w.Put(beijing, &ledger.NameHistory{ID: "history"})
		passTime(2 * time.Second)
		act(w)
	})
}

func (w *coldReplica) recoverCold() {
	w.RestoreBeijing()
	w.Regions[beijing].Group.SetLeader(1)
	passTime(joining)
	w.cold.Store(true)
	w.Begin()
	w.Finish()
}

func (w *coldReplica) wantSameState() {
	w.T.Helper()
	var states [2][]string
	for i := range states {
		w.Must(w.Regions[beijing].Nodes[i].Log.ReadStale(func(r consensus.Reader) error {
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
				w.T.Errorf("only node %d has %s", i, line)
			}
		}
	}
}

// TestRepeatedRefundFactKeepsReplicasEqual: a fact that changes nothing must not change the cached record
// either.
func TestRepeatedRefundFactKeepsReplicasEqual(t *testing.T) {
	t.Parallel()
	withColdReplica(t, false, func(w *coldReplica) {
		paid := w.Pay(beijing, w.Niece, "paid", "10.00")
		w.bank.SetFaults(adaptertest.Faults{Down: true})
		r, err := w.Refund(beijing, paid, "back", 3_00)
		w.Must(err)
		passTime(3 * time.Minute)
		w.TakeBackup()
		passTime(20 * time.Minute)
		w.ChangeLanes(shanghai, w.Bus.Cut)
		w.recoverCold()
		// What the leader logs for a refund that was only repeated in the lost interval. The next response is late.
		w.Put(beijing, &ledger.Rebuild{Generation: 1, Source: shanghai, Refunds: []ledger.RefundFacts{
			{RefundID: r.RefundID, HoldID: regiontest.HoldOf(paid), Amount: 3_00, At: time.Now()},
		}})
		w.Put(beijing, &ledger.ReportSource{Generation: 1, Source: shanghai})
		passTime(5 * time.Second)
		w.wantSameState()
	})
}

func loseMuch(w *restoretest.LostRegion) {
	fatherPaysFirst(w)
	held, err := w.Regions[beijing].MakePayment(w.T.Context(), w.Niece, "held", "100.00")
	w.Must(err)
	far := w.PayAndHold(shanghai, w.Child)
	w.TakeBackup()
	w.ConfirmPayment(beijing, held.PaymentID)
	w.ConfirmPayment(shanghai, far)
	w.WantRefunded(beijing, held.PaymentID, "r1", 80_00)
	w.WantRefunded(shanghai, w.Pay(shanghai, w.Child, "a", "300.00"), "r2", 100_00)
	w.WantRefunded(beijing, w.Pay(beijing, w.Niece, "b", "100.00"), "r3", 5_00)
	w.PayAndHold(beijing, w.Son)
	w.PayAndHold(shanghai, w.Child)
}

// TestReplicasAgreeAfterRecovery: one node restarts after every command.
func TestReplicasAgreeAfterRecovery(t *testing.T) {
	t.Parallel()
	for _, core := range []bool{false, true} {
		withColdReplica(t, core, func(w *coldReplica) {
			loseMuch(w.LostRegion)
			w.recoverCold()
			w.WantSettled()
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
		loseMuch(w.LostRegion)
		w.RestoreBeijing()
		w.Restores++
		w.Put(beijing, &ledger.BeginRecovery{Generation: 1, Epoch: w.Regions[beijing].Exchange.NewEpoch()})
		for i := range 12 {
			passTime(time.Duration(i) * 500 * time.Millisecond)
			w.Regions[beijing].Group.SetLeader(1 - i%2)
		}
		passTime(20 * time.Second)
		w.Finish()
		w.WantSettled()
		passTime(20 * time.Minute)
		w.WantSpent(beijing, 260_00, 0)
		w.WantDayAgrees()
	})
}

// TestRecoveryAcrossMidnight: the lost interval includes midnight and a closed day.
func TestRecoveryAcrossMidnight(t *testing.T) {
	restoretest.WithBoth(t, func(w *restoretest.LostRegion) {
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
		loseMuch(w)
		passTime(2 * time.Minute)
		w.WantRefunded(shanghai, w.Pay(shanghai, w.Child, "next", "7.00"), "r4", 1_00)
		found, err := w.Regions[beijing].Exchange.Reconciler().CloseDay(w.T.Context(), shanghai, day)
		regiontest.WantKinds(w.T, found, err)
		w.RecoverFully()
		found, err = w.Regions[beijing].Exchange.Reconciler().CloseDay(w.T.Context(), shanghai, day)
		regiontest.WantKinds(w.T, found, err)
		w.WantDayAgrees()
	})
}
