package admin

// This file has the documents of an import of grants.

import (
	"encoding/json"

	"gongji/gateway/client"
)

// The paths of the import and export of grants.
const (
	GrantImportsPath = "/admin/v1/grants/imports"
	GrantRowsPath    = "/admin/v1/grants/rows"
	GrantExportPath  = "/admin/v1/grants/export"
)

// GrantRow is one binding of an old system. An empty region is this region. Amounts are in yuan, such as "80.00".
type GrantRow struct {
	GrantID          string         `json:"grant_id,omitempty"` // in an export of the gateway
	Payer            client.Person  `json:"payer"`
	Beneficiary      client.Person  `json:"beneficiary"`
	Relation         string         `json:"relation"`
	Channel          string         `json:"channel"`
	ConsentReference string         `json:"consent_reference"`
	Status           string         `json:"status"`
	Order            int            `json:"order,omitempty"`
	ValidFrom        string         `json:"valid_from"`
	ValidUntil       string         `json:"valid_until,omitempty"`
	PerPaymentLimit  string         `json:"per_payment_limit,omitempty"`
	MonthlyLimit     string         `json:"monthly_limit,omitempty"`
	AnnualLimit      string         `json:"annual_limit,omitempty"`
	Funding          string         `json:"funding"`
	WalletLeft       string         `json:"wallet_left,omitempty"`
	AsOf             string         `json:"as_of,omitempty"` // the day whose year and month the used amounts belong to
	UsedYear         string         `json:"used_year,omitempty"`
	UsedMonth        string         `json:"used_month,omitempty"`
	QuotaUsed        string         `json:"quota_used,omitempty"` // of the payer's annual quota; default: UsedYear
	Premiums         []GrantPremium `json:"premiums,omitempty"`
	// Absent names the columns that the file of a correction does not have. They keep their imported values.
	Absent []string `json:"absent,omitempty"`
}

// GrantPremium is what a row says about one kind of premium.
type GrantPremium struct {
	Purpose   string `json:"purpose"`
	Mandate   bool   `json:"mandate,omitempty"`
	MaxAmount string `json:"max_amount,omitempty"` // of the mandate
	PaidYear  int    `json:"paid_year,omitempty"`  // the last insured year that is paid
}

// GrantImport asks for the approval of a file, which is sent later in these parts.
type GrantImport struct {
	Platform string            `json:"platform,omitempty"`
	Parts    []GrantImportPart `json:"parts"`
	// Correct lets the file change imported rows as Changes lists, which has up to 1,000 results of a dry run. If there
	// are more, Changes is empty, and the changes of the parts count.
	Correct bool          `json:"correct,omitempty"`
	Changes []GrantChange `json:"changes,omitempty"`
	// Review says that the changes are those of GrantResult.Planned, so the approval covers no other new row either.
	Review *GrantReview `json:"review,omitempty"`
}

// GrantReview counts what the dry run of a correction has found besides its changes.
type GrantReview struct {
	Rejected       int      `json:"rejected"`                  // rows
	Exceeding      int      `json:"exceeding"`                 // rows with an Excess
	Absent         int      `json:"absent"`                    // imported grants in force that the file lacks
	AbsentExamples []string `json:"absent_examples,omitempty"` // up to 20 references
}

// GrantChanges describes the planned changes of one part. A node applies them only if it arrives at the same values.
type GrantChanges struct {
	Digest   string           `json:"digest"` // the hexadecimal SM3 of the changes as a JSON list
	Sums     []GrantChangeSum `json:"sums"`
	Examples []GrantChange    `json:"examples"` // the most serious ones, without their keys
}

// GrantChangeSum counts the changes of one kind, such as limit_raised.
type GrantChangeSum struct {
	Kind   string `json:"kind"`
	Count  int    `json:"count"`
	Amount int64  `json:"amount_fen"`
}

