package tracing

// This file posts spans by OTLP over HTTP.

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"sync/atomic"
	"time"

	commonpb "go.opentelemetry.io/proto/otlp/common/v1"
	resourcepb "go.opentelemetry.io/proto/otlp/resource/v1"
	tracepb "go.opentelemetry.io/proto/otlp/trace/v1"
	"google.golang.org/protobuf/proto"
)

const (
	queueMax    = 1 << 14 // spans, some 12 MB
	batchMax    = 2048    // spans, some 400 kB
	answerMax   = 64 << 10
	exportEvery = 500 * time.Millisecond
	postWithin  = 5 * time.Second
	stopWithin  = time.Second // a collector that hangs delays a stop no longer
)

// Deps are what a Tracer works with.
type Deps struct {
	Endpoint              string         // scheme, host and port of the collector
	Roots                 *x509.CertPool // nil: the system's
	Percent               int            // of the payments
	Region, Node, Version string
	Now                   func() time.Time
	Logger                *slog.Logger
}

// Tracer queues spans and sends them. A nil Tracer does nothing. Safe for concurrent use.
type Tracer struct {
	Deps

	queue chan *tracepb.Span
	lost  atomic.Int64    // spans since the start
	web   *http.Transport // no http.Client: spans follow no redirect
}

// New makes a Tracer and starts nothing.
func New(d Deps) *Tracer {
	return &Tracer{
		Deps: d, queue: make(chan *tracepb.Span, queueMax),
		web: &http.Transport{TLSClientConfig: &tls.Config{RootCAs: d.Roots, MinVersion: tls.VersionTLS12}},
	}
}

// Run sends spans until ctx ends, and then those that still wait. What the collector does not take is lost.
func (t *Tracer) Run(ctx context.Context) {
	if t == nil {
		return
	}
	defer t.web.CloseIdleConnections()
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
		err := t.sendQueue(sending)
		if lost := t.lost.Load(); lost > told {
			told = lost
			t.Logger.WarnContext(ctx, "spans are lost: check the collector, or lower traces.percent"+
				" / 追踪数据丢失：请检查采集器，或调低 traces.percent", slog.Int64("lost_spans", lost), slog.Any("error", err))
		}
	}
}

// sendQueue sends what waits now.
func (t *Tracer) sendQueue(ctx context.Context) error {
	for left := len(t.queue); left > 0; left -= batchMax {
		spans := make([]*tracepb.Span, min(left, batchMax))
		for i := range spans {
			spans[i] = <-t.queue
		}
		if err := t.postSpans(ctx, spans); err != nil {
			t.lost.Add(int64(len(spans)))
			return err
		}
	}
	return nil
}

func (t *Tracer) postSpans(ctx context.Context, spans []*tracepb.Span) error {
	// TracesData has the bytes of ExportTraceServiceRequest, whose package would bring gRPC.
	body, err := proto.Marshal(&tracepb.TracesData{ResourceSpans: []*tracepb.ResourceSpans{{
		Resource: &resourcepb.Resource{Attributes: makeAttributes([][2]string{
			{"service.name", "gongji-" + t.Region}, {"service.instance.id", t.Node}, {"service.version", t.Version},
		})},
		ScopeSpans: []*tracepb.ScopeSpans{{Scope: &commonpb.InstrumentationScope{Name: "gongji"}, Spans: spans}},
	}}})
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, postWithin)
	defer cancel()
	q, err := http.NewRequestWithContext(ctx, http.MethodPost, t.Endpoint+"/v1/traces", bytes.NewReader(body))
	if err != nil {
		return err
	}
	q.Header.Set("Content-Type", "application/x-protobuf")
	answer, err := t.web.RoundTrip(q)
	if err != nil {
		return err
	}
	_, err = io.Copy(io.Discard, io.LimitReader(answer.Body, answerMax)) // so that the connection is kept
	if answer.StatusCode >= http.StatusMultipleChoices {
		err = fmt.Errorf("tracing: the collector answers %d", answer.StatusCode)
	}
	return errors.Join(err, answer.Body.Close())
}
