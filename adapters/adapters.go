// Package adapters defines the contract between the gateway and the system that stores a region's money.
//
// There are two kinds of adapter. A Book is a deterministic account store inside the region's replicated state, so the
// rule check and the hold are in one log entry. A Core is an external core system. The gateway writes the intended call
// to the log, the leader makes the call, and the outcome is written to the log.
//
// Amounts are integers in fen (1/100 yuan). They are int64 and never negative. A Core identifies a person by the
// clear-text identity. A Book uses the region's own person number and never sees an identity.
//
// Each operation has a reference that the caller generates. Holds, captures, releases, refunds and voids have separate
// namespaces, so a caller may use the same string in several of them but does not have to. A retry is a call with the
// same reference and the same content. It changes nothing and gets the first response. A call that reuses a reference
// with different content is rejected with ReasonConflict and changes nothing.
//
// Package embedded implements Book. Packages rest and postgres implement Core, and adaptertest has a simulated Core.
// All of them pass the contract tests in adaptertest.
package adapters

import (
	"errors"
	"fmt"
	"slices"
	"time"
)

// Limits.
const (
	RefMax     = 64                 // bytes in a reference or an account name (the minimum is 1)
	EntriesMax = 1000               // movements in one page of Entries
	AmountMax  = 99_999_999_999_999 // fen in one amount or balance (fits 16,2 in the national tables)
)

// ValidRef reports whether each of the references or account names has 1 to RefMax bytes.
func ValidRef(refs ...string) bool {
	return !slices.ContainsFunc(refs, func(ref string) bool { return ref == "" || len(ref) > RefMax })
}

// ValidAmount reports whether an amount to be moved is between 1 and AmountMax fen.
func ValidAmount(fen int64) bool { return fen >= 1 && fen <= AmountMax }

// RefOpening is the reference of the credit that gives a new account its initial balance.
const RefOpening = "opening"

// ErrUnavailable means that the call was definitely not sent. The caller may retry it with the same reference.
var ErrUnavailable = errors.New("adapters: core system unavailable")

// ErrUnknown means that the call was sent and its outcome is unknown. It may have been executed, or it may be executed
// later. The caller must retry it with the same reference, never with a new one.
var ErrUnknown = errors.New("adapters: outcome unknown")

// RefusedError is a final rejection with a reason. The same reference always gets the same rejection.
type RefusedError struct {
	Reason Reason
	// Captured is set with ReasonCaptured. It is the amount in fen that was captured before the Release arrived.
	Captured int64
}

// Error returns a message that contains the reason.
func (e *RefusedError) Error() string { return fmt.Sprintf("adapters: rejected: %s", e.Reason) }

// ReasonOf returns the reason if err is a rejection, and "" otherwise.
func ReasonOf(err error) Reason {
	if refused, ok := errors.AsType[*RefusedError](err); ok {
		return refused.Reason
	}
	return ""
}

// Reason is the cause of a rejection by a core system.
type Reason string

// The reasons.
const (
	ReasonUnknownPerson Reason = "unknown_person" // the person has no account
	ReasonBalance       Reason = "balance"        // no money is available above the minimum balance
	ReasonStatus        Reason = "insured_status" // the insurance status is not normal
	ReasonScheme        Reason = "scheme"         // not insured in the employee scheme
	ReasonClosed        Reason = "account_closed" // the account was closed
	ReasonReleased      Reason = "released"       // a confirmed release has invalidated the reference
	ReasonCaptured      Reason = "captured"       // a release of a captured hold (see RefusedError.Captured)
	ReasonNotHeld       Reason = "not_held"       // a capture or refund of a hold that was never placed
	ReasonAbove         Reason = "above"          // a capture exceeds the hold, or a refund exceeds the capture
	ReasonLate          Reason = "late"           // not_after has passed
	ReasonConflict      Reason = "conflict"       // the reference was reused with different content
	ReasonIdentity      Reason = "identity"       // the name does not match the identity number
	ReasonPaid          Reason = "premium_paid"   // the premium was already paid under another reference
	ReasonOpenHolds     Reason = "open_holds"     // an account with open holds cannot be closed
	ReasonNoEntry       Reason = "no_entry"       // a correction names an entry that the account does not have
	// ReasonInvalid means that an amount is outside 1 to AmountMax, a floor (minimum balance) is outside 0 to AmountMax,
	// or a reference or name does not have 1 to RefMax bytes. It depends only on the arguments, so it is not recorded.
	ReasonInvalid Reason = "invalid"
)

