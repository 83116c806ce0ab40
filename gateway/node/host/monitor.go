package host

// This file serves /metrics and /regions of the whole process. Nothing can be changed there.

import (
	"context"
	"encoding/json"
	"errors"
	"log/slog"
	"net"
	"net/http"
	"slices"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
	"github.com/prometheus/client_golang/prometheus/promhttp"
	dto "github.com/prometheus/client_model/go"

	"gongji/gateway/internal/support/lists"
	"gongji/gateway/internal/support/telemetry"
)

const (
	monitorTimeout = 30 * time.Second
	scrapesMax     = 4 // at once; each holds the metrics of all regions in memory
)

func (h *host) openMonitor(ctx context.Context) error {
	l, err := new(net.ListenConfig).Listen(ctx, "tcp", h.cfg.Monitor)
	if err != nil {
		return err
	}
	mux := http.NewServeMux()
	mux.HandleFunc("GET /regions", h.serveRegions)
	mux.Handle("GET /metrics", promhttp.HandlerFor(prometheus.GathererFunc(h.gatherMetrics), promhttp.HandlerOpts{
		ErrorHandling: promhttp.ContinueOnError, MaxRequestsInFlight: scrapesMax,
		ErrorLog: slog.NewLogLogger(h.logger.Handler(), slog.LevelWarn),
	}))
	s := &http.Server{Handler: mux, ReadTimeout: monitorTimeout, WriteTimeout: monitorTimeout}
	h.work.Go(func() {
		if served := s.Serve(l); !errors.Is(served, http.ErrServerClosed) {
			h.logger.ErrorContext(ctx, "the monitoring listener stopped", slog.Any("error", served))
		}
	})
	h.work.Go(func() {
		<-ctx.Done()
		_ = s.Close() // the process ends
	})
	return nil
}

func (h *host) serveRegions(w http.ResponseWriter, q *http.Request) {
	all := lists.Map(h.listRegions(), (*region).readStatus)
	w.Header().Set("Content-Type", "application/json")
	out := json.NewEncoder(w)
	out.SetIndent("", "  ")
	if err := out.Encode(all); err != nil {
		h.logger.DebugContext(q.Context(), "failed to send a response", slog.Any("error", err))
	}
}

// NewMetrics registers a host's own metrics: the unrouted connections, and the states of the regions.
func NewMetrics(set *telemetry.MetricSet) (*prometheus.CounterVec, *prometheus.GaugeVec) {
	unrouted := set.CounterVec("gongji_host_unrouted_total",
		"Connections to a shared port that could not be routed to a node.", "port")
	states := set.GaugeVec("gongji_host_region",
		"Always 1, for each region on this host. The state is starting, running, stopped or failed.", "region", "state")
	return unrouted, states
}

// gatherMetrics begins anew each time, so that a region that has left leaves no series behind.
func (h *host) gatherMetrics() ([]*dto.MetricFamily, error) {
	own := prometheus.NewRegistry()
	own.MustRegister(collectors.NewGoCollector(), collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}))
	set := telemetry.NewMetricSet(own)
	unrouted, states := NewMetrics(set)
	for number, p := range h.ports {
		unrouted.WithLabelValues(number).Add(float64(p.unrouted.Load()))
	}
	all := prometheus.Gatherers{own}
	for _, r := range h.listRegions() {
		s := r.readStatus()
		states.WithLabelValues(s.Region, s.State).Set(1)
		if s.node != nil {
			all = append(all, labelRegion(s.node.Gatherer(), s.Region))
		}
	}
	families, err := all.Gather()
	return families, errors.Join(err, set.Err())
}

// labelRegion does what Prometheus does with a target's label region, so the same rules fit hosted and plain nodes.
func labelRegion(of prometheus.Gatherer, code string) prometheus.GathererFunc {
	return func() ([]*dto.MetricFamily, error) {
		families, err := of.Gather()
		for _, f := range families {
			for _, m := range f.GetMetric() {
				labels := slices.Clone(m.GetLabel()) // the collector keeps the slice
				labels = append(labels, &dto.LabelPair{Name: new("region"), Value: &code})
				m.Label = labels
			}
		}
		return families, err
	}
}
