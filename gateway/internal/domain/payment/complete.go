package payment

import (
	"time"

	"gongji/gateway/internal/domain/code"
)

// This file completes an emergency that was declined, by grants made afterwards.

// Completion is a new attempt at an emergency that was declined: who may be asked now, and until when the
// platform decides.
type Completion struct {
	Candidates  []Candidate
	Declines    []Decline // grants that may not be asked
	DecideBy    time.Time
	AutoConfirm bool
}

// isUnfunded reports whether too little was held: the payment is declined, or is still releasing what was held.
func (p *Payment) isUnfunded() bool {
	return p.State == Declined || p.State == Releasing && p.Cause == CauseShort
}

// isCompletable reports whether the payment can be completed before CompleteBy.
func (p *Payment) isCompletable() bool { return p.isUnfunded() && !p.CompleteBy.IsZero() && !p.Lapsed }

// CompletableUntil is until when the payment can be completed, the zero time if it cannot.
func (p *Payment) CompletableUntil() time.Time {
	if !p.isCompletable() {
		return time.Time{}
	}
	return p.CompleteBy
}

// CheckCompletable returns why the payment cannot be completed now: wrong_state for what is no declined emergency, or
// was attempted too often; expired when the region's window has closed; empty if it can.
func (p *Payment) CheckCompletable(now time.Time) code.Code {
	switch {
	case !p.isUnfunded() || p.CompleteBy.IsZero():
		return code.WrongState
	case p.Lapsed || !now.Before(p.CompleteBy):
		return code.Expired
	case len(p.Legs)+LegsMax > LegsKept:
		return code.WrongState
	}
	return ""
}

// Complete asks again. The earlier legs stay recorded and go on releasing, and their hold ids are not used again; the
// declines are those of the new attempt. It returns the refusing code, or the effects.
func (p *Payment) Complete(now time.Time, c Completion) ([]Effect, code.Code) {
	if code := p.CheckCompletable(now); code != "" {
		return nil, code
	}
	for i := range p.Legs {
		p.Legs[i].Earlier = true
	}
	p.Cause, p.Held = CauseNone, 0
	p.Candidates, p.Declines = c.Candidates, c.Declines
	p.DecideBy, p.AutoConfirm = c.DecideBy, c.AutoConfirm
	return p.beginAttempt(now), ""
}
