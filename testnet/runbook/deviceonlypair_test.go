//go:build integration && linux

package runbook_test

import (
	"fmt"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"gongji/crypto/sdf/sdftest"
	"gongji/gateway/client"
)

// TestRestoreWithoutOnlyPairs creates a region in its devices, and restores it without its only signing
// and decryption keys. The backup lacks two payments, a refund is encrypted to the lost key, and there is one spare.
func TestRestoreWithoutOnlyPairs(t *testing.T) {
	if programs.Module(t); !isolate(t) {
		return
	}
	d := &devices{
		country: newCountry(t), hasOptions: true, library: sdftest.Build(t, "DECRYPT_INDEX"),
		modules: map[*machine]*exec.Cmd{},
	}
	for i := range 3 {
		d.bj.nodes = append(d.bj.nodes, d.setUpModule(d.newServer(fmt.Sprint("bj", i+1))))
	}
	d.recordSpares("2")
	for _, r := range d.regions() {
		d.setUp(r, d.connectPostgres)
		d.connectPlatform(r)
		d.grant(r)
	}
	d.awaitLinks()
	lostKeys := d.bj.nodes[0].run("gateway keys list --keys sdf/keys --kek-file sdf/kek")
	p, err := d.payUntilFinal(d.sh, d.newBill(d.sh, d.bj, "0.01"))
	must(t, err)
	refund := func() error {
		r, failed := d.sh.platform.CreateRefund(t.Context(), p.PaymentID,
			client.RefundRequest{RequestID: "refund", Amount: "0.01", Reason: "billing_error"})
		if failed == nil && r.Status != "done" {
			return fmt.Errorf("%+v", r)
		}
		return failed
	}
	d.status(d.bj, `ok +backup +continuous backup`)
	old := slices.Clone(d.bj.nodes)
	d.restoreNodes(d.bj, func(name string) *machine {
		d.stopModule(old[0])
		if old = old[1:]; len(old) == 0 {
			t.Logf("the refund during the outage: %v", refund())
		}
		n := d.newServer(name)
		n.write("device/replaced-2", "")
		return d.setUpModule(n)
	}, "--incomplete --before "+time.Now().UTC().Format(time.RFC3339Nano))
	d.replaceOnlyPairs()
	steps := readSection(t, "operations/recovery.md", "Recover a region").blocks(5)
	await(t, "the comparison", func() error {
		_, failed := d.as(d.bj, operator, steps[2])
		return failed
	})
	d.byTwo(d.bj, operator, secondOperator, steps[3])
	d.connectPlatform(d.bj)
	await(t, "the refund", refund)
	d.payWithout(lostKeys)
	d.changeLeader(d.bj, d.bj.nodes[1].name+".example")
	d.bj.nodes[0].retry("gateway backup verify --from " + d.path("backup", d.bj.code))
	for _, r := range d.regions() {
		d.checkBalance(r)
	}
}

func (d *devices) recordSpares(index string) {
	for _, n := range d.bj.nodes {
		for _, use := range []string{"sign", "decrypt"} {
			d.runOn(n, fill(d.t, d.section("Keep spare key pairs").command("--use "+use), "2", index))
		}
	}
}

// replaceOnlyPairs records the spare and orders the renewal in the page's order.
func (d *devices) replaceOnlyPairs() {
	d.followRestore(d.bj, "chen", "lin")
	n, lost := d.bj.nodes[0], d.section(lostPairHeading)
	n.retry("gateway status --lang en >status.txt || true; grep 'did not request' status.txt")
	n.run("mv " + d.path("backup", d.bj.code, lost.command("kits")) + " old-kits")
	page := readSection(d.t, "operations/keys.md", "Replace signing and encryption keys")
	d.awaitAsOfficer("gateway whoami")
	order := func() { d.byTwo(d.bj, "chen", "lin", page.command("--reason")) }
	if before, _, _ := strings.Cut(lost.text, "Record a spare"); strings.Contains(before, "keys renew --reason") {
		order()
		d.recordSpares("4")
	} else {
		d.recordSpares("4")
		d.awaitAsOfficer(page.command("--out")) // The upkeep is faster than two officers.
		order()
	}
	fingerprint := find(d.t, `(?:[0-9a-f]{8}-){3}[0-9a-f]{8}`, d.awaitAsOfficer(page.command("--out")))
	d.office.receive(d.bj.staff["lin"], "renewal.json")
	d.office.run(fill(d.t, page.command("office renew"), "FP", fingerprint), d.agree())
	d.publish(d.signers...)
}
