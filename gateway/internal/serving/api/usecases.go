package api

// This file has the interfaces between the API and package service, which carries the calls out.

import (
	"context"
	"time"

	"gongji/gateway/client"
	"gongji/gateway/internal/domain/grant"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/domain/payment"
	"gongji/gateway/internal/domain/person"
	"gongji/gateway/internal/domain/policy"
	"gongji/gateway/internal/fsm/access"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/serving/notice"
)

// Caller is who sent a request.
type Caller struct {
	Platform string // "unsigned" for an unsigned request
	Unsigned bool
	Signed   *access.RequestAuth // nil for an unsigned request
	Ahead    bool                // it is dated ahead of this node's clock

	key *Platform // nil for an unsigned request
}

// Searcher is who searches payments: by request id only the platform's own are found, otherwise those of every
// platform that it may see.
type Searcher struct {
	Platform string
	Reaches  func(maker string) bool
}

// Service is what the API needs of the leader. All methods return *Error, *code.Refusal, the errors of consensus or
// the context's; everything else is a fault of the gateway and answers 500. What they are asked with has been read and
// checked as far as that needs no state. Lists in answers are never nil.
//
// A write returns whether the request is a repeat.
type Service interface {
	Requests
	Payments
	Refunds
	Grants
	GrantParts
	Reports
	Notices
	Info
}

// GrantParts has the calls about what belongs to a grant.
type GrantParts interface {
	Mandates
	TopUps
	// CurrentGrantID returns the new ID of a grant that was lost in a restore and created again, or else id.
	CurrentGrantID(ctx context.Context, id string) (string, error)
}

// Reports are the calls that tell what has happened.
type Reports interface {
	Statements
	Traces
	DayLists
	Supervision
}

// DayLists have what a platform has made on one business day, oldest first.
type DayLists interface {
	PaymentsOfDay(ctx context.Context, q ledger.DayQuery, limit int) (DayPage[client.Payment], error)
	RefundsOfDay(ctx context.Context, q ledger.DayQuery, limit int) (DayPage[client.Refund], error)
	// BillOfDay is asked on any node.
	BillOfDay(ctx context.Context, q ledger.DayQuery, limit int) (DayPage[BillRow], error)
}

// DayPage is one page of a day.
type DayPage[T any] struct {
	Items  []T
	Last   ledger.DayEntry // of the last item
	More   bool
	Totals *client.Totals // on the first page of payments or refunds
	Over   bool           // the day had ended before the page was read; of a bill only the first page says so
	// Recovered is set if the day overlaps the interval that the last restore may have lost.
	Recovered bool
}

// BillRow is money that was paid or refunded.
type BillRow struct {
	Entry   *ledger.DayEntry
	Payment *ledger.PaymentRecord
	Refund  *ledger.RefundRecord // nil where it was paid
}

// Notices are the calls by which a platform learns of changes.
type Notices interface {
	Notices(ctx context.Context, platform string, after uint64, limit int) (client.NoticeList, error)
	SignNotices(body []byte) (notice.Signature, error)
	NoticeKeys(ctx context.Context) (client.RegionKeys, error)
	Addresses(ctx context.Context, platform string) (client.AddressList, error)
	// SetAddresses answers a repeat too.
	SetAddresses(ctx context.Context, key ledger.Request, to []string) (client.AddressList, bool, error)
	// SetNoticeKinds answers a repeat too.
	SetNoticeKinds(ctx context.Context, key ledger.Request, kinds []string) (client.AddressList, bool, error)
}

// Requests remembers request ids, and who made what with them.
type Requests interface {
	Makers
	// FindRequest returns what a request id was used for, nil if for nothing yet. Other content under the same id is an
	// *Error of conflict. The writes check again in the log; this keeps the order of checks. The API answers a repeat by
	// reading what the request made, except for SetOrder, AcceptGrant and RenounceGrant: they are called again with the
	// same key.
	FindRequest(ctx context.Context, key ledger.Request) (*ledger.RequestRecord, error)
	// HasRequest is false if this node's own state, which may be behind, does not have the request id. It asks no other
	// node.
	HasRequest(key ledger.Request) bool
	// SpendNonce leaves the nonce of a signed request in the log, and refuses it (stale_request) if another attempt has
	// left it there before.
	SpendNonce(ctx context.Context, auth access.RequestAuth) error
}

// Makers tell which platform has made what this region keeps. The API asks before it answers anything about it.
type Makers interface {
	// PaymentMaker names the platform that asked for a payment.
	PaymentMaker(ctx context.Context, id string) (string, error)
	// PaymentsOfBill lists the payments that hold or have captured a part of a bill.
	PaymentsOfBill(ctx context.Context, institution, bill string) ([]BillPayment, error)
	// IsGrantMaker tells whether one of these platforms has made a grant. Errors: those of Grant.
	IsGrantMaker(ctx context.Context, id string, platforms []string) (bool, error)
}

// Bills are the calls that give a payment request a final result.
type Bills interface {
	// Settle and Reverse return an error only while the request has no result. Settle waits for the captures up to wait.
	Settle(ctx context.Context, r *BillRequest, wait time.Duration) (BillOutcome, error)
	Reverse(ctx context.Context, r *BillRequest) (BillOutcome, error)
}

