package exchange

// This file lets a busy sender wait for more messages: a parcel costs the same signatures, and the same log entry at
// the peer, however many it has.

import (
	"context"
	"time"

	"gongji/gateway/internal/leader"
)

const (
	// busyWaiters is from how many waiting requests on a node is busy. A payment that comes alone never waits.
	busyWaiters = 3
	// The wait is gatherRounds times what a command takes through the log, so that it is short where there is time to
	// spare; and at most gatherMax.
	gatherRounds = 2
	gatherMax    = 4 * time.Millisecond
	logTimeSpan  = 8 // commands over which that time is averaged
)

// gatherMessages waits before a parcel is made, if this node is busy.
func (t *term) gatherMessages(ctx context.Context) {
	if wait := gatherRounds * time.Duration(t.logTime.Load()); wait > 0 && t.s.waiters.countWaiters() >= busyWaiters {
		leader.Pause(ctx, min(wait, gatherMax))
	}
}

func (t *term) recordLogTime(took time.Duration) {
	t.logTime.Add((int64(took) - t.logTime.Load()) / logTimeSpan)
}
