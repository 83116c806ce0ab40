package rotate

import (
	"github.com/prometheus/client_golang/prometheus"

	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/support/telemetry"
)

// Metrics shows how the keys and their rotation stand. It is registered on what is handed in.
type Metrics struct {
	stage       *prometheus.GaugeVec
	records     *prometheus.CounterVec
	seen        prometheus.Gauge
	stalled     prometheus.Gauge
	missingKeys prometheus.Gauge

	toDestroy prometheus.Gauge
}

// NewMetrics makes the gauges and registers them.
func NewMetrics(reg prometheus.Registerer) (*Metrics, error) {
	set := telemetry.NewMetricSet(reg)
	m := &Metrics{
		stage: set.GaugeVec("gongji_key_rotation",
			"1 for the key use and stage while a key for data at rest is rotated. Absent when there is no rotation.",
			"use", "stage"),
		records: set.CounterVec("gongji_key_rotation_records_total",
			"Records that key rotations have rewritten while this node was the leader.", "step"),
		seen: set.Gauge("gongji_key_rotation_seen", "Records that the latest key rotation has scanned so far."),
		stalled: set.Gauge("gongji_key_rotation_stalled",
			"On the leader: 1 while a key rotation has made no progress for five minutes."),
		missingKeys: set.Gauge("gongji_keys_missing", "Active keys that this node does not have."),
		toDestroy: set.Gauge("gongji_keys_to_destroy",
			"Keys that two security officers ordered to be destroyed and that this node still has."),
	}
	for step := ledger.StepTokens; step.String() != ""; step++ {
		m.records.WithLabelValues(step.String())
	}
	return m, set.Err()
}

// showRotation sets the gauges of the rotation that is under way.
func (m *Metrics) showRotation(k *ledger.KeysRecord) {
	m.stage.Reset()
	under, on := k.ActiveRotation()
	if on {
		m.stage.WithLabelValues(string(under.Use), under.Stage.String()).Set(1)
	}
	m.seen.Set(float64(under.Seen))
}

// setStalled sets the alarm of a rotation without progress.
func (m *Metrics) setStalled(still bool) {
	v := 0.0
	if still {
		v = 1
	}
	m.stalled.Set(v)
}
