package admission

// This file limits the holds of one grant. A core system serves one account's calls in turn, so a few payments at once
// can time out even if the region is idle.

import (
	"context"
	"time"
)

const (
	accountFirst = 2 // places, until a hold has shown how fast the account is
	// accountTarget is the time in which all admitted holds of an account should end. Their captures add half as much.
	accountTarget = 1500 * time.Millisecond
)

// accountLimit is the limit of one grant.
type accountLimit struct {
	*limit

	ended int // holds
}

// accountTurn is a place in the limit of one grant. Its methods need Gate.mu, and do nothing if it is nil.
type accountTurn struct {
	limit       *accountLimit
	endedBefore int // its hold began
}

// awaitAccount waits for a place in the limit of a hold's grant. It returns nil for other requests. g.mu must be held.
func (g *Gate) awaitAccount(ctx context.Context, r Request, by time.Time) (*accountTurn, error) {
	if r.Step != Hold || r.Subject == "" {
		return nil, nil //nolint:nilnil // no place is needed
	}
	region, l := g.limitOf(key{step: Hold, region: r.Region}, time.Now()), g.accounts[r.Subject]
	if l == nil {
		l = &accountLimit{limit: newLimit(tuning{first: accountFirst, noReserve: true})}
		g.accounts[r.Subject] = l
	}
	if err := g.awaitTurn(ctx, l.limit, r, by); err != nil {
		g.forgetAccount(r)
		if ctx.Err() == nil && region.isSilent(time.Now()) {
			return nil, ErrSilent
		}
		return nil, err
	}
	return &accountTurn{limit: l}, nil
}

// noteTime sets the limit to the number of holds that fit into the target, at the rate at which they ended during this
// one. The limit at most doubles, because a fast decline may not have reached the core system.
func (t *accountTurn) noteTime(took time.Duration) {
	if t != nil {
		t.limit.ended++
		fit := float64(t.limit.ended-t.endedBefore) * float64(accountTarget) / float64(max(took, time.Millisecond))
		t.limit.places = min(max(fit, 1), 2*t.limit.places, tuningOf(Hold).most)
	}
}

// noteAbandoned halves the limit if a hold was already too slow when its client gave up.
func (t *accountTurn) noteAbandoned(took time.Duration) {
	if t != nil && took > accountTarget {
		t.limit.places = max(t.limit.places/2, 1)
	}
}

func (g *Gate) leaveAccount(t *accountTurn, r Request, now time.Time) {
	if t != nil {
		t.limit.release(r.Platform, false, now)
		t.limit.admitWaiting(now)
		g.forgetAccount(r)
	}
}

func (g *Gate) forgetAccount(r Request) {
	if l := g.accounts[r.Subject]; l != nil && len(l.shares) == 0 {
		delete(g.accounts, r.Subject)
	}
}
