package corecheck

// This file records the calls to the core and their answers, for the report.

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"time"

	"gongji/adapters"
)

// Exchange is one call to the core and what it answered. Amounts are fen.
type Exchange struct {
	// Call is person, hold, capture, release, refund, void, status, entries, premium_paid, pay_premium, open_holds,
	// generation or raise_generation.
	Call     string  `json:"call"`
	Request  Request `json:"request"`
	Answer   Answer  `json:"answer"`
	TookMS   float64 `json:"took_ms"`
	Decisive bool    `json:"decisive,omitempty"` // the call whose answer decided the verdict
	Tidying  bool    `json:"tidying,omitempty"`  // made after the verdict, to give back what the check took
}

// Request is what was asked. What a call does not have is left out.
type Request struct {
	Ref      string     `json:"ref,omitempty"`
	NotAfter *time.Time `json:"not_after,omitempty"`
	Person   string     `json:"person,omitempty"` // masked
	Hold     string     `json:"hold,omitempty"`   // the reference of the hold or refund that the call is about
	Amount   *int64     `json:"amount,omitempty"`
	Floor    *int64     `json:"floor,omitempty"`
	Day      string     `json:"day,omitempty"`
	Cursor   string     `json:"cursor,omitempty"`
	Purpose  string     `json:"purpose,omitempty"`
	Year     int        `json:"year,omitempty"`
	// Generation is the history and the number, with a slash between them.
	Generation string `json:"generation,omitempty"`
}

// Outcomes of a call.
const (
	OutcomeDone        = "done"
	OutcomeRefused     = "refused"
	OutcomeUnavailable = "unavailable" // the call was certainly not carried out
	OutcomeUnknown     = "unknown"     // no answer, or none that can be understood
	OutcomeFailed      = "failed"      // an error that the contract does not know
)

// Answer is what was answered.
type Answer struct {
	Outcome  string         `json:"outcome"`
	Reason   string         `json:"reason,omitempty"`
	Error    string         `json:"error,omitempty"` // the adapter's text, persons masked
	Held     *int64         `json:"held,omitempty"`
	Captured *int64         `json:"captured,omitempty"`
	Account  *AccountAnswer `json:"account,omitempty"`
	Status   *StatusAnswer  `json:"status,omitempty"`
	Entries  *int           `json:"entries,omitempty"` // how many
	Next     string         `json:"next,omitempty"`
	Paid     *bool          `json:"paid,omitempty"`
	Due      *int64         `json:"due,omitempty"` // of a premium
	// Generation is the history and the number, with a slash between them.
	Generation string `json:"generation,omitempty"`
}

// AccountAnswer is what a core says of a person.
type AccountAnswer struct {
	Scheme  int   `json:"scheme"`
	Status  int   `json:"status"`
	Balance int64 `json:"balance"`
	Held    int64 `json:"held"`
}

// StatusAnswer is what a core says of a hold.
type StatusAnswer struct {
	State    string `json:"state"`
	Held     int64  `json:"held"`
	Captured int64  `json:"captured"`
	Refunded int64  `json:"refunded"`
}

// exchangesMax bounds the recorded calls of one check; the newest are kept.
const exchangesMax = 200

// checkCalls are the recorded calls of one check.
type checkCalls struct {
	exchanges []Exchange
	dropped   int // older ones that are no longer kept
	judged    bool
}

// recorder is a core that passes every call on to the real one, and records call and answer.
type recorder struct {
	core  adapters.Core
	clock func() time.Time
	mask  *strings.Replacer

	mu      sync.Mutex
	checks  map[int]*checkCalls // by number
	present *checkCalls
	took    map[string][]time.Duration
	noReply map[string]int // calls without an answer
}

var _ adapters.Core = (*recorder)(nil)

func newRecorder(core adapters.Core, clock func() time.Time, mask *strings.Replacer) *recorder {
	return &recorder{
		core: core, clock: clock, mask: mask, checks: map[int]*checkCalls{}, present: &checkCalls{},
		took: map[string][]time.Duration{}, noReply: map[string]int{},
	}
}

