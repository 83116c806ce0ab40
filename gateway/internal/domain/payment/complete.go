package payment

// This file completes an emergency payment. A patient may be treated before any relative has created a grant, so
// the payment is declined at first. To complete it means to attempt it again with the grants that exist by then.

import (
	"time"

	"gongji/gateway/internal/domain/code"
)

// Completion has the terms of a new attempt, which replace those of the previous attempt.
type Completion struct {
	Candidates  []Candidate // Candidates are the grants that can be used now, in their order of use.
	Declines    []Decline   // Declines are the grants from which no hold may be requested.
	DecideBy    time.Time   // DecideBy is the new deadline for the platform's decision.
	AutoConfirm bool
}

// isUnfunded reports whether too little could be held. Such a payment is either declined, or still releasing its holds.
func (p *Payment) isUnfunded() bool {
	return p.State == Declined || (p.State == Releasing && p.Cause == CauseShort)
}

// isCompletable reports whether the payment is an unfunded emergency payment that has not lapsed. Unlike
// CheckCompletable, it does not compare CompleteBy with the current time.
func (p *Payment) isCompletable() bool { return p.isUnfunded() && !p.CompleteBy.IsZero() && !p.Lapsed }

// CompletableUntil returns the deadline for a new attempt. It returns the zero time unless the payment is a declined
// emergency payment that has not lapsed.
func (p *Payment) CompletableUntil() time.Time {
	if !p.isCompletable() {
		return time.Time{}
	}
	return p.CompleteBy
}

// CheckCompletable returns an empty code if the payment can be completed now. It returns expired if the period that the
// region allows has ended. It returns wrong_state if the payment is not a declined emergency payment, or if another
// attempt could exceed LegsKept.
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

// Complete starts a new attempt. The earlier legs stay recorded, so that their releases continue and their hold IDs are
// never reused. The declines of the earlier attempts are discarded. If the attempt is rejected, Complete returns an
// error code and changes nothing.
func (p *Payment) Complete(now time.Time, c Completion) ([]Effect, code.Code) {
	if rejection := p.CheckCompletable(now); rejection != "" {
		return nil, rejection
	}
	for i := range p.Legs {
		p.Legs[i].Earlier = true
	}
	p.Cause = CauseNone
	p.Held = 0
	p.Candidates = c.Candidates
	p.Declines = c.Declines
	p.DecideBy = c.DecideBy
	p.AutoConfirm = c.AutoConfirm
	return p.beginAttempt(now), ""
}
