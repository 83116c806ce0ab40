// Package payment implements the state machine of a payment in the visit region (the origin).
//
// A payment covers the patient's share of one bill from the accounts of one or more payers. The part requested from
// each payer is a leg, which has a hold in that payer's region. The visit region requests one leg after another until
// the amount is covered. It then waits for the platform's decision, and sends a capture or a release for each leg.
// The decision is final as soon as the visit region's log records the state capturing.
//
// The package is pure. A Payment receives an event and the timestamp of the command that carried the event. It
// updates its state and returns the messages to send. It reads no clock and does no I/O. Every state that is not
// final has a time at which Expire must be called (Wake).
package payment

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/domain/policy"
)

// Times and bounds of the origin's side. They are protocol, not configuration: both sides of a link count on them.
const (
	LegsMax      = 8                // payers asked for one payment
	LegWait      = 3 * time.Second  // a leg that has not answered by then is given up
	LegsWait     = 10 * time.Second // all legs together
	ResendFirst  = 10 * time.Second // a decision that a leg has not answered is sent to it again
	ResendMax    = 5 * time.Minute  // the longest wait between two such sendings
	CandidateMax = 64               // grants that a look-up may offer
	LegsKept     = 8 * LegsMax      // legs that a payment ever has: as many attempts to complete it as that allows
)

// State is where a payment stands. The numbers stand in logs and are never reused.
type State uint8

// The states; Final says which of them end.
const (
	Requested State = 1 // holds are being asked for
	Held      State = 2 // the amount is held; the platform decides until DecideBy
	Declined  State = 3 // nothing is held, and nothing will be
	Capturing State = 4 // the decision to capture is in the log; each home is asked to capture
	Captured  State = 5 // every home has said what it captured
	Releasing State = 6 // each home is asked to release
	Released  State = 7 // cancelled by the platform
	Expired   State = 8 // not decided in time
)

// States are all the states, for tests and tables.
func States() []State {
	return []State{Requested, Held, Declined, Capturing, Captured, Releasing, Released, Expired}
}

// Final reports whether the payment itself moves no more. A leg that was given up may still be open.
func (s State) Final() bool {
	return s == Declined || s == Captured || s == Released || s == Expired
}

// String is the state's word in the API.
func (s State) String() string {
	return policy.StateWord(s, "requested", "held", "declined", "capturing", "captured", "releasing", "released",
		"expired")
}

// LegState is where a leg stands, as the origin knows it.
type LegState uint8

// The states of a leg.
const (
	LegRequested     LegState = 1 // the hold was asked for
	LegPlaced        LegState = 2 // the home holds the amount
	LegDeclined      LegState = 3 // the home holds nothing
	LegCapturing     LegState = 4 // the home was asked to capture
	LegCaptured      LegState = 5
	LegReleasing     LegState = 6 // the home was asked to release
	LegReleased      LegState = 7
	LegCaptureFailed LegState = 8 // the capture failed: a shortfall
)

// Final reports whether the leg moves no more.
func (s LegState) Final() bool {
	return s == LegDeclined || s == LegCaptured || s == LegReleased || s == LegCaptureFailed
}

// String is the state's word in the API.
func (s LegState) String() string {
	return policy.StateWord(s, "requested", "placed", "declined", "capturing", "captured", "releasing", "released",
		"capture_failed")
}

// Cause is why a payment is released: it decides in which state Releasing ends.
type Cause uint8

// The causes.
const (
	CauseNone      Cause = 0
	CauseCancelled Cause = 1 // → Released
	CauseExpired   Cause = 2 // → Expired
	CauseShort     Cause = 3 // not enough, or nothing at all → Declined
)

// finalState is the final state of a cause.
func (c Cause) finalState() State {
	switch c {
	case CauseCancelled:
		return Released
	case CauseExpired:
		return Expired
	case CauseNone, CauseShort:
	}
	return Declined
}

// Candidate is a grant that the look-up offered, in the order of use.
type Candidate struct {
	GrantID string
	Region  string // the payer's home
}

// Decline is a grant that was asked and gives nothing.
type Decline struct {
	GrantID string
	Region  string
	Code    code.Code
}

