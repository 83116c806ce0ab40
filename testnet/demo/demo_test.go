package demo_test

import (
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"gongji/testnet/check"
	"gongji/testnet/demo"
	"gongji/testnet/topology"
)

// stoppedNodes records the calls to StopNode.
type stoppedNodes map[string]time.Duration

func (s stoppedNodes) StopNode(id string, duration time.Duration) { s[id] = duration }
func (s stoppedNodes) StoppedFor(id string) time.Duration         { return s[id] }

// fixture is a demo server whose region has two nodes behind one test server.
type fixture struct {
	handler   http.Handler
	stopped   stoppedNodes
	forwarded atomic.Int32
	journal   string
}

func newFixture(t *testing.T) *fixture {
	t.Helper()
	f := &fixture{stopped: stoppedNodes{}, journal: filepath.Join(t.TempDir(), "journal")}
	node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
		if !strings.HasPrefix(q.URL.Path, "/console/") {
			f.forwarded.Add(1)
		}
		_, _ = io.WriteString(w, `{"payment_id":"p-110000-1","status":"held","amount":"1.00"}`)
	}))
	t.Cleanup(node.Close)
	journal, err := check.OpenJournal(f.journal)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(journal.Close)
	nodes := []topology.SessionNode{{ID: "110000-1", API: node.URL, Admin: node.URL}, {ID: "110000-2", API: node.URL}}
	server, err := demo.New(t.Context(), demo.Options{
		Session: topology.Session{Regions: []topology.SessionRegion{{Code: "110000", Nodes: nodes}}},
		Nodes:   f.stopped, Journal: journal,
	})
	if err != nil {
		t.Fatal(err)
	}
	f.handler = server.Handler()
	return f
}

// send passes a request such as "GET /" to the handler. header is empty or has the form "Name: value".
func (f *fixture) send(call, header string) *httptest.ResponseRecorder {
	method, path, _ := strings.Cut(call, " ")
	q, w := httptest.NewRequest(method, "http://127.0.0.1:18080"+path, nil), httptest.NewRecorder()
	if name, value, ok := strings.Cut(header, ": "); name == "Host" {
		q.Host = value
	} else if ok {
		q.Header.Set(name, value)
	}
	f.handler.ServeHTTP(w, q)
	return w
}

func TestRequestsFromOtherSitesAndHostsHaveNoEffect(t *testing.T) {
	f := newFixture(t)
	for _, header := range []string{
		"Host: rebound.example:18080", "Host: 127.0.0.1.example", "Origin: http://other.example",
		"Origin: http://127.0.0.1:1", "Sec-Fetch-Site: cross-site", "Sec-Fetch-Site: same-site",
	} {
		for _, call := range []string{
			"POST /demo/stop/110000", "POST /demo/start/110000", "POST /demo/check", "GET /demo/setup", "GET /demo/nodes",
			"POST /nodes/110000-1/v1/payments", "GET /nodes/110000-1/v1/payments/p-1",
		} {
			if w := f.send(call, header); w.Code != http.StatusForbidden {
				t.Errorf("%s with %s: %d", call, header, w.Code)
			}
		}
	}
	if len(f.stopped) > 0 || f.forwarded.Load() > 0 {
		t.Errorf("stopped %v, forwarded %d", f.stopped, f.forwarded.Load())
	}
}

func TestOnlyThePagesCallsReachANode(t *testing.T) {
	f := newFixture(t)
	for _, call := range []string{
		"GET /nodes/110000-9/v1/commitment", "GET /nodes/110000-1/admin/v1/status", "GET /nodes/110000-1/metrics",
		"PUT /nodes/110000-1/v1/notices/addresses", "GET /nodes/110000-1/v1/payments/..%2f..%2fmetrics",
		"GET /nodes/110000-1/v1/payments/%2e%2e", "POST /demo/stop/310000", "GET /demo/stop/110000", "GET /..%2fdemo.go",
	} {
		if w := f.send(call, ""); w.Code < http.StatusBadRequest || f.forwarded.Load() > 0 || len(f.stopped) > 0 {
			t.Fatalf("%s: %d", call, w.Code)
		}
	}
	w := f.send("POST /nodes/110000-2/v1/payments", "Sec-Fetch-Site: same-origin")
	journal, err := os.ReadFile(f.journal)
	if !strings.Contains(w.Body.String(), "p-110000-1") || err != nil || !strings.Contains(string(journal), "p-110000-1") {
		t.Errorf("response %s, journal %s, %v", w.Body, journal, err)
	}
}

func TestStoppingARegionStopsAllItsNodesForALimitedTime(t *testing.T) {
	f := newFixture(t)
	f.send("POST /demo/stop/110000", "Host: localhost:8080")
	f.send("POST /demo/start/110000-2", "")
	if len(f.stopped) != 2 || f.stopped["110000-1"] != demo.StopTime || f.stopped["110000-2"] != 0 {
		t.Errorf("stopped %v", f.stopped)
	}
}

func TestALinkFromAnotherSiteOpensThePageWithAStrictPolicy(t *testing.T) {
	f := newFixture(t)
	for path, kind := range map[string]string{"/": "text/html", "/main.js": "text/javascript", "/icon.svg": "image/svg"} {
		w := f.send("GET "+path, "Sec-Fetch-Site: cross-site")
		if !strings.HasPrefix(w.Header().Get("Content-Type"), kind) ||
			!strings.Contains(w.Header().Get("Content-Security-Policy"), "script-src 'self';") {
			t.Errorf("%s: %d %v", path, w.Code, w.Header())
		}
	}
}

func TestListenChoosesAnotherPortIfThePreferredOneIsInUse(t *testing.T) {
	other := httptest.NewServer(http.NotFoundHandler())
	defer other.Close()
	l, err := demo.Listen(t.Context(), other.Listener.Addr().String())
	if err != nil || !strings.HasPrefix(l.Addr().String(), "127.0.0.1:") || l.Close() != nil {
		t.Errorf("%v, %v", l, err)
	}
}
