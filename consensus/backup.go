package consensus

// This file has what a backup reads from a log.

import (
	"errors"
	"io"
	"time"
)

// Entry is a committed entry of a log, in the form in which a backup keeps it. Only the implementation that returned
// it can replay it.
type Entry struct {
	Index uint64
	Term  uint64
	Data  []byte // empty if the entry does not reach the state
}

// ErrCompacted means that the log no longer has an entry, because a snapshot replaced it.
var ErrCompacted = errors.New("consensus: the entry was removed from the log")

// SignatureName is the file of a snapshot that has the signature of its other files.
const SignatureName = "signature.json"

// Snapshot shows a snapshot. It is valid only inside the call that it was handed to.
type Snapshot struct {
	State Reader
	Index uint64    // of its last entry
	Stamp time.Time // of its last command
	Files []SnapshotFile
}

// SnapshotFile is one file of a snapshot.
type SnapshotFile struct {
	Name     string // inside the snapshot's folder, with slashes
	Size     int64
	Modified time.Time
	Open     func() (io.ReadCloser, error)
}
