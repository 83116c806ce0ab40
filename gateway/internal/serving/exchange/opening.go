package exchange

// This file notices a core system that does not return the year's opening balances.

import (
	"context"
	"sync"

	"gongji/adapters"
	"gongji/gateway/internal/cluster/fitness"
	"gongji/gateway/internal/domain/person"
	"gongji/gateway/internal/domain/policy"
	"gongji/gateway/internal/fsm/ledger"
)

// seenOpenings remembers the last account that had no opening balance, until a look-up finds one for it.
type seenOpenings struct {
	fitness.Openings

	mu    sync.Mutex
	owner person.Person

	hasCredited bool // A response had that field. Others may omit a zero.

	oddLead int  // the sum of fitness.WeighOpening over all look-ups
	isOdd   bool // Most opening balances of the last sample were odd.
}

// HasOddOpenings reports whether the last sample looked like an unfilled column, or like a mix-up of yuan and fen.
func (s *Exchange) HasOddOpenings() bool {
	s.openings.mu.Lock()
	defer s.openings.mu.Unlock()
	return s.openings.isOdd
}

// lookUpAccount is Core.Person, and notes the opening balance of an account that may pay.
func (s *Exchange) lookUpAccount(ctx context.Context, who person.Person) (adapters.Account, error) {
	a, err := s.Core.Person(ctx, ledger.CorePerson(who))
	mayPay := policy.CheckPayer(policy.Scheme(a.Scheme), policy.InsuredStatus(a.Status)) == nil
	seen := &s.openings
	seen.mu.Lock()
	defer seen.mu.Unlock()
	isLate := a.InYear(adapters.YearOf(ctx, s.Now())).Provisional
	if err == nil && mayPay && !isLate {
		seen.hasCredited = seen.hasCredited || !a.OmitsCredited
		seen.OmitsCredited = !seen.hasCredited
		seen.oddLead += fitness.WeighOpening(a)
	}
	switch {
	case err == nil && mayPay && isLate:
		seen.Account, seen.owner = new(a), who
	case seen.Account != nil && (err == nil || isRefusal(err)) && seen.owner.Equal(who):
		seen.Account, seen.owner = nil, person.Person{}
	}
	return a, err
}

// Openings returns what this node has seen, and makes no call.
func (s *Exchange) Openings() fitness.Openings {
	s.openings.mu.Lock()
	defer s.openings.mu.Unlock()
	return s.openings.Openings
}

// CheckOpenings renews Openings. It looks up the remembered account, and then up to so many payers, until one has no
// opening balance. A few broken accounts are no error.
func (s *Exchange) CheckOpenings(ctx context.Context, payers int) error {
	if s.Core == nil {
		return nil
	}
	fields, err := fitness.ListFields(ctx, s.Core)
	if err != nil {
		return err
	}
	s.openings.mu.Lock()
	s.openings.Fields = fields
	owner, lead := s.openings.owner, s.openings.oddLead
	s.openings.mu.Unlock()
	if owner.IDType != "" {
		_, _, _ = s.coreFacts(ctx, owner) // After an error, the account stays remembered.
	}
	sample, err := s.samplePeople(payers)
	responses, failures := 0, 0
	for _, sealed := range sample {
		f, failed := s.findInCore(ctx, sealed)
		if failed != nil {
			if err, failures = failed, failures+1; failures > responses+failingMax {
				return err
			}
			continue
		}
		responses++
		if f.standing.Known && policy.CheckPayer(f.standing.Scheme, f.standing.Status) == nil {
			payers--
		}
		if payers == 0 || s.Openings().Account != nil {
			break
		}
	}
	if responses == 0 || ctx.Err() != nil {
		return err
	}
	s.openings.mu.Lock()
	defer s.openings.mu.Unlock()
	s.openings.isOdd = s.openings.oddLead > lead
	return nil
}
