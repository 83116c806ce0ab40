package raftlog

import (
	"errors"

	"github.com/prometheus/client_golang/prometheus"
)

// metrics are one node's. Several nodes in one process need a registerer each, say
// by prometheus.WrapRegistererWith and the node's name.
type metrics struct {
	commands   prometheus.Counter
	entries    prometheus.Counter
	packSize   prometheus.Histogram
	apply      prometheus.Histogram
	logWrite   prometheus.Histogram
	checkpoint prometheus.Histogram
	installs   prometheus.Counter
	reinstalls prometheus.Counter
	restarts   prometheus.Counter
	diskFree   prometheus.Gauge
	diskUsed   prometheus.Gauge
	diskFull   prometheus.Gauge
	resident   prometheus.Gauge
	waiting    prometheus.Gauge
	leader     prometheus.Gauge
	offset     prometheus.Gauge
	logAhead   prometheus.Gauge
	silent     prometheus.Gauge
	lag        *prometheus.GaugeVec
	stuck      *prometheus.GaugeVec
	refused    *prometheus.GaugeVec
	damage     *prometheus.CounterVec
}

// Values of the label of damage_total: what was found damaged.
const (
	damagedLog      = "log"
	damagedState    = "state"
	damagedSnapshot = "snapshot"
)

const (
	offsetHelp = "Offset of this node's clock from the median of the cluster. At 0.5 seconds in either direction, the " +
		"node cannot lead."
	refusedHelp = "1 while this node cannot lead. The reason is disk_slow (a write to the log hangs), clock_off (its " +
		"clock is wrong), clock_jump (its clock has jumped), log_damaged or state_damaged (a file is corrupted), " +
		"other_history (at least half of the voters belong to another history), or diverged (its state differs from the " +
		"majority's)."
)

func newMetrics(reg prometheus.Registerer) (*metrics, error) {
	const ns = "consensus"
	counter := func(name, help string) prometheus.Counter {
		return prometheus.NewCounter(prometheus.CounterOpts{Namespace: ns, Name: name, Help: help})
	}
	gauge := func(name, help string) prometheus.Gauge {
		return prometheus.NewGauge(prometheus.GaugeOpts{Namespace: ns, Name: name, Help: help})
	}
	byLabel := func(name, help, label string) *prometheus.GaugeVec {
		return prometheus.NewGaugeVec(prometheus.GaugeOpts{Namespace: ns, Name: name, Help: help}, []string{label})
	}
	histogram := func(name, help string, buckets []float64) prometheus.Histogram {
		return prometheus.NewHistogram(prometheus.HistogramOpts{Namespace: ns, Name: name, Help: help, Buckets: buckets})
	}
	seconds := prometheus.ExponentialBuckets(0.0001, 4, 9) // 0.1 ms to 6.5 s
	m := &metrics{
		commands: counter("commands_total", "Commands applied."),
		entries:  counter("entries_total", "Log entries applied."),
		packSize: histogram("commands_per_entry", "Commands in one log entry.", prometheus.ExponentialBuckets(1, 2, 9)),
		apply:    histogram("apply_seconds", "Time to apply one log entry.", seconds),
		logWrite: histogram("log_write_seconds", "Time to write the log and sync it to disk.", seconds),
		checkpoint: histogram("snapshot_cut_seconds",
			"Time to take a snapshot. Entries continue to be applied during this time.", seconds),
		installs: counter("snapshots_installed_total",
			"Snapshots received from another node. Steady growth means that a follower cannot keep up."),
		reinstalls: counter("snapshots_repeated_total",
			"Snapshots received again at the same index. The node cannot catch up, or its log conflicts with the leader's."),
		restarts: counter("restarts_total",
			"Times that this node restarted itself because of corruption or a mismatch between the log and raft."),
		diskFree: gauge("disk_free_bytes", "Free bytes on the disk that stores the log and the state."),
		diskUsed: gauge("disk_used_ratio", "Used fraction of the disk that stores the log and the state, 0 to 1."),
		diskFull: gauge("disk_full",
			"1 while this node's disk is full. The node then leads only if no other node has disk space."),
		resident: gauge("resident_used_ratio",
			"Used fraction of the memory for resident records, 0 to 1. At 1, further records are read from disk."),
		waiting:  gauge("commands_waiting", "On the leader: commands that it has accepted and not yet responded to."),
		leader:   gauge("leader", "1 while this node is the leader and serves requests."),
		offset:   gauge("clock_offset_seconds", offsetHelp),
		logAhead: gauge("log_ahead_seconds", "How far the log's time is ahead of this node's clock."),
		silent:   gauge("members_unreachable", "Other members of the cluster that do not respond to this node."),
		lag:      byLabel("follower_lag_entries", "On the leader: log entries that a follower (peer) is behind.", "peer"),
		stuck: byLabel("follower_stuck",
			"On the leader: 1 while a follower (peer) responds but is far behind and makes no progress.", "peer"),
		damage: prometheus.NewCounterVec(prometheus.CounterOpts{
			Namespace: ns, Name: "damage_total",
			Help: "Times that this node found a corrupted log, state or snapshot. It repairs them from the other nodes.",
		}, []string{"what"}),
		refused: byLabel("leadership_refused", refusedHelp, "reason"),
	}
	m.declareSeries()
	if reg == nil {
		return m, nil
	}
	return m, errors.Join(
		register(reg, &m.commands, &m.entries, &m.installs, &m.reinstalls), register(reg, &m.damage),
		register(reg, &m.restarts), register(reg, &m.diskFree, &m.diskUsed, &m.diskFull, &m.resident),
		register(reg, &m.packSize, &m.apply, &m.logWrite, &m.checkpoint),
		register(reg, &m.waiting, &m.leader, &m.offset, &m.silent, &m.logAhead),
		register(reg, &m.lag, &m.stuck, &m.refused),
	)
}

// declareSeries makes series before their first event, which Prometheus would not see as an increase otherwise.
func (m *metrics) declareSeries() {
	for _, what := range []string{damagedLog, damagedState, damagedSnapshot} {
		m.damage.WithLabelValues(what)
	}
	for _, why := range refusals() {
		m.refused.WithLabelValues(why)
	}
}

// register registers metrics. If an earlier node has registered one with reg, this node goes on counting in that one.
func register[C prometheus.Collector](reg prometheus.Registerer, all ...*C) error {
	var failed error
	for _, c := range all {
		err := reg.Register(*c)
		if again, ok := errors.AsType[prometheus.AlreadyRegisteredError](err); ok {
			if old, ok := again.ExistingCollector.(C); ok {
				*c, err = old, nil
			}
		}
		failed = errors.Join(failed, err)
	}
	return failed
}

// gaugeOf is a gauge's value for something that is so or not.
func gaugeOf(on bool) float64 {
	if on {
		return 1
	}
	return 0
}
