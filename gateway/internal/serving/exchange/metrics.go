package exchange

// This file has the metrics of the leader's traffic. Their help texts become docs/reference/metrics.md.

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"gongji/federation"
	"gongji/gateway/client/admin"
	"gongji/gateway/internal/fsm/alarmkind"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/support/telemetry"
)

// Metrics counts the leader's work. It is registered on what is handed in.
type Metrics struct {
	inbox *prometheus.CounterVec
	// Peers decides which peers have their own series.
	Peers *telemetry.Peers

	parcels         *telemetry.PeerCounter
	messages        *telemetry.PeerCounter
	refusals        *telemetry.PeerCounter
	messageRefusals *telemetry.PeerCounter
	delays          *telemetry.PeerCounter
	delaySeconds    *telemetry.PeerCounter
	resends         *telemetry.PeerCounter
	rewinds         *telemetry.PeerCounter
	repeats         *telemetry.PeerCounter
	tickets         *telemetry.PeerCounter
	queries         *telemetry.PeerCounter
	stages          *prometheus.CounterVec
	stageSeconds    *prometheus.HistogramVec
	peerSeconds     *telemetry.PeerVec[prometheus.Observer]
	coreCalls       *prometheus.CounterVec
	stops           *prometheus.GaugeVec
	alarms          *prometheus.CounterVec
	openAlarms      *prometheus.GaugeVec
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

// eventSeriesMax limits the series of one counter of rare events in a region with many peers. Resends have a higher
// limit, because an alert matches them with the peer's outbox.
const eventSeriesMax = 64

// newPeerMetrics makes the metrics that have the label peer.
func newPeerMetrics(set *telemetry.MetricSet) *Metrics {
	peers := &telemetry.Peers{}
	events := func(name, help string, labels ...string) *telemetry.PeerCounter {
		return set.PeerEvents(peers, eventSeriesMax, name, help, labels...)
	}
	gauge := func(name, help string, labels ...string) *prometheus.GaugeVec {
		return set.PeerGaugeVec(peers, name, "On the leader: "+help, labels...)
	}
	return &Metrics{
		Peers: peers, inbox: newInboxCounter(set),
		parcels: set.PeerTraffic(peers, "gongji_parcels_total",
			"Parcels by peer and direction (in or out).", "peer", "direction"),
		messages: set.PeerTraffic(peers, "gongji_messages_total",
			"Messages in parcels by peer and direction (in or out).", "peer", "direction"),
		refusals: events("gongji_parcels_refused_total", "Rejected parcels, by peer and reason.", "peer", "reason"),
		messageRefusals: events("gongji_messages_refused_total",
			"Rejected messages from authentic parcels, by peer and reason.", "peer", "reason"),
		delays: events("gongji_lane_delays_total",
			"Times that reading from a peer was paused because it had used up its budget for useless traffic, such as "+
				"rejected parcels, rejected messages and duplicates.", "peer"),
		delaySeconds: events("gongji_lane_delayed_seconds_total",
			"Total duration of the pauses that gongji_lane_delays_total counts, in seconds.", "peer"),
		resends: set.PeerEvents(peers, federation.MembersMax, "gongji_messages_resent_total",
			"Messages that were resent because they were not acknowledged.", "peer"),
		rewinds: events("gongji_lanes_rewound_total",
			"Times that Kafka lost data, so that the inbox ended before the offset that had already been read. The peer "+
				"is this region.", "peer"),
		repeats: events("gongji_messages_repeated_total",
			"Duplicate messages that were acknowledged but not applied again.", "peer"),
		tickets: events("gongji_tickets_refused_total", "Hold requests without a valid ticket.", "peer"),
		queries: events("gongji_queries_dropped_total",
			"Queries and responses that were dropped because a queue was full.", "peer"),
		stops: gauge("gongji_link_stopped",
			"1 while messages from a peer are not applied. The reason is forked (a message number arrived again with "+
				"different content), new_epoch (the peer has started a new epoch), receipt_forked (the peer signed a receipt "+
				"for content that was not sent), or reuniting (both regions are comparing their records).", "peer", "reason"),
		outbox: gauge("gongji_outbox_messages",
			"messages that the peer has not yet acknowledged as committed to its log.", "peer"),
		unreachable: gauge("gongji_peer_unreachable", "1 while a peer does not respond.", "peer"),
		peerSeconds: set.PeerHistogram(peers, "gongji_peer_duration_seconds",
			"Seconds until a peer responds to a query (query), a peer acknowledges a message (ack), Kafka accepts a parcel "+
				"for the peer (publish), or this region's log commits the peer's parcels (deliver). For ack, one message is "+
				"measured at a time.",
			"peer", "stage"),
	}
}

// NewMetrics makes the counters and registers them.
func NewMetrics(reg prometheus.Registerer) (*Metrics, error) {
	set := telemetry.NewMetricSet(reg)
	gauge := func(name, help string, labels ...string) *prometheus.GaugeVec {
		return set.GaugeVec(name, "On the leader: "+help, labels...)
	}
	m := newPeerMetrics(set)
	m.stages = set.CounterVec("gongji_stage_seconds_total",
		"Seconds that the leader spent in each stage: bus (Kafka), core (the core system), crypto and log.", "stage")
	m.alarms = set.CounterVec("gongji_alarms_total",
		"Alarm events, by kind. An example is funds whose final state differs from the recorded decision.", "what")
	m.openAlarms = gauge("gongji_alarms_open",
		"alarm events about money that no operator has resolved yet, by kind.", "what")
	m.opens = gauge("gongji_open",
		"items that are not final, by state. The thing is a payment, a hold, a refund (in the visit region) or a return "+
			"(a refund in the payer's home region).", "thing", "state")
	m.overdue = gauge("gongji_open_overdue_seconds",
		"seconds by which the oldest item of gongji_open is past its decide_by, or for which it has waited if it is a "+
			"refund or return. 0 if there is none.",
		"thing", "state")
	m.expires = set.Gauge("gongji_directory_expires_timestamp_seconds",
		"On the leader: Unix time at which the current directory expires.")
	m.sweeps = set.CounterVec("gongji_sweep_grants_total",
		"Grants in the daily insurance status check: seen (on the payer's or the beneficiary's side) and ended.", "what")
	m.sweepEnd = set.Gauge("gongji_sweep_finished_timestamp_seconds",
		"On the leader: Unix time at which the last complete daily insurance status check finished. 0 before the first.")
	m.sweepDue = set.Gauge("gongji_sweep_late",
		"On the leader: 1 while the insurance status check of a past day has stalled, or is over a week old.")
	m.undecidedCalls = set.Counter("gongji_core_undecided_total",
		"Calls to the core system that ended without a known outcome. They are retried with the same reference.")
	m.coreCalls = set.CounterVec("gongji_core_calls_total",
		"Calls about persons, holds and refunds to a core system of any kind. The outcome is answered, which includes "+
			"rejections, or failed.",
		"outcome")
	m.stageSeconds = set.HistogramVec("gongji_stage_duration_seconds",
		"Duration of one step in a stage of gongji_stage_seconds_total.", "stage")
	stages := []string{"bus", "core", "crypto", "log"}
	telemetry.Declare(m.stages, stages)
	telemetry.Declare(m.stageSeconds, stages)
	telemetry.Declare(m.alarms, alarmkind.Names())
	telemetry.Declare(m.sweeps, []string{"seen", "ended"})
	telemetry.Declare(m.coreCalls, []string{"answered", "failed"})
	return m, set.Err()
}

// The values of labels. TestSeriesFromTheStart in gateway/node finds one that is missing.
var (
	parcelRefusals = []federation.Refusal{
		federation.RefusedMalformed, federation.RefusedVersion, federation.RefusedAlgorithm,
		federation.RefusedSenderUnknown, federation.RefusedReflected, federation.RefusedLane, federation.RefusedDowngrade,
		federation.RefusedClockSkew, federation.RefusedReplayed, federation.RefusedKeyUnknown, federation.RefusedKeyRevoked,
		federation.RefusedKeyNotYet, federation.RefusedKeyExpired, federation.RefusedSignature,
		federation.RefusedDisagreement, federation.RefusedRecipient, federation.RefusedEpoch, federation.RefusedSeal,
		federation.RefusedRoot, federation.RefusedProof,
		"fault",
	}
	messageRefusals = []string{
		refusedClass, refusedPair, refusedStale, refusedReplay, refusedRate, refusedUnasked, refusedOtherRegion,
		refusedUnreadable, refusedLookUp, refusedStatement, refusedTrace, refusedDisagree,
		ledger.ViolationHold, ledger.ViolationPayment, ledger.ViolationGrant, ledger.ViolationMandate,
		ledger.ViolationRefund, ledger.ViolationHoldRefused, ledger.ViolationNotUnderstood, ledger.ViolationImpossible,
		ledger.ViolationForked, ledger.ViolationBeforeReconciling, ledger.ViolationUnacked,
	}
)

// DeclarePeers takes the region's peers. If they are few, it creates their series before the first event.
func (m *Metrics) DeclarePeers(self federation.Region, peers []federation.Region) {
	if !m.Peers.SetCount(len(peers)) {
		return
	}
	telemetry.DeclarePeer(m.rewinds, string(self), []string{})
	for _, region := range peers {
		p := string(region)
		for _, c := range []*telemetry.PeerCounter{
			m.delays, m.delaySeconds, m.resends, m.repeats, m.tickets, m.queries,
		} {
			telemetry.DeclarePeer(c, p, []string{})
		}
		telemetry.DeclarePeer(m.parcels, p, []string{"in", "out"})
		telemetry.DeclarePeer(m.messages, p, []string{"in", "out"})
		telemetry.DeclarePeer(m.refusals, p, parcelRefusals)
		telemetry.DeclarePeer(m.messageRefusals, p, messageRefusals)
		telemetry.DeclarePeer(m.peerSeconds, p, []string{"query", "ack", "publish", "deliver"})
		telemetry.Declare(m.stops, []string{stopForked, stopNewEpoch, stopReceipt, stopRecovery}, p)
	}
}

// timePeer starts the clock of a stage of the work with a peer and returns what stops it.
func (m *Metrics) timePeer(p federation.Region, stage string) func() {
	if stage == "query" || stage == "ack" { // the other stages also occur when an idle peer is probed
		m.Peers.NoteActivity(string(p))
	}
	began := time.Now()
	return func() { m.peerSeconds.WithLabelValues(string(p), stage).Observe(time.Since(began).Seconds()) }
}

// ackTimer times one message of a link at a time, from its first parcel to its ack, so that it needs no list.
type ackTimer struct {
	mu            sync.Mutex
	epoch, number uint64
	stop          func() // nil while none is timed
}

// timeAck begins to time the last message of a parcel; the numbered ones stand at its end.
func (m *Metrics) timeAck(p *peer, c *federation.Content) {
	n, a := len(c.Messages), &p.ackTimer
	if n == 0 || c.Messages[n-1].Class != federation.Numbered {
		return
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	if number := c.Messages[n-1].Number; a.epoch != c.Epoch || a.stop == nil && number > a.number {
		a.epoch, a.number, a.stop = c.Epoch, number, m.timePeer(p.region, "ack")
	}
}

func (a *ackTimer) noteAck(epoch, number uint64) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.stop != nil && epoch == a.epoch && number >= a.number {
		a.stop()
		a.stop = nil
	}
}

// countCoreCall counts how a call has ended. One that this node has broken off says nothing about the core.
func (m *Metrics) countCoreCall(ctx context.Context, err error) {
	switch {
	case err == nil || isRefusal(err):
		m.coreCalls.WithLabelValues("answered").Inc()
	case !errors.Is(ctx.Err(), context.Canceled):
		m.coreCalls.WithLabelValues("failed").Inc()
	}
}

// timeStage starts the clock of a stage of the work and returns what stops it.
func (m *Metrics) timeStage(name string) func() {
	began := time.Now() // a measurement, no decision
	return func() {
		took := time.Since(began).Seconds()
		m.stages.WithLabelValues(name).Add(took)
		m.stageSeconds.WithLabelValues(name).Observe(took)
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

func (m *Metrics) setOpenAlarms(counts map[string]int) {
	if counts == nil {
		m.openAlarms.Reset()
	}
	for what, n := range counts {
		m.openAlarms.WithLabelValues(what).Set(float64(n))
	}
}

// setPeers shows how each link stands.
func (m *Metrics) setPeers(list []admin.Link) {
	m.outbox.Reset()
	m.unreachable.Reset()
	for _, p := range list {
		m.outbox.WithLabelValues(p.Region).Set(float64(p.Waiting))
		silent := 1.0
		if p.Reachable || p.Retired {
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
