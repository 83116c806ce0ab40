package raftlog

// This file checks the clock of a node: for jumps, and against the clocks of the other members.
// A leader stamps commands with it.

import (
	"errors"
	"slices"
	"sync"
	"time"

	"gongji/consensus"
)

// errClockJump: the wall clock moved against the monotonic one by more than ClockJumpMax.
var errClockJump = errors.New("raftlog: wall clock jumped")

// wallClock is the node's wall clock. Each reading is compared with the monotonic clock of
// the process, which does not jump. It is read for every entry and every second, so a jump
// is found before a command is stamped with a wrong time.
type wallClock struct {
	now     func() time.Time
	mayJump bool

	mu     sync.Mutex
	wall   int64 // microseconds, at the last reading
	mono   time.Time
	jumped bool
}

// readMicros returns the time in microseconds, or errClockJump from the jump on until it is
// acknowledged.
func (c *wallClock) readMicros() (int64, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	wall, mono := c.now().UnixMicro(), time.Now()
	if !c.mono.IsZero() && !c.jumped && !c.mayJump {
		drift := time.Duration(wall-c.wall)*time.Microsecond - mono.Sub(c.mono)
		c.jumped = drift.Abs() > consensus.ClockJumpMax
	}
	c.wall, c.mono = wall, mono
	if c.jumped {
		return wall, errClockJump
	}
	return wall, nil
}

func (c *wallClock) acknowledgeJump() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.jumped, c.mono = false, time.Time{}
}

// clockVerdict says whether this node's clock agrees with those of the other members.
type clockVerdict int

const (
	clockUnknown clockVerdict = iota // less than a majority answered
	clockAgrees                      // with a majority, itself included
	clockOff                         // a majority answered, and it agrees with less than a majority
)

// roundTripMax is the longest call that is used to compare clocks: half of its time is the error
// of the measured offset.
const roundTripMax = consensus.ClockOffMax / 2

// compareClocks compares this node's clock with those of the others, in a group with so many
// voters. The offset is that of this node against the median of all, itself included.
func compareClocks(others []peerStatus, voters int) (clockVerdict, time.Duration) {
	offsets := []time.Duration{0}
	agree := 1
	for _, o := range others {
		if o.roundTrip > roundTripMax {
			continue
		}
		offsets = append(offsets, o.offset)
		if o.offset.Abs() <= consensus.ClockOffMax {
			agree++
		}
	}
	slices.Sort(offsets)
	mid := len(offsets) / 2
	median := offsets[mid]
	if len(offsets)%2 == 0 {
		median = offsets[mid-1]/2 + offsets[mid]/2
	}
	quorum := voters/2 + 1
	switch {
	case agree >= quorum:
		return clockAgrees, -median
	case len(offsets) >= quorum:
		return clockOff, -median
	default:
		return clockUnknown, -median
	}
}
