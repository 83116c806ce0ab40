package ledger

// This file makes the keys of records that are listed by time or by peer, so that the state's order
// is the list's.

import (
	"encoding/binary"
	"time"

	"gongji/federation"
)

// idWithTime is an id behind the time at which it was made, so that the oldest comes first.
func idWithTime(at time.Time, id string) string {
	b := binary.BigEndian.AppendUint64(make([]byte, 0, dateBytes+len(id)), uint64(at.UnixMicro()))
	return string(append(b, id...))
}

const dateBytes = 8 // what idWithTime puts in front

func peerKey(peer federation.Region, numbers ...uint64) string {
	const most = 6 + 2*8 // a constant size stays on the stack
	return string(appendPeerKey(make([]byte, 0, most), peer, numbers...))
}

func appendPeerKey(b []byte, peer federation.Region, numbers ...uint64) []byte {
	b = append(b, peer...)
	for _, n := range numbers {
		b = binary.BigEndian.AppendUint64(b, n)
	}
	return b
}
