package node

// This file takes a node out of service: by an operator's call, and before a planned stop.

import (
	"context"
	"errors"
	"log/slog"
	"maps"
	"net"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"gongji/gateway/internal/fsm/leader"
	"gongji/gateway/internal/ops/admin"
)

const (
	// quietShare of timing.drain without a request shows that the balancer has taken the node out.
	quietShare = 5
	// shedEvery lies between two attempts of a drained node that was elected all the same. Requests wait during each.
	shedEvery = 30 * time.Second
)

// relief is what a node remembers for handing over, draining and stopping.
type relief struct {
	turn       chan struct{} // buffered 1: one hand-over at a time
	readsAsked atomic.Uint64 // the term whose reads a new leader has asked for
	drained    atomic.Bool   // by an operator
	stopping   atomic.Bool
	yieldedAt  atomic.Pointer[time.Time] // when a leader of the region last left because its calls failed

	mu    sync.Mutex
	doors []net.Listener    // of platforms and fronts
	busy  map[net.Conn]bool // their connections that have a request, or may bring their first
}

// IsDraining reports whether the node asks balancers to send it nothing. It answers what comes all the same.
func (n *Node) IsDraining() bool { return n.relief.drained.Load() || n.relief.stopping.Load() }

// SetDraining hands leadership over and makes /readyz answer 503, until it is switched off or the process ends. After
// an error the node is as it was.
func (n *Node) SetDraining(ctx context.Context, on bool) error {
	if n.relief.stopping.Load() {
		return admin.ErrStopping
	}
	if on && !n.IsDraining() && len(n.log.ListHeirs(ctx)) == 0 {
		return admin.ErrNoHeir // the balancer would have no node left
	}
	if on {
		if err := n.HandOver(ctx, ""); err != nil && !errors.Is(err, admin.ErrNotLeader) {
			return err
		}
	}
	n.setLeaving(&n.relief.drained, on)
	n.deps.Logger.InfoContext(ctx, "the drain mode changed", slog.Bool("draining", on))
	return nil
}

func (n *Node) setLeaving(why *atomic.Bool, on bool) {
	why.Store(on)
	n.announceLeaving()
}

// announceLeaving tells the other members whether they may hand leadership to this node.
func (n *Node) announceLeaving() {
	n.relief.mu.Lock()
	defer n.relief.mu.Unlock()
	n.log.SetLeaving(n.IsDraining() || n.leavesLeadership())
}

func (n *Node) listDrainReasons() []string {
	switch {
	case n.relief.stopping.Load():
		return []string{"the node is stopping"}
	case n.relief.drained.Load():
		return []string{"the node is drained"}
	}
	return nil
}

func (n *Node) runDrain(ctx context.Context) error { return leader.Run(ctx, n.log, n.shedLeadership) }

// shedLeadership is the leader's work on a drained node.
func (n *Node) shedLeadership(ctx context.Context) error {
	for ; ctx.Err() == nil; leader.Pause(ctx, shedEvery) {
		if n.relief.drained.Load() {
			_ = n.HandOver(ctx, "") // which logs its failure; without an heir this node leads on
		}
	}
	return nil
}

// ErrStopAtOnce: as the cause of its context, it makes RunGracefully stop as Run does.
var ErrStopAtOnce = errors.New("node: immediate stop requested")

// RunGracefully is Run with a planned stop when ctx ends: /readyz answers 503, leadership is handed over, the balancer
// gets time to turn away, and requests end before anything that they need does.
func (n *Node) RunGracefully(ctx context.Context) error {
	running, stop := context.WithCancel(context.WithoutCancel(ctx))
	var stopper sync.WaitGroup
	stopper.Go(func() {
		select {
		case <-ctx.Done():
			n.logMilestone(ctx, slog.LevelInfo, "gateway stopping", slog.Any("cause", context.Cause(ctx)))
			if !errors.Is(context.Cause(ctx), ErrStopAtOnce) {
				n.prepareStop(running)
			}
			stop()
		case <-running.Done():
		}
	})
	began := time.Now()
	err := n.Run(running)
	stop()
	stopper.Wait()
	level, how := slog.LevelInfo, slog.Duration("uptime", time.Since(began))
	if err != nil {
		level, how = slog.LevelError, slog.Any("error", err)
	}
	n.logMilestone(ctx, level, "gateway stopped", how)
	return err
}

// prepareStop does not wait for the load balancer on an idle node or on the last running one.
func (n *Node) prepareStop(ctx context.Context) {
	n.setLeaving(&n.relief.stopping, true)
	err := n.HandOver(ctx, "")
	if errors.Is(err, admin.ErrNoHeir) {
		n.deps.Logger.InfoContext(ctx, "no other node can take over leadership")
	}
	if t := n.cfg.Timing; n.api.IdleTime() < t.Drain/quietShare && len(n.log.ListHeirs(ctx)) > 0 {
		awaitCondition(ctx, t.Drain, func(context.Context) bool { return n.api.IdleTime() >= t.Drain/quietShare })
		_ = n.HandOver(ctx, "") // in case it was elected meanwhile
	}
	if cut := n.relief.closeDoors(ctx, n.cfg.Timing.Shutdown); cut > 0 {
		n.deps.Logger.WarnContext(ctx, "closed connections that were still open after timing.shutdown",
			slog.Int("connections", cut))
	}
}

// watchDoor makes a listener of platforms part of the planned stop.
func (n *Node) watchDoor(l net.Listener, s *http.Server) {
	r, next := &n.relief, s.Handler
	s.Handler = http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
		if n.IsDraining() { // a kept connection would pass the balancer by, and break under a later request
			w.Header().Set("Connection", "close")
		}
		next.ServeHTTP(w, q)
	})
	s.ConnState = func(c net.Conn, state http.ConnState) {
		r.mu.Lock()
		defer r.mu.Unlock()
		if state == http.StateNew || state == http.StateActive {
			r.busy[c] = true
		} else {
			delete(r.busy, c)
		}
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.doors = append(r.doors, l)
}

// closeDoors takes no more connections, waits for the requests on those that are open, and returns how many it had to
// cut. http.Server.Shutdown would drop a request that it has not read yet.
func (r *relief) closeDoors(ctx context.Context, most time.Duration) int {
	r.mu.Lock()
	doors := slices.Clone(r.doors)
	r.mu.Unlock()
	for _, l := range doors {
		_ = l.Close() // fails if it is closed
	}
	leader.Pause(ctx, lookEvery) // a connection that was just accepted is not counted yet
	var left []net.Conn
	awaitCondition(ctx, most, func(context.Context) bool {
		r.mu.Lock()
		defer r.mu.Unlock()
		left = slices.Collect(maps.Keys(r.busy))
		return len(left) == 0
	})
	for _, c := range left {
		_ = c.Close() // its client repeats the request
	}
	return len(left)
}
