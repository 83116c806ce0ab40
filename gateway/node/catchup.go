package node

// This file lets a testnet run the periodic work after it has moved the clock.

import (
	"context"
	"errors"
)

// CatchUp does the periodic work that is due by the node's clock, without waiting for its timers. It reports whether
// the node is the leader, because other nodes do only a part of it. An error says what is not finished, and the
// call can be retried. The node must be ready.
func (n *Node) CatchUp(ctx context.Context) (bool, error) {
	err := n.certificates.CatchUp(ctx)
	lead, _ := n.log.Leadership()
	if lead.Leader {
		err = errors.Join(err, n.exchange.CatchUp(ctx), n.premiums.CatchUp(ctx))
	}
	for _, a := range n.archives {
		err = errors.Join(err, a.Update(ctx))
	}
	return lead.Leader, errors.Join(err, n.upkeep.CatchUp(ctx))
}
