package node

// This file finds out when a node has become ready.

import (
	"context"
	"time"

	"gongji/gateway/internal/fsm/leader"
)

const (
	readyEvery  = 50 * time.Millisecond // how often a starting node checks whether it is ready
	readyWithin = time.Second           // the state answers within that, or counts as not ready
)

// watchReadiness closes ready as soon as everything is there, the bus too, and then keeps checking the bus.
func (n *Node) watchReadiness(ctx context.Context) error {
	ticker := time.NewTicker(readyEvery)
	defer ticker.Stop()
	for began, every := false, readyEvery; ; {
		well := n.checkBus(ctx)
		if !began && well && leader.IsKnown(n.log) && len(n.notReady(ctx)) == 0 {
			close(n.ready)
			began = true
			ticker.Reset(busEvery)
		}
		if !began && n.deps.Host != nil { // dozens start at once, and each check asks Kafka about all inboxes
			every = min(every+every/2, busEvery)
			ticker.Reset(every)
		}
		select {
		case <-ticker.C:
		case <-ctx.Done():
			return nil
		}
	}
}
