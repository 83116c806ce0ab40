package node_test

import (
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	"gongji/gateway/config"
)

// TestCoreInStatus: the status tells whether the core system answers, to those who ask for that.
func TestCoreInStatus(t *testing.T) {
	t.Parallel()
	var away atomic.Bool
	core := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		if away.Load() {
			w.WriteHeader(http.StatusServiceUnavailable)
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