// Leg is one payer asked.
type Leg struct {
	HoldID    string
	GrantID   string
	Region    string // the payer's home
	State     LegState
	Asked     money.Amount // what was still wanted
	Amount    money.Amount // what was placed
	Share     money.Amount // what is to be captured
	Captured  money.Amount
	LimitedBy code.Code // why Amount is less than Asked
	Payer     string    // masked number
	PayerName string    // masked name
	GivenUp   bool      // it did not answer in time; a hold that comes late is released, and it stands in Declines
	Claim     bool      // the home released it by force although it was being captured
	Deadline  time.Time // of the answer to the hold request
	Resend    time.Time // when the decision is sent again
	Wait      time.Duration
	Refunded  money.Amount // what is back of Captured
	Refunding money.Amount // what refunds under way may still return
	Earlier   bool         // of an attempt before the payment was completed: it gives nothing, and is not shown
	Unsecured bool         `record:"rare"` // the payer can spend what is held before it is captured
}

// Shortfall is what a leg that has ended misses of its share.
func (l *Leg) Shortfall() money.Amount {
	if l.State == LegCaptured || l.State == LegCaptureFailed {
		return l.Share.Less(l.Captured)
	}
	return 0
}

// isOpen reports whether an answer of the leg's home is still missing.
func (l *Leg) isOpen() bool { return !l.State.Final() }

// Payment is one payment at its origin.
type Payment struct {
	ID           string
	State        State
	Cause        Cause
	Amount       money.Amount // asked for by the platform
	Held         money.Amount // fixed once the holds are placed
	Confirmed    money.Amount
	AllowPartial bool
	AutoConfirm  bool
	Created      time.Time
	LegsBy       time.Time // no further leg is asked from then on
	DecideBy     time.Time
	Candidates   []Candidate // not asked yet
	Legs         []Leg
	Declines     []Decline
	CompleteBy   time.Time // an emergency that was declined can be completed before then; zero: never
	Lapsed       bool      // CompleteBy has passed, and what only a completion needs was dropped
}

// Action is what the origin asks of a leg's home.
type Action uint8

// The actions.
const (
	AskHold Action = iota + 1
	SendCapture
	SendRelease
)

// Effect is one message to be sent to the home of leg Legs[Leg].
type Effect struct {
	Do  Action
	Leg int
}

// HoldID is the id of the n-th hold (from 1) of a payment: known before it is asked for, the same on every repeat.
func HoldID(paymentID string, n int) string {
	return fmt.Sprintf("h%s-%d", strings.TrimPrefix(paymentID, "p"), n)
}

// Start asks the first payer. Candidates, Amount, DecideBy, CompleteBy and the flags are set by the caller.
func (p *Payment) Start(now time.Time) []Effect {
	p.Created = now
	p.Lapsed = !p.CompleteBy.IsZero() && !now.Before(p.CompleteBy)
	return p.beginAttempt(now)
}

// beginAttempt opens an attempt: its payers are asked one after the other.
func (p *Payment) beginAttempt(now time.Time) []Effect {
	p.State = Requested
	p.LegsBy = now.Add(LegsWait)
	if p.DecideBy.Before(p.LegsBy) {
		p.LegsBy = p.DecideBy
	}
	return p.askNext(now)
}

// OfHold is the payment that a hold's id belongs to, and whether the id has the form of one.
func OfHold(holdID string) (string, bool) {
	i := strings.LastIndexByte(holdID, '-')
	if i < 2 || holdID[0] != 'h' {
		return "", false
	}
	return "p" + holdID[1:i], true
}

// PlacedSum is what the placed legs hold now.
func (p *Payment) PlacedSum() money.Amount {
	var sum money.Amount
	for i := range p.Legs {
		if p.Legs[i].State == LegPlaced {
			sum += p.Legs[i].Amount
		}
	}
	return sum
}

// askNext asks the next payer, or ends the asking.
func (p *Payment) askNext(now time.Time) []Effect {
	left := p.Amount - p.PlacedSum()
	if left > 0 && len(p.Candidates) > 0 && p.countAsked() < LegsMax && now.Before(p.LegsBy) {
		c := p.Candidates[0]
		p.Candidates = p.Candidates[1:]
		deadline := now.Add(LegWait)
		if deadline.After(p.LegsBy) {
			deadline = p.LegsBy
		}
		p.Legs = append(p.Legs, Leg{
			HoldID: HoldID(p.ID, len(p.Legs)+1), GrantID: c.GrantID, Region: c.Region,
			State: LegRequested, Asked: left, Deadline: deadline,
		})
		return []Effect{{AskHold, len(p.Legs) - 1}}
	}
	p.Candidates = nil
	p.Held = p.PlacedSum()
	if p.Held == 0 || (left > 0 && !p.AllowPartial) {
		p.declineUnderfunded()
		p.Held = 0
		return p.releaseLegs(now, CauseShort)
	}
	p.State = Held
	if p.AutoConfirm {
		return p.captureLegs(now, p.Held)
	}
	return nil
}

