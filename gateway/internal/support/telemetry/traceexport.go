package telemetry

// This file posts spans by OTLP over HTTP.

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"net/http"
	"sync/atomic"
	"time"

	commonpb "go.opentelemetry.io/proto/otlp/common/v1"
	resourcepb "go.opentelemetry.io/proto/otlp/resource/v1"
	tracepb "go.opentelemetry.io/proto/otlp/trace/v1"
	"google.golang.org/protobuf/proto"

	"gongji/gateway/internal/support/webproxy"
)

const (
	queueMax    = 1 << 14 // spans, some 12 MB
	batchMax    = 2048    // spans, some 400 kB
	exportEvery = 500 * time.Millisecond
	postWithin  = 5 * time.Second
	stopWithin  = time.Second // a collector that hangs delays a stop no longer

	backoffFirst = 500 * time.Millisecond
	backoffMax   = 10 * time.Second
	retryWithin  = time.Minute // then the batch is dropped, so that newer spans get their turn
)

// TracerDeps are what a Tracer works with.
type TracerDeps struct {
	Endpoint              string                // scheme, host and port of the collector
	Roots                 func() *x509.CertPool // the current authorities; nil: the system's
	Percent               int                   // of the payments
	Region, Node, Version string
	Now                   func() time.Time
	Logger                *slog.Logger
}

// Tracer queues spans and sends them. A nil Tracer does nothing. Safe for concurrent use.
type Tracer struct {
	TracerDeps

	queue chan *tracepb.Span
	fails atomic.Bool
	lost  atomic.Int64    // spans since the start
	web   *http.Transport // no http.Client: spans follow no redirect

	quietUntil time.Time // the collector's Retry-After, which also holds for the batches behind a dropped one
}

// NewTracer makes a Tracer and starts nothing.
func NewTracer(d TracerDeps) *Tracer {
	return &Tracer{
		TracerDeps: d, queue: make(chan *tracepb.Span, queueMax),
		web: newTransport(nil),
	}
}

// IsFailing reports whether the last attempt to send spans has failed.
func (t *Tracer) IsFailing() bool { return t != nil && t.fails.Load() }

func newTransport(roots *x509.CertPool) *http.Transport {
	return webproxy.NewDirect(&tls.Config{RootCAs: roots, MinVersion: tls.VersionTLS12})
}

// currentTransport replaces the transport when the authorities have changed.
func (t *Tracer) currentTransport() *http.Transport {
	if t.Roots != nil && t.Roots() != t.web.TLSClientConfig.RootCAs {
		t.web.CloseIdleConnections()
		t.web = newTransport(t.Roots())
	}
	return t.web
}

// Run sends spans until ctx ends, and then those that still wait. What the collector does not take is lost.
func (t *Tracer) Run(ctx context.Context) {
	if t == nil {
		return
	}
	defer func() { t.web.CloseIdleConnections() }()
	sending, cancel := context.WithCancel(context.WithoutCancel(ctx))
	defer cancel()
	context.AfterFunc(ctx, func() { time.AfterFunc(stopWithin, cancel) })
	var told int64
	for ticks, ends := time.Tick(exportEvery), false; !ends; {
		select {
		case <-ticks:
		case <-ctx.Done():
			ends = true
		}
		var err error
		if !time.Now().Before(t.quietUntil) {
			err = t.sendQueue(sending, ctx.Done())
		} else if ends {
			t.lost.Add(int64(len(t.queue)))
		}
		lost := t.lost.Load()
		if lost == told && err != nil {
			t.Logger.WarnContext(ctx, "the trace collector returned a warning / 采集器返回警告", slog.Any("error", err))
		}
		if lost > told {
			told = lost
			t.Logger.WarnContext(ctx, "spans were dropped: check the collector, or lower traces.percent "+
				"/ 追踪数据丢失：请检查采集器，或调低 traces.percent",
				slog.Int64("lost_spans", lost), slog.Any("error", err))
		}
	}
}

// sendQueue sends what waits now. Nothing is retried once stopping is closed.
func (t *Tracer) sendQueue(ctx context.Context, stopping <-chan struct{}) error {
	var last error
	for left := len(t.queue); left > 0; left -= batchMax {
		spans := make([]*tracepb.Span, min(left, batchMax))
		for i := range spans {
			spans[i] = <-t.queue
		}
		r := t.sendBatch(ctx, stopping, spans)
		if r.err != nil {
			t.lost.Add(int64(len(spans)))
			return r.err
		}
		t.lost.Add(min(r.rejected, int64(len(spans))))
		if r.rejected > 0 || r.warning != "" {
			last = fmt.Errorf("tracing: the collector rejected %d spans: %q", r.rejected, r.warning)
		}
	}
	return last
}

// sendBatch posts spans, and retries with exponential backoff and jitter, or after the time that the collector names.
func (t *Tracer) sendBatch(ctx context.Context, stopping <-chan struct{}, spans []*tracepb.Span) result {
	// TracesData has the bytes of ExportTraceServiceRequest, whose package would bring gRPC.
	body, err := proto.Marshal(&tracepb.TracesData{ResourceSpans: []*tracepb.ResourceSpans{{
		Resource: &resourcepb.Resource{Attributes: makeAttributes([][2]string{
			{"service.name", "gongji-" + t.Region}, {"service.instance.id", t.Node}, {"service.version", t.Version},
		})},
		ScopeSpans: []*tracepb.ScopeSpans{{Scope: &commonpb.InstrumentationScope{Name: "gongji"}, Spans: spans}},
	}}})
	if err != nil {
		return result{err: err}
	}
	giveUp := time.Now().Add(retryWithin)
	for backoff := backoffFirst; ; backoff = min(2*backoff, backoffMax) {
		r := t.post(ctx, body)
		t.fails.Store(r.err != nil)
		t.quietUntil = time.Now().Add(r.retryAfter)
		wait := max(r.retryAfter, backoff/2+rand.N(backoff/2)) //nolint:gosec // jitter protects nothing
		if !r.retryable || time.Until(giveUp) < wait {
			return r
		}
		select {
		case <-time.After(wait):
		case <-stopping:
			return r
		}
	}
}

func (t *Tracer) post(ctx context.Context, body []byte) result {
	ctx, cancel := context.WithTimeout(ctx, postWithin)
	defer cancel()
	q, err := http.NewRequestWithContext(ctx, http.MethodPost, t.Endpoint+"/v1/traces", bytes.NewReader(body))
	if err != nil {
		return result{err: err}
	}
	q.Header.Set("Content-Type", protobufType)
	q.Header.Set("User-Agent", "gongji-gateway/"+t.Version)
	response, err := t.currentTransport().RoundTrip(q)
	if err != nil {
		return result{err: err, retryable: true}
	}
	defer func() { _ = response.Body.Close() }() // it was only read
	return readResult(response)
}
