package api

// This file has the paths that every node answers for itself (health, readiness, metrics, the OpenAPI document and
// its page), and the metrics of the API.

import (
	"context"
	_ "embed"
	"errors"
	"net/http"
	"strconv"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"

	"gongji/gateway/internal/support/telemetry"
)

// openAPI is the OpenAPI 3.1 document of this package's operations. A test compares it with the answers of the server.
//
//go:embed openapi.json
var openAPI []byte

// readiness is the answer of /readyz.
type readiness struct {
	Ready   bool     `json:"ready"`
	Reasons []string `json:"reasons"`
	// Warnings are what operators should look at though the node is ready: a directory that ages,
	// a Kafka that is away or lacks a topic.
	Warnings []string `json:"warnings"`
}

// addNodeRoutes adds the paths that every node answers for itself, without a caller's identity.
func (s *Server) addNodeRoutes(gatherer prometheus.Gatherer) {
	s.mux.HandleFunc("GET /healthz", func(w http.ResponseWriter, _ *http.Request) {
		s.sendAnswer(w, answer{status: http.StatusOK, contentType: documentType, body: []byte("{\"status\":\"ok\"}\n")})
	})
	s.mux.HandleFunc("GET /readyz", func(w http.ResponseWriter, r *http.Request) {
		s.sendAnswer(w, s.answerReady(r.Context()))
	})
	s.mux.HandleFunc("GET /openapi.json", func(w http.ResponseWriter, _ *http.Request) {
		s.sendAnswer(w, answer{status: http.StatusOK, contentType: documentType, body: openAPI})
	})
	s.mux.HandleFunc("GET /docs", s.docsHandler())
	exposed := promhttp.HandlerFor(gatherer, promhttp.HandlerOpts{})
	s.mux.HandleFunc("GET /metrics", func(w http.ResponseWriter, r *http.Request) {
		if leader := s.leaderAddress(); leader != "" {
			w.Header().Set(headerLeader, leader)
		}
		exposed.ServeHTTP(w, r)
	})
}

func (s *Server) answerReady(ctx context.Context) answer {
	reasons, warnings := s.checkReady(ctx)
	status := http.StatusOK
	if len(reasons) > 0 {
		status = http.StatusServiceUnavailable
	}
	a, err := document(status, readiness{
		Ready: len(reasons) == 0, Reasons: append([]string{}, reasons...), Warnings: append([]string{}, warnings...),
	})
	if err != nil {
		return s.refusalAnswer(apiError(err, false))
	}
	return a
}

// metrics are the metrics of the API.
type metrics struct {
	requests *prometheus.CounterVec
	seconds  *prometheus.HistogramVec
	inFlight prometheus.Gauge
	refused  *prometheus.CounterVec
	payments *paymentMetrics
}

func newMetrics(registerer prometheus.Registerer) (*metrics, error) {
	set := telemetry.NewMetricSet(registerer)
	m := &metrics{
		requests: set.CounterVec("gongji_api_requests_total",
			"Requests by operation, HTTP status and code. The code is the error code, declined (for a payment) or ok.",
			"operation", "status", "code"),
		seconds: prometheus.NewHistogramVec(prometheus.HistogramOpts{
			Name: "gongji_api_request_seconds", Help: "Duration of requests in seconds, including forwarding to the leader.",
			Buckets: prometheus.ExponentialBuckets(0.001, 2, 16),
		}, []string{"operation"}),
		inFlight: set.Gauge("gongji_api_requests_in_flight", "Requests that are currently being processed."),
		refused:  set.CounterVec("gongji_api_refused_total", "Requests whose caller was rejected, by reason.", "reason"),
		payments: newPaymentMetrics(set),
	}
	m.declareSeries()
	return m, errors.Join(set.Err(), registerer.Register(m.seconds))
}

// observeAnswer counts an answer and logs it unless the leader has. Nothing that the request carried is logged:
// even a path or a key id may hold personal data.
func (s *Server) observeAnswer(ctx context.Context, op *operation, a answer, started time.Time) {
	took := s.Clock().Sub(started)
	code := labelAnswer(a)
	s.metrics.requests.WithLabelValues(op.ID, strconv.Itoa(a.status), code).Inc()
	s.metrics.seconds.WithLabelValues(op.ID).Observe(took.Seconds())
	if s.PaymentRejected != nil && beginsPayment(op.ID) && a.code != "" {
		s.PaymentRejected(a.code)
	}
	if !a.logged {
		s.Logger.LogAttrs(ctx, judgeAnswer(a), "request", describeAnswer(op, a, took)...)
	}
}
