//go:build integration && !race

package node_test

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"gongji/crypto/hsm"
	"gongji/crypto/sm/emm"
	"gongji/gateway/config"
	"gongji/gateway/internal/cluster/generation"
	"gongji/gateway/node"
)

func (p *testNode) awaitReadiness(words string, present bool) {
	p.f.t.Helper()
	until(p.f.t, fmt.Sprintf("/readyz has %q: %t", words, present), func() bool {
		return strings.Contains(string(p.askAPI("/readyz")), words) == present
	})
}

// TestMisleadingConfiguration: a node rejects it. A restored node starts with the old meaning, and warns.
// One start with a corrected file ends that exemption.
func TestMisleadingConfiguration(t *testing.T) {
	t.Parallel()
	f := newTestbed(t, beijing)
	p, path := f.newNodes(beijing, 1)[0], filepath.Join(f.dir, "gateway.yaml")
	text, err := p.cfg.Encode()
	f.require(err, os.WriteFile(path, bytes.Replace(text, []byte("years: 0"), []byte("years: 030"), 1), 0o600))
	octal, err := config.Read(path)
	f.require(err)
	for range 2 { // without data, and with it
		if _, err = node.New(octal, p.deps); !errors.Is(err, config.ErrInvalid) || octal.Retention.Years != 24 {
			t.Fatalf("a node with %d years: %v", octal.Retention.Years, err)
		}
		startAll(t, p)
		p.stop()
	}
	f.require(os.WriteFile(filepath.Join(p.cfg.DataDir, generation.ListRestoreMarkers(false)[0]), nil, 0o600))
	corrected := p.cfg
	p.cfg = octal
	for range 2 {
		startAll(t, p)
		p.awaitReadiness("retention.years: 030 is an octal number", true)
		p.stop()
	}
	p.cfg = corrected
	startAll(t, p)
	p.stop()
	if _, err = node.New(octal, p.deps); !errors.Is(err, config.ErrInvalid) {
		t.Fatalf("the start after a later edit: %v", err)
	}
}

// TestChangedPIN: a node logs in to a restarted key module with the new PIN in its file.
func TestChangedPIN(t *testing.T) {
	t.Parallel()
	f := newTestbed(t, beijing)
	p, m := f.newNodes(beijing, 1)[0], f.startKeyModule(beijing)
	p.useKeyModule(m)
	startAll(t, p)
	f.require(os.WriteFile(p.cfg.Keys.PINFile, nil, 0o600))
	p.awaitReadiness("keys.pin_file cannot be used", true)
	m.stop()
	p.awaitReadiness(`"ready":false`, true)
	access, err := hsm.OpenAccess(filepath.Join(m.dir, "access"), emm.New(), time.Now)
	f.require(err)
	pin := []byte("the next pin of the node")
	f.require(access.SetPIN(hsm.RoleUser, pin), os.WriteFile(p.cfg.Keys.PINFile, pin, 0o600))
	f.serveKeys(m)
	p.awaitReadiness(`"ready":true`, true)
	p.awaitReadiness("keys.pin_file", false)
}
