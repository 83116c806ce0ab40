package node

// This file checks the bus between the regions, for the warnings of /readyz and for the metrics.

import (
	"context"
	"errors"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"gongji/federation"
	"gongji/federation/kafkabus"
)

// busEvery is how often a node checks the bus.
const busEvery = 2 * time.Second

// busWatch has the result of the last check. /readyz shows it without asking Kafka, which may hang: payments inside the
// region work without it.
type busWatch struct {
	warnings  atomic.Pointer[[]string]
	troubles  *prometheus.GaugeVec
	reachable prometheus.Gauge
	declared  *federation.Directory // whose peers have their series
}

func newBusWatch(registry prometheus.Registerer) (*busWatch, error) {
	w := &busWatch{troubles: prometheus.NewGaugeVec(prometheus.GaugeOpts{
		Name: "gongji_kafka_trouble",
		Help: "Number of Kafka topics or brokers that currently have a problem, by type of problem. 0 means healthy.",
	}, []string{"trouble"})}
	w.setTroubles(nil, nil)
	return w, errors.Join(registry.Register(w.troubles), w.registerReachable(registry))
}

// setTroubles stores the result of a check.
func (w *busWatch) setTroubles(warnings []string, standing map[kafkabus.TroubleKind]int) {
	for _, kind := range kafkabus.TroubleKinds() {
		w.troubles.WithLabelValues(string(kind)).Set(float64(standing[kind]))
	}
	w.warnings.Store(&warnings)
}

func (w *busWatch) lastWarnings() []string { return *w.warnings.Load() }

// inspectableBus is a bus that can name its troubles.
type inspectableBus interface {
	Look(ctx context.Context, lanes []federation.Lane) (kafkabus.Troubles, error)
}

// checkBus checks all lanes of the region and reports whether nothing is wrong.
func (n *Node) checkBus(ctx context.Context) bool {
	dir := n.ledger.InForce().Directory
	if dir == nil {
		return true
	}
	n.declarePeers(dir)
	ctx, cancel := context.WithTimeout(ctx, busEvery)
	defer cancel()
	var troubles kafkabus.Troubles
	var err error
	if bus, ok := n.bus.(inspectableBus); ok {
		troubles, err = bus.Look(ctx, dir.Lanes(n.self))
	} else {
		err = n.bus.Ready(ctx, dir.Lanes(n.self))
	}
	if errors.Is(err, context.Canceled) { // the node ends
		return false
	}
	var warnings []string
	standing := make(map[kafkabus.TroubleKind]int)
	for _, t := range troubles {
		warnings = append(warnings, t.Error())
		standing[t.Kind] += len(t.Names)
	}
	if err != nil {
		warnings = append(warnings, "Kafka is unreachable, but payments within the region continue / 统筹区之间的消息总线不可用：区内支付照常")
	}
	n.busWatch.setTroubles(warnings, standing)
	n.busWatch.setReachable(standing, err)
	return len(warnings) == 0
}
