//go:build integration && linux

package runbook_test

// This file follows docs/operations/device.md. Each node has its own gateway-sdf and its own imitated device.

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"gongji/crypto/sdf/sdftest"
	"gongji/gateway/client"
	"gongji/testnet/poll"
)

// devices is a federation in which Beijing gets cryptographic devices.
type devices struct {
	*country

	hasOptions bool // The device also decrypts and verifies.
	library    string
	modules    map[*machine]*exec.Cmd
	captured   atomic.Int64
}

// TestDeviceProcedures moves a region's keys into its devices while both regions pay. A device
// then hangs, a node is replaced, and the region is lost and restored from a backup that only a key in the device
// opens. The core systems' balances judge the payments.
func TestDeviceProcedures(t *testing.T) { runDeviceProcedures(t, false) }

// TestDeviceProceduresWithOptions repeats that with "decrypt: index" and keys.verify_in_module.
func TestDeviceProceduresWithOptions(t *testing.T) { runDeviceProcedures(t, true, "DECRYPT_INDEX") }

func runDeviceProcedures(t *testing.T, hasOptions bool, features ...string) {
	t.Helper()
	if programs.Module(t); !isolate(t) {
		return
	}
	d := &devices{
		country: newCountry(t), hasOptions: hasOptions, library: sdftest.Build(t, features...),
		modules: map[*machine]*exec.Cmd{},
	}
	for _, r := range d.regions() {
		d.setUp(r, d.connectPostgres)
		d.connectPlatform(r)
		d.grant(r)
	}
	d.awaitLinks()
	fileKeys := d.bj.nodes[0].run("gateway keys list" + ownKeys)
	stopPaying := d.keepPaying()
	for i, step := range []func(){d.switchNodes, d.repairOtherDevice, d.renewInDevice, d.rotateInDevice, d.hangLeader} {
		t.Logf("%s: step %d", time.Now().Format(time.TimeOnly), i+1)
		step()
		d.awaitPayments()
	}
	stopPaying()
	d.replaceWithDevice()
	d.checkBackups()
	t.Logf("%s: restore", time.Now().Format(time.TimeOnly))
	lost := slices.Clone(d.bj.nodes)
	var flags string
	if hasOptions {
		d.takeDeliveredPair()
	} else {
		d.requestPair("3") // which the device's backup lacks
		flags = d.section(lostPairHeading).command("--incomplete")
	}
	d.restoreNodes(d.bj, func(name string) *machine {
		d.stopModule(lost[0])
		lost = lost[1:]
		n := d.newServer(name)
		n.write("device/replaced-3", "")
		return d.setUpModule(n)
	}, flags)
	if !hasOptions {
		d.replaceLostPair()
	}
	d.finishRecovery(d.bj)
	for _, n := range d.bj.nodes {
		if text := n.run("test ! -e keys; cat gateway.yaml"); strings.Contains(text, verifySetting) != hasOptions {
			t.Errorf("%s was restored with other settings:\n%s", n.name, text)
		}
	}
	d.payWithout(fileKeys)
	for _, r := range d.regions() {
		d.checkBalance(r)
	}
}

const (
	verifySetting = "verify_in_module: true"
	deviceSeed    = "the backup of Beijing's device"
	// ownProcessor precedes a program with the test library. A real device does not compete with the nodes for CPU time.
	ownProcessor = "nice -n -10"
)

// payWithout revokes the listed key pairs, so that the parcels need the renewed ones without the usual delay.
func (d *devices) payWithout(listed string) {
	revoke := readSection(d.t, "operations/directory.md", "Revoke a key").command("directory revoke")
	for _, use := range []string{"sign", "decrypt"} {
		d.office.run(fill(d.t, revoke, "KEY_ID", find(d.t, use+`-[\w-]+`, listed)))
	}
	d.publish(d.signers...)
	d.changeLeader(d.bj, d.bj.nodes[0].name+".example")
}

func (d *devices) section(heading string) section {
	return readSection(d.t, "operations/device.md", heading)
}

