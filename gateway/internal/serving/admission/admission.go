// Package admission limits the new payments that a leader works on, so that overload delays none of them beyond its
// timeouts. The excess waits briefly and is then rejected, before it costs a log entry.
//
// A payment needs a place for each Step. Every step has its own limit, and the steps that depend on a region have one
// for each region, so a slow region closes no other. A limit follows the time that its step takes: it grows while the
// step is faster than its target, and shrinks while it is slower. Platforms share each limit fairly.
//
// The limits exist only in the leader's memory, and decide nothing about money.
package admission

import (
	"context"
	"errors"
	"sync"
	"time"

	"gongji/federation"
)

// Step is a part of a new payment that can be overloaded.
type Step uint8

// The steps.
const (
	Log     Step = iota // this region's work until the payment is in its log
	LookUp              // the query to the beneficiary's region
	Hold                // the hold in a payer's region
	Premium             // a hold for a premium, which yields to the holds of patients
	// repeatedHold replaces Hold for a grant that has grantHoldsMax others. A core system serves one account's calls in
	// turn, so a busy or locked account must not use the places of the others.
	repeatedHold
)

const grantHoldsMax = 4

// Errors of Take.
var (
	// ErrFull means that no place became free in time.
	ErrFull = errors.New("admission: too many payments are in progress")
	// ErrSilent replaces ErrFull if the region has stopped responding to the step. That is an outage, not an overload.
	ErrSilent = errors.New("admission: the region does not respond")
)

// Key names one limit. The step Log has no region.
type Key struct {
	Step   Step
	Region federation.Region
}

// Gate has the limits of one node. The zero value is ready for use. It is safe for concurrent use.
type Gate struct {
	mu     sync.Mutex
	limits map[Key]*limit // at most four for each member of the federation, and one more
	grants map[string]int // how many holds of each run or wait
}

// limitOf returns a limit. g.mu must be held.
func (g *Gate) limitOf(key Key, now time.Time) *limit {
	l := g.limits[key]
	if l == nil {
		if g.limits == nil {
			g.limits = map[Key]*limit{}
		}
		l = newLimit(tuningOf(key.Step))
		g.limits[key] = l
	}
	l.forgetIfIdle(now)
	return l
}

// Take waits for a place until a deadline. The errors are ErrFull, ErrSilent and that of the context.
func (g *Gate) Take(ctx context.Context, key Key, platform string, by time.Time) (*Place, error) {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.take(ctx, key, platform, by)
}

// TakeForGrant is Take for a hold on a grant.
func (g *Gate) TakeForGrant(ctx context.Context, key Key, grant, platform string, by time.Time) (*Place, error) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.countGrant(grant, 1) > grantHoldsMax && key.Step == Hold {
		key.Step = repeatedHold
	}
	place, err := g.take(ctx, key, platform, by)
	if err == nil {
		place.grant = grant
		return place, nil
	}
	g.countGrant(grant, -1)
	return nil, err
}

// countGrant changes the number of a grant's holds, and returns it. g.mu must be held.
func (g *Gate) countGrant(grant string, change int) int {
	if g.grants == nil {
		g.grants = map[string]int{}
	}
	if g.grants[grant] += change; g.grants[grant] == 0 {
		delete(g.grants, grant)
	}
	return g.grants[grant]
}

// take releases g.mu while it waits.
func (g *Gate) take(ctx context.Context, key Key, platform string, by time.Time) (*Place, error) {
	now := time.Now()
	l := g.limitOf(key, now)
	if l.isQueueFull(platform, now) {
		return nil, l.reject(now)
	}
	turn := l.enqueue(platform)
	defer l.dequeue(platform, turn)
	for l.admitWaiting(now); !turn.admitted; l.admitWaiting(now) {
		if ctx.Err() != nil {
			return nil, ctx.Err()
		}
		if !now.Before(by) {
			return nil, l.reject(now)
		}
		g.mu.Unlock()
		turn.await(ctx, min(by.Sub(now), pausePoll))
		g.mu.Lock()
		now = time.Now()
	}
	return g.newPlace(l, platform, now), nil
}

// Force takes a place even if none is free. It is for a later payer of a payment that is already in the log.
func (g *Gate) Force(key Key, platform string) *Place {
	g.mu.Lock()
	defer g.mu.Unlock()
	now := time.Now()
	l := g.limitOf(key, now)
	l.occupy(l.shareOf(platform))
	return g.newPlace(l, platform, now)
}

// IsOverdrawn reports whether forced places exceed the limit of a region that still responds.
func (g *Gate) IsOverdrawn(key Key) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	l := g.limits[key]
	return l != nil && float64(l.running) > l.ceiling()+1 && !l.isSilent(time.Now())
}

// Rejects reports whether Take would reject a platform's request for the step Log without waiting.
func (g *Gate) Rejects(platform string) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	now := time.Now()
	l := g.limitOf(Key{Step: Log}, now)
	full := l.isQueueFull(platform, now)
	if full {
		l.rejected = now
	}
	return full
}

// Place is the permission to perform one step. The first call of Done, TimedOut or Leave frees it, and later calls do
// nothing. They also do nothing on a nil Place.
type Place struct {
	gate     *Gate
	limit    *limit
	platform string
	grant    string // empty unless TakeForGrant has counted it
	began    time.Time
	alone    bool        // so few steps were in progress that this one had no queue ahead of it
	lease    *time.Timer // nil if the step has no lease
	vacated  bool
	ended    bool
}

// newPlace returns a place that has been counted. g.mu must be held.
func (g *Gate) newPlace(l *limit, platform string, now time.Time) *Place {
	p := &Place{gate: g, limit: l, platform: platform, began: now, alone: l.running <= aloneMax}
	if l.lease > 0 {
		p.lease = time.AfterFunc(l.lease, func() {
			g.mu.Lock()
			defer g.mu.Unlock()
			p.vacate(time.Now())
		})
	}
	return p
}

// Restart leaves the time until now out of the step's duration.
func (p *Place) Restart() { p.began = time.Now() }

// Done reports that the step has its response.
func (p *Place) Done() {
	p.end(func(l *limit, now time.Time) {
		delete(l.locked, p.grant)
		l.noteResponse(now.Sub(p.began), p.alone, now)
	})
}

// TimedOut reports that the step has ended without a response.
func (p *Place) TimedOut() {
	p.end(func(l *limit, now time.Time) { l.noteTimeout(now.Sub(p.began), p.grant, now) })
}

// Leave reports that nobody waits for the response anymore. The time counts only if it is too long already, so that
// clients with short timeouts do not hide an overload. The step Log may have waited for a peer, so its time never does.
func (p *Place) Leave() {
	p.end(func(l *limit, now time.Time) {
		if took := now.Sub(p.began); l.lease == 0 && took > l.target() {
			l.adapt(took, now)
		}
	})
}

func (p *Place) end(note func(l *limit, now time.Time)) {
	if p == nil {
		return
	}
	p.gate.mu.Lock()
	defer p.gate.mu.Unlock()
	if p.ended {
		return
	}
	if p.ended = true; p.lease != nil {
		p.lease.Stop()
	}
	if p.grant != "" {
		p.gate.countGrant(p.grant, -1)
	}
	now := time.Now()
	note(p.limit, now)
	p.vacate(now)
}

// vacate lets the next request in. gate.mu must be held.
func (p *Place) vacate(now time.Time) {
	if !p.vacated {
		p.vacated = true
		p.limit.release(p.platform, now)
	}
	p.limit.admitWaiting(now)
}