// beginCheck starts the record of a check.
func (r *recorder) beginCheck(number int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.present = &checkCalls{}
	r.checks[number] = r.present
}

// markDecisive marks the last call as the one that decided the verdict. Later calls only give back what the check took.
func (r *recorder) markDecisive() {
	r.mu.Lock()
	defer r.mu.Unlock()
	if n := len(r.present.exchanges); n > 0 {
		r.present.exchanges[n-1].Decisive = true
	}
	r.present.judged = true
}

// beginCall starts the record of a call. The function that it returns ends the record with the call's error, which it
// returns, and the values that a successful answer has.
func (r *recorder) beginCall(call string, q Request) func(err error, values Answer) error {
	began := r.clock()
	return func(err error, values Answer) error {
		if errors.Is(err, adapters.ErrUnsupported) { // no call was made
			return err
		}
		took := r.clock().Sub(began)
		a := r.answerOf(err, values)
		r.mu.Lock()
		defer r.mu.Unlock()
		if a.Outcome == OutcomeDone || a.Outcome == OutcomeRefused {
			r.took[call] = append(r.took[call], took)
		} else {
			r.noReply[call]++
		}
		c := r.present
		if len(c.exchanges) == exchangesMax {
			c.exchanges, c.dropped = c.exchanges[1:], c.dropped+1
		}
		c.exchanges = append(c.exchanges, Exchange{
			Call: call, Request: q, Answer: a, TookMS: milliseconds(took), Tidying: c.judged,
		})
		return err
	}
}

// answerOf returns how a call ended, with persons masked; with the values if it succeeded.
func (r *recorder) answerOf(err error, values Answer) Answer {
	refused, ok := errors.AsType[*adapters.RefusedError](err)
	switch {
	case err == nil:
		values.Outcome = OutcomeDone
		return values
	case ok:
		a := Answer{Outcome: OutcomeRefused, Reason: r.mask.Replace(string(refused.Reason))}
		if refused.Captured != 0 {
			a.Captured = &refused.Captured
		}
		return a
	case errors.Is(err, adapters.ErrUnavailable):
		return Answer{Outcome: OutcomeUnavailable, Error: r.mask.Replace(err.Error())}
	case errors.Is(err, adapters.ErrUnknown):
		return Answer{Outcome: OutcomeUnknown, Error: r.mask.Replace(err.Error())}
	}
	return Answer{Outcome: OutcomeFailed, Error: r.mask.Replace(err.Error())}
}

// requestOf returns the recorded form of a call that changes something.
func requestOf(c adapters.Call, hold string, amount *int64) Request {
	q := Request{Ref: c.Ref, Hold: hold, Amount: amount}
	if !c.NotAfter.IsZero() {
		q.NotAfter = &c.NotAfter
	}
	return q
}

func (r *recorder) Capabilities() adapters.Capabilities { return r.core.Capabilities() }

func (r *recorder) Person(ctx context.Context, p adapters.Person) (adapters.Account, error) {
	end := r.beginCall("person", Request{Person: maskPerson(p)})
	a, err := r.core.Person(ctx, p)
	return a, end(err, Answer{
		Account: &AccountAnswer{Scheme: a.Scheme, Status: a.Status, Balance: a.Balance, Held: a.Held},
	})
}

func (r *recorder) Hold(
	ctx context.Context, c adapters.Call, p adapters.Person, amount, floor int64,
) (int64, error) {
	q := requestOf(c, "", &amount)
	q.Person, q.Floor = maskPerson(p), &floor
	end := r.beginCall("hold", q)
	held, err := r.core.Hold(ctx, c, p, amount, floor)
	return held, end(err, Answer{Held: &held})
}

func (r *recorder) Capture(ctx context.Context, c adapters.Call, hold string, amount int64) error {
	end := r.beginCall("capture", requestOf(c, hold, &amount))
	return end(r.core.Capture(ctx, c, hold, amount), Answer{})
}

func (r *recorder) Release(ctx context.Context, c adapters.Call, hold string) error {
	end := r.beginCall("release", requestOf(c, hold, nil))
	return end(r.core.Release(ctx, c, hold), Answer{})
}

