package telemetry

// This file limits the series of metrics whose first label is a peer region. See docs/operations/alarms.md.

import (
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	dto "github.com/prometheus/client_model/go"
)

// OtherPeers is the label value under which peers without their own series are counted.
const OtherPeers = "other"

// FewPeersMax is the number of peers up to which every peer has all its series. With more peers, it is the number of
// active peers that have their own traffic series, of which each peer needs about 50.
const FewPeersMax = 32

const (
	// idleAfter is how long a series is kept without use. It is longer than the windows of the alert rules.
	idleAfter = 15 * time.Minute
	// zeroFor is how long a new counter is exported as 0. Prometheus must scrape it once in that time, because it sees
	// no increase in a series that starts with its first event. The alert rules require one scrape a minute.
	zeroFor = 75 * time.Second
)

// Peers decides which peers have their own series. The zero value is for a region with few peers. It is safe for
// concurrent use.
type Peers struct {
	mu     sync.Mutex
	many   bool
	active map[string]time.Time // the last activity of at most FewPeersMax peers
}

// SetCount records the number of peers. It reports whether they are few, so that their series should be declared.
func (p *Peers) SetCount(n int) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.many = n > FewPeersMax
	return !p.many
}

// NoteActivity gives a peer its own traffic series until it becomes idle, unless too many other peers are active.
func (p *Peers) NoteActivity(peer string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.active == nil {
		p.active = map[string]time.Time{}
	}
	now := time.Now()
	_, known := p.active[peer]
	if !known {
		maps.DeleteFunc(p.active, func(_ string, at time.Time) bool { return now.Sub(at) > idleAfter })
	}
	if known || len(p.active) < FewPeersMax {
		p.active[peer] = now
	}
}

func (p *Peers) areMany() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.many
}

// hasSeries reports whether a peer has its own traffic series.
func (p *Peers) hasSeries(peer string) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return !p.many || peer == OtherPeers || time.Since(p.active[peer]) <= idleAfter
}

// removableVec is a counter or histogram with labels.
type removableVec[M any] interface {
	prometheus.Collector
	Vec[M]
	DeleteLabelValues(values ...string) bool
}

// PeerVec is a counter or histogram with one or two labels, of which the first is a peer. With few peers it behaves
// like an ordinary vector. It is safe for concurrent use.
type PeerVec[M any] struct {
	vec   removableVec[M]
	peers *Peers
	// eventsMax limits the series of a counter of rare events, which any peer can have. It is 0 for traffic, which has
	// series only for active peers.
	eventsMax int

	mu     sync.Mutex
	series map[[2]string]*peerSeries[M]
}

type peerSeries[M any] struct {
	metric        M
	labels        []string
	created, used time.Time // zero for a series that was only declared
}

// PeerCounter is a counter by peer.
type PeerCounter = PeerVec[prometheus.Counter]

// PeerTraffic counts what every working peer causes.
func (s *MetricSet) PeerTraffic(peers *Peers, name, help string, labels ...string) *PeerCounter {
	return s.PeerEvents(peers, 0, name, help, labels...)
}

// PeerEvents counts rare events. With many peers, a series exists from its first event until it becomes idle, and the
// events that would need more than limit series are counted under OtherPeers.
func (s *MetricSet) PeerEvents(peers *Peers, limit int, name, help string, labels ...string) *PeerCounter {
	vec := prometheus.NewCounterVec(prometheus.CounterOpts{Name: name, Help: help}, labels)
	return register(s, &PeerCounter{
		vec: vec, peers: peers, eventsMax: limit, series: map[[2]string]*peerSeries[prometheus.Counter]{},
	})
}

// PeerHistogram counts the durations of traffic.
func (s *MetricSet) PeerHistogram(peers *Peers, name, help string, labels ...string) *PeerVec[prometheus.Observer] {
	return register(s, &PeerVec[prometheus.Observer]{
		vec: newHistogramVec(name, help, labels), peers: peers, series: map[[2]string]*peerSeries[prometheus.Observer]{},
	})
}

