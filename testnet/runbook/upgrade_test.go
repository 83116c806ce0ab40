//go:build integration && linux

package runbook_test

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"
)

// TestUpgradeProcedures upgrades the regions of the newest release one node at a time, and
// kills a leader during its first encrypted snapshot. It also follows the steps for a node that holds an upgrade back
// and for a lost member.
func TestUpgradeProcedures(t *testing.T) { //nolint:tparallel // newFederation makes the subtests parallel
	t.Parallel()
	t.Run("from the release", upgradeFromRelease)
	t.Run("held back", finishHeldUpgrades)
}

// upgradeFromRelease lets the release's nodes write all data. Two procedures that need a restart follow the upgrade.
func upgradeFromRelease(t *testing.T) {
	f := newFederation(t)
	f.isLax = true
	self, err := os.Executable()
	must(t, err)
	// The release's testnet cannot complete a setup, so runAsGateway does that. Its node ends with its input.
	f.run("", "mkfifo input; ln -s "+self+" gateway")
	f.server = fmt.Sprintf("%s=%s %s=%s %[4]s/gateway <> %[4]s/input",
		testnetEnv, programs.Release(t), clockEnv, f.dir)
	f.startTrialBroker()
	f.setUp()
	f.runProcedures([]procedure{
		{"insured year", (*federation).addInsuredYears},
		{"inboxes", (*federation).changeOverToInboxes},
		{"rolling upgrade", (*federation).upgradeNodes},
		{"safe defaults", (*federation).chooseSafeDefaults},
		{"webhook", func(f *federation) {
			f.configure(`\z`, "notices: {allow_local: true}\n", f.beijing.nodes...)
			f.restartInTurn(f.beijing)
			f.skipRejectedNotice()
		}},
	})
}

// chooseSafeDefaults makes the stricter choices in an upgraded region. The status names each until then.
func (f *federation) chooseSafeDefaults() {
	bj := f.beijing
	warnings := []string{"any institution's name", "not known to be encrypted"}
	status := "gateway status --lang en --ignore-money > status.txt || true; cat status.txt"
	for _, warning := range warnings {
		f.retry(bj.nodes[0].folder, status+fmt.Sprintf("; grep -q %q status.txt", warning))
	}
	f.logIn(bj, "chen", "lin")
	f.byOfficers(fill(f.t, f.page("operators.md", "Register, list and revoke keys").command("register --request hospital"),
		"hospital.request", "110000/hospital/hospital.request"))
	f.byOfficers(fill(f.t, f.page("setup.md", "Encrypt the safe later").command("gateway region upkeep"),
		"SAFE", "110000 --safe-passphrase-file safe.phrase"))
	for _, warning := range warnings {
		f.retry(bj.nodes[0].folder, status+fmt.Sprintf("; ! grep -q %q status.txt", warning))
	}
	f.isLax = false
	f.write("people.csv", "name,id_number,scheme,status,balance\n王九,110101197707070096,390,1,\n")
	f.importAs(bj, bj.nodes[0], "gateway people import people.csv", "waits", "imported 1 persons")
}

// addInsuredYears replaces the release's rules, whose premium has no year. An upgraded node's status would fail.
func (f *federation) addInsuredYears() {
	for _, r := range f.regions {
		f.run("", fmt.Sprintf("gateway rules show %s | sed 's/^effective_from:.*/effective_from: %s/' > year.yaml",
			r.code, f.findLastingDay()))
		f.importAs(r, r.nodes[0], "gateway rules apply year.yaml")
	}
}

// upgradeNodes pays between the regions after each node. Beijing's last node makes the encryption begin. Shanghai
// still sets kafka.pair_topics while Beijing upgrades.
func (f *federation) upgradeNodes() {
	f.page("upgrade.md", "Upgrade and roll back").blocks(0)
	f.server = "gateway"
	f.backUpWithRelease()
	for _, r := range f.regions {
		for _, n := range r.nodes {
			f.stopNodes(n)
			f.removePairTopics(n)
			if n == f.beijing.nodes[2] {
				f.interruptEncryption(n)
			} else {
				f.startNodes(n)
			}
			f.awaitReady(r)
			f.awaitLinks(r)
			f.awaitSameRoute()
			f.pay(f.shanghai, f.bill(f.shanghai, f.beijing.child, "1.00", "auto"), "captured")
		}
		f.awaitEffects(r)
	}
	f.restoreEveryBackup()
}

// finishHeldUpgrades: one node of each region restarts with upgrade.hold. Shanghai removes the setting. Beijing loses
// that node, continues with upgrade.without, and replaces it. The regions already have the newest effects version, so
// the settings hold nothing back. Package upgrade tests that effect.
func finishHeldUpgrades(t *testing.T) {
	f := newOldFederation(t)
	f.startOldTrialBroker()
	bj, sh := f.beijing, f.shanghai
	f.createRegions()
	f.startNodes(slices.Concat(bj.nodes, sh.nodes)...)
	for _, r := range []*region{bj, sh} {
		f.awaitEffects(r)
		f.stopNodes(r.nodes[2])
		f.configure(`\z`, f.page("upgrade.md", "Keep the option to roll back").blocks(1)[0], r.nodes[2])
		f.startNodes(r.nodes[2])
		f.awaitReady(r)
	}
	f.kill(filepath.Join(bj.nodes[2].folder, "gateway.pid"))
	bj.nodes = bj.nodes[:2]

	f.configure(`^upgrade:.*\n`, "", sh.nodes[2])
	f.stopNodes(sh.nodes[2])
	f.startNodes(sh.nodes[2])

	f.configure(`\z`, f.page("upgrade.md", "A member is lost").command("without")+"\n", bj.nodes...)
	f.stopNodes(bj.nodes...)
	f.startNodes(bj.nodes...)
	f.awaitReady(bj)
	f.awaitReady(sh)
	f.addPeople()
	n := f.prepareNode("bj4", 130)
	bj.nodes = append(bj.nodes, n)
	f.setMembers(bj.nodes...)
	f.startNodes(n)
	f.changeMembers(fill(f.t, f.page("nodes.md", "Replace a node").command("members replace"),
		"--fingerprint FINGERPRINT", "--peer "+n.peer()), n)
	f.configure(`^upgrade:.*\n`, "", bj.nodes...)
	f.grant(bj, "child", bj.child)
	f.verify("upgrading without a member")
}

// awaitEffects waits until each node of a region has the newest effects version that it knows.
func (f *federation) awaitEffects(r *region) {
	f.t.Helper()
	for _, n := range r.nodes {
		f.retry("", "CURL_CA_BUNDLE="+trustedCAs+" curl -s "+n.admin+`/metrics |
			awk '{v[$1] = $2} END {known = v["gongji_effects_version_known"]
			exit !(known && v["gongji_effects_version"] == known)}'`)
	}
}
