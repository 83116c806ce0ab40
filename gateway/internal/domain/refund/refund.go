// Package refund implements the state machines that refund a captured payment. A Refund tracks the whole refund
// in the visit region. A Return tracks one leg of it in the payer's region.
//
// The visit region splits the amount over the legs of the payment. It sends a request to each payer's region until
// that region responds. The payer's region refunds through its core system, always with the same reference. It
// reports a leg as failed only when no call with that reference can succeed any more: after a rejection that the core
// system remembers, or after the reference has been voided (permanently invalidated). Until then, the leg stays in the
// requested state, without a time limit.
//
// The package is pure. Its input is an event and the timestamp of the command that carried the event. Its output is
// the work to do. Every state that is not final has a time at which Expire must be called.
//
// In names, Origin means the visit region, and Core means the core system or the embedded account store.
package refund

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
	"time"

	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/domain/policy"
)

// These limits and times are the same in every region, and cannot be configured.
const (
	// Max is the most refunds that one payment can have, including those that failed.
	Max = 256

	// ResendFirst is how long the payer's region has to complete a refund before the request is resent. The interval
	// doubles each time, up to ResendMax.
	ResendFirst = 10 * time.Second
	ResendMax   = 5 * time.Minute

	// CallWait is how long the core system has to respond before a call is retried. The interval doubles each time, up
	// to CallMax.
	CallWait = 2 * time.Second
	CallMax  = 2 * time.Minute

	// RefusedWait is the delay before a request is resent to a successor (see Leg) whose software version is too old to
	// accept it. The delay is long because such a successor counts every attempt as a protocol violation.
	RefusedWait = time.Hour

	// AlarmAfter is how long a refund may be pending before operators receive an alarm. A Refund or Return raises this
	// alarm only once.
	AlarmAfter = 15 * time.Minute
)

// State is the status of a refund, or of one of its legs, in the visit region. Its numbers are stored, so they must
// never be changed or reused.
type State uint8

// A leg starts as Requested, and changes its state only once.
const (
	Requested State = 1 // The outcome is not known yet, so no other refund can use the amount.
	Done      State = 2 // The money has been refunded.
	Failed    State = 3 // The leg refunded nothing and never will. A new refund can request the amount again.
)

// States returns every state, so that tests and tables can cover them all.
func States() []State { return []State{Requested, Done, Failed} }

// Final reports whether the state can no longer change.
func (s State) Final() bool { return s == Done || s == Failed }

// String returns the name that the API and the messages between regions use.
func (s State) String() string { return policy.StateWord(s, "requested", "done", "failed") }

// ParseState reads the state in a response from the payer's region. It returns false for an unknown name.
func ParseState(word string) (State, bool) {
	for _, s := range States() {
		if s.String() == word {
			return s, true
		}
	}
	return 0, false
}

// legCodes returns the reasons for a failed or pending leg that the visit region stores unchanged. Any other
// code is recorded as core_unavailable.
func legCodes() []code.Code {
	return []code.Code{
		code.IdentityMismatch, code.PayerNotInsured, code.AccountClosed, code.CoreUnavailable,
		code.RefundExceedsCaptured, code.PaymentDeleted,
	}
}

// ID returns the ID of a payment's n-th refund, counting from 1. OfID reverses it.
func ID(paymentID string, n int) string {
	return "r" + strings.TrimPrefix(paymentID, "p") + "-" + strconv.Itoa(n)
}

// OfID splits a refund's ID into the payment's ID and the refund's number. It returns false if the ID is malformed. A
// number has only one valid spelling, so two different IDs never name the same refund.
func OfID(id string) (string, int, bool) {
	dash := strings.LastIndexByte(id, '-')
	if dash < 2 || id[0] != 'r' {
		return "", 0, false
	}
	digits := id[dash+1:]
	n, err := strconv.Atoi(digits)
	if err != nil {
		return "", 0, false
	}
	if n < 1 || n > Max || strconv.Itoa(n) != digits {
		return "", 0, false
	}
	return "p" + id[1:dash], n, true
}

// Leg is the part of a refund that goes to one payer. HoldID names the hold that captured the money.
type Leg struct {
	HoldID  string
	GrantID string
	Region  string // Region is the payer's region.
	Amount  money.Amount
	State   State
	Code    code.Code     // Code is the reason why the leg failed or is still pending.
	Resend  time.Time     // Resend is when the request is sent again.
	Wait    time.Duration // Wait is the current interval between two requests.

	// Successor is the region that executes the refund because the payer's region has left the federation.
	Successor string `record:"rare"`
	// InDoubt means that another region may have executed the refund before it was sent to Successor.
	InDoubt bool `record:"rare"`
}

