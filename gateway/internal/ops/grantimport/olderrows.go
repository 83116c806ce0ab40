package grantimport

// This file establishes the imported values of a row whose mark has only their digest, as release 0.4.0 wrote it.

import (
	"cmp"
	"slices"
	"time"

	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/grant"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/fsm/ledger"
)

// findImported returns a correction that has only its old values. g is nil for a row that was imported as ended.
func (im *importer) findImported(
	v ledger.View, mark *ledger.ImportedRow, g *ledger.GrantRecord, file *ledger.ImportRow,
) (*ledger.RowCorrection, error) {
	switch {
	case mark.Row != nil:
		return &ledger.RowCorrection{Old: *mark.Row, IsUnproven: mark.IsUnproven}, nil
	case g == nil:
		return im.rebuildEnded(mark, file)
	}
	present, err := rebuildRow(v, g)
	if present.QuotaUsed > present.UsedYear && im.rules.BenefitYear(firstDayOf(present.AsOf)) == present.AsOf.Year() {
		present.QuotaUsed += present.Grant.Terms.Limit // all of the remainder was in the quota
	}
	for _, terms := range listFormerTerms(present.Grant.Terms, &file.Grant.Terms) {
		for _, status := range []grant.Status{grant.StatusActive, grant.StatusSuspended, grant.StatusPending} {
			for _, unspent := range []money.Amount{
				0, terms.Limit, g.Reserve.CountedIn(g.Origin.Used.BenefitYear), file.QuotaUsed.Less(present.QuotaUsed),
			} {
				row := present
				row.Grant.Terms, row.Status, row.QuotaUsed = terms, status, row.QuotaUsed+unspent
				if im.hashValues(&row) == mark.Values {
					return &ledger.RowCorrection{Old: row}, err
				}
			}
		}
	}
	return &ledger.RowCorrection{Old: present, IsUnproven: true}, err
}

// rebuildRow returns a grant's imported amounts and mandates, with its present terms.
func rebuildRow(v ledger.View, g *ledger.GrantRecord) (ledger.ImportRow, error) {
	used := g.Origin.Used
	row := ledger.ImportRow{
		Grant: ledger.MakeGrant{Terms: g.Terms}, Origin: ledger.GrantOrigin{Rank: g.Origin.Rank, Paid: g.Origin.Paid},
		Status: g.Status, AsOf: used.AsOf, UsedYear: used.Year, UsedMonth: used.Month, QuotaUsed: used.Quota,
	}
	topUps, err := v.TopUps(g)
	if row.Grant.Terms.Limit = 0; len(topUps) > 0 && topUps[0].ID == g.FirstTopUp(0).ID {
		row.Grant.Terms.Limit = topUps[0].Amount
	}
	mandates, failed := v.Mandates(g.ID)
	for _, m := range cmp.Or(mandates, new(ledger.MandatesRecord)).List {
		if m.Made.Equal(g.CreatedAt) {
			row.Mandates = append(row.Mandates, ledger.Mandate{Purpose: m.Purpose, MaxAmount: m.MaxAmount})
		}
	}
	return row, cmp.Or(err, failed)
}

// listFormerTerms returns 32 candidates. Each term that a payer can change is the present one or that of the file.
func listFormerTerms(present grant.Terms, file *grant.Terms) []grant.Terms {
	list := []grant.Terms{present}
	for _, take := range []func(*grant.Terms){
		func(t *grant.Terms) { t.PerPaymentLimit = file.PerPaymentLimit },
		func(t *grant.Terms) { t.MonthlyLimit = file.MonthlyLimit },
		func(t *grant.Terms) { t.AnnualLimit = file.AnnualLimit },
		func(t *grant.Terms) { t.ValidFrom = file.ValidFrom },
		func(t *grant.Terms) { t.ValidUntil = file.ValidUntil },
	} {
		for _, t := range slices.Clone(list) {
			take(&t)
			list = append(list, t)
		}
	}
	return list
}

// rebuildEnded takes a row's spending from its mark, which lacks it if the row had been rejected first.
func (im *importer) rebuildEnded(mark *ledger.ImportedRow, file *ledger.ImportRow) (*ledger.RowCorrection, error) {
	c := &ledger.RowCorrection{Old: *file.WithoutPeople(), IsUnproven: mark.Values != file.Values}
	spent := ledger.SumYears(mark.Spent)
	isMissing := spent == 0 && len(mark.Spent) > 0
	if c.Old.Status = grant.StatusEnded; c.IsUnproven {
		c.Old.Origin.Paid = nil
	}
	switch {
	case isMissing && c.IsUnproven:
		return nil, grant.RefuseUnproven("quota_used")
	case !isMissing && spent != file.Spent(im.rules):
		c.Old.UsedYear, c.Old.QuotaUsed = spent, spent
	}
	if spent > 0 && mark.Spent[0].Year != im.rules.BenefitYear(file.AsOf) {
		c.Old.AsOf, _ = date.New(mark.Spent[0].Year, time.December, 31) // the year is valid
	}
	return c, nil
}

// keepUnproven rejects a change of a grant's value that may not be the imported one. These are the limits, and the part
// of a wallet that counts in the quota. Neither matters to a grant that ends.
func keepUnproven(c *ledger.RowCorrection) error {
	old, next := &c.Old.Grant.Terms, &c.New.Grant.Terms
	switch {
	case c.New.Status.Final():
		next.PerPaymentLimit, next.MonthlyLimit, next.AnnualLimit = old.PerPaymentLimit, old.MonthlyLimit, old.AnnualLimit
	case old.PerPaymentLimit != next.PerPaymentLimit:
		return grant.RefuseUnproven("per_payment_limit")
	case old.MonthlyLimit != next.MonthlyLimit:
		return grant.RefuseUnproven("monthly_limit")
	case old.AnnualLimit != next.AnnualLimit:
		return grant.RefuseUnproven("annual_limit")
	case old.Limit > 0 && c.Old.QuotaUsed == c.Old.UsedYear && c.New.QuotaUsed != c.New.UsedYear:
		return grant.RefuseUnproven("quota_used")
	}
	return nil
}
