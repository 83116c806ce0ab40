//go:build integration && linux

package device_test

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"gongji/crypto/sdf/sdftest"
	"gongji/testnet/device"
	"gongji/testnet/poll"
	"gongji/testnet/topology"
)

// TestModulesRestartUntilThePINIsWrong hangs the device twice. The second repair changes its PIN.
func TestModulesRestartUntilThePINIsWrong(t *testing.T) {
	must := func(err error) {
		if t.Helper(); err != nil {
			t.Fatal(err)
		}
	}
	dir := t.TempDir()
	write := func(name, text string) { must(os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600)) }
	t.Setenv(sdftest.EnvDir, dir)
	write("sdf.yaml", "sessions: 1")
	layout := topology.Layout{Dir: filepath.Join(dir, "net")}
	m, err := device.New(t.Context(), layout.Dir,
		device.Options{Library: sdftest.Build(t), Config: filepath.Join(dir, "sdf.yaml")})
	must(err)
	defer func() { must(m.Close()) }()
	must(m.Make(t.Context(), topology.Plan{BasePort: 14000, LoadAccounts: 3})) // No node is started.
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	awaitLog := func(text string, count int) {
		for {
			log, _ := os.ReadFile(filepath.Join(layout.Region(topology.Regions()[0].Code), "sdf.log"))
			if strings.Count(string(log), text) >= count {
				return
			}
			if !poll.Pause(ctx, 50*time.Millisecond) {
				t.Fatalf("want %q %d times:\n%s", text, count, log)
			}
		}
	}
	write("fault", "hang")
	awaitLog("all sessions hang", 1)
	write("fault", "")
	awaitLog("key module started", 2)

	write("fault", "hang")
	awaitLog("all sessions hang", 2)
	write("pin", "another PIN")
	write("fault", "")
	if err = m.Watch(ctx); err == nil || !strings.Contains(err.Error(), "rejected the PIN") {
		t.Errorf("after a wrong PIN: %v", err)
	}
}
