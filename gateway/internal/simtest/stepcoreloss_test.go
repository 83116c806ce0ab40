package simtest_test

// This file turns the losses of a core system into steps.

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"gongji/adapters"
	"gongji/adapters/adaptertest"
)

// pharmacyRef is the reference of a purchase outside the gateway, and of its refund.
const pharmacyRef = "pharmacy"

// withCore prefers the core systems that the steps use, which are those of the citizens' homes.
func (s *swarm) withCore(play func(*region) error) error {
	fits := func(b *binding) bool { return b.isLive() && b.payer.home.core != nil }
	return withOne(s, s.bindings, fits, func(b *binding) error {
		if b.patient.home.core != nil && s.oneIn(4) { // It registers the premiums.
			return play(b.patient.home)
		}
		return play(b.payer.home)
	})
}

func (s *swarm) moveMoney() error {
	return s.stir(s.createPayment, s.createRefund, s.confirmPayment, s.createTopUp, s.payPremium, s.createRefund)
}

// backUpDatabase copies a core system. Some steps later, and so maybe months later, it is restored from that copy.
func (s *swarm) backUpDatabase() error {
	return s.withCore(func(r *region) error {
		if s.hasCoreBackup {
			return errNoEffect
		}
		l := s.backUpCore(r)
		s.hasCoreBackup = true
		s.later("loseDatabase", func() error {
			s.hasCoreBackup = false
			return s.loseDuringPayments(l, time.Duration(s.dice.IntN(3000))*time.Millisecond)
		})
		return cmp.Or(s.moveMoney(), errNoEffect)
	})
}

// loseShard lets some accounts lose their last seconds, while the others continue.
func (s *swarm) loseShard() error {
	return s.withCore(func(r *region) error {
		l := s.backUpCore(r)
		l.chooseShard(s.newDice())
		return s.loseDuringPayments(l, time.Duration(s.dice.Int64N(int64(shardLossMax))))
	})
}

// loseDuringPayments loses the data after a delay, which can end in the middle of a call or of another fault. It has an
// effect if the status fails.
func (s *swarm) loseDuringPayments(l *coreLoss, delay time.Duration) error {
	lost, isHindered := make(chan struct{}), false
	s.work.Go(func() {
		defer close(lost)
		time.Sleep(delay)
		isHindered = s.faults.Load() > 0 || l.region.isCoreCutOff()
		l.restore()
	})
	err := s.moveMoney()
	if <-lost; err != nil {
		return err
	}
	if s.backedUp == l.region {
		s.losesRepair = true
	}
	from := l.at
	if s.oneIn(2) { // Newer writes can hide the loss.
		err = s.moveMoney()
	}
	if s.awaitFaults(); isHindered {
		l.region.setCoreCutOff(false)
		from = time.Now()
	}
	if err != nil {
		return err
	}
	return s.repairCore(l, from)
}

// repairCore repairs even a loss that the status does not show, because the manual asks for that after every restore.
func (s *swarm) repairCore(l *coreLoss, from time.Time) error {
	hasStopped, err := l.awaitStop(from)
	if err != nil {
		return err
	}
	giveBack := s.spendRestoredMoney(l)
	if err = l.beginRepair(); err != nil {
		return err
	}
	lacking, err := l.checkRepair()
	if err == nil && len(lacking) > 0 {
		err = s.stir(s.createRefund, s.createRefund) // A refund can cancel a missing debit.
	}
	if giveBack(); err == nil && len(lacking) > 0 {
		err = l.clearAlarms()
	}
	if s.checkDue = true; err == nil && !hasStopped {
		return errNoEffect
	}
	return err
}

// spendRestoredMoney may let the payers spend all their free money at a pharmacy, so that a repair cannot debit it. The
// returned function credits it again.
func (s *swarm) spendRestoredMoney(l *coreLoss) func() {
	core, spent := l.region.core, map[adapters.Person]int64{}
	isSpending := s.oneIn(4)
	for _, c := range l.region.table.rows {
		if p := corePerson(c.Person); isSpending && s.plan.drill.name == "" {
			spent[p] = core.Spend(p, pharmacyRef, 1_000_000_00)
		}
	}
	return func() {
		for p, fen := range spent {
			if fen > 0 {
				core.Credit(p, pharmacyRef, fen)
			}
		}
	}
}

// hidePurchases removes each purchase and its refund from an account's movements. Package testnet/check knows only the
// gateway's debits.
func hidePurchases(all []adapters.Movement) []adapters.Movement {
	var kept []adapters.Movement
	var spent int64
	for _, m := range all {
		if m.Ref == pharmacyRef {
			change, _ := m.Change()
			spent -= change
			continue
		}
		m.Balance += spent
		kept = append(kept, m)
	}
	return kept
}

// loseSite takes backups of a gateway and of its core system in either order. Some steps later, both are lost.
func (s *swarm) loseSite() error {
	return s.withCore(func(r *region) error {
		if s.hasCoreBackup || !s.mayBackUp() {
			return errNoEffect
		}
		c, known := &lostCluster{region: r}, map[string]adapters.Hold{}
		backUps := []func() error{
			func() error { c.coreLoss, s.hasCoreBackup = s.backUpCore(r), true; return s.moveMoney() },
			func() error { known = readCoreHolds(r.core); return s.backUpRegion(c) },
		}
		first := s.dice.IntN(2)
		isPayment := func(h adaptertest.SimHold) bool { return h.Hold.Held > 0 && strings.HasPrefix(h.Ref, "h-") }
		if first == 0 && !slices.ContainsFunc(r.core.Holds(), isPayment) {
			first = 1 // An older database would need new_core. See TestDatabaseFromBeforeTheFirstHold.
		}
		err := cmp.Or(backUps[first](), backUps[1-first]())
		c.coreLoss.known = known
		return err
	})
}

// repairSite follows the recovery of a gateway, if its core system was lost with it.
func (s *swarm) repairSite(c *lostCluster) error {
	if c.coreLoss == nil {
		return nil
	}
	return allowNoEffect(s.repairCore(c.coreLoss, time.Now()))
}
