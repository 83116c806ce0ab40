package ledger

// This file has the commands and records that take over the bindings of a region's old system (R-38, ADR 29).

import (
	"time"

	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/grant"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/domain/policy"
)

// ApproveImport lets the parts of one file be imported for ImportLife.
type ApproveImport struct {
	ID       string // a digest of the platform and the parts
	Platform string // that manages the grants; empty if any platform may
	Parts    []ImportPart
	By       string
	Second   string
	// IsCorrection lets the file change imported rows, but only as Changes lists. ID does not depend on that list.
	IsCorrection bool           `record:"rare"`
	Changes      []ImportChange `record:"rare"`
	// List is set if the file has people or institutions instead of grants. It exists since FormatCorrections.
	List *ImportedList `record:"rare"`
	// Correction exists since FormatBills. Without it, a correction may add any new row of its file.
	Correction *ReviewedCorrection `record:"rare"`
}

// ReviewedCorrection is what the dry run of a correction has found.
type ReviewedCorrection struct {
	// Digests has a keyed digest of each part's changes, with their sums and examples. It is empty for a part without
	// changes. Digests, Sums and Examples are all empty if ApproveImport.Changes lists every change.
	Digests  []string
	Sums     []ChangeSum
	Examples []ImportChange
	Rows     int // that it corrects or adds
	// The rest is what the requester reports, because the node never sees the whole file at once.
	Rejected       int      // rows
	Exceeding      int      // rows that have used more than their new values allow
	Absent         int      // imported grants in force that the file lacks
	AbsentExamples []string // references
}

// ChangeSum counts the changes of one kind.
type ChangeSum struct {
	Kind   string
	Count  int
	Amount int64 // in fen
}

// The kinds of an ImportedList.
const (
	ListPeople = "people"
	// ListInstitutions is also the ID of every such import. An approval therefore replaces the previous one, and one
	// operator cannot undo a list by sending an older one again.
	ListInstitutions = "institutions"
)

// ImportedList describes a list of people or institutions.
type ImportedList struct {
	Kind   string
	Digest string
	// The counts are only for institutions.
	Added, Changed, Removed int
	// People has the most that each part of a list of people may change. It exists since FormatBills.
	People []PeopleChanges `record:"rare"`
}

// PeopleChanges counts what a part of a list of people changes.
type PeopleChanges struct {
	Stopped  int    // people whose insurance becomes suspended or ended
	Resumed  int    // people who are insured again
	Restated int    // other changes of the scheme
	Digest   string // of whom these three concern, and of their old values; empty for nobody
	Added    int    // new accounts
	Balance  int64  // of the new accounts, in fen
}

// CoversChanges reports whether other changes are the same, or are what an interrupted import has left of them.
func CoversChanges(c, other PeopleChanges) bool {
	isSame := other.Digest == c.Digest && other.Stopped == c.Stopped && other.Resumed == c.Resumed &&
		other.Restated == c.Restated
	return (isSame || other.Digest == "") && other.Added <= c.Added && other.Balance <= c.Balance
}

// SumParts returns the totals of the whole file.
func (c *ApproveImport) SumParts() ImportTotals {
	var sum ImportTotals
	for _, part := range c.Parts {
		sum.Add(part.Totals)
	}
	return sum
}

// ImportChange is the correction of one row, as the operators see it.
type ImportChange struct {
	Key       string // the row's key and revision, so that an approval applies once
	Reference string // of the consent
	Values    string // each column with its old and its new value
}

// RowCorrection replaces the imported values of a row. Only New has people.
type RowCorrection struct {
	Change     ImportChange
	Old        ImportRow
	New        ImportRow
	IsUnproven bool // as in ImportedRow
}

// SetSecond names the operator who has approved the import.
func (c *ApproveImport) SetSecond(name string) { c.Second = name }

// ImportPart describes the rows of one call, without any identity.
type ImportPart struct {
	Fingerprint [32]byte // a keyed digest of the rows
	Totals      ImportTotals
}

// ImportTotals are the control totals of some rows.
type ImportTotals struct {
	Rows       int
	Open       int // rows whose status is neither revoked nor ended
	Mandates   int
	WalletLeft money.Amount
	UsedYear   money.Amount
	UsedMonth  money.Amount
	QuotaUsed  money.Amount
	AsOf       date.Date // the latest day of any used amounts
	// A list of people has the sums of its balances and opening balances, and the largest of either.
	Balance money.Amount `record:"rare"`
	Opening money.Amount `record:"rare"`
	Largest money.Amount `record:"rare"`
}

