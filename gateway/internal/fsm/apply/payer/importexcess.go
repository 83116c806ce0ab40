package payer

// This file reports what is already used beyond the limits of an imported or corrected row.

import (
	"cmp"
	"strings"

	"gongji/federation"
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
	if x.Format >= ledger.FormatBills && run.order != nil && used > quota {
		raiseQuotaExcess(x, x.PersonNumber(&c.Payer), used-quota)
	}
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
	g, today := c.grant, x.Today()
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
	return over.with("wallet_left", c.findWalletExcess())
}

// findWalletExcess is called before a correction is applied.
func (c *correction) findWalletExcess() money.Amount {
	if c.continues {
		return c.grant.Reserve.Overdrawn - c.grant.Reserve.Left - c.addedToWallet()
	}
	return cmp.Or(c.replay, new(walletReplay)).excess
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

// sumPaidThrough returns what the gateway itself has paid under a grant in a calendar year.
func sumPaidThrough(x *journal.Tx, g *ledger.GrantRecord, year int) money.Amount {
	used := AmountUsed(x, ledger.GrantUseKey(g.ID, year))
	if g.Origin != nil && g.Origin.Used.AsOf.Year() == year {
		return used.Less(g.Origin.Used.Year)
	}
	return used
}

// raiseExcess raises an alarm for what the gateway has paid under a grant, but would not have paid with its corrected
// row. It is called after the correction, and checks every year and month since the import.
func raiseExcess(x *journal.Tx, c *correction, wallet money.Amount) {
	if x.Format < ledger.FormatBills || c.grant == nil {
		return
	}
	g := x.Grants.Get(c.grant.ID)
	beyond := func(key string, limit money.Amount) money.Amount {
		used := AmountUsed(x, key)
		return used.Less(cmp.Or(limit, used))
	}
	var paid, overYears, overMonths money.Amount
	for year := date.YearOf(g.CreatedAt); year <= date.YearOf(x.Now); year++ {
		paid += sumPaidThrough(x, g, year)
		overYears += beyond(ledger.GrantUseKey(g.ID, year), g.Terms.AnnualLimit)
		for month := 1; month <= 12; month++ {
			overMonths += beyond(ledger.MonthUseKey(g.ID, 100*year+month), g.Terms.MonthlyLimit)
		}
	}
	if !c.New.Status.Final() { // What the old system has paid beyond a limit is not the gateway's debt.
		paid = min(paid, max(overYears, overMonths, wallet))
	}
	if paid > 0 {
		x.RaiseMoneyAlarm(ledger.AlarmCorrectionExcess, g.ID, "", paid)
	}
}

// raiseQuotaExcess names the payer's grant under which the gateway has paid most this year, if it has paid anything.
func raiseQuotaExcess(x *journal.Tx, payer string, over money.Amount) {
	var all, most money.Amount
	var named string
	for _, id := range GrantIDsOf(x, state.KeyByPayer, payer, ledger.PageMax) {
		paid := sumPaidThrough(x, x.Grants.Get(id), date.YearOf(x.Now))
		all += paid
		if paid > most {
			most, named = paid, id
		}
	}
	if all > 0 {
		x.RaiseMoneyAlarm(ledger.AlarmCorrectionExcess, named, "", min(all, over))
	}
}

// raisePaidTwice raises an alarm for each payment of this region's payers for a year that the old system has paid.
func raisePaidTwice(x *journal.Tx, beneficiary string, paid ledger.PaidYear) {
	if x.Format < ledger.FormatBills {
		return
	}
	thisYear := date.YearOf(x.Now)
	for year := thisYear - 1; year <= min(paid.Year, thisYear+1); year++ {
		premium := ledger.PremiumKey(paid.Purpose, year, beneficiary)
		sums := map[string]money.Amount{} // Several payers can share a payment.
		for _, id := range x.View().ListUnder(ledger.KeyPremiumHold, premium, ledger.PageMax) {
			if h := x.Holds.Get(id); h != nil && h.UsedAmount() > 0 {
				sums[h.PaymentID] += h.UsedAmount()
				x.RaiseMoneyAlarm(ledger.AlarmPremiumTwice, h.PaymentID, federation.Region(h.Origin), sums[h.PaymentID])
			}
		}
	}
}
