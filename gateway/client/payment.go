package client

// This file has the JSON of payments and quotes, and of what follows a payment: refunds, and the completion of an
// emergency.

import (
	"time"

	"gongji/gateway/internal/domain/person"
)

// Words of a payment's status.
const (
	PaymentRequested = "requested"
	PaymentHeld      = "held"
	PaymentDeclined  = "declined"
	PaymentCapturing = "capturing"
	PaymentCaptured  = "captured"
	PaymentReleasing = "releasing"
	PaymentReleased  = "released"
	PaymentExpired   = "expired"
)

// Words of a credential's type.
const (
	CredentialECredential = "e_credential"
	CredentialSocialCard  = "social_card"
	CredentialIDCard      = "id_card"
	CredentialKinAccount  = "kin_account" // if the visit region accepts it: see Rules.KinAccountCode
)

// Words of confirm.
const (
	ConfirmManual = "manual" // the default
	ConfirmAuto   = "auto"
)

// Credential is what the patient presented.
type Credential struct {
	Type           string `json:"type"`
	HolderIDNumber string `json:"holder_id_number"`
	RemoteUse      *bool  `json:"remote_use,omitempty"` // false by default
}

// String leaves the holder masked.
func (c Credential) String() string { return c.Type + " of " + person.MaskNumber(c.HolderIDNumber) }

// GoString is String.
func (c Credential) GoString() string { return c.String() }

// Institution is where the bill arose.
type Institution struct {
	Code string `json:"code"`
	Kind string `json:"kind"` // hospital, pharmacy, tax, insurer
}

// Bill is the bill to be paid.
type Bill struct {
	ID             string `json:"id"`
	Total          string `json:"total"`
	FundPaid       string `json:"fund_paid"`
	SelfBorne      string `json:"self_borne"`
	OwnAccountPaid string `json:"own_account_paid,omitempty"` // "0.00" by default
}

// PaymentRequest is the body of POST /v1/payments and POST /v1/quotes.
type PaymentRequest struct {
	RequestID           string      `json:"request_id,omitempty"` // a quote needs none
	Beneficiary         Person      `json:"beneficiary"`
	Credential          Credential  `json:"credential"`
	Institution         Institution `json:"institution"`
	Purpose             string      `json:"purpose"`
	VisitID             string      `json:"visit_id"`
	VisitDate           string      `json:"visit_date"`
	Bill                Bill        `json:"bill"`
	Amount              string      `json:"amount"`
	AllowPartial        *bool       `json:"allow_partial,omitempty"` // true by default
	Confirm             string      `json:"confirm,omitempty"`
	DecideWithinSeconds *int        `json:"decide_within_seconds,omitempty"` // the region's most by default
	Grants              []string    `json:"grants,omitempty"`                // none: the order in force
	// InsuredYear is the year that a premium is for. The default is the year that the season collects for.
	InsuredYear int `json:"insured_year,omitempty"`
}

// Leg is what one payer gives.
type Leg struct {
	HoldID    string       `json:"hold_id,omitempty"` // a quote has none
	GrantID   string       `json:"grant_id"`
	Payer     MaskedPerson `json:"payer"`
	Region    string       `json:"region"` // the payer's home
	Status    string       `json:"status"`
	Amount    string       `json:"amount"`
	Captured  string       `json:"captured"`
	Refunded  string       `json:"refunded"`
	LimitedBy string       `json:"limited_by,omitempty"` // where less was given than still asked
	Shortfall string       `json:"shortfall,omitempty"`  // what a capture_failed leg misses
	// Unsecured: the money is promised and not out of the payer's reach, since the core system of their region knows no
	// holds. The capture can fail.
	Unsecured bool `json:"unsecured,omitempty"`
}

// Decline is a grant that was asked and gives nothing.
type Decline struct {
	GrantID   string `json:"grant_id"`
	Region    string `json:"region,omitempty"`
	Code      string `json:"code"`
	Message   string `json:"message"`
	MessageZH string `json:"message_zh"`
}

// Payment is a payment as answers show one, and a quote, which has neither id nor deadline.
type Payment struct {
	PaymentID string    `json:"payment_id,omitempty"`
	Status    string    `json:"status"`
	Amount    string    `json:"amount"`
	Held      string    `json:"held"`
	Captured  string    `json:"captured"`
	Refunded  string    `json:"refunded"`
	CashDue   string    `json:"cash_due"`
	Shortfall string    `json:"shortfall,omitempty"`
	DecideBy  string    `json:"decide_by,omitempty"` // FormatTime
	Legs      []Leg     `json:"legs"`
	Declines  []Decline `json:"declines"`
	// DeclineReason is set if the status is declined.
	DeclineReason *DeclineReason `json:"decline_reason,omitempty"`
	// CompletableUntil is there on a declined emergency that can be completed before then; FormatTime.
	CompletableUntil string `json:"completable_until,omitempty"`

	RequestID   string      `json:"request_id,omitempty"` // that made it; a quote has none
	VisitID     string      `json:"visit_id,omitempty"`
	BillID      string      `json:"bill_id,omitempty"`
	Institution Institution `json:"institution,omitzero"`
	Purpose     string      `json:"purpose,omitempty"`
	Created     string      `json:"created,omitempty"` // FormatTime
	Decided     string      `json:"decided,omitempty"` // when it was confirmed, cancelled, declined or expired

	// Recovered marks a payment that was rebuilt or changed after a restore. Fields of its request may be empty.
	Recovered bool `json:"recovered,omitempty"`
	// InsuredYear is the year that a premium is for. It is 0 for other purposes, and in records of earlier releases.
	InsuredYear int `json:"insured_year,omitempty"`
}

