package runner

// This file stops and restarts single nodes for the demo page, in this process or in their own.

import (
	"context"
	"time"

	"gongji/testnet/poll"
)

// StopNode stops a node and starts it again after the given time. A time of 0 starts a stopped node now. It does not
// wait for either change.
func (f *Federation) StopNode(id string, duration time.Duration) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.stoppedUntil[id] = time.Now().Add(duration)
	if stop := f.stops[id]; stop != nil && duration > 0 {
		stop()
	}
}

// StoppedFor returns how much longer StopNode keeps a node stopped, or 0.
func (f *Federation) StoppedFor(id string) time.Duration {
	f.mu.Lock()
	defer f.mu.Unlock()
	return max(0, time.Until(f.stoppedUntil[id]))
}

// PublishDemo adds the address of the demo page to session.json. The federation must be ready.
func (f *Federation) PublishDemo(url string) error {
	f.mu.Lock()
	f.demo = url
	f.mu.Unlock()
	return f.writeSession()
}

// runStoppable calls run until ctx ends or the node fails. It calls run again after each StopNode.
func (f *Federation) runStoppable(ctx context.Context, id string, run func(context.Context) error) error {
	for {
		life, stop := context.WithCancel(ctx)
		for !f.registerStop(id, stop) {
			if !poll.Pause(ctx, readyPause) {
				stop()
				return nil
			}
		}
		err := run(life)
		stopped := life.Err() != nil && ctx.Err() == nil
		stop()
		if !stopped {
			return err
		}
		// The node's error is dropped, because a node that is stopped during its start may report one.
		if err = f.updateSession(); err != nil {
			return err
		}
	}
}

// registerStop gives StopNode the function that ends the node's next run. It reports false if the node must stay
// stopped.
func (f *Federation) registerStop(id string, stop context.CancelFunc) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	if time.Now().Before(f.stoppedUntil[id]) {
		return false
	}
	f.stops[id] = stop
	return true
}
