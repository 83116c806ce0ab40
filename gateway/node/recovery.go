package node

// This file reports a recovery after a restore in /readyz and in the metrics.

import (
	"fmt"

	"gongji/gateway/internal/serving/search"
	"gongji/gateway/internal/support/telemetry"
)

func (n *Node) countUncompared() int {
	if s := search.DescribeHistory(n.ledger.InForce().History, n.self); s != nil {
		return s.Uncompared
	}
	return 0
}

// listRecoveryWarnings leaves the node ready, because it serves reads and explains why it rejects payments.
func (n *Node) listRecoveryWarnings() []string {
	switch h, left := n.ledger.InForce().History, n.countUncompared(); {
	case h.Practice:
		return nil // it has a warning of its own
	case h.InRecovery():
		return []string{"the region is in recovery after a restore, so it serves reads but accepts no payments: see " +
			"gateway recovery show / 本统筹区正在进行灾后恢复：仅提供查询，不受理支付，请查看 gateway recovery show"}
	case left > 0:
		return []string{fmt.Sprintf("peers left to compare after the restore: %d. Requests that they might have paid are "+
			"rejected. See gateway recovery show / 恢复后尚有 %[1]d 个统筹区未完成比对，可能已由其支付的请求将被拒绝", left)}
	}
	return nil
}

func (n *Node) registerRecovery() error {
	set := telemetry.NewMetricSet(n.registry)
	set.GaugeFunc("gongji_recovery_stage",
		"Recovery stage: 0 while the region is open, 1 after a restore, 2 while the recovery is in progress.",
		func() float64 { return float64(n.ledger.InForce().History.Stage) })
	set.GaugeFunc("gongji_recovery_uncompared_peers", "Peers that have not been compared since the last recovery began.",
		func() float64 { return float64(n.countUncompared()) })
	return set.Err()
}
