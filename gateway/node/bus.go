package node

// This file opens and checks the bus between the regions.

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
	"gongji/gateway/internal/cluster/fitness"
	"gongji/gateway/internal/support/finding"
	"gongji/gateway/trust"
)

// busEvery is how often a node checks the bus.
const busEvery = 2 * time.Second

// busWatch has the result of the last check. /readyz shows it without asking Kafka, which may hang: payments inside the
// region work without it.
type busWatch struct {
	warnings  atomic.Pointer[[]string]
	blocks    atomic.Pointer[[]admin.Finding] // the settings of this region's topics that stop payments
	last      atomic.Pointer[kafkabus.Troubles]
	expiries  atomic.Pointer[[]trust.Expiry] // of the brokers' certificates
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
	w.last.Store(new(kafkabus.Troubles))
	w.expiries.Store(new([]trust.Expiry))
	return w, errors.Join(registry.Register(w.troubles), w.registerReachable(registry))
}

func (n *Node) openBus() error {
	var err error
	if n.busWatch, err = newBusWatch(n.registry); err != nil {
		return err
	}
	n.bus = n.deps.Bus
	if n.bus != nil {
		return nil
	}
	bus, err := kafkabus.New(kafkabus.Options{
		Brokers: n.cfg.Kafka.Brokers, Dial: n.deps.KafkaDial, CreateTopics: n.cfg.Kafka.CreateTopics,
		Replication: n.cfg.Kafka.Replicas, Self: n.self, ClientID: n.cfg.NodeID, Logger: n.deps.Logger,
		TLSFiles: kafkabus.TLSFiles(n.cfg.Kafka.TLS), Login: kafkabus.Login(n.cfg.Kafka.SASL),
	})
	if err != nil {
		return err
	}
	n.bus = bus
	n.closers = append(n.closers, bus)
	return nil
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
	return fitness.Export("", "payments",
		finding.Fail("a Kafka topic setting stops payments: "+t.Setting,
			"Kafka 主题的设置阻断了支付："+t.Setting).
			Fix("Ask the Kafka administrator to change it as gateway kafka check suggests.",
				"请 Kafka 管理员按 gateway kafka check 的建议修改。"))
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
		w.watched, w.topics = dir, kafkabus.NewWatch(n.lookAtBus, dir.Routes(n.self))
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
	n.busWatch.last.Store(&troubles)
	n.busWatch.setTroubles(warnings, blocks, standing)
	n.busWatch.setReachable(standing, err)
	return err == nil && !slices.ContainsFunc(troubles, func(t *kafkabus.Trouble) bool {
		return t.Kind != kafkabus.TroubleSetting
	})
}

// testableBus is a bus with connections and logins.
type testableBus interface {
	TryLogins(ctx context.Context) []kafkabus.Attempt
	HasFailedWithin(d time.Duration) bool
}

func (w *busWatch) listExpiries() []trust.Expiry { return *w.expiries.Load() }

// probeKafka logs in again, and adds what checkBus has found. A broker that has left its cluster is only a warning.
func (n *Node) probeKafka(ctx context.Context, report fitness.Report) {
	bus, ok := n.bus.(testableBus)
	if !ok {
		return
	}
	attempts := bus.TryLogins(ctx)
	works := slices.ContainsFunc(attempts, func(a kafkabus.Attempt) bool { return a.Trouble == nil })
	step := stepKafka
	if works {
		step = stepBrokers
	}
	var expiries []trust.Expiry
	for _, a := range attempts {
		if t := a.Trouble; t != nil {
			report(step, fitness.JudgeKafka(string(t.Kind), t, works && !a.Live))
		} else if !a.Expires.IsZero() {
			expiries = append(expiries, trust.Expiry{Kind: trust.KindTLS, Name: "Kafka " + a.Address, At: a.Expires})
		}
	}
	if !works {
		return
	}
	n.busWatch.expiries.Store(&expiries)
	for _, t := range *n.busWatch.last.Load() {
		if (t.Kind == kafkabus.TroubleRight || t.Kind == kafkabus.TroubleTopic) && !t.IsAboutPeers(n.self) {
			report(stepKafka, fitness.JudgeKafka(string(t.Kind), t, false))
		}
	}
}
