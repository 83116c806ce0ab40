package adaptertest

// This file lets the simulated core system lose its last transactions.

import (
	"maps"
	"slices"

	"gongji/adapters"
)

// SimBackup is a copy of a simulated core system's data.
type SimBackup struct {
	ledger     *simLedger
	generation adapters.Generation
}

// Backup copies the data. It meets no fault.
func (s *SimCore) Backup() SimBackup {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.advance()
	return SimBackup{s.ledger.clone(), s.generation}
}

// Restore replaces the data by a backup, which can be used again. Delayed calls still arrive.
func (s *SimCore) Restore(b SimBackup) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.advance()
	restored := b.ledger.clone()
	// Calls in progress refer to the ledger, and read its claims and flaws without the lock.
	l := s.ledger
	l.order, l.persons, l.holds, l.refunds = restored.order, restored.persons, restored.holds, restored.refunds
	l.answered, l.premiums, l.premiumsDue = restored.answered, restored.premiums, restored.premiumsDue
	l.entries, s.generation = restored.entries, b.generation
}

// Spend debits at most amount of a person's free money, as the owner does at a pharmacy. It returns what was debited.
func (s *SimCore) Spend(p adapters.Person, ref string, amount int64) int64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	now := s.advance()
	a := s.ledger.persons[p.Number].account
	amount = max(0, min(amount, a.Balance-a.Held))
	if amount > 0 {
		s.ledger.addMovement(now, p.Number, adapters.KindSpend, ref, amount)
	}
	return amount
}

func (l *simLedger) clone() *simLedger {
	c := *l
	c.order, c.entries = slices.Clone(l.order), slices.Clone(l.entries)
	c.answered, c.premiums, c.premiumsDue = maps.Clone(l.answered), maps.Clone(l.premiums), maps.Clone(l.premiumsDue)
	c.persons, c.holds, c.refunds = cloneValues(l.persons), cloneValues(l.holds), cloneValues(l.refunds)
	for _, p := range c.persons {
		p.movements = slices.Clone(p.movements)
	}
	return &c
}

func cloneValues[T any](m map[string]*T) map[string]*T {
	c := make(map[string]*T, len(m))
	for key, value := range m {
		c[key] = new(*value)
	}
	return c
}
