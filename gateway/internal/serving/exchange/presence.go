package exchange

import (
	"sync"
	"time"
)

// absentAfter is well above watchEvery, at which a leader shows its presence, and below the time of a query.
const absentAfter = 2500 * time.Millisecond

// presence knows since when a leader has been running without a break. One that was frozen still takes itself for the
// leader for a moment, and must not take its own absence for the silence of its peers. Safe for concurrent use.
type presence struct {
	mu          sync.Mutex
	since, last time.Time
}

// noteTime notes that the leader runs now, and returns since when it has.
func (p *presence) noteTime(now time.Time) time.Time {
	p.mu.Lock()
	defer p.mu.Unlock()
	if now.Sub(p.last) > absentAfter {
		p.since = now
	}
	p.last = now
	return p.since
}

// restart notes a break that lasts until now.
func (p *presence) restart(now time.Time) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.since = now
}
