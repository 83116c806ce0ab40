package payer

// This file counts what an old system has paid under a binding: its part of the payer's quota, and the beneficiary's
// premiums. Both count even if the row waits, is rejected or has ended (R-38, ADR 29).

import (
	"cmp"
	"slices"
	"time"

	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/domain/policy"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
)

// findUnspent returns the part of a row's QuotaUsed that is still in its wallet. If the benefit year is not the
// calendar year, UsedYear does not show that part, and all counts as spent.
func findUnspent(row *ledger.ImportRow, rules *policy.Rules) money.Amount {
	first, _ := date.New(row.AsOf.Year(), time.January, 1) // the year is valid
	if rules.BenefitYear(first) != first.Year() {
		return 0
	}
	return min(row.Grant.Terms.Limit, row.QuotaUsed.Less(row.UsedYear))
}

// checkFormerPeople checks those people of a binding that is over for whom it has paid something.
func (x *Tx) checkFormerPeople(row *ledger.ImportRow) error {
	switch c := &row.Grant; {
	case row.IsPartial:
	case row.QuotaUsed > 0 && !x.PersonStanding(&c.Payer, c.PayerFacts).Known:
		return code.Refuse(code.IdentityMismatch, "/payer")
	case row.HasRecentPremium(date.Of(x.Now)) && !c.Standing.Known:
		return code.Refuse(code.IdentityMismatch, "/beneficiary")
	}
	return nil
}

// countSpending counts a row in its payer's quota, and returns by how much that has changed the use. mark is the row's
// mark, which may be new. isFinal says that the row is imported now.
func (x *Tx) countSpending(
	row *ledger.ImportRow, mark *ledger.ImportedRow, isFinal bool, importID string, rules *policy.Rules,
) money.Amount {
	c, counted := &row.Grant, ledger.PartCountedRow+row.Grant.Request.ID
	last := state.Load[ledger.CountedRow](x.State, state.KeyImport, counted)
	isRepeated := last != nil && last.ImportID == importID
	if row.QuotaUsed == 0 && last == nil || isRepeated && !isFinal ||
		!x.PersonStanding(&c.Payer, c.PayerFacts).Known || x.repeatsImportedPair(row) {
		return 0
	}
	payer, year, unspent := x.FindOrAddPerson(&c.Payer), rules.BenefitYear(row.AsOf), findUnspent(row, rules)
	final := findOrAddYear(&mark.Spent, year)
	spent := (row.QuotaUsed - unspent).Less(final.Amount)
	key, use := ledger.SpendingKey(payer, year, row.Consent), ledger.YearUseKey(payer, year)
	sum := cmp.Or(state.Load[ledger.ImportedSpending](x.State, state.KeyImport, key), new(ledger.ImportedSpending))
	before := sum.Counted + sum.Reserved
	if sum.ImportID != importID {
		sum.ImportID, sum.Open, sum.Unspent = importID, 0, 0
	} else if isRepeated {
		sum.Open, sum.Unspent = sum.Open.Less(spent), sum.Unspent.Less(unspent)
	}
	if last != nil {
		sum.Reserved = sum.Reserved.Less(last.Unspent)
	} else if isFinal { // It may have waited under another key.
		sum.Reserved = sum.Reserved.Less(unspent)
	}
	switch {
	case !isFinal:
		sum.Open, sum.Unspent = sum.Open+spent, sum.Unspent+unspent
		x.Store(state.KeyImport, counted, &ledger.CountedRow{ImportID: importID, Unspent: unspent})
	case mark.GrantID == "" && last != nil && !isRepeated: // It was given up, and may yet return corrected.
		sum.Open += spent
	default:
		sum.Final, final.Amount = sum.Final+spent, final.Amount+spent
	}
	sum.Counted, sum.Reserved = max(sum.Counted, sum.Final+sum.Open), max(sum.Reserved, sum.Unspent)
	change := max(sum.Counted+sum.Reserved-before, -x.AmountUsed(use))
	x.Store(state.KeyImport, key, sum)
	x.AddUse(use, change)
	x.TouchPerson(payer)
	return change
}

func findOrAddYear(list *[]ledger.YearAmount, year int) *ledger.YearAmount {
	at := slices.IndexFunc(*list, func(y ledger.YearAmount) bool { return y.Year == year })
	if at < 0 {
		at, *list = len(*list), append(*list, ledger.YearAmount{Year: year})
	}
	return &(*list)[at]
}

// repeatsImportedPair reports whether a binding that is in force has been imported before, under another reference.
func (x *Tx) repeatsImportedPair(row *ledger.ImportRow) bool {
	c := &row.Grant
	if row.IsOver(date.Of(x.Now)) || len(c.Beneficiary.Sealed) == 0 {
		return false
	}
	pair := x.Pairs.Get(state.JoinKey(x.PersonNumber(&c.Payer), x.PersonNumber(&c.Beneficiary)))
	if pair == nil {
		return false
	}
	g := x.Grants.Get(pair.GrantID)
	return g != nil && g.Origin != nil
}

// keepPaidYears stores the paid years of a beneficiary whose home has confirmed the identity.
func (x *Tx) keepPaidYears(row *ledger.ImportRow) {
	if !row.Grant.Standing.Known || !row.HasRecentPremium(date.Of(x.Now)) {
		return
	}
	no := x.FindOrAddPerson(&row.Grant.Beneficiary)
	x.TouchPerson(no)
	for _, paid := range row.Origin.Paid {
		x.keepPaidYear(no, paid)
	}
}

func (x *Tx) keepPaidYear(no string, paid ledger.PaidYear) {
	if paid.Year > x.LastPaidBeforeImport(no, paid.Purpose) {
		x.Store(state.KeyImport, ledger.PaidYearKey(no, paid.Purpose), &paid)
	}
}

// CopyPaidYears gives a person's new record the paid years of the old one.
func (x *Tx) CopyPaidYears(from, to string) {
	for _, p := range policy.PremiumPurposes() {
		x.keepPaidYear(to, ledger.PaidYear{Purpose: p, Year: x.LastPaidBeforeImport(from, p)})
	}
}

// LastPaidBeforeImport returns the last year for which this region's old system has paid a person's premium, or 0.
func (x *Tx) LastPaidBeforeImport(no string, p policy.Purpose) int {
	if x.Format < ledger.FormatTakeover {
		return 0
	}
	if paid := state.Load[ledger.PaidYear](x.State, state.KeyImport, ledger.PaidYearKey(no, p)); paid != nil {
		return paid.Year
	}
	return 0
}
