package ledger

// This file declares the command and the records of the table of designated institutions.

import (
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/policy"
)

// InstitutionBatchMax limits the changes in one SetInstitutions, so that the command stays below 1 MiB.
const InstitutionBatchMax = 1000

// SetInstitutions changes the table of institutions. It is applied completely or not at all, and repeating it changes
// nothing. A code may appear only once.
type SetInstitutions struct {
	Remove []string
	Put    []InstitutionRecord
}

// InstitutionRecord is a policy.Designation as it is stored.
type InstitutionRecord struct {
	Code     string
	Name     string
	Kind     policy.InstitutionKind
	Purposes []policy.Purpose
	From     date.Date
	Until    date.Date
}

// InstitutionCount is the number of entries in the table.
type InstitutionCount struct{ Entries int }