// ImportedGrants is a page of the imported grants that are in force. It may be empty although more follow.
type ImportedGrants struct {
	Grants []ImportedGrant `json:"grants"`
	Next   string          `json:"next,omitempty"` // the parameter after for the next page
}

// ImportedGrant names a grant, and the row that has created it.
type ImportedGrant struct {
	Key       string `json:"key"` // as in GrantResult
	GrantID   string `json:"grant_id"`
	Reference string `json:"consent_reference"`
}

// GrantChange is the correction of one row.
type GrantChange struct {
	Key       string `json:"key"`
	Reference string `json:"consent_reference"`
	Values    string `json:"values"` // such as "used_year 11500.00 → 115.00"
}

// GrantImportPart has the digest and the control totals of up to 250 rows. Amounts are in fen.
type GrantImportPart struct {
	Digest     string `json:"digest"` // the hexadecimal SM3 of the bytes of GrantRows.Rows
	Rows       int    `json:"rows"`
	Open       int    `json:"open"` // rows whose status is neither revoked nor ended
	Mandates   int    `json:"mandates"`
	WalletLeft int64  `json:"wallet_left_fen"`
	UsedYear   int64  `json:"used_year_fen"`
	UsedMonth  int64  `json:"used_month_fen"`
	QuotaUsed  int64  `json:"quota_used_fen"`
	AsOf       string `json:"as_of,omitempty"` // the latest day of any used amounts
	// Changes is nil unless this part of a correction changes something.
	Changes *GrantChanges `json:"changes,omitempty"`
	// Stuck says that the dry run has rejected all these changes, so they alone need no further approval.
	Stuck bool `json:"stuck,omitempty"`
}

// GrantImportState names an import, and its approval request until that is approved.
type GrantImportState struct {
	ImportID string      `json:"import_id"`
	Act      *PendingAct `json:"act,omitempty"`
}

// GrantRows sends one part of an approved import, or any rows for a dry run.
type GrantRows struct {
	ImportID string          `json:"import_id,omitempty"`
	Part     int             `json:"part"` // from 0
	DryRun   bool            `json:"dry_run,omitempty"`
	Correct  bool            `json:"correct,omitempty"` // in a dry run; otherwise the approval decides
	Rows     json.RawMessage `json:"rows"`              // a list of GrantRow
	// Unavailable lists regions that are not asked, because they have just failed to respond. Their rows wait.
	Unavailable []string `json:"unavailable,omitempty"`
	// Changes has the planned changes of this part, if the import was requested with a Review.
	Changes []GrantChange `json:"changes,omitempty"`
}

// The states of a GrantResult.
const (
	GrantImported  = "imported"
	GrantCorrected = "corrected"
	GrantUnchanged = "unchanged" // it was imported before
	GrantEnded     = "ended"     // the binding or its grant is over
	GrantWaiting   = "waiting"
	GrantRejected  = "rejected"
	GrantValid     = "valid" // in a dry run
)

// GrantResults has one result for each row, in the order of the rows.
type GrantResults struct {
	Results     []GrantResult `json:"results"`
	Unavailable []string      `json:"unavailable,omitempty"` // regions that have failed to respond during this call
}

// GrantResult says what became of one row.
type GrantResult struct {
	State   string `json:"state"`
	GrantID string `json:"grant_id,omitempty"`
	Code    string `json:"code,omitempty"`
	Reason  *Words `json:"reason,omitempty"`
	// Change is what a correction has replaced, or would replace.
	Change *GrantChange `json:"change,omitempty"`
	// Excess lists what is already used beyond each limit, such as "annual_quota 80.00, wallet_left 20.00".
	Excess string `json:"excess,omitempty"`
	// The dry run of a correction also returns the row's key, and the change that needs an approval. Unlike Change,
	// Planned depends only on the file and the imported values, so a new, waiting or rejected row can have it too.
	Key     string       `json:"key,omitempty"`
	Planned *GrantChange `json:"planned,omitempty"`
}
