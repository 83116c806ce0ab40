//go:build !race

package node_test

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"gongji/adapters"
	"gongji/adapters/adaptertest"
	"gongji/gateway/config"
)

// TestCoreInStatus: the status tells whether the core system answers, to those who ask for that.
func TestCoreInStatus(t *testing.T) {
	t.Parallel()
	var away atomic.Bool
	core := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		if away.Load() {
			w.WriteHeader(http.StatusServiceUnavailable)
			return
		}
		if r.URL.Path == "/capabilities" {
			_, _ = io.WriteString(w, `{"result":"done"}`)
			return
		}
		_, _ = io.WriteString(w, `{"result":"done","ref":"gongji-probe","state":"none"}`)
	}))
	t.Cleanup(core.Close)
	p := newTestbed(t, beijing).newNodes(beijing, 1)[0]
	p.cfg.Adapter = config.Default().Adapter
	p.cfg.Adapter.Kind, p.cfg.Adapter.REST.URL = config.AdapterREST, core.URL
	p.start()
	until(t, "the node is ready", func() bool {
		code, _ := p.askAdmin(http.MethodGet, "/readyz")
		return code == http.StatusOK
	})
	for _, c := range []struct {
		away        bool
		query, want string
	}{
		{false, "", `"core":{"kind":"rest"}`},
		{false, "?core=ask", `"state":"answers"`},
		{true, "?core=ask", `"state":"away","cause":"`},
	} {
		away.Store(c.away)
		if _, body := p.askAdmin(http.MethodGet, "/admin/v1/status"+c.query); !strings.Contains(string(body), c.want) {
			t.Errorf("without %s: %s", c.want, body)
		}
	}
}

// readOnlyCore responds to every call, and its probe says that it cannot take money.
type readOnlyCore struct{ adapters.Core }

func (readOnlyCore) Probe(context.Context) error {
	return fmt.Errorf("%w: the server is read-only", adapters.ErrUnavailable)
}

// TestCoreThatCannotTakeMoney: the metrics show the fault while nobody looks and nobody pays, and the status
// names its cause.
func TestCoreThatCannotTakeMoney(t *testing.T) {
	t.Parallel()
	p := newTestbed(t, shanghai).newListeningNode()
	p.deps.Core = readOnlyCore{adaptertest.NewCore(1, time.Now, adaptertest.Faults{})}
	p.start()
	until(t, "the metrics show the fault", func() bool {
		_, body := p.askAdmin(http.MethodGet, "/metrics")
		return strings.Contains(string(body), "\ngongji_core_fault 1\n")
	})
	_, body := p.askAdmin(http.MethodGet, "/admin/v1/status?core=ask")
	if !strings.Contains(string(body), `"state":"away"`) || !strings.Contains(string(body), "the server is read-only") {
		t.Errorf("the status does not name the fault: %s", body)
	}
}
