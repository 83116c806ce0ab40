package nodecmd

// This file checks the opening balances that a configuration's queries return, before a node uses them.

import (
	"context"
	"slices"
	"time"

	"gongji/adapters"
	"gongji/crypto"
	"gongji/gateway/command/internal/cli"
	"gongji/gateway/internal/cluster/fitness"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/policy"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/vault"
	"gongji/gateway/internal/support/finding"
)

// The check before an upgrade looks up so many accounts, within this time.
const (
	payersMax    = 64
	payersWithin = 2 * time.Minute
)

// CheckOpenings reports a core system that lacks the opening balances which the rules need. These are the initial rules
// unless the state has been read. a may be nil.
func (c *Checker) CheckOpenings(ctx context.Context, system adapters.Core, a *adapters.Account) error {
	fields, err := fitness.ListFields(ctx, system)
	if err != nil {
		return err
	}
	seen, today := fitness.Openings{Fields: fields, Account: a}, date.Of(c.p.Now())
	var f finding.Finding
	if c.state != nil {
		err = c.withKeys(func(ring crypto.KeyKeeper) error { return c.lookUpPayers(ctx, system, ring, &seen) })
		if f = seen.JudgeBook(c.state.Rules, today); err != nil && len(c.payers) > 0 {
			f = finding.Fail("most payers in a sample cannot be looked up", "抽查的共济人多数无法查询").Fix(
				"Correct any other failure first. The core system must return exactly one account for each payer, also "+
					"for one without an opening balance. See docs/core-sql.md#look-up-a-person.",
				"请先排除其他故障。核心系统须为每位共济人返回且只返回一个账户，没有年初余额的也是如此。见 docs/core-sql.md#look-up-a-person。")
		}
	} else {
		initial, unread := c.ReadRules()
		if unread != nil {
			return unread
		}
		f = seen.Judge(&initial, today)
	}
	if f.Verdict != finding.Good {
		c.Report(fitness.StepOpening, f)
	}
	return nil
}

// samplePayers notes some payers with open grants.
func (c *Checker) samplePayers(v ledger.View) error {
	page, err := v.SweepPage(ledger.SweepRecord{Side: ledger.SweepPayers}, c.p.Now())
	if err != nil {
		return err
	}
	c.payers = map[string][]byte{}
	for _, i := range page.Items {
		p, unread := v.Person(i.Person)
		if unread != nil || len(c.payers) == payersMax {
			return unread
		}
		if p != nil && !i.Over {
			c.payers[i.Person] = p.Sealed
		}
	}
	return nil
}

// lookUpPayers adds what the accounts of the sampled payers show. It skips a few that cannot be read.
func (c *Checker) lookUpPayers(ctx context.Context, system adapters.Core, ring crypto.KeyRing, seen *fitness.Openings,
) error {
	identities, err := vault.New(ring, nil, nil) // It only decrypts.
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, payersWithin)
	defer cancel()
	now := c.p.Now()
	year := c.state.BenefitYear(now)
	var failures, weight int
	var published []adapters.Account
	ctx = adapters.WithYearStart(adapters.WithYear(ctx, year), c.state.BenefitYearStart(now))
	for _, sealed := range c.payers {
		who, failed := identities.Open(sealed)
		if failed == nil {
			who, failed = c.state.Rules.NameDocument(who, date.Of(now))
		}
		var a adapters.Account
		if failed == nil {
			a, failed = system.Person(ctx, ledger.CorePerson(who))
		}
		switch {
		case failed != nil:
			failures++
		case policy.CheckPayer(policy.Scheme(a.Scheme), policy.InsuredStatus(a.Status)) != nil:
		case a.InYear(year).Provisional:
			seen.Account = &a
		default:
			weight, published = weight+fitness.WeighOpening(a), append(published, a)
		}
	}
	seen.AreOdd = weight > 0 && !slices.Contains(c.conf.Upgrade.Without, fitness.StepOpening)
	seen.OmitsCredited = len(published) > 0 &&
		!slices.ContainsFunc(published, func(a adapters.Account) bool { return !a.OmitsCredited })
	if 2*failures > len(c.payers) {
		return cli.RefuseWith("most look-ups have failed", "多数查询失败")
	}
	return nil
}
