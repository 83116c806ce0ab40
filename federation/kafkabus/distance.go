package kafkabus

// This file measures how far away a broker is. Several requests in flight save time only on a long line. Near the
// broker they would only cost CPU time, because the wait for one parcel is what collects messages for the next.

import (
	"sync"
	"time"
)

const (
	// distantFrom is the shortest round trip for which requests are pipelined.
	distantFrom = 8 * time.Millisecond
	// distanceWindow is the least time over which the shortest round trip is taken. Load delays most responses, but
	// rarely all of them for so long.
	distanceWindow = 5 * time.Second
)

// distance is the shortest round trip to one broker in the last two windows that had any. It is safe for concurrent
// use.
type distance struct {
	mu                sync.Mutex
	began             time.Time // of the current window
	current, previous time.Duration
}

func (d *distance) note(took time.Duration) {
	d.mu.Lock()
	defer d.mu.Unlock()
	switch {
	case d.began.IsZero():
		d.began, d.previous, d.current = time.Now(), took, took
	case time.Since(d.began) >= distanceWindow:
		d.began, d.previous, d.current = time.Now(), d.current, took
	default:
		d.current = min(d.current, took)
	}
}

func (d *distance) read() time.Duration {
	d.mu.Lock()
	defer d.mu.Unlock()
	return min(d.current, d.previous)
}

// distanceTo returns the measurement for a broker.
func (t *transport) distanceTo(address string) *distance {
	return &t.poolOf(address, forControl).distance
}

// isWorthPipelining reports whether a broker is distant, and no quota throttles this program.
func (b *Bus) isWorthPipelining(address string) bool {
	return b.transport.distanceTo(address).read() >= distantFrom && !b.quota.isRecent()
}
