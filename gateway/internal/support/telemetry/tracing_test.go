package telemetry_test

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"gongji/gateway/internal/support/telemetry"
)

const payment = "p-310000-1manzvz22hg11w966yystn"

func TestOffIsFree(t *testing.T) {
	var off *telemetry.Tracer
	if n := testing.AllocsPerRun(100, func() { off.RecordSpan(telemetry.Span{Payment: payment}) }); n != 0 {
		t.Errorf("%v allocations", n)
	}
}

// TestChoice: a smaller share is a part of a larger one, and a text that may name a person is never traced.
func TestChoice(t *testing.T) {
	t.Parallel()
	few, half, chosen := telemetry.NewTracer(telemetry.TracerDeps{Percent: 10}),
		telemetry.NewTracer(telemetry.TracerDeps{Percent: 50}), 0
	for i := range 1000 {
		if id := fmt.Sprint("p-310000-", i); few.TraceID(id) != "" {
			if chosen++; few.TraceID(id) != half.TraceID(id) {
				t.Errorf("%s has two traces", id)
			}
		}
	}
	if chosen < 70 || chosen > 130 {
		t.Errorf("%d of 1000", chosen)
	}
	all := telemetry.NewTracer(telemetry.TracerDeps{Percent: 100})
	for id, want := range map[string]string{
		payment: "3d0f97866cd5c3513092f6010fc3ba48", "": "", "p-310000-郑一": "", "p-310000-00000019000101000x": "",
	} {
		if got := all.TraceID(id); got != want {
			t.Errorf("%q: %q", id, got)
		}
	}
}

// TestBadCollector: neither payments nor a stop wait for it, and the loss is logged.
func TestBadCollector(t *testing.T) {
	t.Parallel()
	for name, serve := range map[string]http.HandlerFunc{
		"refuses": http.NotFound,
		"hangs":   func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() },
	} {
		collector := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			_, _ = io.Copy(io.Discard, r.Body)
			serve(w, r)
		}))
		var log strings.Builder
		tracer := telemetry.NewTracer(telemetry.TracerDeps{
			Endpoint: collector.URL, Percent: 100, Now: time.Now, Logger: slog.New(slog.NewJSONHandler(&log, nil)),
		})
		for range 1<<14 + 1 {
			tracer.RecordSpan(telemetry.Span{Payment: payment})
		}
		ctx, stop := context.WithCancel(t.Context())
		stop()
		tracer.Run(ctx)
		collector.Close()
		if !strings.Contains(log.String(), `"lost_spans":2049`) {
			t.Errorf("%s: %s", name, &log)
		}
	}
}
