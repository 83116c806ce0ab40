package node

// This file connects the closing of business days.

import (
	"context"

	"gongji/gateway/internal/support/telemetry"
)

func (n *Node) registerDays() error {
	set := telemetry.NewMetricSet(n.registry)
	n.overdueDays = set.PeerGaugeVec(n.exchange.Metrics.Peers, "gongji_reconcile_overdue",
		"On the leader: business days with movements or differences that were not closed by noon of the next day.", "peer")
	n.overdueMonths = set.PeerGaugeVec(n.exchange.Metrics.Peers, "gongji_clearing_overdue",
		"On the leader: months that were not cleared within ten days after they ended.", "peer")
	return set.Err()
}

func (n *Node) runClearing(ctx context.Context) error {
	c := n.exchange.Clearer()
	c.Overdue = n.overdueMonths
	return c.Run(ctx)
}

func (n *Node) runReconciler(ctx context.Context) error {
	return n.exchange.Reconciler().Run(ctx, n.overdueDays)
}
