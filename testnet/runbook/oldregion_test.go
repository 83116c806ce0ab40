//go:build integration && linux

package runbook_test

// This file has the setup of release 0.3.0, and the procedures that only a region without upkeep needs.

import (
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// oldSetupPage has the commands of release 0.3.0. Its path is relative to docs.
const oldSetupPage = "../testnet/runbook/testdata/released-setup.md"

// oldSetupTests are the only tests that may use those commands, because no new region is set up with them.
var oldSetupTests = [3]string{
	"TestProceduresOfAnAgedRegion", "TestUpgradeProcedures/held_back", "TestManualProceduresOfAnOldRegion",
}

// TestManualProceduresOfAnOldRegion does by hand what tokens and the upkeep do in a new region, on
// Apache Kafka with ACLs. Beijing then opts in to the upkeep.
func TestManualProceduresOfAnOldRegion(t *testing.T) {
	f := newOldFederation(t)
	f.startKafka(f.beijing.code, f.shanghai.code, f.fuzhou.code)
	f.definitions = fill(t, f.oldStep("Kafka with ACLs").blocks(1)[0],
		exampleBrokers, f.kafka.Addr(), "--replicas 3", "--replicas 1")
	f.setUpOldRegions()
	f.runProcedures([]procedure{
		{"keys", (*federation).replaceKeysManually},
		{"outside CA", (*federation).addNodeManually},
		{"node certificates", (*federation).replaceCertificatesManually},
		{"restore", (*federation).restoreManually},
		{"upkeep", (*federation).optIn},
		{"new region", func(f *federation) { f.addOldRegion(); f.passMidnight(f.today()) }},
	})
}

// newOldFederation returns a federation whose APIs have no TLS, as the old setup has it on loopback.
func newOldFederation(t *testing.T) *federation {
	t.Helper()
	f := newFederation(t)
	f.isOld = true
	for _, r := range []*region{f.beijing, f.shanghai, f.fuzhou} {
		for i, n := range r.nodes {
			r.nodes[i] = f.nodeAt(r, n.id, n.port()-f.base)
		}
	}
	return f
}

func (f *federation) oldStep(heading string) section {
	f.t.Helper()
	if !slices.ContainsFunc(oldSetupTests[:], func(name string) bool { return strings.HasPrefix(f.t.Name(), name) }) {
		f.t.Fatalf("only %v may use the setup of release 0.3.0: call setUp", oldSetupTests)
	}
	return readSection(f.t, oldSetupPage, heading)
}

func (f *federation) startOldTrialBroker() {
	f.t.Helper()
	f.startTrialBroker()
	f.definitions = f.oldStep("Try it on one machine").blocks(1)[0]
}

// setUpOldRegions runs all 15 steps, with a backup target for Beijing.
func (f *federation) setUpOldRegions() {
	f.t.Helper()
	start := f.createRegions()
	f.addBackupTarget()
	f.run("", "#"+start, `ok +kafka`, `ok +roots .*2 of 3`, `warn +rules .*invented test data`)
	pay, look, _ := strings.Cut(f.oldStep("The first payment").blocks(1)[0], "# 15.")
	f.run("", pay, `"status":"captur(ed|ing)".*"held":"200.00"`)
	out := f.retry("", "#"+look)
	if !regexp.MustCompile(`(?s)leader .*: bj\d.*link .*: 310000.*ok +core`).MatchString(out) {
		f.t.Fatalf("the status of Beijing:\n%s", out)
	}
	f.addPeople()
}

// narrowKeys gives each of the two platforms one role, because today's nodes import no key that has both.
const narrowKeys = `sed -i -e '/"hospital"/s/, grants]/], institutions: [all]/' -e '/"app"/s/payments, //'`

// createRegions runs the first ten steps, and returns the two that start the nodes.
func (f *federation) createRegions() string {
	f.t.Helper()
	f.stopAtEnd()
	block := func(heading string) string { return f.oldStep(heading).blocks(1)[0] }
	released := `gateway() { ` + programs.ReleaseCommands(f.t) + ` "$@"; }` + "\n"
	f.run("", released+block("Create the federation authority")+block("Request membership")+block("Admit the regions"),
		"2 of 2 signatures", "version 1 is published")
	join, start, _ := strings.Cut(block("Start the regions"), "# 11.")
	f.run("", released+join+narrowKeys+" */*/gateway.yaml\ncat */authority/ca.crt > "+trustedCAs)
	f.run("", "gateway office needs $kafka") // for the commands of today's manual
	return start
}

// addBackupTarget turns on Beijing's continuous backup.
func (f *federation) addBackupTarget() {
	f.run("", "mkdir -p backup/110000")
	f.configure(`\z`, fill(f.t, f.page("backup.md", "Continuous backup").blocks(1)[0], "/backup", f.path("backup")),
		f.beijing.nodes...)
}

// addPeople adds the staff of both regions, and Shanghai's family. The officers keep the keys of the old setup.
func (f *federation) addPeople() {
	f.t.Helper()
	f.enrollStaff()
	f.run("", `for who in chen lin; do
		rm -r staff/$who/*
		cp -a $who staff/$who/key; cp -a $who.wrap staff/$who/wrap.txt; cp -a $who.word staff/$who/word.txt
	done`)
	f.addStaff(f.beijing)
	f.addStaff(f.shanghai)
	f.addFamily(f.shanghai)
}

// addStaff has a region's officers add the staff, who then log in.
func (f *federation) addStaff(r *region) {
	f.t.Helper()
	f.logIn(r, "chen", "lin")
	add := readSection(f.t, "operations/operators.md", "Add, lock and remove operators").
		command("gateway operators add")
	for who, role := range map[string]string{operator: "operator", secondOperator: "operator", auditor: "auditor"} {
		f.withApproval(r, "chen", "lin",
			fill(f.t, add, "card.json", filepath.Join("staff", who, "card.json"), "--role operator", "--role "+role),
			"gateway acts approve ACT --digest DIGEST")
	}
	f.logIn(r, operator, secondOperator, auditor)
	f.regions = append(f.regions, r)
}

// manualRenewal is how a region without upkeep replaces its keys. The manual of 0.3.0 has these commands.
const manualRenewal = `mkdir rotation
bj1="--keys 110000/bj1/keys --kek-file 110000/bj1/kek"
for use in sign decrypt; do gateway keys generate --use $use --reason yearly $bj1; done
gateway keys backup $bj1 --out rotation/keys.backup --backup-kek-file rotation.kek
for node in 110000/bj2 110000/bj3; do
  gateway keys restore --keys $node/keys --kek-file $node/kek --in rotation/keys.backup --backup-kek-file rotation.kek
done
gateway keys cluster offer --admin http://127.0.0.1:19101 --session staff/lin/110000.session $bj1 \
  --out rotation/offer.json
gateway cert csr $bj1 --region 110000 --organization 北京市 --out rotation/region.csr
gateway cert issue rotation/region.csr --region 110000 --ca office/authority.pem --keys authority \
  --kek-file authority.kek --out rotation
gateway directory rotate --draft office/draft.json --previous office/directory.json --offer rotation/offer.json \
  --not-before 0s
for use in sign seal; do
  gateway directory certify 110000 --draft office/draft.json --certificate rotation/110000-$use.pem
done
for who in wang li; do gateway office sign --keys $who --kek-file $who.kek; done
gateway office publish $(kafka office)
`

// replaceKeysManually replaces Beijing's signing and encryption keys. Peers encrypt to the new key immediately.
// Beijing signs with the new key five minutes later, so at the latest when the test lets midnight pass.
func (f *federation) replaceKeysManually() {
	f.t.Helper()
	f.run("", manualRenewal, "version 2 is published")
	f.run("", "gateway cert check --ca office/authority.pem --region 110000 rotation/110000-{sign,seal}.pem")
	f.awaitDirectory()
	f.do("lin", "gateway keys cluster nodes; gateway status", `ok +directory .*version 2`)
}

// prepareNode gives a new node the region's keys, a certificate and a copy of a member's configuration.
func (f *federation) prepareNode(id string, offset int) node {
	n := f.nodeAt(f.beijing, id, offset)
	f.run("", fill(f.t, f.oldStep("The region's folder").command("region cert 110000 bj4"),
		"bj4,10.0.0.4", "127.0.0.1", "bj4", id)+fmt.Sprintf(`
		mkdir %[1]s; tar -C 110000/bj1 -c --exclude=./data --exclude='*.log' --exclude='*.pid' . | tar -C %[1]s -x
		cp %[2]s-tls/node.* %[1]s`, n.folder, id))
	return n
}

// addNodeManually adds a node without a token, and removes it again.
func (f *federation) addNodeManually() {
	n := f.prepareNode("bj4", 130)
	f.setMembers(append(slices.Clone(f.beijing.nodes), n)...)
	f.startNodes(n)
	f.changeMembers(f.page("nodes.md", "Add a node without a token").command("members add"), n)
	f.changeMembers(f.page("nodes.md", "Remove a node").command("members remove"), n)
	f.stopNodes(n)
	f.setMembers(f.beijing.nodes...)
}

// replaceCertificatesManually replaces the CA, which includes the renewal of every certificate.
func (f *federation) replaceCertificatesManually() {
	f.run("110000", newRoot)
	for _, step := range []string{"cat ../next.crt >> ca.crt", f.issueFromNewRoot(), "cp ../next.crt ca.crt"} {
		for _, n := range f.beijing.nodes {
			f.run(n.folder, step)
		}
		f.awaitReady(f.beijing)
	}
	f.whileStopped(f.beijing.nodes[0], "gateway check") // The other nodes must have reloaded their files.
}

// restoreManually practices a restore, and then restores each node. The keys are not in the backup target.
func (f *federation) restoreManually() {
	bj := f.beijing
	f.awaitCenter()
	paid := f.pay(bj, f.bill(bj, bj.child, "1.00", "auto"), "captured")
	f.backUp()
	n := f.prepareNode("practice", 160)
	f.setMembers(n)
	f.run(n.folder, f.page("backup.md", "Restore each node").command("gateway restore")+" --practice")
	f.startNodes(n)
	f.endPractice(n, paid)

	f.loseSinceBackup()
	f.restoreBeijing()
	f.logIn(bj, "chen", "lin")
	f.beginRecovery()
	f.finishRecovery()
	f.refund(bj, paid)
}

func (f *federation) optIn() {
	page := f.page("earlier-releases.md", "Switch the upkeep on")
	for _, who := range []string{"chen", "lin"} {
		f.run(filepath.Join("staff", who), page.command("operators enroll")+" "+page.command("--officer")+" --name "+who+
			" --key key --key-passphrase-file wrap.txt --passphrase-file word.txt --out ../../"+who+".card")
	}
	f.write("safe.phrase", safePassphrase)
	f.byOfficers(fill(f.t, page.command("gateway region upkeep"), "SAFE", "110000 --safe-passphrase-file safe.phrase"))
	f.retry("", "test -f 110000/recovery.key; ls backup/110000/kits/*")
}

// addOldRegion adds Fuzhou.
func (f *federation) addOldRegion() {
	f.t.Helper()
	script := fill(f.t, f.oldStep("Add a region").blocks(1)[0],
		"gateway region ", programs.ReleaseCommands(f.t)+" region ", "# 4.", narrowKeys+" 350100/*/gateway.yaml\n# 4.")
	f.run("", script,
		`User:gongji-350100: reads the inbox`, `(?s)(Kafka is healthy .inboxes: 3.*){3}`)
	f.addStaff(f.fuzhou)
	f.awaitDirectory()
	f.addFamily(f.fuzhou)
}
