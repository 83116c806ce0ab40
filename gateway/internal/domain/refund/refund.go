// Package refund implements the state machines that refund a captured payment. One machine tracks the refund
// in the visit region (the origin). Another tracks each leg in the payer's region.
//
// The visit region splits the amount over the legs of the payment. It sends a request to each payer's region until
// that region responds. The payer's region refunds through its core system, always with the same reference. It
// reports a leg as failed only when no call with that reference can succeed any more: after a rejection that the core
// system remembers, or after a void. Until then, the leg stays in the requested state, without a time limit.
//
// The package is pure. Its input is an event and the timestamp of the command that carried the event. Its output is
// the work to do. Every state that is not final has a time at which Expire must be called.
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

// Times and bounds.
const (
	Max         = 256              // refunds of one payment, failed ones included
	ResendFirst = 10 * time.Second // a request that a home has not answered is repeated, doubling
	ResendMax   = 5 * time.Minute  // the longest wait between two such messages
	CallWait    = 2 * time.Second  // a call to the core that was not answered is repeated, doubling
	CallMax     = 2 * time.Minute  // the longest wait between two such calls
	RefusedWait = time.Hour        // after an older successor has refused, because it counts each repeat as a violation
	AlarmAfter  = 15 * time.Minute // operators are alarmed, once, about a refund that has waited so long
)

// State is where a refund stands, or one leg of it. The numbers stand in logs and are never reused.
type State uint8

// The states.
const (
	Requested State = 1 // not answered yet; it counts against what can be refunded
	Done      State = 2 // the money is refunded
	Failed    State = 3 // nothing was refunded, and nothing will be
)

// States are all the states, for tests and tables.
func States() []State { return []State{Requested, Done, Failed} }

// Final reports whether the state moves no more.
func (s State) Final() bool { return s == Done || s == Failed }

// String is the state's word in the API and between regions.
func (s State) String() string { return policy.StateWord(s, "requested", "done", "failed") }

// ParseState reads the state in a home's answer.
func ParseState(word string) (State, bool) {
	for _, s := range States() {
		if s.String() == word {
			return s, true
		}
	}
	return 0, false
}

// legCodes are the reasons for which a leg may fail or wait. Other codes of a home become core_unavailable.
func legCodes() []code.Code {
	return []code.Code{
		code.IdentityMismatch, code.PayerNotInsured, code.AccountClosed, code.CoreUnavailable,
		code.RefundExceedsCaptured, code.PaymentDeleted,
	}
}

// ID is the id of the n-th refund (from 1) of a payment.
func ID(paymentID string, n int) string {
	return "r" + strings.TrimPrefix(paymentID, "p") + "-" + strconv.Itoa(n)
}

// OfID takes a refund's id apart: the payment's id, and the number of the refund. It is false for what is no such id.
func OfID(id string) (string, int, bool) {
	i := strings.LastIndexByte(id, '-')
	if i < 2 || id[0] != 'r' {
		return "", 0, false
	}
	n, err := strconv.Atoi(id[i+1:])
	if err != nil || n < 1 || n > Max || strconv.Itoa(n) != id[i+1:] {
		return "", 0, false
	}
	return "p" + id[1:i], n, true
}

// Leg is what one payer gets back.
type Leg struct {
	HoldID  string
	GrantID string
	Region  string // the payer's home
	Amount  money.Amount
	State   State
	Code    code.Code // why it failed, or why it waits
	Resend  time.Time // when the home is told again
	Wait    time.Duration
	// Successor takes the refund because the home has left. InDoubt says that another region may have executed it before.
	Successor string `record:"rare"`
	InDoubt   bool   `record:"rare"`
}

// Receiver returns the region that is asked for the refund, and in whose days it counts.
func (l *Leg) Receiver() string { return cmp.Or(l.Successor, l.Region) }

// Refund is one refund at the origin of its payment.
type Refund struct {
	ID        string
	PaymentID string
	Amount    money.Amount
	Reason    string // the platform's own words; they stand in no log
	Created   time.Time
	Legs      []Leg
	Alarmed   bool // operators know that it waits
}

// Start asks every leg's home. It returns the legs to be told.
func (r *Refund) Start(now time.Time) []int {
	r.Created = now
	tell := make([]int, 0, len(r.Legs))
	for i := range r.Legs {
		l := &r.Legs[i]
		l.State, l.Wait, l.Resend = Requested, ResendFirst, now.Add(ResendFirst)
		tell = append(tell, i)
	}
	return tell
}

// State is that of the whole: requested while a leg is open, then failed if one has failed.
func (r *Refund) State() State {
	state := Done
	for i := range r.Legs {
		switch r.Legs[i].State {
		case Requested:
			return Requested
		case Failed:
			state = Failed
		case Done:
		}
	}
	return state
}

// Code is why the refund failed, or while it is open why it waits: the first reason of its legs.
func (r *Refund) Code() code.Code {
	state := r.State()
	for i := range r.Legs {
		if r.Legs[i].State == state && r.Legs[i].Code != "" {
			return r.Legs[i].Code
		}
	}
	return ""
}

// ReturnedAmount is what was refunded.
func (r *Refund) ReturnedAmount() money.Amount {
	var sum money.Amount
	for i := range r.Legs {
		if r.Legs[i].State == Done {
			sum += r.Legs[i].Amount
		}
	}
	return sum
}

// Leg finds a leg by its hold; nil when there is none.
func (r *Refund) Leg(holdID string) *Leg {
	for i := range r.Legs {
		if r.Legs[i].HoldID == holdID {
			return &r.Legs[i]
		}
	}
	return nil
}

// OnAnswer takes a home's answer about one leg, and returns the leg if that ended it. A leg that has ended never
// changes.
func (r *Refund) OnAnswer(holdID string, said State, errCode code.Code) *Leg {
	l := r.Leg(holdID)
	if l == nil || l.State != Requested {
		return nil
	}
	if errCode != "" && !slices.Contains(legCodes(), errCode) {
		errCode = code.CoreUnavailable
	}
	switch said {
	case Requested:
		l.Code = errCode
		return nil
	case Done:
		l.Code = ""
	case Failed:
		l.Code = cmp.Or(errCode, code.CoreUnavailable)
	default:
		return nil
	}
	l.State, l.Resend, l.Wait = said, time.Time{}, 0
	return l
}

// Expire does what is due: it returns the legs whose requests are to be repeated, and whether operators are to be
// alarmed. A home that has not answered so far is shown as unreachable.
func (r *Refund) Expire(now time.Time) ([]int, bool) {
	var tell []int
	for i := range r.Legs {
		l := &r.Legs[i]
		if l.State != Requested || now.Before(l.Resend) {
			continue
		}
		l.Code = cmp.Or(l.Code, code.RegionUnreachable)
		l.Wait = min(2*l.Wait, ResendMax)
		l.Resend = now.Add(l.Wait)
		tell = append(tell, i)
	}
	alarm := !r.Alarmed && len(tell) > 0 && now.Sub(r.Created) >= AlarmAfter
	r.Alarmed = r.Alarmed || alarm
	return tell, alarm
}

// NextDeadline is when Expire has something to do; zero when no leg is open.
func (r *Refund) NextDeadline() time.Time {
	var wake time.Time
	for i := range r.Legs {
		if l := &r.Legs[i]; l.State == Requested && (wake.IsZero() || l.Resend.Before(wake)) {
			wake = l.Resend
		}
	}
	return wake
}