// ImportRecord is an approved import.
type ImportRecord struct {
	Order    ApproveImport
	Approved time.Time
}

// ImportGrants imports rows one by one. A rejected row gets no grant, and does not affect the others.
type ImportGrants struct {
	ImportID string // empty for a dry run, which only checks the rows
	Part     int
	By       string
	Rows     []ImportRow
	// Corrections are applied first, because they may free money. Their results follow those of Rows.
	Corrections []RowCorrection `record:"rare"`
	// Approved has the keys of the rows whose change the leader has found in a ReviewedCorrection.
	Approved []string `record:"rare"`
}

// ImportRow is one binding. The ID of its request is the row's key, which is the same in every file.
type ImportRow struct {
	Grant     MakeGrant // Terms.Limit is the wallet's remainder
	Status    grant.Status
	Origin    GrantOrigin
	Mandates  []Mandate
	AsOf      date.Date // the day whose year and month the used amounts belong to
	UsedYear  money.Amount
	UsedMonth money.Amount
	QuotaUsed money.Amount // of the payer's annual quota
	Values    string       // a digest of everything but the people
	Consent   string       // a digest of the consent's reference
	IsPartial bool         // the row has been refused a grant, so only what it has paid is counted
}

// GrantOrigin is what an imported grant keeps from the old system.
type GrantOrigin struct {
	ImportID         string
	ConsentReference string
	Rank             int // the position in the order of use; 0 for none
	Paid             []PaidYear
	Used             ImportedUse
	// OwnLimits names the limits that the payer has set since, which no correction replaces.
	OwnLimits []string         `record:"rare"`
	Corrected *CorrectedOrigin `record:"rare"`
}

// CorrectedOrigin is what corrections have done to an imported grant.
type CorrectedOrigin struct {
	At       time.Time    // of the latest one
	Returned money.Amount // from the wallet to the account
	Excess   money.Amount // that the wallet could not return, because payments had taken it
}

// ImportedUse is what the old system had paid under a binding. Audits read it, to check the limits independently.
type ImportedUse struct {
	AsOf        date.Date
	Year        money.Amount
	Month       money.Amount
	BenefitYear int
	Quota       money.Amount // without the part that the wallet's remainder takes
}

// PaidYear is the last insured year for which a premium of the beneficiary was paid before the import.
type PaidYear struct {
	Purpose policy.Purpose
	Year    int
}

// ImportedRow marks a row as imported. It outlives its grant, so that no later file revives that grant.
type ImportedRow struct {
	GrantID string // empty if the binding had already ended
	Values  string
	Spent   []YearAmount // its parts of ImportedSpending.Final, by benefit year
	// Row has the imported values, without people. It is nil if they were imported before FormatCorrections.
	Row *ImportRow `record:"rare"`
	// Revision counts the corrections. IsUnproven says that Row was rebuilt from a grant that had changed since.
	Revision   int  `record:"rare"`
	IsUnproven bool `record:"rare"`
}

// CountedRow marks a row that counts in its payer's quota, but is not imported yet.
type CountedRow struct {
	ImportID string       // the latest import with the row
	Unspent  money.Amount // its part of ImportedSpending.Reserved
	// Spent is its part of ImportedSpending.Counted in the benefit year Year. Both are 0 before FormatCorrections.
	Year  int          `record:"rare"`
	Spent money.Amount `record:"rare"`
}

// ImportedSpending is what the rows of one payer and one consent have used of a year's quota. A row that is not
// imported yet may return under another key in a corrected file, so only those of the latest import are added.
type ImportedSpending struct {
	Final    money.Amount // spent by the imported rows
	ImportID string
	Open     money.Amount // spent by the other rows of that import
	Unspent  money.Amount // in the wallets of those rows
	// The quota counts these two.
	Counted  money.Amount // the highest sum of Final and Open so far, less the rows that were replaced
	Reserved money.Amount // the highest Unspent so far, less the wallets that have been imported
	// Unidentified has the keys of that import's rows whose beneficiary is unknown, up to ImportRowsMax.
	Unidentified []string `record:"rare"`
}
