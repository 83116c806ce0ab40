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

// paidYear is the limit that a premium exceeds if the old system has paid it too.
const paidYear = "paid_year"

// excess lists limits, each with the amount that is used beyond it.
type excess []overuse

type overuse struct {
	limit  string
	amount money.Amount
}

func (e excess) with(limit string, amount money.Amount) excess {
	if amount <= 0 {
		return e
	}
	return append(e, overuse{limit, amount})
}

func (e excess) String() string {
	var list []string
	for _, o := range e {
		list = append(list, o.limit+" "+o.amount.String())
	}
	return strings.Join(list, ", ")
}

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
	over := excess{}.with(paidYear, sumPaidTwice(x, c))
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

// raiseExcess raises an alarm for what the gateway has paid under a grant, but would not have paid with its corrected
// row. It is called after the correction. What the old system has paid beyond a limit is not the gateway's debt.
func raiseExcess(x *journal.Tx, c *correction, over excess) {
	if x.Format < ledger.FormatBills || c.grant == nil {
		return
	}
	imported := c.grant.Origin.Used
	paid := -imported.Year
	for year := imported.AsOf.Year(); year <= date.YearOf(x.Now); year++ {
		paid += AmountUsed(x, ledger.GrantUseKey(c.grant.ID, year))
	}
	var most money.Amount
	for _, o := range over {
		if o.limit != paidYear { // It has its own alarm.
			most = max(most, o.amount)
		}
	}
	if c.New.Status.Final() && !c.Old.Status.Final() {
		most = paid
	}
	if amount := min(most, paid); amount > 0 {
		x.RaiseMoneyAlarm(ledger.AlarmCorrectionExcess, c.grant.ID, "", amount)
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
		for _, id := range x.View().ListUnder(ledger.KeyPremiumHold, premium, ledger.PageMax) {
			if h := x.Holds.Get(id); h != nil && h.UsedAmount() > 0 {
				x.RaiseMoneyAlarm(ledger.AlarmPremiumTwice, h.PaymentID, federation.Region(h.Origin), h.UsedAmount())
			}
		}
	}
}
