package access

// This file has the commands and the record of a change of the region's members. The members themselves are the log's
// own matter; the state has what was ordered, so that every leader goes on with it.

import "time"

// OrderMembers orders one change. With ID alone it adds a member, with Leaves alone it removes one, with both it
// replaces one.
type OrderMembers struct {
	ID     string // the member that comes or moves
	Peer   string // its address afterwards
	From   string // its address before, if it moves
	Leaves string
}

// EndMembers ends the change that is under way.
type EndMembers struct {
	Number uint64
	Result string // MembersDone, MembersRefused or MembersCancelled
	Why    string
	WhyZH  string
}

// MembersRecord is the newest change.
type MembersRecord struct {
	Number  uint64 // 0: there has been none
	Order   OrderMembers
	Ordered time.Time
	Result  string // empty while it is under way
	Why     string
	WhyZH   string
}