// PaymentSearch is the body of POST /v1/payments/search. Exactly one of VisitID and BillID, or RequestID alone.
type PaymentSearch struct {
	RequestID string `json:"request_id,omitempty"`
	VisitID   string `json:"visit_id,omitempty"`
	BillID    string `json:"bill_id,omitempty"`
	Limit     int    `json:"limit,omitempty"` // 1 to 1000, 0 for the default of 100
	Cursor    string `json:"cursor,omitempty"`
	// Institution may accompany BillID. It asks for PaymentList.BillUsed, and does not narrow the list.
	Institution string `json:"institution,omitempty"`
}

// PaymentList is one page of a search, or of a day.
type PaymentList struct {
	Payments   []Payment `json:"payments"`
	NextCursor string    `json:"next_cursor,omitempty"`
	Totals     *Totals   `json:"totals,omitempty"` // on the first page of a day
	// DayOver is true if nothing more can be added to the day. It is nil outside a day's list.
	DayOver *bool `json:"day_over,omitempty"`
	// BillUsed is what the payments of all platforms have requested, hold or have confirmed of an institution's bill.
	BillUsed string `json:"bill_used,omitempty"`
}

// Confirmation is the body of POST /v1/payments/{payment_id}/confirm.
type Confirmation struct {
	RequestID string `json:"request_id"`
	Amount    string `json:"amount,omitempty"` // all that is held by default
}

// Words of a refund's status, and of each of its legs.
const (
	RefundRequested = "requested"
	RefundDone      = "done"
	RefundFailed    = "failed"
)

// RefundReasonMax is how many characters the reason of a refund may have. It names no person.
const RefundReasonMax = 200

// RefundRequest is the body of POST /v1/payments/{payment_id}/refunds.
type RefundRequest struct {
	RequestID string `json:"request_id"`
	Amount    string `json:"amount"`
	Reason    string `json:"reason"`
}

// RefundLeg is what one payer gets back.
type RefundLeg struct {
	HoldID  string `json:"hold_id"`
	GrantID string `json:"grant_id"`
	Region  string `json:"region"` // the payer's home
	Amount  string `json:"amount"`
	Status  string `json:"status"`
	Code    string `json:"code,omitempty"` // why it failed, or why it still waits
}

// Refund is a refund as answers show one.
type Refund struct {
	RefundID  string      `json:"refund_id"`
	PaymentID string      `json:"payment_id"`
	Status    string      `json:"status"`
	Amount    string      `json:"amount"`
	Reason    string      `json:"reason"`
	Created   string      `json:"created"` // FormatTime
	Legs      []RefundLeg `json:"legs"`
	Code      string      `json:"code,omitempty"`       // why it failed, or why it still waits
	RequestID string      `json:"request_id,omitempty"` // that made it
}

// RefundList are the refunds of one payment, or one page of a day, oldest first.
type RefundList struct {
	Refunds    []Refund `json:"refunds"`
	NextCursor string   `json:"next_cursor,omitempty"`
	Totals     *Totals  `json:"totals,omitempty"` // on the first page of a day
	// DayOver is true if nothing more can be added to the day. It is nil outside a day's list.
	DayOver *bool `json:"day_over,omitempty"`
}

// Completion is the body of POST /v1/payments/{payment_id}/complete. What is left out is as the payment had it,
// but for Grants: none is the order in force.
type Completion struct {
	RequestID           string   `json:"request_id"`
	Confirm             string   `json:"confirm,omitempty"`
	DecideWithinSeconds *int     `json:"decide_within_seconds,omitempty"`
	Grants              []string `json:"grants,omitempty"`
}

// timeForm is RFC 3339 with exactly three digits of a second: Java's SimpleDateFormat takes any number of digits
// for milliseconds, and reads six of them up to 16 minutes late.
const timeForm = "2006-01-02T15:04:05.000Z07:00"

// beijingSeconds is how far Beijing time, which all of China uses, is ahead of UTC.
const beijingSeconds = 8 * 60 * 60

// FormatTime writes t as the API shows times: RFC 3339 with +08:00, to the millisecond. The zero time is "".
func FormatTime(t time.Time) string {
	if t.IsZero() {
		return ""
	}
	return t.In(time.FixedZone("", beijingSeconds)).Format(timeForm)
}
