package node

// This file decides when a service manager may go on to restart the next node.

import (
	"context"
	"log/slog"
	"time"

	"gongji/gateway/internal/fsm/leader"
)

const (
	// startMax limits the wait for a node that opens its files or catches up. The systemd unit allows twice as long.
	startMax = 5 * time.Minute
	// startGrace, plus startElections times timing.election, limits the wait for a quorum, Kafka or an operator.
	startGrace     = 10 * time.Second
	startElections = 5
)

// AwaitStart returns when the running node is ready, or ctx ends. It also returns if the node has waited for others for
// some seconds, because the first node of a stopped region cannot become ready before the second one starts.
func (n *Node) AwaitStart(ctx context.Context) {
	grace := startGrace + startElections*n.cfg.Timing.Election
	began := time.Now()
	for busy := began; time.Since(busy) < grace && time.Since(began) < startMax; {
		select {
		case <-n.ready:
			return
		case <-ctx.Done():
			return
		case <-time.After(readyWithin):
		}
		if n.isLoading(ctx) {
			busy = time.Now()
		}
	}
	n.logMilestone(ctx, slog.LevelWarn,
		"the node has started but is not ready; run gateway status before you stop another",
		slog.Duration("waited", time.Since(began)))
}

// isLoading reports whether the node is still opening its log, or is behind a leader.
func (n *Node) isLoading(ctx context.Context) bool {
	if !leader.IsKnown(n.log) {
		return n.log.Status().State == "stopped"
	}
	ctx, cancel := context.WithTimeout(ctx, readyWithin)
	defer cancel()
	return leader.CatchUp(ctx, n.log.ungatedLog) != nil
}
