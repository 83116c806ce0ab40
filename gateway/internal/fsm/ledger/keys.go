package ledger

// This file makes the keys of records that are listed by time or by peer, so that the state's order
// is the list's.

import (
	"encoding/binary"
	"time"

	"gongji/federation"
)

// IDWithTime is an id behind the time at which it was made, so that the oldest comes first.
func IDWithTime(at time.Time, id string) string {
	b := binary.BigEndian.AppendUint64(make([]byte, 0, DateBytes+len(id)), uint64(at.UnixMicro()))
	return string(append(b, id...))
}

// DateBytes is the length of the time with which IDWithTime begins.
const DateBytes = 8 // what IDWithTime puts in front

// PeerKey joins a peer and numbers so that the keys sort by those numbers.
func PeerKey(peer federation.Region, numbers ...uint64) string {
	const most = 6 + 2*8 // a constant size stays on the stack
	return string(AppendPeerKey(make([]byte, 0, most), peer, numbers...))
}

// AppendPeerKey appends a PeerKey to b.
func AppendPeerKey(b []byte, peer federation.Region, numbers ...uint64) []byte {
	b = append(b, peer...)
	for _, n := range numbers {
		b = binary.BigEndian.AppendUint64(b, n)
	}
	return b
}

// Names under state.KeyMeta.
const (
	MetaDirectory     = "directory"
	MetaRules         = "rules/"    // and the day from which they hold
	MetaReplaced      = "oldrules/" // that day and the time at which the version was replaced: versions that were in force
	MetaRequestCursor = "sweep"     // the last request id that was checked for its age
	MetaImport        = "import/"
)
