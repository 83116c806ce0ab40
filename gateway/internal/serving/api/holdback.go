package api

// This file holds requests back while the leader changes. Only a request that no leader has looked at is tried again:
// any other has spent its nonce.

import (
	"context"
	"errors"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"gongji/consensus"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/fsm/leader"
)

// Waits between two tries. Nothing tells a follower when an elected leader begins to serve.
const (
	holdFirst = 5 * time.Millisecond
	holdMax   = 80 * time.Millisecond
)

// readyPatience is how long /readyz waits for a new leader; balancers commonly wait a second for its answer.
const readyPatience = 500 * time.Millisecond

// hindrance is why no leader has looked at a request; 0 if one may have.
type hindrance uint8

const (
	hindranceNoLeader hindrance = iota + 1
	hindranceChange             // the leader answers, and is handing over or taking over
	hindranceBusy
)

// gate counts the requests that this node works on as leader, and can keep new ones out.
type gate struct {
	mu     sync.Mutex
	inside int
	empty  chan struct{} // nil while the gate is open; closed when the last request has left

	leaderLost atomic.Pointer[time.Time] // nil while a leader is known
	lastCall   atomic.Int64              // microseconds
	stopped    atomic.Bool
	wasReady   atomic.Bool
}

// PauseRequests holds new requests back, here and on the nodes that forward them, until ResumeRequests. The channel is
// closed when those under way have ended. One pause at a time.
func (s *Server) PauseRequests() <-chan struct{} {
	g := &s.gate
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.empty = make(chan struct{}); g.inside == 0 {
		close(g.empty)
	}
	return g.empty
}

// ResumeRequests ends the pause.
func (s *Server) ResumeRequests() {
	s.gate.mu.Lock()
	defer s.gate.mu.Unlock()
	s.gate.empty = nil
}

func (g *gate) admitRequest() bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.empty == nil {
		g.inside++
	}
	return g.empty == nil
}

func (g *gate) endRequest() {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.inside--; g.inside == 0 && g.empty != nil {
		close(g.empty)
	}
}

func (g *gate) noteLeader(known bool) {
	if known {
		g.leaderLost.Store(nil)
	} else {
		g.leaderLost.CompareAndSwap(nil, new(time.Now()))
	}
}

// performIfServing performs an operation unless this node is handing over, or has not taken over yet.
func (s *Server) performIfServing(ctx context.Context, op *operation, r *http.Request, body []byte) answer {
	if s.Objection != nil {
		if en, zh := s.Objection(); en != "" { // waiting would not help
			return s.refusalAnswer(&Error{Code: code.NoLeader, Detail: en, DetailZH: zh})
		}
	}
	if s.gate.admitRequest() {
		defer s.gate.endRequest()
		if l, _ := s.Log.Leadership(); l.Leader && (s.Serves == nil || s.Serves()) {
			return s.performOperation(ctx, op, r, body)
		}
	}
	a := s.refusalAnswer(&Error{Code: code.NoLeader})
	a.hindrance = hindranceChange
	return a
}

// holdBack calls try until nothing hinders it, or no leader has answered for Deps.HoldBack. A node that has had no
// leader for that long gives up at once, so that its callers turn to another.
func (s *Server) holdBack(ctx context.Context, try func() hindrance) {
	var since time.Time
	for wait := holdFirst; ; wait = min(2*wait, holdMax) {
		h := try()
		// Held requests reach the new leader all at once. That is no overload.
		if h == 0 || h == hindranceBusy && since.IsZero() || s.gate.stopped.Load() {
			return
		}
		if since.IsZero() || h == hindranceChange {
			since = time.Now()
		}
		lost := s.gate.leaderLost.Load()
		if time.Since(since) >= s.HoldBack || lost != nil && time.Since(*lost) >= s.HoldBack {
			return
		}
		select {
		case <-time.After(wait):
		case <-ctx.Done():
			return
		}
	}
}

// checkReady is Service.Ready without the moment between two leaders, in which a balancer would take all nodes out.
func (s *Server) checkReady(ctx context.Context) ([]string, []string) {
	reasons, warnings := s.Service.Ready()
	if len(reasons) > 0 && s.HoldBack > 0 && s.gate.wasReady.Load() {
		within, cancel := context.WithTimeout(ctx, readyPatience)
		defer cancel()
		s.holdBack(within, func() hindrance {
			err := leader.CatchUp(within, s.Log)
			if err == nil {
				reasons, warnings = s.Service.Ready()
			}
			return findHindrance(err)
		})
	}
	s.gate.wasReady.Store(len(reasons) == 0)
	return reasons, warnings
}

// findHindrance reads an error of the log.
func findHindrance(err error) hindrance {
	switch {
	case errors.Is(err, consensus.ErrNoLeader):
		return hindranceNoLeader
	case errors.Is(err, consensus.ErrBusy):
		return hindranceBusy
	}
	return 0
}

// IdleTime is how long no platform has called this node itself.
func (s *Server) IdleTime() time.Duration {
	return s.Clock().Sub(time.UnixMicro(s.gate.lastCall.Load()))
}
