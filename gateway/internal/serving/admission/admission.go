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
	Log       Step = iota // this region's work until the payment is in its log
	LookUp                // the query to the beneficiary's region
	Hold                  // the hold in a payer's region
	Premium               // a hold for a premium, which yields to the holds of patients
	handshake             // see PaceHandshakes
)

// Errors of Take.
var (
	// ErrFull means that no place became free in time.
	ErrFull = errors.New("admission: too many payments are in progress")
	// ErrSilent replaces ErrFull if the region has stopped responding to the step. That is an outage, not an overload.
	ErrSilent = errors.New("admission: the region does not respond")
)

// Request asks for a place.
type Request struct {
	Step     Step
	Region   federation.Region // empty for the step Log
	Platform string
	// Subject names the grant or the person, without personal data. It may be empty. A core system serves one account's
	// calls in turn, so a subject that is busy or locked must not use the places of the others.
	Subject string
}

// subjectMax is how many requests of one subject use the ordinary limit. The others share a second one.
const subjectMax = 4

// key names one limit.
type key struct {
	step     Step
	region   federation.Region
	repeated bool
}

// Gate has the limits of one node. The zero value is ready for use. It is safe for concurrent use.
type Gate struct {
	mu       sync.Mutex
	limits   map[key]*limit           // at most six for each member of the federation, and one more
	subjects map[string]int           // how many requests of each run or wait
	accounts map[string]*accountLimit // of the grants that have a hold running or waiting

	uncrowded time.Time // when a handshake last found few others waiting
}

// limitOf returns a limit. g.mu must be held.
func (g *Gate) limitOf(k key, now time.Time) *limit {
	l := g.limits[k]
	if l == nil {
		if g.limits == nil {
			g.limits, g.subjects, g.accounts = map[key]*limit{}, map[string]int{}, map[string]*accountLimit{}
		}
		l = newLimit(tuningOf(k.step))
		g.limits[k] = l
	}
	l.forgetIfIdle(now)
	return l
}

func (g *Gate) keyOf(r Request) key {
	return key{r.Step, r.Region, r.Step != Premium && g.subjects[r.Subject] >= subjectMax}
}

// register counts a request for its subject, and returns its limit. g.mu must be held.
func (g *Gate) register(r Request, now time.Time) *limit {
	l := g.limitOf(g.keyOf(r), now)
	if r.Subject != "" {
		g.subjects[r.Subject]++
	}
	return l
}

func (g *Gate) unregister(r Request) {
	if g.subjects[r.Subject]--; g.subjects[r.Subject] <= 0 {
		delete(g.subjects, r.Subject)
	}
}

// Take waits for a place until a deadline. The errors are ErrFull, ErrSilent and that of the context.
func (g *Gate) Take(ctx context.Context, r Request, by time.Time) (*Place, error) {
	g.mu.Lock()
	defer g.mu.Unlock()
	account, err := g.awaitAccount(ctx, r, by)
	if err != nil {
		return nil, err
	}
	l := g.register(r, time.Now())
	if err = g.awaitTurn(ctx, l, r, by); err != nil {
		g.unregister(r)
		g.leaveAccount(account, r, time.Now())
		return nil, err
	}
	p := g.newPlace(l, r)
	if p.account = account; account != nil {
		account.endedBefore = account.limit.ended
	}
	return p, nil
}

// awaitTurn releases g.mu while it waits. A premium does not wait for a silent region, because that would delay the
// premiums of the others.
func (g *Gate) awaitTurn(ctx context.Context, l *limit, r Request, by time.Time) error {
	now := time.Now()
	if l.isQueueFull(r.Platform, now) {
		return l.reject(now)
	}
	turn := l.enqueue(r.Platform)
	defer l.dequeue(r.Platform, turn)
	for l.admitWaiting(now); !turn.admitted; l.admitWaiting(now) {
		if ctx.Err() != nil {
			return ctx.Err()
		}
		if !now.Before(by) || r.Step == Premium && l.isSilent(now) {
			return l.reject(now)
		}
		wait := by.Sub(now)
		if r.Step == Premium {
			wait = min(wait, pausePoll)
		}
		g.mu.Unlock()
		turn.await(ctx, wait)
		g.mu.Lock()
		now = time.Now()
	}
	return nil
}

// Force takes a place even if none is free. It is for a later payer of a payment that is already in the log.
func (g *Gate) Force(r Request) *Place {
	g.mu.Lock()
	defer g.mu.Unlock()
	l := g.register(r, time.Now())
	l.occupy(l.shareOf(r.Platform), true)
	p := g.newPlace(l, r)
	p.forced = true
	return p
}

// IsOverdrawn reports whether a platform must not begin payments that may need Force for this request.
func (g *Gate) IsOverdrawn(r Request) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	l := g.limits[g.keyOf(r)]
	return l != nil && l.isOverdrawn(r.Platform) && !l.isSilent(time.Now())
}

// Rejects reports whether Take would reject a platform's request for the step Log without waiting.
func (g *Gate) Rejects(platform string) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	now := time.Now()
	l := g.limitOf(key{step: Log}, now)
	full := l.isQueueFull(platform, now)
	if full {
		l.rejected = now
	}
	return full
}

// Place is the permission to perform one step. The first call of Done, TimedOut, Leave or Discard frees it, and
// later calls do nothing. They also do nothing on a nil Place.
type Place struct {
	gate    *Gate
	limit   *limit
	account *accountTurn
	request Request
	began   time.Time
	alone   bool        // so few steps were in progress that this one had no queue ahead of it
	lease   *time.Timer // nil if the step has no lease
	forced  bool
	vacated bool
	ended   bool
}

// newPlace returns a place that has been counted. g.mu must be held.
func (g *Gate) newPlace(l *limit, r Request) *Place {
	p := &Place{gate: g, limit: l, request: r, began: time.Now(), alone: l.running <= aloneMax}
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
		delete(l.locked, p.request.Subject)
		l.noteResponse(now.Sub(p.began), p.alone, now)
		p.account.noteTime(now.Sub(p.began))
	})
}

// TimedOut reports that the step has ended without a response.
func (p *Place) TimedOut() {
	p.end(func(l *limit, now time.Time) {
		l.noteTimeout(now.Sub(p.began), p.request.Subject, now)
		p.account.noteTime(now.Sub(p.began))
	})
}

// Leave reports that nobody waits for the response anymore. The time counts only if it is too long already, so that
// clients with short timeouts do not hide an overload. The step Log may have waited for a peer, so its time never does.
func (p *Place) Leave() {
	p.end(func(l *limit, now time.Time) {
		if took := now.Sub(p.began); l.lease == 0 && took > l.target() && l.noteLocked(p.request.Subject) {
			l.adapt(took, now)
		}
		p.account.noteAbandoned(now.Sub(p.began))
	})
}

// Discard frees the place without changing any limit, for a step that a fault of this node has delayed.
func (p *Place) Discard() { p.end(func(*limit, time.Time) {}) }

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
	p.gate.unregister(p.request)
	now := time.Now()
	note(p.limit, now)
	p.vacate(now)
	p.gate.leaveAccount(p.account, p.request, now)
}

// vacate lets the next request in. gate.mu must be held.
func (p *Place) vacate(now time.Time) {
	if !p.vacated {
		p.vacated = true
		p.limit.release(p.request.Platform, p.forced, now)
	}
	p.limit.admitWaiting(now)
}
