package exchange

// This file looks up the people behind grants, for the daily check and for the status.

import (
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"gongji/adapters"
	"gongji/crypto"
	"gongji/gateway/internal/domain/policy"
	"gongji/gateway/internal/fsm/leader"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/internal/bilingual"
)

const (
	sweepRetryMin = time.Second // first wait before a page that lacks answers is tried again; it doubles
	sweepRetryMax = time.Minute // the longest such wait
	failingMax    = 8           // if more lookups of a page fail, the fault is not in single accounts
)

// How many people a check of the core system looks up. Person numbers are random, so the first ones are a fair sample.
const (
	SampleSmall = 8              // while somebody waits for the result
	SampleLarge = ledger.PageMax // the payers of one page of grants
)

// personFinding is what the check has learned about a person. The zero value changes nothing.
type personFinding struct {
	standing policy.Standing
	reason   adapters.Reason // why the standing is not known
	failing  bool            // the core system responds for other people only

	accountID string // if the core system returns one
}

// isUninsured reports whether a known person's insurance has ended for one side of their grants.
func (f personFinding) isUninsured(side ledger.SweepSide) bool {
	return f.standing.Known && (side == ledger.SweepPayers && f.standing.PayerInsuranceEnded() ||
		side == ledger.SweepBeneficiaries && f.standing.BeneficiaryInsuranceEnded())
}

// contradicts reports whether the count of a missing or uninsured person has to restart.
func (f personFinding) contradicts(m *ledger.MissingPerson, side ledger.SweepSide) bool {
	return f.standing.Known && !f.isUninsured(side) || !m.Misnamed && f.reason == adapters.ReasonIdentity
}

// awaitFindings retries until the core system has responded for everybody. If it has responded for others in this
// page or an earlier one, a few people are given up, so that a broken account does not block the check.
// After a minute without a response, the check skips up to failingMax people of a page. If more look-ups fail, it
// waits.
func (t *term) awaitFindings(
	ctx context.Context, persons []string, at ledger.SweepRecord,
) (map[string]personFinding, error) {
	all := map[string]personFinding{}
	for wait := sweepRetryMin; ; wait = min(2*wait, sweepRetryMax) {
		found, err := t.findPersons(ctx, persons)
		maps.Copy(all, found)
		persons = slices.DeleteFunc(persons, func(no string) bool { _, ok := found[no]; return ok })
		if err != nil || len(persons) == 0 || ctx.Err() != nil {
			return all, err
		}
		t.reportLateSweep(at, len(all) == 0 || len(persons) > failingMax)
		if t.s.lacksKeys() { // Neither the core system nor an account is at fault.
			wait = sweepRetryMin
			leader.Pause(ctx, wait)
			continue
		}
		if wait == sweepRetryMax && len(persons) <= failingMax && (at.Seen > 0 || len(all) > 0) {
			for _, no := range persons {
				all[no] = personFinding{failing: true}
			}
			return all, nil
		}
		t.s.Metrics.undecidedCalls.Inc()
		leader.Pause(ctx, wait)
	}
}

// findPersons looks persons up once. It leaves out those for whom an external core system does not respond.
func (t *term) findPersons(ctx context.Context, persons []string) (map[string]personFinding, error) {
	found, sealed := map[string]personFinding{}, map[string][]byte{}
	err := t.s.readOwnState(func(v ledger.View) error {
		for _, no := range persons {
			f, ask, err := t.s.findInState(v, no)
			switch {
			case err != nil:
				return err
			case ask != nil:
				sealed[no] = ask.Sealed
			default:
				found[no] = f
			}
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	var mu sync.Mutex
	var g errgroup.Group
	if g.SetLimit(t.s.CoreCalls / 2); t.ending.Load() { // The wallets use the half that patients can spare.
		g.SetLimit(t.s.CoreCalls / 8)
	}
	for no, s := range sealed {
		g.Go(func() error {
			if f, failed := t.s.findInCore(ctx, s); failed == nil {
				mu.Lock()
				defer mu.Unlock()
				found[no] = f
			}
			return nil
		})
	}
	return found, g.Wait()
}

// findInState returns what life events and the Book say, or else the record with which the core system is queried.
func (s *Exchange) findInState(v ledger.View, no string) (personFinding, *ledger.PersonRecord, error) {
	if left, err := v.Departure(no); err != nil || left != nil {
		return personFinding{standing: policy.Standing{Known: true, Status: policy.StatusTerminated}}, nil, err
	}
	if s.Core != nil {
		p, err := v.Person(no)
		return personFinding{}, p, err
	}
	f, _, err := v.Account(no)
	if !f.Known {
		return personFinding{reason: adapters.ReasonUnknownPerson}, nil, err
	}
	return personFinding{standing: f.Standing()}, nil, err
}

func (s *Exchange) findInCore(ctx context.Context, sealed []byte) (personFinding, error) {
	who, opening := s.Vault.Open(sealed)
	if errors.Is(opening, crypto.ErrAway) {
		return personFinding{}, opening
	}
	if opening != nil {
		s.Logger.ErrorContext(ctx, "failed to decrypt an identity for the daily insurance status check")
		return personFinding{}, nil //nolint:nilerr // nobody can be asked about them; the others go on
	}
	f, reason, err := s.storedFacts(ctx, who)
	return personFinding{standing: f.Standing(), reason: reason, accountID: f.Account().ID}, err
}

var errNobodyKnown = bilingual.Errorf("the core system knows nobody in a sample of people with open grants, or only "+
	"by other names: load its account table, or enter their life events",
	"抽查的持有授权的人员在核心系统中均不存在或姓名不符：请装载账户表，或登记其变动")

// CheckPeople finds an empty or garbled account table before the daily check does. It normally needs one lookup.
func (s *Exchange) CheckPeople(ctx context.Context) error {
	sample, err := s.samplePeople(SampleSmall)
	if err != nil || len(sample) == 0 {
		return nil //nolint:nilerr // an unreadable state is not the core system's fault, and is reported separately
	}
	for _, sealed := range sample {
		f, _ := s.findInCore(ctx, sealed)
		renamed := f.reason == adapters.ReasonIdentity && len(sample) == SampleSmall // A few can change their names.
		if f.reason != adapters.ReasonUnknownPerson && !renamed {
			return nil
		}
	}
	return errNobodyKnown
}

// samplePeople returns the encrypted identities of some payers with open grants, by person number. Beneficiaries
// only complete a small sample.
func (s *Exchange) samplePeople(payers int) (map[string][]byte, error) {
	sample := map[string][]byte{}
	err := s.readOwnState(func(v ledger.View) error {
		if err := s.fillSample(v, ledger.SweepPayers, sample, max(payers, SampleSmall)); err != nil {
			return err
		}
		return s.fillSample(v, ledger.SweepBeneficiaries, sample, SampleSmall)
	})
	return sample, err
}

func (s *Exchange) fillSample(v ledger.View, side ledger.SweepSide, sample map[string][]byte, size int) error {
	page, err := v.SweepPage(ledger.SweepRecord{Side: side}, s.Now())
	if err != nil {
		return err
	}
	for _, i := range page.Items {
		_, p, err := s.findInState(v, i.Person)
		if err != nil || len(sample) >= size {
			return err
		}
		if p != nil && !i.Over {
			sample[i.Person] = p.Sealed
		}
	}
	return nil
}
