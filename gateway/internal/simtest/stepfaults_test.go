package simtest_test

// This file turns faults into steps.

import (
	"maps"
	"math/rand/v2"
	"slices"
	"time"
)

func listFaultActions() []action {
	var all []action
	for _, kind := range slices.Sorted(maps.Keys(kindWeights())) {
		all = append(all, action{string(kind), 0, 1, func(s *swarm) error { return s.startFault(kind) }})
	}
	return all
}

// startFault starts a fault of some seconds, which lasts into the next steps.
func (s *swarm) startFault(kind faultKind) error {
	fits := func(r *region) bool {
		switch kind {
		case kindWipe, kindDamage, kindOneWay, kindYear: // only other nodes can make up for these
			return len(r.machines) > 1
		case kindEffect, kindCore, kindCoreDown:
			return r.core != nil
		}
		return true
	}
	return withOne(s, s.regions, fits, func(r *region) error {
		f := &fault{
			kind: kind, region: r, node: s.dice.IntN(len(r.machines)), rng: rand.New(rand.NewPCG(s.dice.Uint64(), 0)),
			length: time.Duration(1000+s.dice.IntN(7000)) * time.Millisecond,
		}
		if kind == kindWipe || kind == kindDamage { // a region survives the loss of one disk only
			f.node = len(r.machines) - 1
		}
		s.faults.Add(1)
		s.work.Go(func() {
			defer s.faults.Add(-1)
			s.injectFault(f)
		})
		return nil
	})
}

// awaitFaults waits until the short faults are over.
func (s *swarm) awaitFaults() {
	for ; s.faults.Load() > 0; time.Sleep(500 * time.Millisecond) {
		for _, r := range s.regions {
			if t := r.trigger.Swap(nil); t != nil { // no request is going to set it off
				close(t.fired)
			}
		}
	}
}

func (s *swarm) disconnectCore() error {
	fits := func(r *region) bool { return r.core != nil && !r.isCoreCutOff() }
	return withOne(s, s.regions, fits, func(r *region) error {
		s.tell("%s", r.code)
		r.setCoreCutOff(true)
		s.later("reconnectCore", func() error { r.setCoreCutOff(false); return nil })
		s.checkDue = true
		return nil
	})
}

func (r *region) isCoreCutOff() bool { return r.machines[0].isCutOff.Load() }

func (r *region) setCoreCutOff(isCutOff bool) {
	for _, m := range r.machines {
		m.isCutOff.Store(isCutOff)
	}
}

// breakAccount makes a core system fail whenever money is to move in one account.
func (s *swarm) breakAccount() error {
	fits := func(c *citizen) bool { return c.isPayer() && c.home.core != nil && !c.isFailing.Load() }
	return s.withCitizen(fits, func(c *citizen) error {
		c.isFailing.Store(true)
		s.later("repairAccount", func() error { c.isFailing.Store(false); return nil })
		return s.stir(s.createRefund, s.revokeGrant)
	})
}
