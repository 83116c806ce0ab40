package exchange

// This file has the metrics of the leader's traffic. docs/operations/alarms.md says what operators do about them.

import (
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"gongji/federation"
	"gongji/gateway/client/admin"
	"gongji/gateway/internal/ledger"
	"gongji/gateway/internal/metric"
)

// Metrics counts the leader's work. It is registered on what is handed in.
type Metrics struct {
	parcels         *prometheus.CounterVec
	messages        *prometheus.CounterVec
	refusals        *prometheus.CounterVec
	messageRefusals *prometheus.CounterVec
	delays          *prometheus.CounterVec
	delaySeconds    *prometheus.CounterVec
	resends         *prometheus.CounterVec
	rewinds         *prometheus.CounterVec
	repeats         *prometheus.CounterVec
	tickets         *prometheus.CounterVec
	queries         *prometheus.CounterVec
	stages          *prometheus.CounterVec
	stops           *prometheus.GaugeVec
	alarms          *prometheus.CounterVec
	opens           *prometheus.GaugeVec
	overdue         *prometheus.GaugeVec
	outbox          *prometheus.GaugeVec
	unreachable     *prometheus.GaugeVec
	expires         prometheus.Gauge
	undecidedCalls  prometheus.Counter
	sweeps          *prometheus.CounterVec
	sweepEnd        prometheus.Gauge
	sweepDue        prometheus.Gauge
}

// NewMetrics makes the counters and registers them.
func NewMetrics(reg prometheus.Registerer) (*Metrics, error) {
	set := metric.NewSet(reg)
	gauge := func(name, help string, labels ...string) *prometheus.GaugeVec {
		return set.GaugeVec(name, "On the leader: "+help, labels...)
	}
	m := &Metrics{
		parcels:  set.CounterVec("gongji_parcels_total", "Parcels by peer and direction.", "peer", "direction"),
		messages: set.CounterVec("gongji_messages_total", "Messages in parcels by peer and direction.", "peer", "direction"),
		refusals: set.CounterVec("gongji_parcels_refused_total", "Parcels refused, by peer and reason.", "peer", "reason"),
		messageRefusals: set.CounterVec("gongji_messages_refused_total",
			"Messages of authentic parcels that were refused, by peer and reason.", "peer", "reason"),
		delays: set.CounterVec("gongji_lane_delays_total",
			"Times that a lane was not read on because its peer had cost too much for nothing.", "peer"),
		delaySeconds: set.CounterVec("gongji_lane_delayed_seconds_total", "Seconds of gongji_lane_delays_total.", "peer"),
		resends:      set.CounterVec("gongji_messages_resent_total", "Messages sent again for want of an ack.", "peer"),
		rewinds:      set.CounterVec("gongji_lanes_rewound_total", "Times the bus had lost a lane.", "peer"),
		repeats: set.CounterVec("gongji_messages_repeated_total",
			"Messages that came again and were only acked.", "peer"),
		tickets: set.CounterVec("gongji_tickets_refused_total", "Hold requests without a good ticket.", "peer"),
		queries: set.CounterVec("gongji_queries_dropped_total", "Queries and answers dropped for want of room.", "peer"),
		stages:  set.CounterVec("gongji_stage_seconds_total", "Seconds spent by stage of the work.", "stage"),
		alarms:  set.CounterVec("gongji_alarms_total", "What has ended otherwise than was decided, by kind.", "what"),
		stops: gauge("gongji_link_stopped",
			"1 while nothing from a peer is applied until people have looked, by reason.", "peer", "reason"),
		opens: gauge("gongji_open", "payments, holds, refunds and returns that are not over, by state.", "thing", "state"),
		overdue: gauge("gongji_open_overdue_seconds",
			"how long the oldest of gongji_open is past its decide_by, or has waited as a refund or return; 0 if none is.",
			"thing", "state"),
		outbox:      gauge("gongji_outbox_messages", "messages that a peer's log has not acked.", "peer"),
		unreachable: gauge("gongji_peer_unreachable", "1 while a peer has not been heard of for a while.", "peer"),
		expires: set.Gauge("gongji_directory_expires_timestamp_seconds",
			"When the directory in force expires, in seconds since 1970; 0 on a node that does not lead."),
		sweeps: set.CounterVec("gongji_sweep_grants_total",
			"Grants in the daily sweep of insurances: seen from either side, and to end.", "what"),
		sweepEnd: set.Gauge("gongji_sweep_finished_timestamp_seconds",
			"On the leader: when the last whole sweep ended, in seconds since 1970; 0 before the first."),
		sweepDue: set.Gauge("gongji_sweep_late",
			"On the leader: 1 while the sweep of a day that is over is not finished."),
		undecidedCalls: set.Counter("gongji_core_undecided_total", "Calls to the core without a known outcome."),
	}
	return m, set.Err()
}

// timeStage starts the clock of a stage of the work and returns what stops it.
func (m *Metrics) timeStage(name string) func() {
	began := time.Now() // a measurement, no decision
	return func() {
		m.stages.WithLabelValues(name).Add(time.Since(began).Seconds())
	}
}

func (m *Metrics) countParcel(p federation.Region, direction string, messages int) {
	m.parcels.WithLabelValues(string(p), direction).Inc()
	m.messages.WithLabelValues(string(p), direction).Add(float64(messages))
}

func (m *Metrics) countRefused(p federation.Region, why federation.Refusal) {
	m.refusals.WithLabelValues(string(p), string(why)).Inc()
}

func (m *Metrics) countRefusedMessage(p federation.Region, reason string) {
	m.messageRefusals.WithLabelValues(string(p), reason).Inc()
}

func (m *Metrics) countResent(p federation.Region, n uint64) {
	m.resends.WithLabelValues(string(p)).Add(float64(n))
}

// setStopped sets and clears the alarm of a link; no reason is none.
func (m *Metrics) setStopped(p federation.Region, reason string, on float64) {
	if reason != "" {
		m.stops.WithLabelValues(string(p), reason).Set(on)
	}
}

// setOpenItems shows what is open; nothing on a node that does not lead.
func (m *Metrics) setOpenItems(counts map[openKey]openCount) {
	m.opens.Reset()
	m.overdue.Reset()
	for k, c := range counts {
		m.opens.WithLabelValues(k.kind, k.state).Set(float64(c.number))
		m.overdue.WithLabelValues(k.kind, k.state).Set(c.overdue.Seconds())
	}
}

// setPeers shows how each link stands.
func (m *Metrics) setPeers(list []admin.Link) {
	m.outbox.Reset()
	m.unreachable.Reset()
	for _, p := range list {
		m.outbox.WithLabelValues(p.Region).Set(float64(p.Waiting))
		silent := 1.0
		if p.Reachable {
			silent = 0
		}
		m.unreachable.WithLabelValues(p.Region).Set(silent)
	}
}

func (m *Metrics) countDroppedQuery(p federation.Region) { m.queries.WithLabelValues(string(p)).Inc() }

// setSweep shows where the sweep stands; nothing on a node that does not lead.
func (m *Metrics) setSweep(at ledger.SweepRecord, late bool) {
	m.sweepEnd.Set(0)
	if !at.FinishedAt.IsZero() {
		m.sweepEnd.Set(float64(at.FinishedAt.Unix()))
	}
	m.sweepDue.Set(0)
	if late {
		m.sweepDue.Set(1)
	}
}
