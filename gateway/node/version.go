package node

// This file shows the program's version among the metrics.

import (
	"runtime"

	"gongji/gateway/internal/support/telemetry"
	"gongji/gateway/version"
)

func (n *Node) registerVersion() error {
	set := telemetry.NewMetricSet(n.registry)
	set.GaugeVec("gongji_build_info",
		"Always 1. The labels give the versions of the gateway and of Go.", "version", "go_version").
		WithLabelValues(version.String(), runtime.Version()).Set(1)
	return set.Err()
}
