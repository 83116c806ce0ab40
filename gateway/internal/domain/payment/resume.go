package payment

import "time"

// Resume restarts the timeouts of the hold requests when the visit region gets a new leader. Without a leader, the
// region neither sent requests nor read responses, so that time must not count against the payers' regions. DecideBy
// does not change. Resume reports whether the payment was waiting for a response and had not reached DecideBy.
func (p *Payment) Resume(now time.Time) bool {
	if p.State != Requested || !now.Before(p.DecideBy) {
		return false
	}
	remaining := p.DecideBy.Sub(now)
	p.LegsBy = now.Add(min(LegsWait, remaining))
	for i := range p.Legs {
		if l := &p.Legs[i]; l.State == LegRequested {
			l.Deadline = now.Add(min(LegWait, remaining))
		}
	}
	return true
}
