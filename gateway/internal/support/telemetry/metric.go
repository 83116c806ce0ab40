package telemetry

import (
	"errors"
	"slices"

	"github.com/prometheus/client_golang/prometheus"
)

// MetricSet makes and registers metrics. Each name may be used once; Err has what went wrong with any of them.
type MetricSet struct {
	registry prometheus.Registerer
	err      error
}

// NewMetricSet makes a set whose metrics are registered there.
func NewMetricSet(registry prometheus.Registerer) *MetricSet { return &MetricSet{registry: registry} }

// Err returns the errors of all registrations.
func (s *MetricSet) Err() error { return s.err }

func register[C prometheus.Collector](s *MetricSet, c C) C {
	s.err = errors.Join(s.err, s.registry.Register(c))
	return c
}

// Counter counts something as a whole.
func (s *MetricSet) Counter(name, help string) prometheus.Counter {
	return register(s, prometheus.NewCounter(prometheus.CounterOpts{Name: name, Help: help}))
}

// CounterVec counts something by labels.
func (s *MetricSet) CounterVec(name, help string, labels ...string) *prometheus.CounterVec {
	return register(s, prometheus.NewCounterVec(prometheus.CounterOpts{Name: name, Help: help}, labels))
}

// Gauge shows one value.
func (s *MetricSet) Gauge(name, help string) prometheus.Gauge {
	return register(s, prometheus.NewGauge(prometheus.GaugeOpts{Name: name, Help: help}))
}

// GaugeVec shows values by labels.
func (s *MetricSet) GaugeVec(name, help string, labels ...string) *prometheus.GaugeVec {
	return register(s, prometheus.NewGaugeVec(prometheus.GaugeOpts{Name: name, Help: help}, labels))
}

// GaugeFunc shows what value returns at the time of a look.
func (s *MetricSet) GaugeFunc(name, help string, value func() float64) {
	register(s, prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: name, Help: help}, value))
}

// HistogramVec counts durations by labels, in few buckets from 5 ms to 10 s: each is a series for each peer.
func (s *MetricSet) HistogramVec(name, help string, labels ...string) *prometheus.HistogramVec {
	return register(s, newHistogramVec(name, help, labels))
}

func newHistogramVec(name, help string, labels []string) *prometheus.HistogramVec {
	return prometheus.NewHistogramVec(prometheus.HistogramOpts{
		Name: name, Help: help, Buckets: []float64{.005, .025, .1, .25, .5, 1, 2.5, 10},
	}, labels)
}

// Vec is a metric with labels, whose series are of type M.
type Vec[M any] interface {
	WithLabelValues(values ...string) M
}

// Declare makes a series for each value of the last label; first has the values of the labels before it. Series that
// exist keep their value. Prometheus sees no increase in a counter that is born with its first event.
func Declare[M any, S ~string](vec Vec[M], last []S, first ...string) {
	for _, value := range last {
		vec.WithLabelValues(append(slices.Clip(first), string(value))...)
	}
}
