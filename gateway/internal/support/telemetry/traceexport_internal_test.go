package telemetry

import (
	"context"
	"crypto/x509"
	"errors"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// reply is what a collector does with one request. Status 0 breaks the connection.
type reply struct {
	status           int
	retryAfter, body string
}

// scriptedCollector gives its replies in order, and then repeats the last one.
type scriptedCollector struct {
	replies []reply
	calls   []time.Time
}

func (c *scriptedCollector) RoundTrip(*http.Request) (*http.Response, error) {
	r := c.replies[min(len(c.calls), len(c.replies)-1)]
	c.calls = append(c.calls, time.Now())
	if r.status == 0 {
		return nil, errors.New("connection reset")
	}
	return &http.Response{
		StatusCode: r.status, Body: io.NopCloser(strings.NewReader(r.body)),
		Header: http.Header{"Retry-After": {r.retryAfter}, "Content-Type": {protobufType}},
	}, nil
}

// export records one span now and one after 100 s if twice is set, and returns the log after ten minutes.
func (c *scriptedCollector) export(t *testing.T, twice bool) string {
	t.Helper()
	var log strings.Builder
	tracer := NewTracer(TracerDeps{
		Endpoint: "scripted://collector", Percent: 100, Now: time.Now, Logger: slog.New(slog.NewTextHandler(&log, nil)),
	})
	tracer.web.RegisterProtocol("scripted", c)
	record := func() { tracer.RecordSpan(Span{Payment: "p-310000-1"}) }
	if record(); twice {
		time.AfterFunc(100*time.Second, record)
	}
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Minute)
	defer cancel()
	tracer.Run(ctx)
	return log.String()
}

// TestExporterFollowsOTLP: what is retried and when, and what the log reports.
func TestExporterFollowsOTLP(t *testing.T) {
	t.Parallel()
	ok := reply{status: 200}
	for name, c := range map[string]struct {
		replies []reply
		calls   int
		waits   time.Duration // at least, from the first call to the last
		logs    string        // empty: nothing
	}{
		"retryable statuses": {
			[]reply{{status: 429}, {status: 502}, {status: 503}, {status: 504}, {}, ok}, 6, 7 * time.Second, "",
		},
		"Retry-After in seconds": {[]reply{{503, "30", ""}, ok}, 2, 30 * time.Second, ""},
		"Retry-After as a date":  {[]reply{{429, "Sat, 01 Jan 2000 00:00:41 GMT", ""}, ok}, 2, 40 * time.Second, ""},
		"bad request":            {[]reply{{400, "", "\x08\x03\x12\x03bad"}}, 1, 0, `400: \"bad\"`},
		"server error":           {[]reply{{500, "1", ""}}, 1, 0, "lost_spans=1"},
		"partial success":        {[]reply{{200, "", "\x0a\x02\x08\x01"}}, 1, 0, "lost_spans=1"},
		"warning":                {[]reply{{200, "", "\x0a\x05\x12\x03old"}}, 1, 0, "returned a warning"},
		"empty partial success":  {[]reply{{200, "", "\x0a\x00"}}, 1, 0, ""},
		"large response":         {[]reply{{503, "", strings.Repeat("x", responseMax+1)}}, 1, 0, "more than"},
	} {
		synctest.Test(t, func(t *testing.T) {
			collector := &scriptedCollector{replies: c.replies}
			log := collector.export(t, false)
			calls := collector.calls
			if len(calls) != c.calls || calls[len(calls)-1].Sub(calls[0]) < c.waits {
				t.Errorf("%s: calls at %v", name, calls)
			}
			if !strings.Contains(log, c.logs) || (log == "") != (c.logs == "") {
				t.Errorf("%s: the log has %q", name, log)
			}
		})
	}
}

// TestRetriesEnd: a batch is dropped after a minute, and a longer Retry-After also delays the next batch.
func TestRetriesEnd(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		down := &scriptedCollector{replies: []reply{{status: 503}}}
		log := down.export(t, false)
		if took := down.calls[len(down.calls)-1].Sub(down.calls[0]); took > retryWithin || took < retryWithin-backoffMax ||
			!strings.Contains(log, "lost_spans=1") {
			t.Errorf("calls at %v, and the log has %q", down.calls, log)
		}
		busy := &scriptedCollector{replies: []reply{{429, "300", ""}, {status: 200}}}
		if busy.export(t, true); len(busy.calls) != 2 || busy.calls[1].Sub(busy.calls[0]) < 300*time.Second {
			t.Errorf("calls at %v", busy.calls)
		}
	})
}

// TestExporterFollowsAuthorities: a collector with a new certificate is reached without a restart.
func TestExporterFollowsAuthorities(t *testing.T) {
	t.Parallel()
	collector := httptest.NewTLSServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	defer collector.Close()
	roots := x509.NewCertPool()
	tracer := NewTracer(TracerDeps{Endpoint: collector.URL, Roots: func() *x509.CertPool { return roots }})
	before := tracer.post(t.Context(), nil)
	roots = x509.NewCertPool()
	roots.AddCert(collector.Certificate())
	if after := tracer.post(t.Context(), nil); before.err == nil || after.err != nil {
		t.Errorf("before the change: %v, after it: %v", before.err, after.err)
	}
}