// Payments are the calls about payments, at the visit region.
type Payments interface {
	Bills
	CreatePayment(ctx context.Context, key ledger.Request, o payment.Order) (client.Payment, bool, error)
	Quote(ctx context.Context, platform string, o payment.Order) (client.Payment, error)
	Payment(ctx context.Context, id string) (client.Payment, error)
	// SearchPayments returns one page of those whose makers the caller reaches, and where the next begins ("" at the
	// end). f.Limit is set.
	SearchPayments(ctx context.Context, who Searcher, f client.PaymentSearch) ([]client.Payment, string, error)
	// Confirm captures amount, all that is held if nil; amount is above zero. It waits for the legs up to wait.
	Confirm(
		ctx context.Context, key ledger.Request, id string, amount *money.Amount, wait time.Duration,
	) (client.Payment, bool, error)
	Cancel(ctx context.Context, key ledger.Request, id string) (client.Payment, bool, error)
	// Complete asks again for a declined emergency.
	Complete(ctx context.Context, key ledger.Request, id string, change payment.OrderChange) (client.Payment, bool, error)
}

// Refunds are the calls that give money of a captured payment back.
type Refunds interface {
	// CreateRefund begins a refund of an amount above zero, and waits for its end a while.
	CreateRefund(
		ctx context.Context, key ledger.Request, paymentID string, amount money.Amount, reason string,
	) (client.Refund, bool, error)
	// Refund finds a refund by its own id; it tells its payment.
	Refund(ctx context.Context, id string) (client.Refund, error)
	// Refunds lists those of a payment, oldest first.
	Refunds(ctx context.Context, paymentID string) ([]client.Refund, error)
}

// Grants are the calls about grants, at the payer's home or the beneficiary's.
type Grants interface {
	CreateGrant(ctx context.Context, key ledger.Request, r grant.Request) (client.Grant, bool, error)
	Grant(ctx context.Context, id string) (client.Grant, error)
	// SearchGrants returns one page of a payer's grants, or of those to a beneficiary (client.RolePayer,
	// client.RoleBeneficiary), and where the next begins ("" at the end).
	SearchGrants(
		ctx context.Context, who person.Person, role string, limit int, cursor string,
	) ([]client.Grant, string, error)
	PatchGrant(ctx context.Context, key ledger.Request, id string, p grant.Patch) (client.Grant, bool, error)
	RevokeGrant(ctx context.Context, key ledger.Request, id string) (client.Grant, bool, error)
	AcceptGrant(ctx context.Context, key ledger.Request, id string) (client.Grant, bool, error)
	RenounceGrant(ctx context.Context, key ledger.Request, id string) (client.Grant, bool, error)
	SetOrder(
		ctx context.Context, key ledger.Request, beneficiary person.Person, grants []string,
	) (client.Order, bool, error)
}

// Mandates are the calls of the collection of premiums, at the payer's home.
type Mandates interface {
	// CreateMandate has a premium collected; most is 0 where there is no limit.
	CreateMandate(
		ctx context.Context, key ledger.Request, grantID string, purpose policy.Purpose, most money.Amount,
	) (client.Mandate, bool, error)
	// Mandate reads one by its own id.
	Mandate(ctx context.Context, id string) (client.Mandate, error)
	Mandates(ctx context.Context, grantID string) (client.MandateList, error)
	// EndMandates ends one, or all of the grant if mandateID is empty.
	EndMandates(ctx context.Context, key ledger.Request, grantID, mandateID string) (client.MandateList, bool, error)
}

// Statements show the movements of a person's money, and what is left of the limits.
type Statements interface {
	// Statement returns one page of movements, oldest first. q has neither Account nor Grants.
	Statement(
		ctx context.Context, who person.Person, role string, q ledger.StatementQuery, allowMissing bool,
	) (client.Statement, error)
	// Summary lists the grants that a beneficiary can use, without any payer's balance or quota.
	Summary(ctx context.Context, who person.Person) (client.Summary, error)
	// Quota tells what an account can still give, with one page of its grants.
	Quota(ctx context.Context, who person.Person, limit int, cursor string) (client.Quota, error)
}

// Traces tell how a payment of this region went, and prove it.
type Traces interface {
	// Both answer not_found for a payment that another platform has asked for.
	Trace(ctx context.Context, platform, id string) (client.Trace, error)
	// Evidence is a bundle for `gateway evidence verify`: JSON, to be handed on byte for byte.
	Evidence(ctx context.Context, platform, id string) ([]byte, error)
}

// Info has the calls that every caller may make, and the state of the node.
type Info interface {
	Commitment(ctx context.Context) (client.Commitment, error)
	// Rules are those in force. The API asks for them where a form depends on one.
	Rules(ctx context.Context) (client.Rules, error)
	// Regions lists the members of the federation.
	Regions(ctx context.Context) (client.RegionList, error)
	// Info says whether the region is recovering after a restore, and what it may have lost.
	Info(ctx context.Context) (client.Info, error)
	// ResolveRegion returns the code of the member that a code or an alias refers to, without reading the state. An
	// error names field.
	ResolveRegion(region, field string) (string, error)
	// BirthCertificateType is the id_type code that the rules in force name for birth certificates, or empty.
	BirthCertificateType() string
	// Ready returns the reasons why this node is not ready, none if it is, and warnings that take nothing away from it.
	// It is asked on every node.
	Ready() (reasons, warnings []string)
}
