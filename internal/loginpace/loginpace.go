// Package loginpace keeps a program from repeating a rejected password so often that the server locks the account.
package loginpace

import (
	"cmp"
	"sync"
	"time"
)

// The pause after a rejection triples from PauseMin to PauseMax.
const (
	PauseMin = 10 * time.Second
	PauseMax = 5 * time.Minute
)

// Gate paces the logins with one password at one server. The zero value is open, and nil never closes. It is safe for
// concurrent use.
type Gate struct {
	Max time.Duration // replaces PauseMax unless it is 0

	mu        sync.Mutex
	rejection error
	pause     time.Duration
	next      time.Time
	hurried   bool // the present pause has had its extra attempt
	extra     bool // that attempt may begin
}

// Enter returns the last rejection during a pause. Otherwise the caller may log in, and reports the result with
// Reject or Accept. Only one caller enters at the end of a pause.
func (g *Gate) Enter() error {
	if g == nil {
		return nil
	}
	g.mu.Lock()
	defer g.mu.Unlock()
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
