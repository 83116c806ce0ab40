package ledger

// This file has the limits and keys of imported grants, and reads them.

import (
	"slices"
	"strconv"
	"time"

	"gongji/federation"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/domain/policy"
	"gongji/gateway/internal/fsm/state"
)

// The limits of an import.
const (
	ImportRowsMax    = 250                // in one part, which is one log entry
	ImportPartsMax   = 4000               // in one file
	ImportLife       = 7 * 24 * time.Hour // of an approval
	ImportChangesMax = 1000               // that an approval lists one by one
)

// ImportPlatform is the platform in the request of an imported grant. No platform can have this name.
const ImportPlatform = "gongji/import"

// The kinds of keys under state.KeyImport.
const (
	PartImport      = "i" // import ID → ImportRecord
	PartPendingRows = "n" // import ID → how many approved changes of a correction are not applied, in decimal
	PartImportedRow = "r" // key of a row → ImportedRow
	partLostEnd     = "e" // beneficiary's home, tag of a lost grant → the cause of its revocation
	PartCountedRow  = "c" // key of a row → CountedRow
	PartSpending    = "s" // payer, benefit year, digest of a consent's reference → ImportedSpending
	partPaidYear    = "p" // beneficiary, purpose → PaidYear
	PartPaidRow     = "q" // beneficiary, purpose, key of a row → the PaidYear that the row states
)

// SpendingKey is the key of an ImportedSpending under state.KeyImport.
func SpendingKey(payer string, year int, consent string) string {
	return PartSpending + state.JoinKey(payer, strconv.Itoa(year), consent)
}

// PaidYearKey is the key under state.KeyImport of the last year for which an old system has paid a person's premium.
func PaidYearKey(no string, p policy.Purpose) string {
	return partPaidYear + state.JoinKey(no, string(p))
}

// CountedRow reads what was counted for a row that is not imported. It returns nil if there is nothing.
func (v View) CountedRow(key string) (*CountedRow, error) {
	return state.Read[CountedRow](v.State, state.KeyImport, PartCountedRow+key)
}

// ChangeKey is the key of the row's next ImportChange.
func (m *ImportedRow) ChangeKey(rowKey string) string { return rowKey + "/" + strconv.Itoa(m.Revision) }

// LostEndKey marks a grant that was revoked before a restore lost it. An imported row gives the same tag again.
func LostEndKey(home federation.Region, grantID string) []byte {
	return state.Key(state.KeyImport, partLostEnd+string(home)+GrantTagOf(grantID))
}

// Import reads an approved import. It returns nil if there is none.
func (v View) Import(id string) (*ImportRecord, error) {
	return state.Read[ImportRecord](v.State, state.KeyImport, PartImport+id)
}

// IsValid reports whether the approval can be used at a time. The receiver may be nil.
func (r *ImportRecord) IsValid(now time.Time) bool {
	return r != nil && now.Before(r.Approved.Add(ImportLife))
}

// ImportedRow reads the mark of a row. It returns nil if the row has not been imported.
func (v View) ImportedRow(key string) (*ImportedRow, error) {
	return state.Read[ImportedRow](v.State, state.KeyImport, PartImportedRow+key)
}

// IsOver reports whether the binding has ended by a day. Only what it has paid is then imported.
func (r *ImportRow) IsOver(today date.Date) bool {
	until := r.Grant.Terms.ValidUntil
	return r.Status.Final() || until != 0 && until < today
}

// Unspent returns the part of a row's QuotaUsed that is still in its wallet. If the benefit year is not the
// calendar year, UsedYear does not show that part, and all counts as spent.
func (r *ImportRow) Unspent(rules *policy.Rules) money.Amount {
	first, _ := date.New(r.AsOf.Year(), time.January, 1) // the year is valid
	if rules.BenefitYear(first) != first.Year() {
		return 0
	}
	return min(r.Grant.Terms.Limit, r.QuotaUsed.Less(r.UsedYear))
}

// Spent returns the rest of a row's QuotaUsed.
func (r *ImportRow) Spent(rules *policy.Rules) money.Amount { return r.QuotaUsed - r.Unspent(rules) }

// WithoutPeople returns a copy that has only the row's values.
func (r *ImportRow) WithoutPeople() *ImportRow {
	values := *r
	values.Grant, values.Origin.ConsentReference = MakeGrant{Terms: r.Grant.Terms}, ""
	return &values
}

// HasRecentPremium reports whether the row has paid a premium that could still be requested on a day.
func (r *ImportRow) HasRecentPremium(today date.Date) bool {
	return slices.ContainsFunc(r.Origin.Paid, func(p PaidYear) bool { return p.Year >= today.Year()-1 })
}

// LastPaid returns the last insured year that was paid before the import, or 0. The receiver may be nil.
func (o *GrantOrigin) LastPaid(p policy.Purpose) int {
	if o == nil {
		return 0
	}
	for _, paid := range o.Paid {
		if paid.Purpose == p {
			return paid.Year
		}
	}
	return 0
}

// Add adds other totals. Sums cannot overflow, because amounts and rows are limited.
func (t *ImportTotals) Add(other ImportTotals) {
	t.Rows += other.Rows
	t.Open += other.Open
	t.Mandates += other.Mandates
	t.WalletLeft += other.WalletLeft
	t.UsedYear += other.UsedYear
	t.UsedMonth += other.UsedMonth
	t.QuotaUsed += other.QuotaUsed
	t.AsOf = max(t.AsOf, other.AsOf)
	t.Balance += other.Balance
	t.Opening += other.Opening
	t.Largest = max(t.Largest, other.Largest)
}

func (c *ImportGrants) persons() ([]*Person, []*PersonBundle) {
	var persons []*Person
	var bundles []*PersonBundle
	add := func(g *MakeGrant) {
		for _, p := range []*Person{&g.Payer, &g.Beneficiary} {
			if len(p.Sealed) > 0 { // a binding that is over needs no beneficiary
				persons = append(persons, p)
			}
		}
		bundles = append(bundles, &g.Persons)
	}
	for i := range c.Rows {
		add(&c.Rows[i].Grant)
	}
	for i := range c.Corrections {
		add(&c.Corrections[i].New.Grant)
	}
	return persons, bundles
}
