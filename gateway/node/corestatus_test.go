//go:build !race

package node_test

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"gongji/adapters"
	"gongji/adapters/adaptertest"
	"gongji/gateway/client/admin"
	"gongji/gateway/config"
	"gongji/gateway/internal/formats/rulebook"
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

// TestSampleRulesFailTheStatus: real accounts must not pay under invented rules. A trial only gets a warning.
func TestSampleRulesFailTheStatus(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		isReal, hasOwnRules bool
		wantFailed          []bool
	}{
		"core system": {isReal: true, wantFailed: []bool{true}},
		"own rules":   {isReal: true, hasOwnRules: true},
		"trial":       {wantFailed: []bool{false}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f := newTestbed(t, beijing)
			p := f.newNodes(beijing, 1)[0]
			if c.isReal {
				p.cfg.Adapter = config.Default().Adapter
				p.cfg.Adapter.Kind, p.cfg.Adapter.REST.URL = config.AdapterREST, serveIdleCore(t)
			}
			if c.hasOwnRules {
				p.cfg.RulesFile = filepath.Join(f.dir, "own.yaml")
				own := strings.ReplaceAll(string(must(rulebook.Document(string(beijing)))), "示例", "第一")
				if err := os.WriteFile(p.cfg.RulesFile, []byte(own), 0o600); err != nil {
					t.Fatal(err)
				}
			}
			officer := f.startWithStaff([]*testNode{p})["officer.one"]
			var status admin.Status
			body := p.want(officer, http.MethodGet, "/admin/v1/status?core=ask", "", http.StatusOK)
			if err := json.Unmarshal(body, &status); err != nil {
				t.Fatal(err)
			}
			var failed []bool
			for _, found := range status.Findings {
				if found.Step == "rules" && strings.Contains(found.Fix.EN, "gateway rules apply") {
					failed = append(failed, found.Failed)
				}
			}
			if !slices.Equal(failed, c.wantFailed) {
				t.Errorf("the findings about the rules have failed: %v, want %v\n%s", failed, c.wantFailed, body)
			}
		})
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