// countAsked counts the payers asked in the present attempt.
func (p *Payment) countAsked() int {
	n := 0
	for i := range p.Legs {
		if !p.Legs[i].Earlier {
			n++
		}
	}
	return n
}

// declineUnderfunded adds a decline for each payer that could have paid only a part, with the limit that was the
// reason.
func (p *Payment) declineUnderfunded() {
	for i := range p.Legs {
		l := &p.Legs[i]
		if l.State != LegPlaced {
			continue
		}
		errCode := cmp.Or(l.LimitedBy, code.BalanceInsufficient)
		p.Declines = append(p.Declines, Decline{l.GrantID, l.Region, errCode})
	}
}

// releaseLegs sends a release to every leg that was asked and has not declined, whether it has answered or not.
func (p *Payment) releaseLegs(now time.Time, cause Cause) []Effect {
	p.State, p.Cause = Releasing, cause
	var effects []Effect
	for i := range p.Legs {
		if l := &p.Legs[i]; l.State == LegRequested || l.State == LegPlaced {
			effects = append(effects, p.releaseLeg(i, now))
		}
	}
	p.endIfComplete()
	return effects
}

func (p *Payment) releaseLeg(i int, now time.Time) Effect {
	l := &p.Legs[i]
	l.State = LegReleasing
	l.Wait = ResendFirst
	l.Resend = now.Add(l.Wait)
	return Effect{SendRelease, i}
}

// captureLegs shares amount over the placed legs, in their order, and releases those that are not needed.
func (p *Payment) captureLegs(now time.Time, amount money.Amount) []Effect {
	p.State, p.Confirmed = Capturing, amount
	left := amount
	var effects []Effect
	for i := range p.Legs {
		l := &p.Legs[i]
		if l.State != LegPlaced {
			continue
		}
		l.Share = min(left, l.Amount)
		left -= l.Share
		if l.Share == 0 {
			effects = append(effects, p.releaseLeg(i, now))
			continue
		}
		l.State = LegCapturing
		l.Wait = ResendFirst
		l.Resend = now.Add(l.Wait)
		effects = append(effects, Effect{SendCapture, i})
	}
	p.endIfComplete()
	return effects
}

// endIfComplete ends the payment once all legs that count have ended. A capture does not wait for legs that were given
// up or belong to an earlier attempt, since they pay nothing; a release waits for every leg.
func (p *Payment) endIfComplete() {
	for i := range p.Legs {
		l := &p.Legs[i]
		if l.isOpen() && (p.State == Releasing || !l.GivenUp && !l.Earlier) {
			return
		}
	}
	switch p.State {
	case Capturing:
		p.State = Captured
	case Releasing:
		p.State = p.Cause.finalState()
	case Requested, Held, Declined, Captured, Released, Expired:
	}
}

// IsOpen reports whether the payment is not final, or a leg is open.
func (p *Payment) IsOpen() bool {
	if !p.State.Final() {
		return true
	}
	for i := range p.Legs {
		if p.Legs[i].isOpen() {
			return true
		}
	}
	return false
}

// NextDeadline is when Expire has something to do; zero when nothing is open and the payment cannot be completed.
func (p *Payment) NextDeadline() time.Time {
	var wake time.Time
	add := func(t time.Time) {
		if !t.IsZero() && (wake.IsZero() || t.Before(wake)) {
			wake = t
		}
	}
	if p.State == Requested || p.State == Held {
		add(p.DecideBy)
	}
	if p.isCompletable() {
		add(p.CompleteBy)
	}
	for i := range p.Legs {
		switch l := &p.Legs[i]; l.State {
		case LegRequested:
			add(l.Deadline)
		case LegCapturing, LegReleasing:
			add(l.Resend)
		case LegPlaced, LegDeclined, LegCaptured, LegReleased, LegCaptureFailed:
		}
	}
	return wake
}

// Leg finds a leg by its hold; nil when there is none.
func (p *Payment) Leg(holdID string) *Leg {
	_, l := p.findLeg(holdID)
	return l
}

func (p *Payment) findLeg(holdID string) (int, *Leg) {
	for i := range p.Legs {
		if p.Legs[i].HoldID == holdID {
			return i, &p.Legs[i]
		}
	}
	return -1, nil
}
