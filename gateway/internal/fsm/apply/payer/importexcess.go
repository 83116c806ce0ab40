package payer

// This file reports what is already used beyond the limits of an imported or corrected row.

import (
	"cmp"
	"strings"

	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/fsm/apply/journal"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
)

// excess lists limits, each with the amount that is used beyond it.
type excess []string

func (e excess) with(limit string, amount money.Amount) excess {
	if amount <= 0 {
		return e
	}
	return append(e, limit+" "+amount.String())
}

func (e excess) String() string { return strings.Join(e, ", ") }

// report returns the result of an accepted row.
func (e excess) report() state.Part {
	if len(e) == 0 {
		return state.Part{}
	}
	return state.Part{Why: &state.Explanation{Detail: e.String()}}
}

// findQuotaExcess checks this year's quota of a row's payer. planned is what the row of a dry run would add.
func findQuotaExcess(x *journal.Tx, row *ledger.ImportRow, planned money.Amount, run *importRun) excess {
	c, year := &row.Grant, x.BenefitYear(x.Now)
	if x.Format < ledger.FormatCorrections || c.PayerFacts == nil || !c.PayerFacts.Known ||
		run.rules.BenefitYear(row.AsOf) != year {
		return nil
	}
	payer := string(c.Payer.Token[:]) // A dry run gives a new payer another number in each row.
	if run.order == nil {
		run.planned[payer] += planned
	}
	quota := run.rules.Terms("").Share.Of(money.Amount(c.PayerFacts.Account().InYear(year).Opening))
	used := AmountUsed(x, ledger.YearUseKey(x.PersonNumber(&c.Payer), year)) + run.planned[payer]
	return excess{}.with(string(code.AnnualQuota), used-quota)
}

// addedToQuota predicts how a correction changes the quota of its year.
func (c *correction) addedToQuota() money.Amount {
	year, added := c.rules.BenefitYear(c.New.AsOf), c.New.Spent(c.rules)
	if c.rules.BenefitYear(c.Old.AsOf) == year {
		added -= c.Old.Spent(c.rules)
	}
	return added + c.addedByWallet(year)
}

// findGrantExcess is called before a correction is applied. It checks this year and this month.
func findGrantExcess(x *journal.Tx, c *correction) excess {
	g, today := c.grant, date.Of(x.Now)
	over := excess{}.with("paid_year", sumPaidTwice(x, c))
	if g == nil {
		return over
	}
	year := AmountUsed(x, ledger.GrantUseKey(g.ID, today.Year()))
	month := AmountUsed(x, ledger.MonthUseKey(g.ID, ledger.MonthOf(today)))
	count := func(row *ledger.ImportRow, sign money.Amount) {
		if row.AsOf.Year() == today.Year() {
			year += sign * row.UsedYear
		}
		if ledger.MonthOf(row.AsOf) == ledger.MonthOf(today) {
			month += sign * row.UsedMonth
		}
	}
	count(&c.Old, -1)
	if c.New.Status.Final() {
		return over.with("status", year)
	}
	count(&c.New, 1)
	t := c.mergeLimits()
	over = over.with(monthlyLimit, month-cmp.Or(t.MonthlyLimit, month)).with(annualLimit, year-cmp.Or(t.AnnualLimit, year))
	if c.continues {
		return over.with("wallet_left", g.Reserve.Overdrawn-g.Reserve.Left-c.addedToWallet())
	}
	return over.with("wallet_left", cmp.Or(c.replay, new(walletReplay)).excess)
}

// sumPaidTwice returns what this region's mandates have paid for the years that a correction adds as paid.
func sumPaidTwice(x *journal.Tx, c *correction) money.Amount {
	var sum money.Amount
	visitGrantsTo(x, c.beneficiary, func(g *ledger.GrantRecord) {
		for _, m := range cmp.Or(x.Mandates.Get(ledger.GrantMandatesKey(g.ID)), new(ledger.MandatesRecord)).List {
			for _, r := range m.Results {
				if r.Status == ledger.PremiumPaid && r.Year > c.Old.Origin.LastPaid(m.Purpose) &&
					r.Year <= c.New.Origin.LastPaid(m.Purpose) {
					sum += r.Amount
				}
			}
		}
	})
	return sum
}
