package admin

// This file has the types of the calls that find payments:
//
//	POST /admin/v1/payments/search         Search → Findings
//	GET  /admin/v1/payments/{id}           → Findings with one Case and its time line; id: of a payment, hold or refund
//	GET  /admin/v1/payments/{id}/persons   → Persons
//
// They need the role operator or auditor, and a reason in ReasonHeader. Every node answers; all but the last also
// without a leader.

import (
	"time"

	"gongji/gateway/client"
)

// ReasonHeader says why a call is made, in percent-encoded UTF-8. Any call may have it; it stands in the audit log.
const ReasonHeader = "Gongji-Reason"

// ReasonMax is how many characters a reason may have.
const ReasonMax = 200

// SkippedHeader lists the titles and unused columns of the file from which a call was made, as lines of UTF-8 in
// base64. If the call creates an approval request, the approver sees them. The caller must mask names.
const SkippedHeader = "Gongji-Skipped"

// SkippedMax is how many bytes these lines may have, so that the header fits into the 8 KiB that proxies accept.
const SkippedMax = 5600

// Words are one statement for people, in both languages.
type Words struct {
	ZH string `json:"zh"`
	EN string `json:"en"`
}

// Search asks for payments: by Word, or by Institution and Day. Whatever else is given narrows it.
type Search struct {
	// Word is an identity number of a patient or payer, or the id of a bill, visit, request, payment, hold or refund.
	Word        string `json:"word,omitempty"`
	Institution string `json:"institution,omitempty"`
	Day         string `json:"day,omitempty"`    // on which the payment was made, in Beijing
	Amount      string `json:"amount,omitempty"` // asked for, held or taken
	// Region is the code of the visit region, or the two digits of its province. The search queries it instead of all
	// peers. It is not a filter: payments that are known without querying it are returned too.
	Region string `json:"region,omitempty"`
	// List is "all" or a payment's status. It lists the newest payments that this region took or has a hold for, and
	// excludes the fields above.
	List   string `json:"list,omitempty"`
	Before string `json:"before,omitempty"` // Findings.Next of the previous page
}

// Findings are the payments that were found, newest first.
type Findings struct {
	Payments []Case    `json:"payments"`
	More     bool      `json:"more"`    // there may be others: narrow the search by day
	Missing  []Gap     `json:"missing"` // with any, an empty list does not mean that there is no such payment
	AsOf     time.Time `json:"as_of"`
	Stale    bool      `json:"stale"` // no leader answered: this node's own state, as it was at AsOf
	// Invalid is set if nothing was found and Word looks like a mistyped identity number. It says what is wrong.
	Invalid *Words `json:"invalid,omitempty"`
	// Next continues a search, or a list that has looked back to BackTo. It is empty if there are no older payments.
	Next   string    `json:"next,omitempty"`
	BackTo time.Time `json:"back_to,omitzero"`
	// Requests are this region's requests with the bill or request ID that ended without a payment, newest first.
	Requests []ClosedRequest `json:"requests,omitempty"`
}

// ClosedRequest is a request that was rejected or reversed before it became a payment. It names no person.
type ClosedRequest struct {
	Platform    string    `json:"platform"`
	Created     time.Time `json:"created"`
	Institution string    `json:"institution"`
	BillID      string    `json:"bill_id"`
	Result      Result    `json:"result"`
}

// ResultUnknown is the result of another region's payment, which only that region stores.
const ResultUnknown = "unknown"

// Result is what settle or reverse returns for a request, as far as it follows from the request's own records.
type Result struct {
	RequestID     string `json:"request_id,omitempty"`
	Result        string `json:"result"` // that of client.BillResult, or ResultUnknown
	Final         bool   `json:"final"`
	RelativesPaid string `json:"relatives_paid,omitempty"`
	CashDue       string `json:"cash_due,omitempty"`
	Reason        string `json:"reason,omitempty"`
	Title         Words  `json:"title"` // the result and its amounts
	Message       Words  `json:"message"`
}

// Gap is a region whose part is missing.
type Gap struct {
	Region string `json:"region"`
	// Code is no_answer, not_asked, not_relayed, incomplete, timeline, clearing, mask_only or
	// region_needed. The last has no Region: there are too many peers to query them all, so the caller should set
	// Search.Region.
	Code string `json:"code"`
	Why  Words  `json:"why"`
}

// Whether money was taken.
const (
	MoneyTaken    = "taken"
	MoneyRefunded = "refunded" // taken, and all of it is back
	MoneyHeld     = "held"     // set aside, not taken
	MoneyNone     = "none"
	MoneyUnknown  = "unknown" // the region that knows has not said
)

