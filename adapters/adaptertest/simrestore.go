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

// RestoreShard is Restore for only some persons, as if one shard behind a router had failed over to a copy that was
// behind. A person who is not in the backup keeps everything. References must extend that of their hold after a slash.
func (s *SimCore) RestoreShard(b SimBackup, isInShard func(idNumber string) bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.advance()
	old, l := b.ledger.clone(), s.ledger
	isLost := func(number string) bool { return old.persons[number] != nil && isInShard(number) }
	refs := map[string]bool{} // the shard's holds and premiums
	for ref, h := range l.holds {
		refs[ref] = isLost(h.number)
	}
	for premium, ref := range l.premiums {
		refs[ref] = isLost(premium.number)
	}
	isLostRef := func(ref string) bool {
		for i, c := range ref + "/" {
			if c == '/' && refs[ref[:i]] {
				return true
			}
		}
		return false
	}
	dropped := map[adapters.Movement]bool{}
	for number, p := range l.persons {
		for _, m := range p.movements {
			dropped[m] = isLost(number) && !slices.Contains(old.persons[number].movements, m)
		}
	}
	l.entries = slices.DeleteFunc(l.entries, func(m adapters.Movement) bool { return dropped[m] })
	restoreKeys(l.persons, old.persons, isLost)
	restoreKeys(l.holds, old.holds, isLostRef)
	restoreKeys(l.refunds, old.refunds, isLostRef)
	restoreKeys(l.answered, old.answered, func(key simRef) bool { return isLostRef(key.ref) })
	restoreKeys(l.premiums, old.premiums, func(key simPremium) bool { return isLost(key.number) })
}

func restoreKeys[K comparable, V any](now, old map[K]V, isLost func(K) bool) {
	maps.DeleteFunc(now, func(key K, _ V) bool { return isLost(key) })
	for key, value := range old {
		if isLost(key) {
			now[key] = value
		}
	}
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
