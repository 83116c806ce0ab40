package admin

// This file has the types of open work, and of the acts that move it on. Any role may read, also without a leader:
//
//	GET /admin/v1/work     → Work; with ?overdue=true only money alarms and what is overdue
//	GET /admin/v1/pauses   → Pauses
//
// The acts need the role operator and a reason in ReasonHeader. They answer 204, those of two persons 202:
//
//	POST /admin/v1/pauses/{region}             this region's own code pauses all of it, another's the pair
//	POST /admin/v1/pauses/{region}/reopen      two persons
//	POST /admin/v1/holds/{id}/ask-again
//	POST /admin/v1/holds/{id}/force-release    two persons; the reason may stand in a body Reason instead
//	POST /admin/v1/refunds/{id}/retry
//	POST /admin/v1/notices/retry               NoticeRetry; the reason may be left out
//
// An auditor selects lines of the audit log; with an identity number, a reason is needed:
//
//	POST /admin/v1/audit/search   AuditSearch → AuditLines

import "time"

// Work is what is not finished in a region, oldest first. It names no insured person.
type Work struct {
	Items   []WorkItem `json:"items"`
	Total   int        `json:"total"`   // of all that is open
	Overdue int        `json:"overdue"` // of Total
	Alarms  int        `json:"alarms"`  // of Total: the open money alarms
	More    bool       `json:"more"`    // the list is cut
	AsOf    time.Time  `json:"as_of"`
	Stale   bool       `json:"stale"` // no leader answered: this node's own state, as it was at AsOf
}

// WorkItem is one thing that is not finished.
type WorkItem struct {
	Kind      string    `json:"kind"` // payment, hold, refund, premium, wallet, grant, notice, act, alarm or irregular
	ID        string    `json:"id"`
	PaymentID string    `json:"payment_id,omitempty"`
	State     string    `json:"state"`
	Amount    string    `json:"amount,omitempty"`
	Since     time.Time `json:"since"`
	Next      Step      `json:"next"`

	Peer    string      `json:"peer,omitempty"`    // of an alarm or irregular item: the other region
	Summary *ActSummary `json:"summary,omitempty"` // of an act
	Target  string      `json:"target,omitempty"`  // of an act: the path of its call
}

// Pauses are those that this region's operators have ordered.
type Pauses struct {
	Pauses []Pause `json:"pauses"`
}

// Pause stops new payments. What has begun is finished, and refunds go on.
type Pause struct {
	Region string    `json:"region"`
	Whole  bool      `json:"whole"` // Region is this one: it pays with nobody
	Since  time.Time `json:"since"`
	By     string    `json:"by"`
	Reason string    `json:"reason"`
}

// AuditSearch selects the lines that match all that is given.
type AuditSearch struct {
	Day     string `json:"day,omitempty"`
	Person  string `json:"person,omitempty"`  // an operator's name, or an insured person's identity number
	Payment string `json:"payment,omitempty"` // with its holds and refunds
	From    uint64 `json:"from,omitempty"`    // the number of the first line to look at

	Since    time.Time `json:"since,omitzero"`
	Until    time.Time `json:"until,omitzero"`     // lines before this time
	Operator string    `json:"operator,omitempty"` // who acted, approved or was changed
	// Kind is the name of an event, or one of the groups access, reads, platform_reads, approvals, payments, clearing,
	// settings, security, federation and system.
	Kind string `json:"kind,omitempty"`
	// Subject is a payment's ID, an identity number, or any text in a line's object or attributes.
	Subject  string `json:"subject,omitempty"`
	Newest   bool   `json:"newest,omitempty"`   // read backwards, from the newest line or from From, in shorter pages
	Describe bool   `json:"describe,omitempty"` // add a sentence to each line
}

// AuditLines are one page, oldest first unless Newest was set. A page may be short or empty before the end.
type AuditLines struct {
	Lines    []AuditLine `json:"lines"`
	Next     uint64      `json:"next,omitempty"`     // From of the next page; 0 at the end
	Archived uint64      `json:"archived,omitempty"` // lines up to this number might match, and are only in the archive
	// Partial means that not all payments of the person were found, so lines about the others may be missing.
	Partial bool `json:"partial,omitempty"`
}

// AuditLine is one line of the audit log.
type AuditLine struct {
	Number   uint64            `json:"number"`
	At       time.Time         `json:"at"`
	Node     string            `json:"node,omitempty"`
	Event    string            `json:"event"`
	Operator string            `json:"operator,omitempty"`
	Object   string            `json:"object,omitempty"`
	Result   string            `json:"result,omitempty"`
	Reason   string            `json:"reason,omitempty"`
	Count    int               `json:"count,omitempty"`
	Attrs    map[string]string `json:"attrs,omitempty"`
	Words    *Words            `json:"words,omitempty"` // see AuditSearch.Describe
}

// CoreRepair is the body of POST /admin/v1/core/repair.
type CoreRepair struct {
	Since time.Time `json:"since,omitzero"` // the start of the period; without it, the gateway finds that itself
}
