//go:build integration

package corerepair_test

// These tests lose each kind of write alone, and run for a long time without a loss.

import (
	"math/rand/v2"
	"testing"
	"time"

	"gongji/adapters"
	"gongji/adapters/adaptertest"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/simtest/regiontest"
)

// TestEveryLostWriteIsNoticed: the region stops within a minute, and a repair without a time makes the
// accounts exact.
func TestEveryLostWriteIsNoticed(t *testing.T) {
	t.Parallel()
	for name, lose := range map[string]func(*world, adaptertest.SimBackup){
		"quiet database": func(w *world, backup adaptertest.SimBackup) {
			passTime(2 * time.Minute)
			w.core.Restore(backup)
			passTime(time.Minute)
		},
		"busy database": func(w *world, backup adaptertest.SimBackup) {
			w.core.Restore(backup)
			w.keepPaying(time.Minute)
		},
		"quiet shard": func(w *world, backup adaptertest.SimBackup) {
			passTime(10 * time.Second)
			w.pay(2, 1_00)
			w.loseShard(backup)
			passTime(time.Minute)
		},
		"busy shard": func(w *world, backup adaptertest.SimBackup) {
			w.keepPaying(24 * time.Second)
			w.loseShard(backup)
			w.keepPaying(time.Minute)
		},
		"busy shard and a new leader": func(w *world, backup adaptertest.SimBackup) {
			w.loseShard(backup)
			w.keepPaying(20 * time.Second)
			w.changeLeader()
			w.keepPaying(40 * time.Second)
		},
	} {
		for _, kind := range listWrites() {
			t.Run(name+"/"+kind.method+" "+kind.name, func(t *testing.T) {
				t.Parallel()
				withKeepingCore(t, func(w *world) { w.playLostWrite(kind, lose) })
			})
		}
	}
}

func (w *world) playLostWrite(kind write, lose func(*world, adaptertest.SimBackup)) {
	step := kind.prepare(w)
	passTime(time.Minute)
	backup, _ := w.backUp()
	before := w.readTable()
	step()
	passTime(100 * time.Millisecond)
	want := w.readTable()
	if want == before || w.isStopped() {
		w.t.Fatalf("the accounts are still %+v, and the loss is %+v", want, w.loss())
	}
	lose(w, backup)
	if w.loss().Lacks == (ledger.CoreMark{}) || !w.isStopped() {
		w.t.Fatal("the loss is not noticed")
	}
	c := w.repair(time.Time{})
	if c.Holds.Count+c.Captures.Count+c.Releases.Count+c.Refunds.Count+c.Premiums.Count+c.Wallets.Count == 0 {
		w.t.Errorf("the approvers see nothing missing: %+v", c)
	}
	if got := w.readTable(); got != want {
		w.t.Errorf("after one repair, the accounts are %+v, want %+v", got, want)
	}
	w.loseShard(backup) // The repair's own writes have marks too.
	if w.keepPaying(time.Minute); !w.isStopped() {
		w.t.Error("the loss of the repeated write is not noticed")
	}
	w.repair(time.Time{})
	passTime(time.Minute)
	if got := w.readTable(); got != want || w.isStopped() {
		w.t.Errorf("the accounts are %+v, want %+v; the loss is %+v", got, want, w.loss())
	}
	w.wantAlarms(ledger.AlarmCoreLacks, nil)
}

// TestFaultsAreNoLoss: for an hour of random use, the core system is slow, unavailable or restarting, and loses
// or delays calls. It keeps its data, so no check may find a loss.
func TestFaultsAreNoLoss(t *testing.T) {
	t.Parallel()
	for seed := range uint64(*losses / 4) { //nolint:gosec // It is not negative.
		claims := adapters.Capabilities{RemembersRefusals: seed%3 != 1, ReleaseIsFinal: seed%3 != 2}
		withWorld(t, adaptertest.SimOptions{Seed: seed, Claims: claims}, families, func(w *world) {
			c := &chance{world: w, Rand: rand.New(rand.NewPCG(seed, 95))} //nolint:gosec // It must be repeatable.
			for end := time.Now().Add(time.Hour); time.Now().Before(end); {
				c.actUnderFaults()
			}
			w.core.SetFaults(adaptertest.Faults{})
			passTime(10 * time.Minute)
			if w.loss().Revision > 0 || w.isStopped() || len(w.alarms(ledger.AlarmCoreLacks)) > 0 {
				w.t.Errorf("seed %d: the loss is %+v, and the alarms %v", seed, w.loss(), w.alarms(ledger.AlarmCoreLacks))
			}
		})
	}
}

func (c *chance) actUnderFaults() {
	faults := adaptertest.Some(c.IntN(3) * 40)
	faults.Down, faults.SlowMax, faults.LateMax = c.IntN(6) == 0, 8*time.Second, 2*time.Minute
	c.core.SetFaults(faults)
	c.actFor(c.IntN(12))
	if c.IntN(5) == 0 {
		c.changeLeader()
	}
	payer := c.payers[c.IntN(families)]
	c.setStatus(payer, adapters.StatusNormal)
	c.core.Credit(regiontest.CorePersonOf(payer), c.key().ID, opening)
	passTime(time.Duration(c.IntN(40)) * time.Second)
}