// Case is one payment, put together from all regions that answered. Persons are masked.
type Case struct {
	PaymentID   string              `json:"payment_id"`
	Result      Result              `json:"result"`
	Origin      string              `json:"origin"` // the visit region
	Status      string              `json:"status"` // as platforms see it; "unknown" without the origin's answer
	Created     time.Time           `json:"created"`
	Institution string              `json:"institution"`
	BillID      string              `json:"bill_id"`
	VisitID     string              `json:"visit_id"`
	Patient     client.MaskedPerson `json:"patient"`
	Amount      string              `json:"amount"` // asked for
	Money       string              `json:"money"`  // MoneyTaken, …
	Taken       string              `json:"taken"`
	Refunded    string              `json:"refunded"`
	Summary     Words               `json:"summary"` // was money taken, from whom, how much
	Payers      []Payer             `json:"payers"`
	Told        Told                `json:"told"`
	Next        *Step               `json:"next"` // nil: nothing is left to do
	Missing     []Gap               `json:"missing"`
	// InstitutionName is empty if this region neither lists the institution nor has received its name from a peer.
	InstitutionName string `json:"institution_name,omitempty"`
	// Timeline has the messages and state changes of all regions in causal order, so its times may go backwards. A
	// search returns it, and Milestones, only if it finds one payment.
	Timeline   []client.TraceEvent `json:"timeline,omitempty"`
	Milestones []Milestone         `json:"milestones,omitempty"`
	Declined   *Words              `json:"declined,omitempty"` // the main reason, if the payment was declined
	// Trail is set if a search finds one payment, and that has moved money between this region and another one.
	Trail *Trail `json:"trail,omitempty"`
}

// Milestone is one business step of a payment.
type Milestone struct {
	// Kind is requested, held, waiting, hold_declined, declined, confirmed, cancelled, expired, in_doubt, asked_again,
	// force_released, captured, capture_failed, released, shortfall, refund_requested, refund_retried, refunded or
	// refund_failed. More kinds may be added.
	Kind   string    `json:"kind"`
	At     time.Time `json:"at,omitzero"` // by the clock of Region; zero if it is not known
	Region string    `json:"region"`      // in which it happened
	Amount string    `json:"amount,omitempty"`
	What   Words     `json:"what"` // who did what
	Why    *Words    `json:"why,omitempty"`
}

// Payer is one payer's part of a payment.
type Payer struct {
	HoldID   string              `json:"hold_id"`
	Person   client.MaskedPerson `json:"person"`
	AtOrigin string              `json:"at_origin"` // the state of the leg; empty: not known
	AtHome   string              `json:"at_home"`   // the state of the hold; empty: not known
	Amount   string              `json:"amount"`    // that is or was held
	Taken    string              `json:"taken"`
	Refunded string              `json:"refunded"`
	Code     string              `json:"code,omitempty"` // why it gave less, or nothing
}

// Told is the payment's status as the hospital's platform sees it, and what became of its notice.
type Told struct {
	Platform string `json:"platform"`
	// Notice is what became of the notice of the present status: taken, waiting, failing, no_address or unknown.
	Notice string `json:"notice"`
	Words  Words  `json:"words"`
}

// Who owns a step.
const (
	OwnerPlatform  = "platform"      // the hospital's
	OwnerGateway   = "gateway"       // goes on by itself
	OwnerCore      = "core"          // the region's core system
	OwnerOperators = "operators"     // of the region
	OwnerSecond    = "second_person" // of an act
)

// Step is what has to happen next, by whom and by when.
type Step struct {
	Owner   string    `json:"owner"`  // OwnerPlatform, …
	Region  string    `json:"region"` // the owner's
	Who     Words     `json:"who"`
	Code    string    `json:"code"` // of the cause, for programs
	Cause   Words     `json:"cause"`
	What    Words     `json:"what"`
	By      time.Time `json:"by"` // zero: there is no deadline
	Overdue bool      `json:"overdue"`
	Offers  []Offer   `json:"offers,omitempty"`
	Command string    `json:"command,omitempty"` // that shows more, without --admin
	Settle  string    `json:"settle,omitempty"`  // the command that ends the item, without --admin
}

// Offer is an act that helps, in this region: a POST of Body to Path, with a reason in ReasonHeader.
type Offer struct {
	Act     string `json:"act"` // ask_again, force_release, retry_refund, retry_notice, approve, reject, resolve_alarm
	Label   Words  `json:"label"`
	Path    string `json:"path"`
	Body    string `json:"body,omitempty"` // JSON
	Two     bool   `json:"two_persons"`    // it is answered 202 with a PendingAct
	Command string `json:"command"`        // the same on the command line, without --admin and --reason

	Role  string `json:"role,omitempty"`   // that may decide an approval request
	NotBy string `json:"not_by,omitempty"` // the operator who made the request, and so cannot approve it
}

// Persons are the patient and the payers of a payment.
type Persons struct {
	Persons []Person `json:"persons"`
}

// Person is in the clear if this region keeps the identity; else it stays masked, and a payer's home can open it.
type Person struct {
	Part     string `json:"part"` // patient or payer
	HoldID   string `json:"hold_id,omitempty"`
	IDNumber string `json:"id_number"`
	Name     string `json:"name"`
	Region   string `json:"region"`
	Clear    bool   `json:"clear"`
}
