package kv

// This file has the mark of what is applied, and its encoding in the state.

import (
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"time"

	"github.com/cockroachdb/pebble/v2"

	"gongji/consensus/raftlog/internal/fault"
)

// Mark says how far the state is: the last entry applied, the last stamp and the digest. It
// is stored in the state, in the same batch as the writes of that entry.
type Mark struct {
	Index  uint64            // of the last entry applied
	Stamp  int64             // of the last command applied, microseconds; 0 before the first
	Digest [sha256.Size]byte // chained over the write sets of all entries
}

const (
	markVersion = 1
	markLen     = 1 + 8 + 8 + sha256.Size
)

func markKey() []byte { return []byte{prefixMeta, 'm'} }

func (m Mark) encode() []byte {
	b := make([]byte, 0, markLen)
	b = append(b, markVersion)
	b = binary.BigEndian.AppendUint64(b, m.Index)
	b = binary.BigEndian.AppendUint64(b, uint64(m.Stamp))
	return append(b, m.Digest[:]...)
}

func decodeMark(b []byte) (Mark, error) {
	if len(b) != markLen || b[0] != markVersion {
		return Mark{}, fmt.Errorf("%w: mark of %d bytes", fault.ErrSnapshot, len(b))
	}
	m := Mark{Index: binary.BigEndian.Uint64(b[1:]), Stamp: int64(binary.BigEndian.Uint64(b[9:]))}
	copy(m.Digest[:], b[17:])
	return m, nil
}

// StampTime returns the last stamp as a time, or the zero time before the first command.
func (m Mark) StampTime() time.Time {
	if m.Stamp == 0 {
		return time.Time{}
	}
	return time.UnixMicro(m.Stamp).UTC()
}

func readMark(r pebble.Reader) (Mark, error) {
	value, closer, err := r.Get(markKey())
	if errors.Is(err, pebble.ErrNotFound) {
		return Mark{}, nil
	}
	if err != nil {
		return Mark{}, fmt.Errorf("%w: read the mark of the state: %w", fault.ErrDamaged, err)
	}
	m, err := decodeMark(value)
	return m, errors.Join(err, closer.Close())
}