// relocate replaces the folders of the package with those of a machine.
func (m *machine) relocate(text string) string {
	return strings.NewReplacer("/etc/gongji-sdf", m.path("sdf"), "/var/lib/gongji-sdf", m.path("sdf"),
		"/run/gongji-sdf", "/run/"+m.name, "/etc/gongji", m.dir).Replace(text)
}

// runOn runs commands of the page. The test has only one user, and .ci/packages tests the separate ones.
func (d *devices) runOn(n *machine, script string) string {
	d.t.Helper()
	return n.run(n.relocate(`chown() { :; }; runuser() { ` + ownProcessor + ` "${@:4}"; }; export ` +
		sdftest.EnvDir + "=$PWD/device\n" + d.section("Set up the module").blocks(2)[0] + script))
}

// setUpModule gives a machine a device with the region's keys, and starts its module with an empty key folder.
func (d *devices) setUpModule(n *machine) *machine {
	n.write("device/seed", deviceSeed)
	n.write("sdf/device-pin", sdftest.PIN)
	settings := fill(d.t, n.relocate(readFile(d.t, "../../deploy/linux/sdf.example.yaml")),
		"/opt/vendor/libsdf.so", d.library, "NODE_UID", "0")
	if d.hasOptions {
		settings = fill(d.t, settings, "decrypt: software", "decrypt: index")
	}
	n.write("sdf/sdf.yaml", settings)
	d.runOn(n, "mkdir /run/gongji-sdf\n"+d.section("Set up the module").blocks(2)[1])
	n.keyFlags = " " + n.relocate(d.section("New nodes and restores").command("--keys"))
	d.t.Cleanup(func() { d.stopModule(n) })
	d.startModule(n)
	return n
}

// startModule restarts a module whose device has missed its timeout on a busy machine, as the systemd unit does.
func (d *devices) startModule(n *machine) {
	watch(d.t, "the module of "+n.name, func() error {
		if d.modules[n] == nil {
			n.write("module.log", "")
			d.modules[n] = n.command(d.t.Context(), "env", sdftest.EnvDir+"="+n.path("device"), "bash", "-c",
				"exec "+ownProcessor+" gateway-sdf serve --config sdf/sdf.yaml >module.log 2>&1")
			must(d.t, d.modules[n].Start())
		}
		log := readFile(d.t, n.path("module.log"))
		if strings.Contains(log, "key module started") {
			return nil
		}
		if strings.Contains(log, "has not responded before the timeout") {
			d.stopModule(n)
		}
		return errors.New(log)
	})
}

func (d *devices) stopModule(n *machine) {
	if module := d.modules[n]; module != nil {
		_, _ = module.Process.Kill(), module.Wait()
	}
	delete(d.modules, n)
}

func (m *machine) awaitReady() {
	m.net.t.Helper()
	m.retry("curl -sS --fail-with-body --cacert ca.crt https://" + m.name + ".example:18001/readyz")
}

// keepPaying pays in both directions. The returned function stops that.
func (d *devices) keepPaying() func() {
	ctx, cancel := context.WithCancel(d.t.Context())
	var paying sync.WaitGroup
	var bills sync.Mutex
	for _, pair := range [][2]*province{{d.bj, d.sh}, {d.sh, d.bj}} {
		paying.Go(func() {
			for at, home := pair[0], pair[1]; poll.Pause(ctx, 50*time.Millisecond); {
				bills.Lock()
				bill := d.newBill(at, home, "0.01")
				bills.Unlock()
				switch p, err := d.payUntilFinal(at, bill); { //nolint:contextcheck // The last payment outlasts the load.
				case err != nil:
					d.t.Errorf("a payment in %s has no result: %+v: %v", at.code, p, err)
				case p.Status == "captured":
					home.paid++
					d.captured.Add(1)
				case slices.ContainsFunc(p.Declines, isRejection):
					d.t.Errorf("a valid payment was rejected in %s: %+v", at.code, p)
				default: // An outage may outlast a payment's deadline. The balance must then be unchanged.
					d.t.Logf("not paid in %s: %+v", at.code, p)
				}
			}
		})
	}
	d.t.Cleanup(paying.Wait)
	return func() {
		cancel()
		paying.Wait()
		d.t.Logf("%d of %d payments were captured", d.captured.Load(), d.visits)
	}
}

