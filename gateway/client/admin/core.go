package admin

// Core is how the system that keeps a region's accounts is, seen from one node.
type Core struct {
	Kind string `json:"kind"` // adapter.kind
	// State is CoreAnswers or CoreAway. Of a core system outside it is empty, unless the call has ?core=ask.
	State string `json:"state,omitempty"`
	Cause string `json:"cause,omitempty"` // of CoreAway
}

// States of a Core.
const (
	CoreAnswers = "answers"
	CoreAway    = "away"
)
