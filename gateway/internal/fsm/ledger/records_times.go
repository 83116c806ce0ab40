package ledger

// This file records when payments, holds and refunds changed their state, and which node led when. The trace of a
// payment shows both.

import (
	"encoding/binary"
	"slices"
	"time"

	"gongji/federation"
	"gongji/gateway/internal/fsm/state"
)

// Bounds of what is kept for a trace.
const (
	stateChangesMax = 32   // state changes of one record; the first ones and the newest stay
	LeadersMax      = 1024 // changes of leader
)

// StateChange is one state change: from when on a record was in a state. State is a number of the record's own type of
// states.
type StateChange struct {
	At    time.Time
	State uint8
}

// AddStateChange appends a record's present state, if it differs from the last one.
func AddStateChange(list []StateChange, now time.Time, state uint8) []StateChange {
	n := len(list)
	if state == 0 || n > 0 && list[n-1].State == state {
		return list
	}
	if n < stateChangesMax {
		return append(list, StateChange{now, state})
	}
	kept := append([]StateChange(nil), list[:n/2]...)
	kept = append(kept, list[n/2+1:]...)
	return append(kept, StateChange{now, state})
}

// LeaderNote is the first command of a new leader: this node led from its stamp until the next such command.
type LeaderNote struct{ Node string }

// LeaderKey is the key that names the node that began to lead at a time.
func LeaderKey(at time.Time) []byte {
	return binary.BigEndian.AppendUint64([]byte{state.KeyArchive, 'l'}, uint64(at.UnixMicro()))
}

// Leaders are the nodes that led, and from when on, oldest first.
type Leaders []struct {
	From time.Time
	Node string
}

// LeaderAt is the node that led at a time; empty where it is not known any more.
func (l Leaders) LeaderAt(t time.Time) string {
	for _, led := range slices.Backward(l) {
		if !led.From.After(t) {
			return led.Node
		}
	}
	return ""
}

// Leaders reads who led this region.
func (v View) Leaders() Leaders {
	var out Leaders
	v.State.Scan([]byte{state.KeyArchive, 'l'}, []byte{state.KeyArchive, 'l' + 1}, func(key, value []byte) bool {
		at := time.UnixMicro(int64(binary.BigEndian.Uint64(key[2:]))).UTC() //nolint:gosec // written by LeaderKey
		out = append(out, Leaders{{at, string(value)}}...)
		return true
	})
	return out
}

// RegionOfID returns the region that made an id (letter, region, rest), or "".
func RegionOfID(id string) federation.Region {
	if len(id) < 9 || id[1] != '-' || id[8] != '-' {
		return ""
	}
	return federation.Region(id[2:8])
}
