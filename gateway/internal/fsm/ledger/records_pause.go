package ledger

// This file has the commands by which operators pause payments and hurry what waits, and the record of pauses.

import (
	"slices"
	"time"

	"gongji/federation"
	"gongji/gateway/internal/fsm/state"
)

// Pause stops new holds with a peer; with this region itself, all new holds. It is the command and what is kept of it.
type Pause struct {
	Region federation.Region
	By     string
	Reason string
	Since  time.Time // set when it is applied
}

// PausesRecord has at most one pause for each member, oldest first.
type PausesRecord struct{ List []Pause }

// Reopen ends a pause. Since names it, so that an approval that comes late does not end a later one.
type Reopen struct {
	Region federation.Region
	Since  time.Time
}

// AskAgain asks the origin of a hold in doubt at once.
type AskAgain struct{ HoldID string }

// RetryRefund repeats at once what an open refund waits for in this region: the request to a home, or the call to the
// core system.
type RetryRefund struct{ RefundID string }

// MetaPauses is the key of the PausesRecord under state.KeyMeta.
const MetaPauses = "pauses"

// IsPaused reports whether operators have stopped new holds with a region, or with all.
func (f InForce) IsPaused(with federation.Region) bool {
	return slices.ContainsFunc(f.Pauses, func(p Pause) bool { return p.Region == with || p.Region == f.Self })
}

// Pauses lists those in force, oldest first.
func (v View) Pauses() ([]Pause, error) {
	r, err := state.Value[PausesRecord](v.State, state.KeyMeta, MetaPauses)
	return r.List, err
}
