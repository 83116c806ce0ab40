//go:build integration && linux

package runbook_test

// This file has the procedures of docs/operations/device.md for keys that are wrong, lost or delivered.

import (
	"encoding/base64"
	"encoding/hex"
	"regexp"
	"strings"
)

// repairOtherDevice gives one node a device with another KEK, while the region has only its old keys.
func (d *devices) repairOtherDevice() {
	const finding = "different key-encryption keys"
	n := d.bj.nodes[0]
	restart := func(seed string) {
		d.stopModule(n)
		n.write("device/seed", seed)
		d.startModule(n)
		n.awaitReady()
	}
	restart("a device from the factory")
	n.retry("gateway status --lang en >status.txt || true; grep '" + finding + "' status.txt")
	if out, err := d.as(d.bj, "lin", "gateway keys rotation start data --operator lin"); err == nil ||
		!strings.Contains(out, finding) {
		d.t.Errorf("a rotation with different devices: %s: %v", out, err)
	}
	restart(deviceSeed)
}

// requestPair renews the keys with a spare, and returns when every node and the backup have them.
func (d *devices) requestPair(index string) {
	page := readSection(d.t, "operations/keys.md", "Replace signing and encryption keys")
	d.byTwo(d.bj, "chen", "lin", page.command("--reason"))
	for _, n := range d.bj.nodes {
		d.runOn(n, fill(d.t, d.section("Keep spare key pairs").command("--use sign"), "2", index))
	}
	d.awaitAsOfficer(page.command("--out"))
}

const lostPairHeading = "Restore without a key pair"

func (d *devices) replaceLostPair() {
	n := d.bj.nodes[0]
	n.retry("grep 'lacks these key pairs.* sign-' gateway.log")
	n.retry("gateway status --lang en >status.txt || true; grep 'ok  *leader' status.txt")
	kits := d.path("backup", d.bj.code, d.section(lostPairHeading).command("kits"))
	n.run("mv " + kits + " old-kits")
	d.followRestore(d.bj, "chen", "lin")
	d.awaitAsOfficer("gateway whoami")
	d.requestPair("4")
	n.run("ls " + kits + "/*")
}

// takeDeliveredPair offers the pair that the vendor's tool has imported, although a spare has a lower index.
func (d *devices) takeDeliveredPair() {
	n := d.bj.nodes[0]
	d.runOn(n, "sdf adopt --index 4 --use decrypt")
	public, err := hex.DecodeString(find(d.t, `spare-decrypt-9 (\w+)`,
		d.runOn(n, readSection(d.t, "operations/device.md", "Use an external CA").blocks(1)[0])))
	must(d.t, err)
	find(d.t, regexp.QuoteMeta(base64.StdEncoding.EncodeToString(public)), d.runOn(n,
		"gateway directory offer --code 110000 --name x --keys unix:///run/gongji-sdf/socket --pin-file user-pin"))
}