// isRejection reports whether a decline has a cause other than a timeout.
func isRejection(d client.Decline) bool {
	return !slices.Contains([]string{"region_unreachable", "core_unavailable", "expired", "timeout"}, d.Code)
}

// payUntilFinal retries one request, as a platform must.
func (d *devices) payUntilFinal(at *province, bill string) (client.Payment, error) {
	ctx, cancel := context.WithTimeout(d.t.Context(), patience)
	defer cancel()
	for {
		var p client.Payment
		a, err := at.platform.Do(ctx, client.Request{
			Method: http.MethodPost, Path: "/v1/payments", Body: json.RawMessage(bill),
		})
		if err == nil {
			err = json.Unmarshal(a.Body, &p)
		}
		if p.Status == "captured" || p.Status == "declined" || p.Status == "expired" {
			return p, err
		}
		if !poll.Pause(ctx, 100*time.Millisecond) {
			return p, errors.Join(err, ctx.Err())
		}
	}
}

func (d *devices) awaitPayments() {
	d.t.Helper()
	wanted := d.captured.Load() + 4
	watch(d.t, "further payments", func() error {
		if d.captured.Load() < wanted {
			return errors.New("none is captured")
		}
		return nil
	})
}

const changeoverHeading = "Move a running region into the device"

func (d *devices) switchNodes() {
	blocks := d.section(changeoverHeading).blocks(3)
	for _, n := range d.bj.nodes {
		d.runOn(d.setUpModule(n), blocks[0])
		text := readFile(d.t, n.path("gateway.yaml"))
		keys := n.relocate(blocks[1])
		if d.hasOptions {
			keys = fill(d.t, keys, "}", ", "+verifySetting+"}")
		}
		n.write("gateway.yaml", fill(d.t, text, find(d.t, `(?m)^keys:.*\n(?: .*\n)*`, text), keys))
		must(d.t, errors.Join(n.process.Process.Signal(syscall.SIGTERM), n.process.Wait()))
		n.start()
		n.awaitReady()
		d.awaitPayments()
	}
}

// awaitAsOfficer repeats a command until it succeeds, and returns its output.
func (d *devices) awaitAsOfficer(line string) string {
	d.t.Helper()
	var out string
	await(d.t, line, func() error {
		var err error
		out, err = d.as(d.bj, "lin", line)
		return err
	})
	return out
}

func (d *devices) renewInDevice() {
	page := readSection(d.t, "operations/keys.md", "Replace signing and encryption keys")
	d.byTwo(d.bj, "chen", "lin", page.command("--reason"))
	d.status(d.bj, "no spare key pair")
	spares := d.section("Keep spare key pairs")
	for _, n := range d.bj.nodes {
		if d.runOn(n, spares.command("--use sign")); d.hasOptions {
			d.runOn(n, spares.command("--use decrypt"))
		}
	}
	fingerprint := find(d.t, `(?:[0-9a-f]{8}-){3}[0-9a-f]{8}`, d.awaitAsOfficer(page.command("--out")))
	d.office.receive(d.bj.staff["lin"], "renewal.json")
	d.office.run(fill(d.t, page.command("office renew"), "FP", fingerprint), d.agree())
	d.publish(d.signers...)
	d.runOn(d.bj.nodes[0], d.section("Commands that use the module").blocks(1)[0])
}

