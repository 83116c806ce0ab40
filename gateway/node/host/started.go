package host

// This file tells systemd when the host has started.

import (
	"context"
	"sync"
	"time"

	"gongji/internal/daemon"
)

// startMax limits the wait for all regions, one of which may be restoring a backup. The systemd unit allows more.
const startMax = 5 * time.Minute

// reportStart waits for the regions that the host has found at its start. One that fails must not stop the others.
func (h *host) reportStart(ctx context.Context) {
	if !daemon.IsAwaited() {
		return
	}
	waiting, cancel := context.WithTimeout(ctx, startMax)
	defer cancel()
	var regions sync.WaitGroup
	for _, r := range h.listRegions() {
		regions.Go(func() { r.awaitStart(waiting) })
	}
	regions.Wait()
	daemon.ReportStarted(ctx, h.logger)
}

// awaitStart returns when the node has started, failed or stopped, or when its setup waits for somebody.
func (r *region) awaitStart(ctx context.Context) {
	var watching sync.WaitGroup
	defer watching.Wait()
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	for watched := false; pause(ctx, min(r.host.cfg.Interval, time.Second)); {
		s := r.readStatus()
		if s.State != stateStarting || s.Waiting != "" {
			return
		}
		if s.node != nil && !watched {
			watched = true
			watching.Go(func() {
				s.node.AwaitStart(ctx)
				stop()
			})
		}
	}
}
