package node

// This file has the metrics that follow the bus and the directory.

// docs/reference/metrics.md is generated from the help texts of all metrics, and their translation in metrics.zh.txt.
//go:generate go test . -count=1 -run ^TestManual$ -rewrite

import (
	"github.com/prometheus/client_golang/prometheus"

	"gongji/federation"
	"gongji/federation/kafkabus"
	"gongji/gateway/internal/support/telemetry"
)

// declarePeers makes the series of a directory's peers. Followers do so too, since each may lead before the next
// scrape.
func (n *Node) declarePeers(dir *federation.Directory) {
	if n.busWatch.declared == dir {
		return
	}
	n.busWatch.declared = dir
	peers := dir.Peers(n.self)
	n.exchange.Metrics.DeclarePeers(n.self, peers)
	n.api.DeclareHomes(n.self, peers)
}

func (w *busWatch) registerReachable(registry prometheus.Registerer) error {
	set := telemetry.NewMetricSet(registry)
	w.reachable = set.Gauge("gongji_kafka_reachable",
		"1 if a Kafka broker responded to this node's last check and accepted its login. 0 before the first directory.")
	return set.Err()
}

func (w *busWatch) setReachable(standing map[kafkabus.TroubleKind]int, err error) {
	barred := standing[kafkabus.TroubleBroker] + standing[kafkabus.TroublePassword] + standing[kafkabus.TroubleCertificate]
	if err == nil && barred == 0 {
		w.reachable.Set(1)
	} else {
		w.reachable.Set(0)
	}
}