// rotateInDevice ends the changeover, and destroys the old data and token keys.
func (d *devices) rotateInDevice() {
	page := readSection(d.t, "operations/keys.md", "Replace keys at rest")
	old := map[string]string{}
	for _, use := range []string{"data", "evidence", "token"} {
		d.mustAs(d.bj, "lin", fill(d.t, page.command("rotation start"), "token", use))
		old[use] = find(d.t, use+`-[\w-]+`,
			d.awaitAsOfficer(page.command("gateway keys rotation show")+" | grep 'may be destroyed: "+use+"'"))
	}
	inside := 2
	if d.hasOptions {
		inside++
	}
	for _, n := range d.bj.nodes {
		checked := d.runOn(n, strings.Replace(d.section(changeoverHeading).blocks(3)[2], "\n", " >/dev/null\n", 1))
		find(d.t, old["token"], checked)
		listed := n.run("gateway keys list --keys sdf/keys --kek-file sdf/kek")
		if strings.Count(listed, "current device") != inside || strings.Count(listed, " protected ") != 10-inside {
			d.t.Errorf("%s has:\n%s", n.name, listed)
		}
	}
	find(d.t, "keys.md#destroy-a-key", d.section("Destroy a key in the device").text)
	d.destroyKey(old["data"])
	d.destroyKey(old["token"])
}

func (d *devices) destroyKey(old string) {
	order := fill(d.t, readSection(d.t, "operations/keys.md", "Destroy a key").command("cluster destroy "),
		"data-202601-0f1e2d3c4b5a6978", old)
	d.byTwo(d.bj, "lin", "chen", "echo "+old+" | script -qec '"+order+" ' /dev/null")
	for _, n := range d.bj.nodes {
		n.retry("test ! -e sdf/keys/" + old + ".key")
	}
}

// checkBackups takes a manual backup, and verifies both kinds with another node's device.
func (d *devices) checkBackups() {
	manual := d.path("manual")
	d.bj.nodes[0].retry(fill(d.t, backUpManually(d.t), "/backup/110000", manual))
	for _, target := range []string{d.path("backup", d.bj.code), manual} {
		d.bj.nodes[1].retry("gateway backup verify --from " + target)
		wantEncrypted(d.t, target, d.bj.payer, d.bj.child, d.sh.child)
	}
}

// hangLeader hangs the leader's device. The repaired device has a new PIN.
func (d *devices) hangLeader() {
	leader := find(d.t, `ok +leader +leader: (\w+)`, d.status(d.bj, `ok +leader`))
	at := slices.IndexFunc(d.bj.nodes, func(n *machine) bool { return n.name == leader })
	n, other := d.bj.nodes[at], d.bj.nodes[(at+1)%len(d.bj.nodes)]
	n.write("device/fault", "hang")
	status := other.retry(fmt.Sprintf(`gateway status --lang en | tee status.txt || true
		grep -E 'leader: bj[^%s]' status.txt; grep -F %q status.txt`, leader[2:], d.library))
	if strings.Contains(status, " upkeep ") {
		d.t.Errorf("the outage is blamed on the keys:\n%s", status)
	}
	n.retry("gateway status --lang en | tee status.txt || true; grep -E 'node +not ready: " + n.name + "' status.txt")
	d.awaitPayments()

	d.stopModule(n)
	n.write("device/pin", "another PIN")
	n.write("sdf/device-pin", "another PIN")
	must(d.t, os.Remove(n.path("device/fault")))
	d.runOn(n, d.section("Change the device's PIN").command("sdf check"))
	d.startModule(n)
	n.awaitReady()
	n.run("test ! -e device/pin-failures")
}

func (d *devices) replaceWithDevice() {
	old, n := d.bj.nodes[2], d.setUpModule(d.newServer("bj4"))
	must(d.t, errors.Join(old.process.Process.Signal(syscall.SIGTERM), old.process.Wait()))
	d.stopModule(old)
	add := readSection(d.t, "operations/nodes.md", "Add a node").blocks(3)
	token := find(d.t, `region join (\S+)`, d.awaitAsOfficer(add[0]))
	fingerprint := find(d.t, fingerprintOf, n.run(fill(d.t, add[1], "TOKEN", token+n.keyFlags)))
	n.start()
	replace := readSection(d.t, "operations/nodes.md", "Replace a node").command("members replace")
	d.byTwo(d.bj, "chen", "lin", fill(d.t, replace, "FINGERPRINT", fingerprint))
	d.mustAs(d.bj, "lin", "gateway members list --wait")
	d.bj.nodes[2] = n
	d.connectPlatform(d.bj)
	d.changeLeader(d.bj, n.name)
}
