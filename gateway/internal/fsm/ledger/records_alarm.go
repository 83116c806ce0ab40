package ledger

// This file has the record of a money alarm, and the commands that raise and resolve one.

import (
	"time"

	"gongji/federation"
	"gongji/gateway/internal/domain/money"
)

// AlarmRecord is a money alarm. There is one for each What and ID. It is kept after its resolution, so that the same
// finding does not open it again.
type AlarmRecord struct {
	What     string
	ID       string
	Peer     federation.Region // the other region, if there is one
	Amount   money.Amount      // the money in question; 0 if it is not known
	Raised   time.Time
	Resolved time.Time // zero while the alarm is open
	By       string    // the operator who resolved it
	Reason   string
}

// IsOpen reports whether nobody has resolved the alarm yet.
func (a *AlarmRecord) IsOpen() bool { return a.Resolved.IsZero() }

// RaiseAlarm stores an alarm for something that a leader found outside Apply. It does nothing if the alarm is already
// stored, open or resolved.
type RaiseAlarm struct {
	What   string
	ID     string
	Peer   federation.Region
	Amount money.Amount
}

// ResolveAlarm closes an open alarm. It moves no money.
type ResolveAlarm struct {
	What   string
	ID     string
	Reason string
	By     string
}