// Insurance statuses (code table psn_insu_stas) and insurance schemes (code table insutype).
const (
	StatusNormal     = 1
	StatusSuspended  = 2
	StatusTerminated = 4

	SchemeEmployee = 310
	SchemeResident = 390
)

// Account is a core system's data about one person.
type Account struct {
	Scheme  int   // 310 employee, 390 resident
	Status  int   // 1 normal, 2 suspended, 4 terminated
	Balance int64 // fen, not reduced by holds
	Held    int64 // fen in open holds
	Year    int   // the business year that Opening belongs to
	Opening int64 // fen, the balance at the start of Year
	// Provisional means that the opening balance of Year has not been published yet. Opening is then the balance before
	// the year's first operation on the account.
	Provisional bool
	// Credited is the part of Balance, in fen, that was credited since the opening of Year. It never includes refunds. A
	// core system that does not know this amount returns 0. It then cannot serve a region whose rules share only the
	// carried-over balance.
	Credited int64
	// OmitsCredited means that a response had an opening balance, but no field for Credited.
	OmitsCredited bool
	// ID is a Core's permanent name for the account, which stays the same after a new identity number. It is empty in a
	// Book, and if the core system returns none.
	ID string
}

// Publish returns the account with the published opening balance of its Year. If the provisional opening balance was
// higher, the difference is added to Credited.
func (a Account) Publish(opening int64) Account {
	a.Credited = min(a.Credited+max(0, a.Opening-opening), AmountMax)
	a.Opening, a.Provisional = opening, false
	return a
}

// InYear returns the account as the first operation in the given year sees it. If the account's Year is earlier, its
// current balance becomes the provisional opening balance. Every credit counts as an operation, so there are no credits
// of the new year to subtract. If Year is the same or later, the account is unchanged.
func (a Account) InYear(year int) Account {
	if year > a.Year {
		a.Year, a.Opening, a.Provisional, a.Credited = year, a.Balance, true, 0
	}
	return a
}

// Beijing returns the time zone of business days and years, which is UTC+8 all year.
func Beijing() *time.Location { return time.FixedZone("", 8*60*60) }

// BusinessYear returns the year of at in Beijing time. Quotas are counted by this year, unless the region's benefit
// year starts on another day than 1 January. See YearIn and YearOf.
func BusinessYear(at time.Time) int { return at.In(Beijing()).Year() }

// HoldState is the state of a hold in a core system. The numbers are stored, so never renumber them.
type HoldState int

// The states of a hold in a core.
const (
	HoldNone     HoldState = 0 // never seen
	HoldOpen     HoldState = 1 // held
	HoldCaptured HoldState = 2 // captured, and the rest of the hold is released
	HoldReleased HoldState = 3 // released, or invalidated by a release that arrived first
	HoldRefused  HoldState = 4 // rejected, or invalidated by a capture that arrived first (ReasonNotHeld)
)

// String returns the name of the state that reports use.
func (s HoldState) String() string {
	switch s {
	case HoldNone:
		return "none"
	case HoldOpen:
		return "open"
	case HoldCaptured:
		return "captured"
	case HoldReleased:
		return "released"
	case HoldRefused:
		return "refused"
	}
	return fmt.Sprintf("HoldState(%d)", int(s))
}

// Hold is a core system's record of one hold. Amounts are in fen.
type Hold struct {
	State    HoldState
	Held     int64  // the amount that was placed, unchanged by capture and release
	Captured int64  // at most Held
	Refunded int64  // the sum of the hold's refunds, at most Captured
	Reason   Reason // set for HoldRefused
}

// Kind is the kind of a movement.
type Kind string

// The kinds of movement and their effects on an account. Only Postings create the last four.
const (
	KindHold    Kind = "hold"    // held + amount
	KindCapture Kind = "capture" // balance − amount, held − amount
	KindRelease Kind = "release" // held − amount
	KindRefund  Kind = "refund"  // balance + amount
	KindCredit  Kind = "credit"  // balance + amount

	KindSpend       Kind = "spend"        // balance − amount: the owner's own spending
	KindCorrectUp   Kind = "correct_up"   // balance + amount
	KindCorrectDown Kind = "correct_down" // balance − amount
	KindPayout      Kind = "payout"       // balance − amount: the remaining balance when the account was closed
)

// Movement is one change to one account. Movements are ordered as the account store recorded them. A partial capture is
// two movements: the capture, and the release of the rest.
type Movement struct {
	Seq     uint64 // 1, 2, 3, … within the account
	At      time.Time
	Kind    Kind
	Ref     string // of the hold (hold, capture, release), the refund or the posting
	Amount  int64  // fen, positive
	Balance int64  // after the movement
	Held    int64  // after the movement
}
