package node

// This file checks the bus between the regions, for the warnings of /readyz and for the metrics.

import (
	"context"
	"errors"
	"slices"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"gongji/federation"
	"gongji/federation/kafkabus"
	"gongji/gateway/client/admin"
)

// busEvery is how often a node checks the bus.
const busEvery = 2 * time.Second

// busWatch has the result of the last check. /readyz shows it without asking Kafka, which may hang: payments inside the
// region work without it.
type busWatch struct {
	warnings  atomic.Pointer[[]string]
	blocks    atomic.Pointer[[]admin.Finding] // the settings of this region's topics that stop payments
	troubles  *prometheus.GaugeVec
	reachable prometheus.Gauge
	declared  *federation.Directory // whose peers have their series
	watched   *federation.Directory // whose routes topics checks
	topics    *kafkabus.Watch
}

func newBusWatch(registry prometheus.Registerer) (*busWatch, error) {
	w := &busWatch{troubles: prometheus.NewGaugeVec(prometheus.GaugeOpts{
		Name: "gongji_kafka_trouble",
		Help: "Kafka topics or brokers that have a problem. The trouble is broker (none responds), password (the login is " +
			"rejected), certificate (TLS fails), right (an ACL is missing), topic (it is missing), setting (a topic " +
			"setting stops payments) or quota (the brokers throttle this node).",
	}, []string{"trouble"})}
	w.setTroubles(nil, nil, nil)
	return w, errors.Join(registry.Register(w.troubles), w.registerReachable(registry))
}

// setTroubles stores the result of a check.
func (w *busWatch) setTroubles(warnings []string, blocks []admin.Finding, standing map[kafkabus.TroubleKind]int) {
	for _, kind := range kafkabus.TroubleKinds() {
		w.troubles.WithLabelValues(string(kind)).Set(float64(standing[kind]))
	}
	w.warnings.Store(&warnings)
	w.blocks.Store(&blocks)
}

func (w *busWatch) lastWarnings() []string { return *w.warnings.Load() }

func (w *busWatch) lastBlocks() []admin.Finding { return *w.blocks.Load() }

// settingFinding is the failure that gateway status shows for a wrong setting. The warning names its topics and fix.
func settingFinding(t *kafkabus.Trouble) admin.Finding {
	return admin.Finding{
		Step: "payments", Failed: true,
		What: admin.Words{ZH: "Kafka 主题的设置阻断了支付：" + t.Setting, EN: "a Kafka topic setting stops payments: " + t.Setting},
		Fix: admin.Words{
			ZH: "请 Kafka 管理员按 gateway kafka check 的建议修改。",
			EN: "Ask the Kafka administrator to change it as gateway kafka check suggests.",
		},
	}
}

// inspectableBus is a bus that can name its troubles.
type inspectableBus interface {
	Look(ctx context.Context, lanes []federation.Lane) (kafkabus.Troubles, error)
}

// lookAtBus checks some of the region's topics. An inspectable bus limits the time itself.
func (n *Node) lookAtBus(ctx context.Context, lanes []federation.Lane) (kafkabus.Troubles, error) {
	if bus, ok := n.bus.(inspectableBus); ok {
		return bus.Look(ctx, lanes)
	}
	ctx, cancel := context.WithTimeout(ctx, busEvery)
	defer cancel()
	return nil, n.bus.Ready(ctx, lanes)
}

// checkBus checks the region's topics and reports whether they can be used. A wrong setting does not count,
// because it may affect only some records.
func (n *Node) checkBus(ctx context.Context) bool {
	dir := n.ledger.InForce().Directory
	if dir == nil {
		return true
	}
	n.declarePeers(dir)
	if w := n.busWatch; w.watched != dir {
		w.watched, w.topics = dir, kafkabus.NewWatch(n.lookAtBus, kafkabus.RoutesOf(dir, n.self, n.cfg.Kafka.PairTopics))
	}
	troubles, err := n.busWatch.topics.Look(ctx)
	if errors.Is(err, context.Canceled) { // the node ends
		return false
	}
	var warnings []string
	var blocks []admin.Finding
	standing := make(map[kafkabus.TroubleKind]int)
	for _, t := range troubles {
		warnings = append(warnings, t.Error())
		standing[t.Kind] += len(t.Names)
		if t.Kind == kafkabus.TroubleSetting && !t.IsAboutPeers(n.self) {
			blocks = append(blocks, settingFinding(t))
		}
	}
	if err != nil {
		warnings = append(warnings, "Kafka is unreachable, but payments within the region continue / 统筹区之间的消息总线不可用：区内支付照常")
	}
	n.busWatch.setTroubles(warnings, blocks, standing)
	n.busWatch.setReachable(standing, err)
	return err == nil && !slices.ContainsFunc(troubles, func(t *kafkabus.Trouble) bool {
		return t.Kind != kafkabus.TroubleSetting
	})
}
