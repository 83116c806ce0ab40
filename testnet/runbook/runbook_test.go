//go:build integration && linux

package runbook_test

import (
	"encoding/json"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"gongji/testnet/runner"
	"gongji/testnet/topology"
)

// TestRunbooks runs the manual's procedures one after the other on one federation, with Apache
// Kafka (TLS, SCRAM, ACLs, quotas) and with Beijing's accounts in PostgreSQL. After each procedure it changes every
// leader, pays between all regions, and checks I-1 to I-11.
func TestRunbooks(t *testing.T) {
	f := newFederation(t)
	firstDay := f.today()
	f.startKafka()
	f.connectPostgres()
	f.configureRetention()
	f.setUp()
	f.checkKafka()
	f.verify("set-up")

	f.enterLifeEvents()
	f.replaceKeys()
	f.verify("life events and replacing keys")
	f.verify("replacing keys, with the third node as the leader")

	f.addRegion()
	f.publishAliases()
	f.importInstitutions()
	f.closeAndReopenPair()
	f.stopFlood()
	f.verify("adding a region, aliases, institutions and a flood")

	lost := f.loseBeijing()
	f.restoreBeijing()
	f.recoverBeijing(lost.local.Legs[0])
	f.judgeRecovery(lost)
	f.awaitDeletion()
	f.verify("recovering a region")

	f.paySuspenseItem()
	f.verify("paying out a suspense item")

	f.closeDays(firstDay)
	f.reconcileWithCore(firstDay)
	f.repairArchive()
	f.verify("closing the day and repairing an archive")
}

// checkKafka repeats the creation of topics and ACLs, which must change nothing, and checks the result.
func (f *federation) checkKafka() {
	f.t.Helper()
	blocks, folder := readSection(f.t, "kafka.md", "Create topics and ACLs").blocks(2), f.beijing.nodes[0].folder
	f.run("", fill(f.t, blocks[0], "--brokers "+exampleBrokers+" --user gongji-office", "$kafka"),
		"kafka-acls", "gongji-office")
	f.run(folder, blocks[1], "kafka-topics", "110000")
	direct := readSection(f.t, "kafka.md", "Create topics and ACLs").command("--make --admin-user")
	direct = fill(f.t, direct, "file admin-password", "file "+f.path("admin.password"))
	f.run(folder, strings.TrimSpace(blocks[1])+" "+direct)
	f.retry(folder, readSection(f.t, "kafka.md", "Troubleshoot Kafka").blocks(1)[0])
}

// addFamily imports a region's payer and child into its embedded account store, and creates their grant.
func (f *federation) addFamily(r *region) {
	f.t.Helper()
	f.importPeople(r, fmt.Sprintf("%s,%s,310,1,5000.00,5000.00\n%s,%s,390,1,,\n",
		r.payer.name, r.payer.number, r.child.name, r.child.number))
	f.grant(r, "child", r.child)
}

func (f *federation) importPeople(r *region, rows string) {
	f.t.Helper()
	f.write("people.csv", "name,id_number,scheme,status,balance,year_opening\n"+rows)
	page := readSection(f.t, "embedded-store.md", "Import people")
	f.importAs(r, r.nodes[0], page.blocks(2)[0])
}

// replaceKeys replaces Beijing's signing and encryption keys. Peers encrypt to the new key immediately. Beijing signs
// with the new key five minutes later, so at the latest when the test lets midnight pass.
func (f *federation) replaceKeys() {
	f.t.Helper()
	renew := f.page("keys.md", "Replace signing and encryption keys").command("office renew")
	f.run("", fill(f.t, renew, "FP", f.requestNewKeys())+signAndPublish, "version 3 is published")
	f.awaitDirectory()
	f.do("lin", "gateway keys cluster nodes; gateway status", `ok +directory .*version 3`)
}

// awaitDirectory waits until the office's newest directory is in force on every node. It then runs gateway check on
// a running node, whose directory.json is still that of the setup.
func (f *federation) awaitDirectory() {
	f.t.Helper()
	f.awaitVersion()
	n := f.beijing.nodes[2]
	f.retry(n.folder, "gateway check", fmt.Sprint(`ok +directory .*version `, f.status(n).Directory.Version),
		`ok +keys`, fmt.Sprint(`ok +kafka .*: `, len(f.regions)+1))
}

// addRegion adds Fuzhou.
func (f *federation) addRegion() {
	f.t.Helper()
	f.setUpRegion(f.fuzhou, trialSettings)
	f.awaitDirectory()
	for _, r := range f.regions {
		f.retry(r.nodes[0].folder, "gateway kafka check", "Kafka is healthy .inboxes: 3")
	}
	f.addFamily(f.fuzhou)
}

// closeDays lets midnight pass, and closes every day of the test with all peers and with the core system.
func (f *federation) closeDays(first string) {
	f.t.Helper()
	last := f.today()
	f.passMidnight(last)
	page := readSection(f.t, "operations/reconcile.md", "Reconcile and close business days")
	for _, r := range f.regions {
		for day := range map[string]bool{first: true, last: true} { // they differ if the test ran at midnight
			f.retry("", f.as(operator, r.nodes[0], fill(f.t, page.command("reconcile close"), "2026-12-24", day)))
		}
		peers := len(f.regions) - 1
		if r == f.beijing {
			peers++ // its core system
		}
		f.run("", f.as(operator, r.nodes[0], page.command("reconcile show --day yesterday")),
			fmt.Sprintf(`(  closed  .*0 differences\n(  suspense .*\n)?.*){%d}`, peers))
	}
}

// passMidnight restarts all nodes with clocks that show the day after. The program gateway cannot be given a clock, so
// from here on the testnet's program runs the same nodes from the same folders.
func (f *federation) passMidnight(day string) {
	f.t.Helper()
	began, err := time.ParseInLocation(time.DateOnly, day, topology.Beijing())
	must(f.t, err)
	f.ahead = max(0, time.Until(began.AddDate(0, 0, 1)))
	for _, r := range f.regions {
		f.killRegion(r)
	}
	for _, r := range f.regions {
		for _, n := range r.nodes {
			f.startDisturbed(n, runner.Disturbance{ClockAhead: f.ahead})
		}
	}
	for _, r := range f.regions {
		f.awaitReady(r)
		f.logIn(r, operator, auditor)
	}
}

// startDisturbed runs a node in the testnet's program.
func (f *federation) startDisturbed(n node, d runner.Disturbance) *exec.Cmd {
	f.t.Helper()
	log, err := os.OpenFile(f.path(n.folder, "gateway.log"), os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o600)
	must(f.t, err)
	defer func() { _ = log.Close() }()
	process := exec.CommandContext(f.t.Context(), programs.Testnet(f.t), "node", "--hooks", "--config",
		f.path(n.folder, "gateway.yaml"))
	process.Stderr, process.Env = log, append(os.Environ(), oneProcessor)
	var input io.Writer
	input, err = process.StdinPipe()
	must(f.t, err)
	must(f.t, json.NewEncoder(input).Encode(d))
	must(f.t, process.Start())
	f.t.Cleanup(func() {
		_ = process.Wait() // the end of the test's context kills it
		f.used.addExited(process)
	})
	return process
}
