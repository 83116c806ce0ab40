package payment

import "time"

// Resume gives the payers' homes their time anew, since this region was without a leader, and so has neither sent
// requests nor read answers. DecideBy stays. It reports whether the payment was waiting for an answer.
func (p *Payment) Resume(now time.Time) bool {
	if p.State != Requested || !now.Before(p.DecideBy) {
		return false
	}
	left := p.DecideBy.Sub(now)
	p.LegsBy = now.Add(min(LegsWait, left))
	for i := range p.Legs {
		if l := &p.Legs[i]; l.State == LegRequested {
			l.Deadline = now.Add(min(LegWait, left))
		}
	}
	return true
}
