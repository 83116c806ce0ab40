package consensus

import "errors"

// Entry is a committed entry of a log, in the form in which a backup keeps it. Only the implementation that returned
// it can replay it.
type Entry struct {
	Index uint64
	Term  uint64
	Data  []byte // empty if the entry does not reach the state
}

// ErrCompacted means that the log no longer has an entry, because a snapshot replaced it.
var ErrCompacted = errors.New("consensus: the entry was removed from the log")
