package node_test

import (
	"bytes"
	"crypto/sha256"
	"encoding/pem"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"testing"
	"time"

	tracepb "go.opentelemetry.io/proto/otlp/trace/v1"
	"google.golang.org/protobuf/proto"

	"gongji/gateway/client"
	"gongji/gateway/config"
	"gongji/gateway/internal/simtest/regiontest"
)

// drawTrace returns "service name < name of the parent" of a trace's spans. Requests of OTLP in a row read as one.
func drawTrace(t *testing.T, posted, trace []byte) []string {
	t.Helper()
	var all tracepb.TracesData
	if err := proto.Unmarshal(posted, &all); err != nil {
		t.Fatal(err)
	}
	names, services := map[string]string{"": "nothing"}, map[*tracepb.Span]string{}
	for _, r := range all.GetResourceSpans() {
		for _, s := range r.GetScopeSpans()[0].GetSpans() {
			if bytes.Equal(s.GetTraceId(), trace) {
				names[string(s.GetSpanId())] = s.GetName()
				services[s] = r.GetResource().GetAttributes()[0].GetValue().GetStringValue()
			}
		}
	}
	var lines []string
	for s, service := range services {
		lines = append(lines, service+" "+s.GetName()+" < "+names[string(s.GetParentSpanId())])
	}
	slices.Sort(lines)
	return slices.Compact(lines)
}

// TestTraceAndLog: a payment through three regions is one trace, its requests have a line each, and no
// person stands in either.
func TestTraceAndLog(t *testing.T) {
	t.Parallel()
	const third = regiontest.Fuzhou
	f, posted := newTestbed(t, beijing, shanghai, third), &output{}
	collector := httptest.NewTLSServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		body, err := io.ReadAll(r.Body)
		if err == nil && r.URL.Path == "/v1/traces" && r.Header.Get("Content-Type") == "application/x-protobuf" {
			_, _ = posted.Write(body)
		}
	}))
	t.Cleanup(collector.Close)
	ca := filepath.Join(f.dir, "collector.pem")
	err := os.WriteFile(ca, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: collector.Certificate().Raw}), 0o600)
	if err != nil {
		t.Fatal(err)
	}
	payer, child := newInsured(beijing, 1, "郑一", "5000.00"), newInsured(third, 2, "郑二", "0.00")
	child.Scheme = "390"
	nodes := slices.Concat(f.newNodes(shanghai, 1), f.newNodes(beijing, 1, payer), f.newNodes(third, 1, child))
	for _, p := range nodes {
		p.graceful, p.cfg.Traces = true, config.Traces{Endpoint: collector.URL, CAFile: ca, Percent: 100}
		p.deps.Settle.Query = patience
	}
	startAll(t, nodes...)
	m := household{payer: personOf(beijing, payer), child: personOf(third, child), sh: dial(t, nodes[0])}
	m.createGrant(t, dial(t, nodes[1]), m.payer)
	bill := m.newBill("visit")
	until(t, "the grant is known", func() bool {
		quote, failed := m.sh.Quote(t.Context(), bill)
		return failed == nil && len(quote.Legs) > 0
	})
	p, err := m.sh.CreatePayment(t.Context(), bill)
	if err == nil {
		_, err = m.sh.Confirm(t.Context(), p.PaymentID, client.Confirmation{RequestID: "r" + child.IDNumber}, time.Second)
	}
	if err != nil {
		t.Fatal(err)
	}
	want := []string{
		"gongji-110000 receive capture < send capture", "gongji-110000 receive hold_request < send hold_request",
		"gongji-110000 send hold_answer < createPayment", "gongji-110000 send outcome < createPayment",
		"gongji-310000 ask look_up < createPayment", "gongji-310000 confirmPayment < createPayment",
		"gongji-310000 createPayment < nothing", "gongji-310000 receive hold_answer < send hold_answer",
		"gongji-310000 receive outcome < send outcome", "gongji-310000 send capture < createPayment",
		"gongji-310000 send hold_request < createPayment", "gongji-350100 answer look_up < ask look_up",
	}
	trace := sha256.Sum256([]byte(p.PaymentID))
	until(t, "all spans are there", func() bool { return len(drawTrace(t, posted.bytes(), trace[:16])) >= len(want) })
	if got := drawTrace(t, posted.bytes(), trace[:16]); !slices.Equal(got, want) {
		t.Errorf("%q", got)
	}
	nodes[0].stop()
	for _, line := range []string{
		`"operation":"createPayment","status":201`, `"request_id":"\(withheld\)"`, `"gateway stopping"`, `"gateway stopped"`,
		fmt.Sprintf(`"INFO".*"took_seconds":.*"platform":"unsigned","request_id":%q,"payment_id":%q,.*"trace_id":"%x"`,
			bill.RequestID, p.PaymentID, trace[:16]),
	} {
		if n := len(regexp.MustCompile(line).FindAll(f.log.bytes(), -1)); n != 1 {
			t.Errorf("%d lines with %s", n, line)
		}
	}
	for _, text := range []string{payer.IDNumber, child.IDNumber, payer.Name, child.Name, `"ERROR"`} {
		if bytes.Contains(append(posted.bytes(), f.log.bytes()...), []byte(text)) {
			t.Errorf("%s stands in spans or log", text)
		}
	}
}
