package admin

// This file has the types of GET /admin/v1/overview, of its events, and of the way into the console.

import "time"

// Level says how something stands.
type Level string

// The levels.
const (
	LevelGood    Level = "good"
	LevelWarn    Level = "warn"
	LevelDown    Level = "down"
	LevelOff     Level = "off" // not meant to work: a pair that is not open
	LevelUnknown Level = "unknown"
)

// Judgement is a level with its reason.
type Judgement struct {
	Level Level     `json:"level"`
	Why   Words     `json:"why"`
	Since time.Time `json:"since,omitzero"` // it has been so at least since then
}

// Overview is how a region is, as far as one node can find out. It names no insured person.
type Overview struct {
	Region     string      `json:"region"`
	Name       string      `json:"name"`
	Node       string      `json:"node"` // that answers
	At         time.Time   `json:"at"`
	StateAt    time.Time   `json:"state_at,omitzero"` // of the last entry that this node has applied
	Leader     string      `json:"leader"`            // empty: none
	Pay        Judgement   `json:"pay"`               // whether citizens can pay inside the region
	Kafka      Judgement   `json:"kafka"`
	Core       Judgement   `json:"core"`
	Paused     bool        `json:"paused"`
	Troubles   []Trouble   `json:"troubles"` // what comes first stands first
	Neighbours []Neighbour `json:"neighbours"`
	Nodes      []NodeState `json:"nodes"`
	Ends       []End       `json:"ends"` // soonest first
	Open       int         `json:"open"` // as in Work
	Overdue    int         `json:"overdue"`
	// Alarms counts the open money alarms. OldestAlarms lists the first 20 of them.
	Alarms       int        `json:"alarms"`
	OldestAlarms []WorkItem `json:"oldest_alarms,omitempty"`
	// Requested has the paths of the first 100 approval requests that are waiting.
	Requested []string `json:"requested,omitempty"`
	// Sampled: not all payments were read for Traffic. HeldCut: not all holds were added up.
	Sampled bool `json:"sampled"`
	HeldCut bool `json:"held_cut"`

	Recovery *RecoveryState `json:"recovery,omitempty"` // nil if the region has never been restored
	Today    *Today         `json:"today,omitempty"`    // nil if the state could not be read
	// NodeProblems has the troubles that concern a node's machine or settings, by the node's ID.
	NodeProblems map[string][]Judgement `json:"node_problems,omitempty"`
}

// Trouble is something that wants a person.
type Trouble struct {
	Code    string    `json:"code"`
	Level   Level     `json:"level"`
	Title   Words     `json:"title"`
	Means   Words     `json:"means"`
	Who     Words     `json:"who"`
	Do      Words     `json:"do"`
	Seen    string    `json:"seen,omitempty"` // what the node has reported
	Since   time.Time `json:"since,omitzero"`
	Command string    `json:"command,omitempty"`
	Page    string    `json:"page"`   // of the console
	Manual  string    `json:"manual"` // a page below docs/operations, with an optional #heading

	// Contacts are those of the first five peers to call. It is a pointer, so that a Trouble stays comparable.
	Contacts *[]Contact `json:"contacts,omitempty"`
}

// ListContacts returns the duty contacts, if there are any.
func (t Trouble) ListContacts() []Contact {
	if t.Contacts == nil {
		return nil
	}
	return *t.Contacts
}

// Contact is the duty contact that a region lists in the directory.
type Contact struct {
	Region string `json:"region"`
	Name   string `json:"name"` // of the region
	Text   string `json:"text"`
}

// Neighbour is another region.
type Neighbour struct {
	Region   string    `json:"region"`
	Name     string    `json:"name"`
	Pay      Judgement `json:"pay"`
	Fault    string    `json:"fault,omitempty"` // them, kafka, us, or unclear
	Pair     string    `json:"pair"`            // open, paused by this region's operators, or closed
	Heard    time.Time `json:"heard,omitzero"`
	Waiting  uint64    `json:"waiting"`   // messages that it has not confirmed
	HeldHere string    `json:"held_here"` // of this region's payers, for bills there
	HeldAway string    `json:"held_away"` // of its payers, for bills here
	Traffic  Traffic   `json:"traffic"`
	Route    string    `json:"route,omitempty"` // as in Link
	Province Words     `json:"province,omitzero"`
	Contact  string    `json:"contact,omitempty"` // its duty contact
}

// Traffic is what became of this region's requests for holds at a neighbour in the last hour.
// The mean covers payments with one payer, from their creation to the response of the payer's region.
type Traffic struct {
	AnswerMS   int64     `json:"answer_ms"`    // the mean; 0 without an answer
	LastWeekMS int64     `json:"last_week_ms"` // in the same hour a week ago
	Declines   []Decline `json:"declines,omitempty"`
	Points     []Point   `json:"points,omitempty"` // of the last three hours, for at most FewPeersMax neighbours
}

// Point has the mean times of five minutes; 0 without an answer.
type Point struct {
	At         time.Time `json:"at"`
	AnswerMS   int64     `json:"answer_ms"`
	LastWeekMS int64     `json:"last_week_ms"`
}

// Decline counts the holds that were not given for one reason.
type Decline struct {
	Code  string `json:"code"`
	Words Words  `json:"words"`
	Count int    `json:"count"`
}

// NodeState is one node of the region.
type NodeState struct {
	ID      string     `json:"id"`
	Admin   string     `json:"admin,omitempty"`
	Site    string     `json:"site,omitempty"`
	State   Judgement  `json:"state"`
	Restart Judgement  `json:"restart"` // whether it is safe to restart it now
	Lag     uint64     `json:"lag"`     // in entries
	Facts   *NodeFacts `json:"facts"`   // nil if it has not told them
}

// NodeFacts are what a node says of itself.
type NodeFacts struct {
	Version       string    `json:"version"`
	Draining      bool      `json:"draining"`
	ClockOffsetMS int64     `json:"clock_offset_ms"`
	DiskFreeBytes uint64    `json:"disk_free_bytes"`
	DiskPercent   int       `json:"disk_percent"`
	DiskDays      *int      `json:"disk_days"` // until it is full, at most 366; nil: not measured long enough
	Started       time.Time `json:"started"`
	StartCause    Words     `json:"start_cause"`
}

// End is something that ends on a known day.
type End struct {
	Kind  Words     `json:"kind"`
	Name  string    `json:"name"`
	At    time.Time `json:"at"`
	Level Level     `json:"level"`
	Do    Words     `json:"do"`
}

// ConsoleCode lets one browser into a session: once, within a minute, at the node that gave it.
type ConsoleCode struct {
	Code string `json:"code"`
}