// Receiver returns the region that the request is sent to. The refund counts in the daily reconciliation with that
// region.
func (l *Leg) Receiver() string { return cmp.Or(l.Successor, l.Region) }

// Refund is the visit region's record of one refund. Its state is not stored, but derived from its legs.
type Refund struct {
	ID        string
	PaymentID string
	Amount    money.Amount
	Reason    string // Reason is free text from the platform, so it must not appear in log messages.
	Created   time.Time
	Legs      []Leg
	Alarmed   bool // Alarmed means that operators have received the alarm about a delay.
}

// Start marks every leg as requested, and returns the indexes of the legs whose requests must be sent. Unlike the holds
// of a payment, all legs are requested together.
func (r *Refund) Start(now time.Time) []int {
	r.Created = now
	toSend := make([]int, 0, len(r.Legs))
	for i := range r.Legs {
		l := &r.Legs[i]
		l.State = Requested
		l.Wait = ResendFirst
		l.Resend = now.Add(ResendFirst)
		toSend = append(toSend, i)
	}
	return toSend
}

// State returns Requested while any leg is pending. After that, it returns Failed if any leg has failed, and Done
// otherwise. A failed refund may therefore have paid back a part of its amount.
func (r *Refund) State() State {
	state := Done
	for _, leg := range r.Legs {
		switch leg.State {
		case Requested:
			return Requested
		case Failed:
			state = Failed
		case Done:
		}
	}
	return state
}

// Code returns the reason why the refund failed or is still pending. It is the first reason among the legs that have
// the same state as the refund.
func (r *Refund) Code() code.Code {
	state := r.State()
	for _, leg := range r.Legs {
		if leg.State == state && leg.Code != "" {
			return leg.Code
		}
	}
	return ""
}

// ReturnedAmount returns what has been refunded so far, which is the sum of the legs that are done.
func (r *Refund) ReturnedAmount() money.Amount {
	var sum money.Amount
	for _, leg := range r.Legs {
		if leg.State == Done {
			sum += leg.Amount
		}
	}
	return sum
}

// Leg returns the leg that refunds the given hold, or nil if there is none.
func (r *Refund) Leg(holdID string) *Leg {
	for i := range r.Legs {
		if r.Legs[i].HoldID == holdID {
			return &r.Legs[i]
		}
	}
	return nil
}

// OnAnswer applies the response of a payer's region about one leg. It returns the leg if this response ended it, and
// nil otherwise. A leg that has ended never changes, so a duplicate response is not counted twice.
func (r *Refund) OnAnswer(holdID string, reported State, reason code.Code) *Leg {
	l := r.Leg(holdID)
	if l == nil || l.State != Requested {
		return nil
	}
	if reason != "" && !slices.Contains(legCodes(), reason) {
		reason = code.CoreUnavailable
	}
	switch reported {
	case Requested:
		l.Code = reason
		return nil
	case Done:
		l.Code = ""
	case Failed:
		l.Code = cmp.Or(reason, code.CoreUnavailable)
	default:
		return nil
	}
	l.State = reported
	l.Resend = time.Time{}
	l.Wait = 0
	return l
}

// Expire returns the indexes of the legs whose requests must be resent now, and whether operators must receive an
// alarm. If the payer's region has given no reason for the delay, the leg shows region_unreachable. A timeout never
// fails a leg, because the payer's region may already have refunded the money.
func (r *Refund) Expire(now time.Time) ([]int, bool) {
	var toSend []int
	for i := range r.Legs {
		l := &r.Legs[i]
		if l.State != Requested || now.Before(l.Resend) {
			continue
		}
		l.Code = cmp.Or(l.Code, code.RegionUnreachable)
		l.Wait = min(2*l.Wait, ResendMax)
		l.Resend = now.Add(l.Wait)
		toSend = append(toSend, i)
	}
	overdue := len(toSend) > 0 && now.Sub(r.Created) >= AlarmAfter
	alarm := overdue && !r.Alarmed
	if alarm {
		r.Alarmed = true
	}
	return toSend, alarm
}

// NextDeadline returns when Expire must be called next. It returns the zero time if no leg is pending.
func (r *Refund) NextDeadline() time.Time {
	var next time.Time
	for _, l := range r.Legs {
		if l.State == Requested && (next.IsZero() || l.Resend.Before(next)) {
			next = l.Resend
		}
	}
	return next
}
