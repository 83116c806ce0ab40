package api

// This file records when this node began to lead. Reads that were signed earlier are refused, since their nonces are
// unknown here.

import (
	"context"
	"sync"
	"time"

	"gongji/consensus"
)

// term has the time at which this node began to lead: reads signed before it are refused, since their nonces are in
// the memory of the leader before. The zero value is a node that has never led.
type term struct {
	mu     sync.Mutex
	number uint64
	leads  bool
	since  time.Time
}

// updateLeadership takes over what the log says about the leadership.
func (t *term) updateLeadership(l consensus.Leadership, now time.Time) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if l.Leader && (!t.leads || l.Term != t.number) {
		// As requests are dated, to the millisecond.
		t.number, t.since = l.Term, now.Truncate(time.Millisecond)
	}
	t.leads = l.Leader
}

func (t *term) startTime() time.Time {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.since
}

// WatchLeadership records when this node begins to lead, until ctx ends. Without it the term would begin with the first
// request, and reads that were signed shortly before it would be refused without need.
func (s *Server) WatchLeadership(ctx context.Context) error {
	for {
		l, changed := s.log.Leadership()
		s.auth.term.updateLeadership(l, s.clock())
		select {
		case <-changed:
		case <-ctx.Done():
			return nil
		}
	}
}
