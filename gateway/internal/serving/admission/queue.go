package admission

// This file shares the places of one limit between the platforms.

import (
	"context"
	"slices"
	"time"
)

const (
	// A platform may queue queueMax requests, which absorbs a burst. For crowdedFor after a rejection, it may queue only
	// what half of the places can take, but at least queueMin. Longer queues would only delay the rejections.
	queueMax   = 1024
	queueMin   = 4
	crowdedFor = time.Second
	// reserve is the part of a limit that is added for platforms below their fair share. Places become free in bursts, and
	// a quiet platform must not wait for the next one.
	reserve = 0.25
	// sharesMax limits the platforms or addresses that use one limit at the same time, because each turn scans them.
	sharesMax = 1024
	// pausePoll is how often a waiting premium checks whether a pause has ended.
	pausePoll = 250 * time.Millisecond
)

// queues has the requests of one limit that run or wait.
type queues struct {
	shares   map[string]*share // only platforms that have such requests
	running  int
	forced   int // of those that run
	released time.Time
	rejected time.Time
}

// share is the requests of one platform.
type share struct {
	running, forced int
	waiting         []*turn // the oldest first
}

// turn is a waiting request.
type turn struct {
	admitted bool
	woken    chan struct{} // closed when it is admitted
}

func (t *turn) await(ctx context.Context, most time.Duration) {
	timer := time.NewTimer(most)
	defer timer.Stop()
	select {
	case <-t.woken:
	case <-timer.C:
	case <-ctx.Done():
	}
}

func (q *queues) shareOf(platform string) *share {
	if q.shares[platform] == nil {
		q.shares[platform] = &share{}
	}
	return q.shares[platform]
}

func (q *queues) enqueue(platform string) *turn {
	s, t := q.shareOf(platform), &turn{woken: make(chan struct{})}
	s.waiting = append(s.waiting, t)
	return t
}

// dequeue removes a request that has given up.
func (q *queues) dequeue(platform string, t *turn) {
	if !t.admitted {
		s := q.shares[platform]
		s.waiting = slices.DeleteFunc(s.waiting, func(other *turn) bool { return other == t })
		q.dropIfEmpty(platform)
	}
}

func (q *queues) occupy(s *share, forced bool) {
	s.running++
	q.running++
	if forced {
		s.forced++
		q.forced++
	}
}

func (q *queues) release(platform string, forced bool, now time.Time) {
	s := q.shares[platform]
	s.running--
	q.running--
	if forced {
		s.forced--
		q.forced--
	}
	q.released = now
	q.dropIfEmpty(platform)
}

func (q *queues) dropIfEmpty(platform string) {
	if s := q.shares[platform]; s.running == 0 && len(s.waiting) == 0 {
		delete(q.shares, platform)
	}
}

func (l *limit) isQueueFull(platform string, now time.Time) bool {
	s, most := l.shares[platform], queueMax
	if now.Sub(l.rejected) < crowdedFor && !l.keepsQueue {
		most = min(max(int(l.places/2), queueMin), queueMax)
	}
	return s != nil && len(s.waiting) >= most || s == nil && len(l.shares) >= sharesMax
}

func (l *limit) reject(now time.Time) error {
	if l.rejected = now; l.isSilent(now) {
		return ErrSilent
	}
	return ErrFull
}

// isFullFor reports whether no place is free and a platform has its fair share.
func (l *limit) isFullFor(s *share) bool {
	places := max(int(l.places), 1)
	return l.running >= places && (l.noReserve || s.running*len(l.shares) >= places)
}

// isOverdrawn reports false while the places are mostly taken by first payers, because those wait for their turn.
func (l *limit) isOverdrawn(platform string) bool {
	s := l.shares[platform]
	return s != nil && s.forced > 0 && float64(l.forced) >= l.places*reserve && l.isFullFor(s)
}

// admitWaiting gives the free places to the platforms that have the fewest.
func (l *limit) admitWaiting(now time.Time) {
	for next := l.findNeediest(); next != nil && !now.Before(l.pauseEnds); next = l.findNeediest() {
		if float64(l.running-l.forced) >= l.places*(1+reserve)+1 || l.isFullFor(next) {
			return
		}
		t := next.waiting[0]
		next.waiting, t.admitted = next.waiting[1:], true
		l.occupy(next, false)
		close(t.woken)
	}
}

// findNeediest returns the platform with the fewest places among those that wait, or nil.
func (q *queues) findNeediest() *share {
	var next *share
	for _, s := range q.shares {
		if len(s.waiting) > 0 && (next == nil || s.running < next.running) {
			next = s
		}
	}
	return next
}
