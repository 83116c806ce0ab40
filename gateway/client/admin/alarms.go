package admin

// This file has the types of money alarms. Any role may read them, also without a leader:
//
//	GET /admin/v1/alarms               → Work, with the open alarms only
//	GET /admin/v1/alarms/{what}/{id}   → Alarm, open or resolved
//
// Resolving one needs the role operator and a reason in ReasonHeader. The response is 204:
//
//	POST /admin/v1/alarms/{what}/{id}/resolve
//
// A slash in an id is written as %2F.

import "time"

// KindAlarm is the Kind of a WorkItem that is an open money alarm. Its State is the alarm's kind, such as shortfall.
// Later versions may add kinds of alarms.
const KindAlarm = "alarm"

// KindIrregular is the Kind of a WorkItem that is an open irregular item without an open alarm. Its ID is the hold, and
// its State is the item's kind.
const KindIrregular = "irregular"

// Alarm is a money alarm. It names no insured person.
type Alarm struct {
	What     string    `json:"what"`
	ID       string    `json:"id"`
	Peer     string    `json:"peer,omitempty"`
	Amount   string    `json:"amount,omitempty"`
	Raised   time.Time `json:"raised"`
	Cause    Words     `json:"cause"`
	Next     *Step     `json:"next"` // nil once it is resolved
	Resolved time.Time `json:"resolved,omitzero"`
	By       string    `json:"by,omitempty"`
	Reason   string    `json:"reason,omitempty"`
}
