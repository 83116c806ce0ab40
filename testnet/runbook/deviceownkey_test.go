//go:build integration && linux

package runbook_test

import (
	"os/exec"
	"regexp"
	"strings"
	"testing"

	"gongji/crypto/sdf/sdftest"
)

// TestRequestWithOwnEncryptionKey: with "decrypt: software", a request for an external CA has a new encryption
// key. The directory does not extend a key that it already lists.
func TestRequestWithOwnEncryptionKey(t *testing.T) {
	if programs.Module(t); !isolate(t) {
		return
	}
	d := &devices{country: newEmptyCountry(t), library: sdftest.Build(t), modules: map[*machine]*exec.Cmd{}}
	n := d.setUpModule(d.newServer("bj1"))
	const module = " --keys unix:///run/gongji-sdf/socket --pin-file user-pin"
	readRequested := func() string {
		return find(t, `HEX DUMP\]:(\w+)`, n.run("openssl asn1parse -in region.csr; rm region.csr"))
	}
	d.runOn(n, "sdf adopt --index 2 --use sign; sdf adopt --index 3 --use sign; gateway keys init"+module)
	d.runOn(n, d.section("Commands that use the module").blocks(1)[0])
	old := readRequested()
	step := readSection(t, "operations/directory.md", "Get or renew certificates").blocks(4)[0]
	if m := regexp.MustCompile("`(--use \\w+)`").FindStringSubmatch(d.section("Use an external CA").text); m != nil {
		first, _, _ := strings.Cut(step, "\n")
		step = fill(t, first, "--use sign", m[1]) + "\n" + step
	}
	d.runOn(n, strings.ReplaceAll(step, " --keys keys --kek-file kek", module))
	if readRequested() == old {
		t.Error("the request has the old encryption key")
	}
}