// WithLabelValues returns the series in which to count one event. The caller must not keep it.
func (v *PeerVec[M]) WithLabelValues(values ...string) M {
	var key [2]string
	n := copy(key[:], values)
	v.mu.Lock()
	defer v.mu.Unlock()
	if !v.admits(key) {
		key[0] = OtherPeers
	}
	s, now := v.series[key], time.Now()
	if s == nil {
		s = v.addSeries(key, n)
		s.created = now
	}
	s.used = now
	return s.metric
}

func (v *PeerVec[M]) admits(key [2]string) bool {
	if v.eventsMax == 0 {
		return v.peers.hasSeries(key[0])
	}
	return v.series[key] != nil || len(v.series) < v.eventsMax || !v.peers.areMany()
}

func (v *PeerVec[M]) addSeries(key [2]string, labelCount int) *peerSeries[M] {
	if v.series[key] == nil {
		labels := slices.Clone(key[:labelCount])
		v.series[key] = &peerSeries[M]{metric: v.vec.WithLabelValues(labels...), labels: labels}
	}
	return v.series[key]
}

// DeclarePeer creates a peer's series before their first event: one for each value of the second label, or a single
// one if second is empty.
func DeclarePeer[M any, S ~string](v *PeerVec[M], peer string, second []S) {
	v.mu.Lock()
	defer v.mu.Unlock()
	if len(second) == 0 {
		v.addSeries([2]string{peer}, 1)
	}
	for _, value := range second {
		v.addSeries([2]string{peer, string(value)}, 2)
	}
}

// Describe implements prometheus.Collector.
func (v *PeerVec[M]) Describe(out chan<- *prometheus.Desc) { v.vec.Describe(out) }

// Collect implements prometheus.Collector. It also removes the idle series.
func (v *PeerVec[M]) Collect(out chan<- prometheus.Metric) {
	for _, m := range v.listMetrics() { // without the lock, so that a slow scrape delays no payment
		out <- m
	}
}

func (v *PeerVec[M]) listMetrics() []prometheus.Metric {
	v.mu.Lock()
	defer v.mu.Unlock()
	many, events := v.peers.areMany(), v.eventsMax > 0
	list := make([]prometheus.Metric, 0, len(v.series))
	for key, s := range v.series {
		m, _ := any(s.metric).(prometheus.Metric) // counters and histograms are metrics
		switch {
		case many && events && time.Since(s.used) > idleAfter, !events && !v.peers.hasSeries(key[0]):
			v.vec.DeleteLabelValues(s.labels...)
			delete(v.series, key)
		case many && events && time.Since(s.created) < zeroFor:
			list = append(list, prometheus.MustNewConstMetric(m.Desc(), prometheus.CounterValue, 0, s.labels...))
		default:
			list = append(list, m)
		}
	}
	return list
}

// PeerGaugeVec shows values by the label peer and others. With many peers, a value of 0 is exported only for an active
// peer.
func (s *MetricSet) PeerGaugeVec(peers *Peers, name, help string, labels ...string) *prometheus.GaugeVec {
	vec := prometheus.NewGaugeVec(prometheus.GaugeOpts{Name: name, Help: help}, labels)
	return register(s, peerGauges{vec, peers}).GaugeVec
}

type peerGauges struct {
	*prometheus.GaugeVec

	peers *Peers
}

// Collect implements prometheus.Collector.
func (g peerGauges) Collect(out chan<- prometheus.Metric) {
	all := make(chan prometheus.Metric)
	go func() {
		defer close(all)
		g.GaugeVec.Collect(all)
	}()
	hasSeries := func(l *dto.LabelPair) bool { return l.GetName() == "peer" && g.peers.hasSeries(l.GetValue()) }
	for m := range all {
		var sample dto.Metric
		if m.Write(&sample) != nil || sample.GetGauge().GetValue() != 0 || slices.ContainsFunc(sample.GetLabel(), hasSeries) {
			out <- m
		}
	}
}
