//go:build integration

package node_test

import (
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"gongji/adapters/adaptertest"
	"gongji/gateway/config"
	"gongji/gateway/node"
)

// TestPlaintextDatabaseStopsANode: only a restored node starts without a choice of TLS, and it names the fix.
// After one start with that choice, it is a node like any other.
func TestPlaintextDatabaseStopsANode(t *testing.T) {
	t.Parallel()
	const unsafe, fix = "host=db.invalid user=gateway", "add sslmode=verify-full"
	adapter := config.Default().Adapter
	adapter.Kind, adapter.Postgres.ConnectionFile = config.AdapterPostgres, filepath.Join(t.TempDir(), "connection")
	connect := func(connection string) {
		if err := os.WriteFile(adapter.Postgres.ConnectionFile, []byte(connection), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	connect(unsafe)

	p := newTestbed(t, shanghai).newListeningNode()
	p.deps.Core = adaptertest.NewCore(1, time.Now, adaptertest.Faults{})
	startAll(t, p)
	saved := p.copySnapshot()
	p.stop()
	p.deps.Core, p.cfg.Adapter = nil, adapter
	if _, err := node.New(p.cfg, p.deps); err == nil || !strings.Contains(err.Error(), fix) {
		t.Fatalf("the start: %v", err)
	}

	p.f.require(os.RemoveAll(p.cfg.DataDir))
	must(node.Restore(p.cfg, saved))
	for range 2 {
		p.start()
		until(t, "the status names the fix", func() bool {
			_, body := p.askAdmin(http.MethodGet, "/admin/v1/status?core=ask")
			return strings.Contains(string(body), fix)
		})
		p.stop()
	}

	connect("user=gateway host=" + t.TempDir()) // A socket needs no TLS.
	p.start()
	p.stop()
	connect(unsafe)
	if _, err := node.New(p.cfg, p.deps); err == nil || !strings.Contains(err.Error(), fix) {
		t.Fatalf("the start after a later edit: %v", err)
	}
}
