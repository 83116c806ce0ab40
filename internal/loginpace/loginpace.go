// Package loginpace keeps a program from repeating a rejected password so often that the server locks the account.
package loginpace

import (
	"cmp"
	"context"
	"fmt"
	"sync"
	"time"
)

// The pause after a rejection triples from PauseMin to PauseMax.
const (
	PauseMin = 10 * time.Second
	PauseMax = 5 * time.Minute
)

// TurnMax is how long one login keeps the next one waiting, so that a lost connection does not block its server.
const TurnMax = 2 * time.Second

// Gate paces the logins with one password at one server. The zero value is open, and nil never closes. It is safe for
// concurrent use.
// Concurrent logins at one server begin TurnMax apart until the server has responded to one of them.
type Gate struct {
	Max time.Duration // replaces PauseMax unless it is 0

	mu        sync.Mutex
	rejection error
	pause     time.Duration
	next      time.Time
	hurried   bool // the present pause has had its extra attempt
	extra     bool // that attempt may begin

	accepted uint64          // counts the successful logins
	turn     <-chan struct{} // is closed when the login that goes first has ended
	endTurn  func()
}

// Enter returns the last rejection during a pause. Otherwise the caller may log in, reports the result with Reject or
// Accept if it gets one, and always calls the returned function afterward.
//
// Of concurrent callers, one goes first, and the others wait until ctx ends. They all enter as soon as the server has
// accepted the password. An earlier success does not count, because the password may have changed since then.
func (g *Gate) Enter(ctx context.Context) (func(), error) {
	if g == nil {
		return func() {}, nil
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	for before := g.accepted; g.rejection == nil && g.accepted == before; {
		if g.turn == nil {
			turn, end := context.WithTimeout(context.WithoutCancel(ctx), TurnMax)
			g.turn, g.endTurn = turn.Done(), end
			return end, nil
		}
		if err := g.awaitTurn(ctx); err != nil {
			return nil, fmt.Errorf("waiting for the server to respond to an earlier login: %w", err)
		}
	}
	return func() {}, g.checkPause()
}

// awaitTurn releases g.mu while it waits.
func (g *Gate) awaitTurn(ctx context.Context) error {
	turn := g.turn
	g.mu.Unlock()
	select {
	case <-turn:
	case <-ctx.Done():
	}
	g.mu.Lock()
	err := ctx.Err()
	if err == nil && g.turn == turn {
		g.turn = nil
	}
	return err
}

// checkPause lets only one caller enter at the end of a pause.
func (g *Gate) checkPause() error {
	switch now := time.Now(); {
	case g.rejection == nil:
	case !now.Before(g.next):
		g.pause = min(3*g.pause, cmp.Or(g.Max, PauseMax))
		g.next, g.hurried, g.extra = now.Add(g.pause), false, false
	case g.extra:
		g.extra = false
	default:
		return g.rejection
	}
	return nil
}

// Reject records that the server has rejected the password.
func (g *Gate) Reject(cause error) {
	if g == nil {
		return
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.rejection == nil {
		g.pause, g.next, g.hurried, g.extra = PauseMin, time.Now().Add(PauseMin), false, false
	}
	g.rejection = cause
}

// Accept opens the gate.
func (g *Gate) Accept() {
	if g == nil {
		return
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	g.rejection = nil
	g.accepted++
	if g.endTurn != nil {
		g.endTurn()
	}
}

// Hurry allows one extra attempt in each pause, for a caller that has a reason to expect another result.
func (g *Gate) Hurry() {
	if g == nil {
		return
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	if !g.hurried {
		g.hurried, g.extra = true, true
	}
}
