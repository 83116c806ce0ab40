package consensus

// This file describes the members of a group, for those who change them.

import "errors"

// ErrOlderMember: the node answers, but its program does not know the call.
var ErrOlderMember = errors.New("consensus: the node runs an older program")

// Member is one member of a group, as the log has it.
type Member struct {
	ID    string
	Addr  string // host:port that the others dial
	Voter bool   // false while a new member catches up
}

// Presence is what a node says of itself, be it a member or not.
type Presence struct {
	ID        string `json:"id"`
	Addr      string `json:"addr"`       // its own, as it is configured
	LastIndex uint64 `json:"last_index"` // 0: it has no state
	Applied   uint64 `json:"applied"`
	Votes     bool   `json:"votes"` // false while it repairs its files, or catches up after a start without any
}
