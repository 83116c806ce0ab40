package consensus

// This file has the types that describe the members of a group for membership changes.

// Member is one member of a group, as recorded in the log.
type Member struct {
	ID    string
	Addr  string // host:port that the others dial
	Voter bool   // false while a new member catches up
}

// Presence is a node's report about itself. The node does not have to be a member.
type Presence struct {
	ID        string `json:"id"`
	Addr      string `json:"addr"`       // the node's configured address
	LastIndex uint64 `json:"last_index"` // 0 if the node has no state
	Applied   uint64 `json:"applied"`
	Votes     bool   `json:"votes"` // false while it repairs its files, or catches up after starting without any
}