func (r *recorder) Refund(ctx context.Context, c adapters.Call, hold string, amount int64) error {
	end := r.beginCall("refund", requestOf(c, hold, &amount))
	return end(r.core.Refund(ctx, c, hold, amount), Answer{})
}

func (r *recorder) Void(ctx context.Context, c adapters.Call, ref string) error {
	end := r.beginCall("void", requestOf(c, ref, nil))
	return end(r.core.Void(ctx, c, ref), Answer{})
}

func (r *recorder) Status(ctx context.Context, hold string) (adapters.Hold, error) {
	end := r.beginCall("status", Request{Hold: hold})
	h, err := r.core.Status(ctx, hold)
	return h, end(err, Answer{
		Status: &StatusAnswer{State: h.State.String(), Held: h.Held, Captured: h.Captured, Refunded: h.Refunded},
	})
}

func (r *recorder) Entries(
	ctx context.Context, day time.Time, cursor string,
) ([]adapters.Movement, string, error) {
	end := r.beginCall("entries", Request{Day: day.In(adapters.Beijing()).Format(time.DateOnly), Cursor: cursor})
	page, next, err := r.core.Entries(ctx, day, cursor)
	return page, next, end(err, Answer{Entries: new(len(page)), Next: r.mask.Replace(next)})
}

func (r *recorder) OpenHolds(ctx context.Context, cursor string) ([]adapters.OpenHold, string, error) {
	lister, ok := r.core.(adapters.HoldLister)
	if !ok {
		return nil, "", adapters.ErrUnsupported
	}
	end := r.beginCall("open_holds", Request{Cursor: r.mask.Replace(cursor)})
	page, next, err := lister.OpenHolds(ctx, cursor)
	return page, next, end(err, Answer{Entries: new(len(page)), Next: r.mask.Replace(next)})
}

func (r *recorder) Generation(ctx context.Context) (adapters.Generation, error) {
	fence, ok := r.core.(adapters.Fence)
	if !ok {
		return adapters.Generation{}, adapters.ErrUnsupported
	}
	end := r.beginCall("generation", Request{})
	g, err := fence.Generation(ctx)
	return g, end(err, Answer{Generation: r.formatGeneration(g)})
}

func (r *recorder) RaiseGeneration(ctx context.Context, g adapters.Generation) error {
	fence, ok := r.core.(adapters.Fence)
	if !ok {
		return adapters.ErrUnsupported
	}
	end := r.beginCall("raise_generation", Request{Generation: r.formatGeneration(g)})
	return end(fence.RaiseGeneration(ctx, g), Answer{})
}

func (r *recorder) formatGeneration(g adapters.Generation) string {
	return fmt.Sprintf("%s/%d", r.mask.Replace(g.History), g.Number)
}

// premiumRecorder is the recorder of a core that also registers premiums.
type premiumRecorder struct {
	*recorder

	premiums adapters.Premiums
}

var _ adapters.Premiums = premiumRecorder{}

func (r premiumRecorder) PremiumPaid(ctx context.Context, p adapters.Person, purpose string, year int) (bool, error) {
	found, err := r.FindPremium(ctx, p, purpose, year)
	return found.Paid, err
}

func (r premiumRecorder) FindPremium(
	ctx context.Context, p adapters.Person, purpose string, year int,
) (adapters.Premium, error) {
	end := r.beginCall("premium_paid", Request{Person: maskPerson(p), Purpose: purpose, Year: year})
	found, err := adapters.FindPremium(ctx, r.premiums, p, purpose, year)
	a := Answer{Paid: &found.Paid}
	if found.HasDue {
		a.Due = &found.Due
	}
	return found, end(err, a)
}

func (r premiumRecorder) PayPremium(
	ctx context.Context, c adapters.Call, p adapters.Person, purpose string, year int, amount int64,
) error {
	q := requestOf(c, "", &amount)
	q.Person, q.Purpose, q.Year = maskPerson(p), purpose, year
	end := r.beginCall("pay_premium", q)
	return end(r.premiums.PayPremium(ctx, c, p, purpose, year, amount), Answer{})
}
