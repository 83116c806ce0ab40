package exchange

// This file paces the parcels of a busy leader by its log. A parcel costs a signature, a verification and two Kafka
// requests, however many messages it contains. Numbered messages leave after each log entry, so queries and answers
// wait for that moment and share the parcel.

import (
	"sync"
	"time"

	"gongji/federation"
)

// busyWaiters is the number of waiting requests that makes a leader busy. A single payment never does.
const busyWaiters = 3

// IsBusy reports whether several requests wait for responses, each of which will bring a command to the log.
func (s *Exchange) IsBusy() bool {
	t := s.term.Load()
	return t != nil && t.countWaiters() >= busyWaiters
}

// countWaiters counts the requests that wait for a change of the state or for the response to a query.
func (t *term) countWaiters() int {
	waiters := t.s.waiters.size()
	t.mu.Lock()
	defer t.mu.Unlock()
	return waiters + len(t.pending)
}

// Limits of the time after a parcel during which queries and answers wait for the next log entry. They matter only if
// that entry is late, for example because all waiting requests depend on a slow core system.
const (
	pausePerWaiter = 4 * time.Millisecond
	pauseMax       = 40 * time.Millisecond // a little more than the longest spacing between log entries
)

// parcelQueriesMax leaves half of a parcel for numbered messages.
const parcelQueriesMax = federation.ParcelMessagesMax / 2

// entryClock counts how often log entries were applied, and wakes the senders that wait for the next ones. It is safe
// for concurrent use.
type entryClock struct {
	mu      sync.Mutex
	count   uint64
	waiting map[*worker]bool
}

func (c *entryClock) advance() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.count++
	for w := range c.waiting {
		w.wake()
	}
	clear(c.waiting)
}

func (c *entryClock) read() uint64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.count
}

// wakeAfter arranges to wake a worker when the clock passes count. It reports false if that has already happened.
func (c *entryClock) wakeAfter(count uint64, w *worker) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.count != count {
		return false
	}
	if c.waiting == nil {
		c.waiting = map[*worker]bool{}
	}
	c.waiting[w] = true
	return true
}

// pauseQueries returns how long the queries and answers for a peer may still wait for the next log entry, which then
// wakes the sender. It returns 0 unless the leader is busy and has just sent the peer a parcel.
func (t *term) pauseQueries(p *peer, queued int, sinceParcel time.Duration) time.Duration {
	waiters := t.countWaiters()
	left := min(time.Duration(waiters)*pausePerWaiter, pauseMax) - sinceParcel.Abs()
	if waiters < busyWaiters || left <= 0 || queued == 0 || queued >= parcelQueriesMax ||
		!t.entries.wakeAfter(p.sending.entry, p.sender) {
		return 0
	}
	return left
}
