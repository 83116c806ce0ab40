package consensus

// This file has the types that a backup reads from a log.

import (
	"errors"
	"io"
	"time"
)

// Entry is a committed log entry, in the form that a backup stores. Only the implementation that returned it can replay
// it.
type Entry struct {
	Index uint64
	Term  uint64
	Data  []byte // empty if the entry is not applied to the state machine
}

// ErrCompacted means that the log no longer has an entry, because a snapshot replaced it.
var ErrCompacted = errors.New("consensus: the entry was removed from the log")

// SignatureName is the name of the file in a snapshot that contains the signature of the other files.
const SignatureName = "signature.json"

// Snapshot is a view of a snapshot. It is valid only during the call that it was passed to.
type Snapshot struct {
	State Reader
	Index uint64    // of its last entry
	Stamp time.Time // of its last command
	Files []SnapshotFile
}

// SnapshotFile is one file of a snapshot.
type SnapshotFile struct {
	Name     string // relative to the snapshot's directory, with slashes
	Size     int64
	Modified time.Time
	Open     func() (io.ReadCloser, error)
}
